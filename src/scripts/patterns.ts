/**
 * `string.find`, `match`, `gmatch` and `gsub`, within a script's time.
 *
 * Lua looks for a pattern in one step that nothing interrupts, and `(.-)x` takes an hour in a megabyte without an x. So a
 * search that may be long is first rehearsed here, where it can be stopped. Lua's own function then gives the result.
 */
import { asBytes, type Bytes } from "../core/bytes.js";
import { Malformed, PatternSearch } from "./pattern-search.js";
import { clampPosition, wrapCount } from "./positions.js";
import { GLOBALS, type LuaStack, TYPES } from "./state.js";

/** Of the worst case, as it is guessed from lengths: a search with no more than these is left to Lua alone. */
const GUESSED_STEPS_MAX = 1e8;
/** What Lua does in about a second. */
const STEPS_MAX = 2e8;
const STEPS_A_LOOK = 100_000;
/** The parts of a pattern that are not plain characters. Those in the group may each try as many ways as the text is long. */
const PARTS = /(%b..|%[1-9]|[-*+?])|%.|\[\^?(?:%.|.)(?:%.|[^%\]])*\]/gs;
/** A longer one is not looked into. */
const GUESSED_PATTERN_MAX = 200;
/** `find` takes a pattern without them for a text. */
const SPECIALS = /[$%(*+\-.?[^]/;

const SEARCHES = ["find", "match", "gmatch", "gfind", "gsub"] as const;
type Search = (typeof SEARCHES)[number];

/** Replaces the functions of the table `string`. `stop` ends the script that runs. */
export function boundPatterns(stack: LuaStack, stop: () => never): void {
  const { lua } = stack;
  stack.getField(GLOBALS, "string");
  for (const name of SEARCHES) {
    stack.getField(-1, name);
    const pointer = lua.lua_tocfunction(stack.state, -1);
    stack.pop();
    if (pointer === 0) continue;
    const search = lua.__indirect_function_table.get(pointer) as (state: number) => number;
    stack.pushFunction(() => {
      if (name === "find" || name === "match") clampPosition(stack, 3);
      else if (name === "gsub") wrapCount(stack, 4);
      const steps = guessSteps(stack, name);
      if (steps > STEPS_A_LOOK) stack.onWork();
      if (steps > GUESSED_STEPS_MAX) rehearse(stack, name, stepCounter(stack, stop));
      return search(stack.state);
    });
    stack.setField(-2, name);
  }
  stack.pop();
}

const isText = (type: number): boolean => type === TYPES.string || type === TYPES.number;

function lengthAt(stack: LuaStack, i: number): number {
  const { start, end } = stack.stringAt(i);
  return end - start;
}

/** Lua goes through it for each match. */
const replacementLength = (stack: LuaStack, name: Search): number =>
  name === "gsub" && stack.typeAt(3) === TYPES.string ? lengthAt(stack, 3) : 0;

function guessSteps(stack: LuaStack, name: Search): number {
  if (!isText(stack.typeAt(1)) || !isText(stack.typeAt(2))) return 0;
  const places = lengthAt(stack, 1) + 1;
  const pattern = stack.latin1At(2);
  const choices = name === "find" && stack.booleanAt(4) ? 0 : choicesIn(pattern);
  return places * (places ** choices * pattern.length + replacementLength(stack, name));
}

function choicesIn(pattern: string): number {
  if (pattern.length > GUESSED_PATTERN_MAX) return pattern.length;
  let choices = 0;
  for (let part = PARTS.exec(pattern); part !== null; part = PARTS.exec(pattern)) {
    if (part[1] !== undefined) choices += 1;
  }
  return choices;
}

function stepCounter(stack: LuaStack, stop: () => never): (count: number) => void {
  let [steps, nextLook] = [0, STEPS_A_LOOK];
  return (count) => {
    steps += count;
    if (steps < nextLook) return;
    if (steps > STEPS_MAX) stop();
    nextLook = steps + STEPS_A_LOOK;
    stack.onWork();
  };
}

function rehearse(stack: LuaStack, name: Search, onSteps: (count: number) => void): void {
  const integerAt = (i: number): number => stack.lua.lua_tointeger(stack.state, i);
  const whole = stack.latin1At(2);
  // Where it lies: scripts search a long text again and again, a few bytes each time.
  const { bytes, start, end: textEnd } = stack.stringAt(1);
  const text = asBytes(bytes.subarray(start, textEnd));
  // For C it ends with the first zero.
  const [pattern] = whole.split("\0", 1);
  const isOnce = name === "find" || name === "match";
  const from = isOnce ? startOf(integerAt(3), text.length) : 0;
  if (name === "find" && (stack.booleanAt(4) || !SPECIALS.test(pattern))) {
    findText(text, whole, from, onSteps);
    return;
  }
  const isAnchored = pattern.startsWith("^") && (isOnce || name === "gsub");
  const search = new PatternSearch(text, isAnchored ? pattern.slice(1) : pattern, onSteps);
  const replaced = replacementLength(stack, name);
  let wanted = isOnce ? 1 : Number.POSITIVE_INFINITY;
  if (name === "gsub" && isText(stack.typeAt(4))) wanted = integerAt(4);
  try {
    for (let at = from; at <= text.length && wanted > 0; ) {
      const end = search.endOfMatch(at);
      if (end !== undefined) {
        wanted -= 1;
        onSteps(replaced + 1);
      }
      if (isAnchored) return;
      at = Math.max(at + 1, end ?? 0);
    }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error;
  }
}

/** Lua counts from 1, or back from the end. */
const startOf = (position: number, length: number): number =>
  Math.min(length, Math.max(0, position < 0 ? length + position : position - 1));

function findText(text: Bytes, sought: string, from: number, onSteps: (count: number) => void): void {
  for (let at = from; at + sought.length <= text.length; at += 1) {
    let same = 0;
    while (same < sought.length && text[at + same] === sought.charCodeAt(same)) same += 1;
    if (same === sought.length) return;
    onSteps(same + 1);
  }
}
