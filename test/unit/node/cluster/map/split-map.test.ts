/** What the cluster map says while a keyspace gets more partitions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../../src/core/ids.js";
import {
  type ClusterMap,
  foundersIn,
  foundingMap,
  numberOf,
} from "../../../../../src/node/cluster/map/cluster-map.js";
import {
  copyingIn,
  heirsOn,
  isLeftBehind,
  withCopied,
} from "../../../../../src/node/cluster/map/eventual-splits.js";
import { partitionsOf } from "../../../../../src/node/cluster/map/members.js";
import {
  withArrived,
  withDeleted,
  withLeft,
  withPlacement,
} from "../../../../../src/node/cluster/map/moved-partitions.js";
import { addKeyspace } from "../../../../../src/node/cluster/map/new-keyspace.js";
import {
  isPinned,
  isPublic,
  splitsIn,
  withCalledOff,
  withGivenUp,
  withoutOrphans,
  withoutReplaced,
  withSplit,
  withTakenOver,
} from "../../../../../src/node/cluster/map/split-map.js";
import { Router } from "../../../../../src/node/cluster/router.js";

const NOBODY = { nodesWithout: [] };

function newMap(): ClusterMap {
  const members = ["n1", "n2"].map((id) => ({ id: nodeId(id), peerAddress: `${id}:1` }));
  const founded = foundingMap({ members, replicas: 2, partitions: 3, valueBytesMax: 1 });
  const options = { storage: "disk", replicas: 1, partitions: 2 } as const;
  const strong = addKeyspace(founded, { name: "cart", consistency: "strong", ...options }, NOBODY);
  return addKeyspace(strong, { name: "seen", consistency: "eventual", ...options }, NOBODY);
}

const publicNames = ({ keyspaces }: ClusterMap) => keyspaces.filter(isPublic).map(({ name }) => name);

test("a keyspace keeps its name, number and place, and is found by the id that it had", () => {
  const before = newMap();
  const begun = withSplit(before, "default", 7, []);
  assert.deepEqual(publicNames(begun), publicNames(before));
  const [{ source, target }] = splitsIn(begun);
  assert.deepEqual([source.name, target.partitions, target.placement.length], ["default", 7, 7]);
  const over = withTakenOver(begun, target.id);
  assert.deepEqual(publicNames(over), ["default", "cart", "seen"]);
  assert.deepEqual([over.keyspaces[0].partitions, numberOf(over.keyspaces[0])], [7, 0]);
  assert.equal(foundersIn(over), 2);
  assert.equal(withTakenOver(over, target.id), over, "once");

  const router = new Router();
  router.follow(over);
  const route = router.route({ keyspace: source.id, readLevel: "default", writeLevel: "default" });
  assert.equal(route?.keyspace.id, target.id);
  assert(router.isReplaced(source.id) && !router.isReplaced(target.id));
  assert.equal(router.keyspaceById(source.id)?.hidden, "replaced", "its partitions are still there");
  assert.equal(router.keyspaceByName("default:3"), undefined);

  const done = withoutReplaced(over, source.id);
  assert.deepEqual(
    done.keyspaces.map(({ name }) => name),
    ["default", "cart", "seen"],
  );
  const again = withSplit(done, "default", 8, []);
  assert.deepEqual(
    again.keyspaces.at(-1)?.former?.map(({ partitions }) => partitions),
    [3, 7],
  );
});

test("what cannot be is refused with a reason", () => {
  const map = newMap();
  const refuses = (name: string, partitions: number, message: RegExp, older = [] as string[], of = map) =>
    assert.throws(() => withSplit(of, name, partitions, older.map(nodeId)), message);
  refuses("none", 9, /no keyspace is named 'none'/);
  refuses("default", 3, /'default' has 3 partitions, and can only get more, not 3/);
  refuses("default", 2, /can only get more, not 2/);
  refuses("default", 4_097, /partitions must be 1 to 4096, got 4097/);
  refuses("default", 3.5, /got 3\.5/);
  refuses("seen", 9, /'seen' is eventual.*take 10 in place of 9/);
  refuses("seen", 4_095, /take 4096 in place of 4095/);
  refuses("default", 9, /upgrade n2 first/, ["n2"]);
  refuses("default", 9, /65534 keyspaces in its life/, [], { ...map, nextKeyspace: 65_535 });
  const begun = withSplit(map, "default", 4, []);
  refuses("default", 9, /being split already/, [], begun);
  refuses("default:4", 9, /no keyspace/, [], begun);
  const over = withTakenOver(begun, splitsIn(begun)[0].target.id);
  refuses("default", 9, /being split already/, [], over);
  assert.equal(splitsIn(withSplit(begun, "cart", 9, [])).length, 2, "two at once");
});

test("a split is called off by the keyspace's name, unless the new partitions have taken over", () => {
  const before = newMap();
  const begun = withSplit(withSplit(before, "cart", 9, []), "default", 4, []);
  assert.deepEqual(withCalledOff(begun, "default").keyspaces, withSplit(before, "cart", 9, []).keyspaces);
  assert.deepEqual(withCalledOff(withCalledOff(begun, "cart"), "default").keyspaces, before.keyspaces);
  assert.throws(() => withCalledOff(begun, "seen"), /'seen' is not being split/);
  assert.throws(() => withCalledOff(begun, "default:4"), /no keyspace is named 'default:4'/);
  const over = withTakenOver(begun, splitsIn(begun)[1].target.id);
  assert.throws(
    () => withCalledOff(over, "default"),
    /have taken over already: the split cannot be called off/,
  );
});

test("a split ends with its keyspace, and can be given up until the new partitions take over", () => {
  const begun = withSplit(newMap(), "cart", 4, []);
  const [{ target, source }] = splitsIn(begun);
  assert.equal(withoutOrphans(begun), begun);
  const dropped = (map: ClusterMap) => ({
    ...map,
    keyspaces: map.keyspaces.filter(({ name }) => name !== "cart"),
  });
  assert.deepEqual(
    publicNames(newMap()).filter((name) => name !== "cart"),
    [...withoutOrphans(dropped(begun)).keyspaces.map(({ name }) => name)],
  );
  assert.equal(withGivenUp(begun, target.id).keyspaces.length, 3);
  assert.equal(withoutReplaced(begun, source.id), begun, "it is in use");
  const over = withTakenOver(begun, target.id);
  assert.equal(withGivenUp(over, target.id), over, "it is too late");
  assert.equal(withoutOrphans(dropped(over)).keyspaces.length, 2);
  assert.equal(withTakenOver(begun, keyspaceId(99)), begun);
});

test("an eventual keyspace is cut where it is, and each node says when it has copied its replicas", () => {
  const [first, second] = ["n1", "n2"].map(nodeId);
  const map = newMap();
  const placed = map.keyspaces.map((one) =>
    one.name === "seen" ? { ...one, placement: [[first], [second]] } : one,
  );
  const begun = withSplit({ ...map, keyspaces: placed }, "seen", 6, []);
  const [split] = splitsIn(begun);
  const { source, target } = split;
  assert.deepEqual(
    target.placement,
    [0, 0, 0, 1, 1, 1].map((i) => source.placement[i]),
  );
  assert.deepEqual(
    [target.founders, isPinned(begun, source), isPinned(begun, target)],
    [source.founders, true, true],
  );
  assert.deepEqual([...heirsOn(begun, split, first)], [[0, [0, 1, 2]]]);
  assert.deepEqual([...heirsOn(begun, split, second)], [[1, [3, 4, 5]]]);
  const half = withCopied(begun, target.id, first);
  assert.equal(withCopied(half, target.id, first), half, "once");
  assert.deepEqual(copyingIn(half, splitsIn(half)[0].target), [second]);

  const over = withTakenOver(withCopied(half, target.id, second), target.id);
  const [after] = splitsIn(over);
  assert.deepEqual(
    [after.target.copied, isPinned(over, after.source), isPinned(over, after.target)],
    [undefined, true, false],
  );
  assert.deepEqual(copyingIn(over, after.source), [first, second], "of the old ones now");
  const moved = withPlacement(over, target.id, 0, [second]);
  assert.deepEqual(
    [...heirsOn(moved, splitsIn(moved)[0], first)],
    [[0, [0, 1, 2]]],
    "what it is to hand on first",
  );
  const done = withCopied(over, source.id, first);
  assert(isLeftBehind(splitsIn(done)[0].source, first) && !isLeftBehind(splitsIn(done)[0].source, second));
  assert.equal(heirsOn(done, splitsIn(done)[0], first).size, 0, "nor after it has lost its disk");
  const holdsOld = (holder: typeof first) =>
    partitionsOf(done, holder).some(({ keyspace }) => keyspace.id === source.id);
  assert.deepEqual(
    [holdsOld(first), holdsOld(second)],
    [false, true],
    "who has copied may leave the cluster",
  );
  assert.throws(
    () => withSplit(done, "seen", 12, []),
    /already: n2 has yet to take over.*start it or remove it/,
  );
});

test("replicas on their way to other nodes arrive before an eventual keyspace is split", () => {
  const map = newMap();
  const seen = map.keyspaces.find(({ name }) => name === "seen");
  assert(seen !== undefined);
  const [[holder]] = seen.placement;
  const other = map.members.map(({ id }) => id).filter((id) => id !== holder);
  const moving = withPlacement(map, seen.id, 0, other);
  assert.throws(() => withSplit(moving, "seen", 4, []), /replicas of 'seen' are moving.*try again/);
  const arrived = withArrived(moving, seen.id, 0, other[0]);
  const moved = withDeleted(withLeft(arrived, seen.id, 0, [holder]), seen.id, 0, holder);
  const [{ target }] = splitsIn(withSplit(moved, "seen", 4, []));
  assert.deepEqual(
    [target.moved?.[1]?.again, target.moved?.[2]],
    [{ [holder]: 1 }, undefined],
    "with the same ids",
  );
});
