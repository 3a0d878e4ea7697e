/**
 * Items of a stream that come from outside, in parts, with any commands between two parts (stream-layout.ts has the items).
 * A stream has all of this after every part, since its commands rely on it:
 *
 * - A group has a number that no other group has. A consumer has a group, and a number that no other of that group has.
 * - A pending entry has a consumer.
 * - The items of kind 4 say what those of kinds 2 and 3 say. They are made from these; the ones that come are ignored.
 * - The facts count every number that is in use.
 *
 * So an item needs only items before it in the order of keys, and every beginning of a stream's items is a stream.
 */
import { MinikeyError } from "../core/errors.js";
import type { Span } from "./node.js";
import type { Stream } from "./stream.js";
import {
  CONSUMER,
  GROUP,
  groupInKey,
  nameInKey,
  PENDING,
  readConsumer,
  readGroup,
  readPending,
  type StreamItem,
} from "./stream-layout.js";

const textOf = ({ bytes, start, end }: Span): string => bytes.latin1Slice(start, end);

const refusal = (reason: string): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `these items do not fit the stream: ${reason}`);

/** The groups of a stream, or the consumers of a group: one number a name, and one name a number. */
class Numbering {
  readonly #what: "group" | "consumer";
  readonly #numbers = new Map<string, number>();
  readonly #names = new Map<number, string>();

  constructor(what: "group" | "consumer") {
    this.#what = what;
  }

  has(number: number): boolean {
    return this.#names.has(number);
  }

  add(name: Span, number: number): void {
    const text = textOf(name);
    if ((this.#numbers.get(text) ?? number) !== number) throw refusal(`a ${this.#what} has two numbers`);
    if ((this.#names.get(number) ?? text) !== text) throw refusal(`two ${this.#what}s have one number`);
    this.#numbers.set(text, number);
    this.#names.set(number, text);
  }
}

/** By the number of their group. */
type Consumers = ReadonlyMap<number, Numbering>;

/**
 * Throws `BAD_REQUEST` for items that contradict each other or the stream, or whose group or consumer is in neither.
 * `items`: in any order, each well-formed by itself (`isStreamItem`). `stream`: undefined when they begin a new one.
 */
export function checkStreamItems(items: Iterable<StreamItem>, stream: Stream | undefined): void {
  const [groups, consumers, pending]: StreamItem[][] = [[], [], []];
  for (const item of items) {
    const kind = item.name.bytes[item.name.start];
    if (kind === GROUP) groups.push(item);
    else if (kind === CONSUMER) consumers.push(item);
    else if (kind === PENDING) pending.push(item);
  }
  const groupNumbers = new Numbering("group");
  // No index leads from a number to its group, so all are read; but not for parts that name none.
  if (stream !== undefined && groups.length + consumers.length > 0) {
    for (const { name, value } of stream.groups()) groupNumbers.add(name, value.number);
  }
  for (const { name, value } of groups) groupNumbers.add(nameInKey(name), readGroup(value).number);
  checkPending(pending, checkConsumers(consumers, groupNumbers, stream), stream);
}

function checkConsumers(items: readonly StreamItem[], groups: Numbering, stream?: Stream): Consumers {
  const consumers = new Map<number, Numbering>();
  for (const { name: key, value } of items) {
    const group = { number: groupInKey(key) };
    if (!groups.has(group.number)) throw refusal("a consumer has no group");
    const numbering = consumers.get(group.number) ?? new Numbering("consumer");
    consumers.set(group.number, numbering);
    const name = nameInKey(key);
    const { number } = readConsumer(value);
    numbering.add(name, number);
    const namesake = stream?.consumer(group, name);
    if (namesake !== undefined) numbering.add(name, namesake.number);
    if (stream?.hasConsumer(group, number) === true) numbering.add(stream.nameOf(group, number), number);
  }
  return consumers;
}

function checkPending(items: readonly StreamItem[], consumers: Consumers, stream?: Stream): void {
  for (const { name: key, value } of items) {
    const number = groupInKey(key);
    const { consumer } = readPending(value.bytes, value.start);
    if (consumers.get(number)?.has(consumer) === true) continue;
    if (stream?.hasConsumer({ number }, consumer) !== true) throw refusal("a pending entry has no consumer");
  }
}
