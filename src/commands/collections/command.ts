/** What all commands on collections have in common. */
import { type CommandFields, command, ONE_KEY, seededCommand } from "../spec.js";
import type { CommandSpec } from "../types.js";
import { COLLECTION_FACTS, type CollectionGroup } from "./collection-types.js";
import { noCollections } from "./open.js";

type Given = "name" | "opcode" | "arity" | "flags" | "summary";
type Filled = "access" | "eventual" | "needs" | "categories" | "group";

/** What a command has to say; the rest is as for one that has one key. `flags`: as Redis has them, in one text. */
export type CollectionFields = Pick<CommandFields, Exclude<Given, "flags">> & {
  readonly flags: string;
  /** One for all keys, or one for each. */
  readonly keyAccess: string | readonly string[];
} & Partial<Omit<CommandFields, Given | Filled | "keyAccess" | "routing">>;

export const COLLECTION_GROUPS: ReadonlySet<CommandSpec["group"]> = new Set(
  Object.values(COLLECTION_FACTS).map(({ group }) => group),
);

function fieldsOf(group: CollectionGroup, fields: CollectionFields): CommandFields {
  const flags = fields.flags.split(" ");
  const access = flags.includes("write") ? "write" : "read";
  const speed = flags.includes("fast") ? "@fast" : "@slow";
  const { keys = ONE_KEY } = fields;
  return {
    ...fields,
    keys,
    routing: keys === ONE_KEY ? "single" : "transaction",
    flags,
    keyAccess: [fields.keyAccess].flat(),
    access,
    eventual: noCollections(fields.name),
    needs: "collections",
    categories: [
      ...[`@${access}`, `@${group.replace("-", "")}`, speed],
      ...(flags.includes("blocking") ? ["@blocking"] : []),
    ],
    group,
  };
}

export const collectionCommand = (group: CollectionGroup, fields: CollectionFields): CommandSpec =>
  command(fieldsOf(group, fields));

/** One that chooses at random: see `seededCommand`. */
export const randomCommand = (
  group: CollectionGroup,
  fields: CollectionFields & Pick<CommandSpec, "run">,
): readonly CommandSpec[] => seededCommand({ ...fieldsOf(group, fields), run: fields.run });
