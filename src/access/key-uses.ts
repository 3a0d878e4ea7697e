/**
 * The keys that a command touches, and whether it reads or writes what is in them: from the table's positions and key
 * accesses, from inside its arguments (`KV.LOAD`), and from its paths (`QUERY`, `COMPUTE`), each of which may mean
 * several keys. Source of what needs which right: Redis 7.0, `acl.c` (`ACLSelectorCheckKey`).
 */
import { keyIndexes, planQuery } from "../commands/plan.js";
import { NOT_A_KEY } from "../commands/pubsub.js";
import { isWord } from "../commands/spec.js";
import { COMMANDS } from "../commands/table.js";
import { Args, type CommandSpec } from "../commands/types.js";
import type { Key } from "../core/bytes.js";
import { PathList } from "../document/path-list.js";

/** Neither `reads` nor `writes`: whether there is such a key, how long its value is. */
export interface KeyUse {
  readonly key: Key;
  readonly reads: boolean;
  readonly writes: boolean;
}

/** The i-th key's access in Redis's words, without what depends on the arguments: `SET` reads only with `GET`. */
export function accessOf({ keyAccess }: CommandSpec, i: number, args: Args): string {
  const access = keyAccess[Math.min(i, keyAccess.length - 1)];
  if (!access.endsWith(" variable_flags")) return access;
  for (let at = 3; at < args.count; at += 1) if (isWord(args, at, "GET")) return "RW access update";
  return "OW update";
}

/** Throws `MinikeyError` for arguments that the command does not take. It has the right number of them. */
export function keyUsesOf(spec: CommandSpec, args: Args): readonly KeyUse[] {
  if (spec.keyAccess[0] === NOT_A_KEY) return [];
  const uses = keyIndexes(spec, args).map((at, i) => useOf(args.key(at), accessOf(spec, i, args)));
  if (spec.keysInside !== undefined) {
    spec.check?.(args);
    const positions = spec.keysInside(args);
    const access = accessOf(spec, 0, args);
    for (let i = 0; i < positions.length; i += 2) {
      uses.push(useOf(args.bytes.latin1Slice(positions[i], positions[i + 1]), access));
    }
  }
  // Where keys are arguments, the paths lie in their values.
  if (spec.query !== undefined && spec.keys.first === 0) uses.push(...pathUses(spec, args));
  return uses;
}

/** `access` as `CommandSpec.keyAccess` has it. */
function useOf(key: Key, access: string): KeyUse {
  const writes = access.includes("insert") || access.includes("update") || access.includes("delete");
  return { key, reads: access.includes("access"), writes };
}

/** Every key that a path may mean: which of them it is, tells what there is. */
function pathUses(spec: CommandSpec, args: Args): KeyUse[] {
  spec.check?.(args);
  const paths = new PathList();
  planQuery(spec, args, paths);
  const uses: KeyUse[] = [];
  for (let path = 0; path < paths.count; path += 1) {
    const longest = paths.longestKeyOf(path);
    for (let key = paths.firstKeyOf(path); key < paths.firstKeyOf(path + 1); key += 1) {
      uses.push({ key: longest.slice(0, paths.lengthOfKey(path, key)), reads: true, writes: false });
    }
  }
  return uses;
}

/** Where a `ONCE` holds its command: its session and number come first. */
const ONCE_PREFIX_ARGS = 3;

/** The command that a `ONCE` holds; undefined for any other command, and where it holds none that is known. */
export function commandInside(spec: CommandSpec, args: Args): CommandSpec | undefined {
  if (spec.name !== "ONCE" || args.count <= ONCE_PREFIX_ARGS) return undefined;
  return COMMANDS.lookup(args.bytes, args.start(ONCE_PREFIX_ARGS), args.end(ONCE_PREFIX_ARGS));
}

/** What is asked for: of a `ONCE`, which only keeps a write from being done twice, the write inside. */
export function unwrapped(spec: CommandSpec, args: Args): readonly [CommandSpec, Args] {
  const innerSpec = commandInside(spec, args);
  if (innerSpec?.access !== "write") return [spec, args];
  const inner = new Args(args.bytes);
  for (let i = ONCE_PREFIX_ARGS; i < args.count; i += 1) inner.push(args.start(i), args.end(i));
  return [innerSpec, inner];
}
