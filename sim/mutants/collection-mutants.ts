/** Mistakes in collections: in their trees, their commands, their pages, and how they travel. */
import type { Attack, Mutant } from "./mutant.js";

const typeAlone = (name: string): Attack => ({
  scenario: "collections",
  options: { workloads: [name], storage: "model" },
  seedsMax: 60,
});
const HASHES = typeAlone("hashes");
const LISTS = typeAlone("lists");
const SETS = typeAlone("sets");
const SORTED_SETS = typeAlone("sorted-sets");
const STREAMS: Attack = { scenario: "streams", seedsMax: 40 };
const SCRIPTS: Attack = { scenario: "collections-scripts", options: { storage: "model" }, seedsMax: 40 };
const SPLITS: Attack = { scenario: "collections-splits", seedsMax: 40 };
const BACKUPS: Attack = { scenario: "collections-backups", seedsMax: 40 };
const HUGE: Attack = { scenario: "collections-huge", seedsMax: 40 };

export const COLLECTION_MUTANTS: readonly Mutant[] = [
  {
    name: "stepped-read-loses-pages",
    mistake: "A range that is read in steps gets no copy of the pages that writes drop meanwhile.",
    file: "src/node/partition/moment-view.ts",
    text: "copies.pages.get(page) ?? view.pages.read(page)",
    replacement: "view.pages.read(page)",
    attack: LISTS,
  },
  {
    name: "precomputed-pages-not-counted",
    mistake:
      "The pages of a command that was precomputed do not count as made: their numbers are given again.",
    file: "src/node/partition/precomputation.ts",
    text: "this.#below.adoptAhead(this.#made, this.#aheadBytes);",
    replacement: "",
    attack: SETS,
  },
  {
    name: "adopted-pages-removed",
    mistake: "Pages that were stored ahead count as left over when their entry is applied.",
    file: "src/node/partition/store-pages.ts",
    text: "this.#mayHaveAhead = false;\n    this.made = made;",
    replacement: "this.removeAhead();\n    this.made = made;",
    attack: SETS,
  },
  {
    name: "heavy-run-not-applied",
    mistake: "A transaction that is carried out in steps is answered without its writes.",
    file: "src/node/requests/transactions/transaction-stage.ts",
    text: "    step.keys = view.touchedKeys;\n    this.apply(step, view);\n",
    replacement: "    step.keys = view.touchedKeys;\n",
    attack: SORTED_SETS,
  },
  {
    name: "copy-shares-inner-pages",
    mistake: "A copy of a collection has new pages at its top, and the original's below them.",
    file: "src/collections/record.ts",
    text: "    if (!isLeaf(child)) yield* copyingChildren(child, source, target);\n",
    replacement: "",
    attack: SORTED_SETS,
  },
  {
    name: "read-before-backlog",
    mistake: "A read does not wait for committed entries that are left for a later turn.",
    file: "src/node/replication/group-replica.ts",
    text: "else if (index <= this.machine.appliedIndex) ready(true);",
    replacement: "else if (index <= this.machine.appliedIndex || this.hasBacklog) ready(true);",
    attack: { ...SETS, seedsMax: 600 },
  },
  {
    name: "joined-page-kept",
    mistake: "A page whose items have gone to its neighbour is not dropped.",
    file: "src/collections/editable-tree.ts",
    text: "    this.#drop(pageAt(node.bytes, rightAt));\n",
    replacement: "",
    attack: HASHES,
  },
  {
    name: "range-drops-top-page-only",
    mistake: "A range that is removed drops the pages at its top, and not those below them.",
    file: "src/collections/editable-tree.ts",
    text: "      this.#droppedTrees.push(page);",
    replacement: "      this.#dropped.push(page);",
    attack: SORTED_SETS,
  },
  {
    name: "replaced-item-counted",
    mistake: "An item that replaces another is counted as one more.",
    file: "src/collections/editable-tree.ts",
    text: "if (!replaces) setCountAt(",
    replacement: "setCountAt(",
    attack: HASHES,
  },
  {
    name: "range-stays-in-index",
    mistake:
      "Members that are removed by their ranks go from the order, and the last of them stays in the index.",
    file: "src/collections/sorted-set.ts",
    text: "if (walk.position + 1 >= to || !walk.advance())",
    replacement: "if (walk.position + 2 >= to || !walk.advance())",
    attack: SORTED_SETS,
  },
  {
    name: "write-drops-ttl",
    mistake: "A write to a collection stores it without its time to live.",
    file: "src/commands/collections/open.ts",
    text: "put(key, type, root, entry?.expiresAtMs ?? 0)",
    replacement: "put(key, type, root, 0)",
    attack: HASHES,
  },
  {
    name: "lmove-rotates-two-copies",
    mistake: "LMOVE within one list edits it twice, and the second edit undoes the first.",
    file: "src/commands/collections/lists.ts",
    text: "args.key(1) === args.key(2) ? source : edit(view, args, 2)",
    replacement: "edit(view, args, 2)",
    attack: LISTS,
  },
  {
    name: "smove-keeps-shared-member",
    mistake: "SMOVE of a member that the target has already returns before it has saved the source.",
    file: "src/commands/collections/sets.ts",
    text: "  source.save();\n  if (hasMember(target.before, member)) return 1;\n",
    replacement: "  if (hasMember(target.before, member)) return 1;\n  source.save();\n",
    attack: SETS,
  },
  {
    name: "stream-id-from-clock",
    mistake: "An entry's id is the time whenever that differs from the last id, also when it is earlier.",
    file: "src/commands/collections/streams/streams.ts",
    text: "return nowMs > msOf(lastId) ?",
    replacement: "return nowMs !== Number(msOf(lastId)) ?",
    attack: STREAMS,
  },
  {
    name: "group-stays-behind-batch",
    mistake: "A group moves on by the first entry of those that it delivers together.",
    file: "src/commands/collections/streams/stream-delivery.ts",
    text: "    lastId = id;\n",
    replacement: "    if (lastId === group.lastId) lastId = id;\n",
    attack: STREAMS,
  },
  {
    name: "claimed-stays-with-owner",
    mistake: "An entry that is claimed stays in the list of the consumer that had it.",
    file: "src/collections/stream.ts",
    text: "    if (old !== undefined) this.tree.remove(ownedKey(number, old.consumer, id));\n",
    replacement: "",
    attack: STREAMS,
  },
  {
    name: "rename-keeps-target-pages",
    mistake: "RENAME overwrites a collection and leaves its pages.",
    file: "src/node/partition/store-view.ts",
    text: "    this.#releasePages(to);\n",
    replacement: "",
    attack: LISTS,
  },
  {
    name: "patch-keeps-dropped-trees",
    mistake: "A transaction drops the single pages that it replaced, and not the subtrees that it removed.",
    file: "src/node/partition/store-view.ts",
    text: "    for (const page of patch.droppedTrees) this.pages.dropTree(page);\n",
    replacement: "",
    attack: SCRIPTS,
  },
  {
    name: "page-numbers-start-again",
    mistake: "After a restart or a snapshot, pages are numbered from the start.",
    file: "src/node/partition/store-pages.ts",
    text: "resumeAt(made: number): void {\n    this.made = made;\n",
    replacement: "resumeAt(made: number): void {\n    ",
    attack: LISTS,
  },
  {
    name: "held-pages-not-read",
    mistake: "A change looks for a page in the store alone, though the command before has held it back.",
    file: "src/node/partition/store-pages.ts",
    text: "this.fresh.get(page) ?? this.#found(",
    replacement: "this.#found(",
    attack: LISTS,
  },
  {
    name: "sweep-forgets-children",
    mistake: "The sweep deletes a dropped page without marking those below it.",
    file: "src/node/partition/store-pages.ts",
    text: "    if (node !== undefined) dropChildren(node, this);\n",
    replacement: "",
    attack: SORTED_SETS,
  },
  {
    name: "backup-keeps-pages-for-ever",
    mistake: "A backup that is over does not release the pages that it kept.",
    file: "src/node/backup/partition-capture.ts",
    text: "    this.#releasePages();\n",
    replacement: "",
    attack: BACKUPS,
  },
  {
    name: "copy-keeps-old-pages",
    mistake: "A collection that a split copies again leaves the pages of its first copy.",
    file: "src/node/partition/store-view.ts",
    text: "    if (after === 0) this.#releasePages(key);\n",
    replacement: "",
    attack: SPLITS,
  },
  {
    name: "copy-takes-first-part-only",
    mistake:
      "A split takes further parts of a collection for repeats, as they have the version that is there.",
    file: "src/node/partition/store-view.ts",
    text: "after > 0 ? !this.#lacks(known, copy, after) : (known?.version ?? 0) >= version",
    replacement: "(known?.version ?? 0) >= version",
    attack: HUGE,
  },
  {
    name: "copy-sends-first-part-only",
    mistake: "A step of a split sends each new partition one message, also where a collection takes several.",
    file: "src/node/cluster/splits/partition-copy.ts",
    text: "          taken.set(target, reply);\n        }\n",
    replacement: "          taken.set(target, reply);\n          break;\n        }\n",
    attack: HUGE,
  },
];
