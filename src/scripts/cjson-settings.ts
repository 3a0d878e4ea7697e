/** What a script can set in `cjson`, and the functions that it does so with. Source: the manual of lua-cjson 2.1. */
import { type LuaStack, TYPES } from "./state.js";

/** The depths are what the script has asked for: `cjson.ts` bounds them. */
export const DEFAULT_SETTINGS = {
  /** Whether an array with too many holes becomes an object, or an error. */
  convertsSparse: false,
  /** Too many holes: the largest position is beyond so many times the items (0: never), and beyond `sparseSafe`. */
  sparseRatio: 2,
  sparseSafe: 10,
  precision: 14,
  encodeDepthMax: 1000,
  decodeDepthMax: 1000,
  /** NaN and the infinities: an error, `nan` and `inf`, or `null`. */
  encodesInvalidNumbers: false as boolean | "null",
  decodesInvalidNumbers: true,
  /** Has no effect. */
  keepsBuffer: true,
};

export type JsonSettings = typeof DEFAULT_SETTINGS;

/** Lua's `int`. */
export const INTEGER_MAX = 2 ** 31 - 1;

/** Reads the argument at `i`, which is not nil. */
type Reader<T> = (stack: LuaStack, i: number) => T;

const readInteger =
  (min: number, max = INTEGER_MAX): Reader<number> =>
  (stack, i) => {
    const value = stack.checkNumber(i) | 0;
    // Redis blames the first argument, whichever it is.
    if (value < min || value > max) stack.failArgument(1, `expected integer between ${min} and ${max}`);
    return value;
  };

const readSwitch: Reader<boolean> = (stack, i) => {
  if (stack.typeAt(i) === TYPES.boolean) return stack.booleanAt(i);
  stack.checkString(i);
  const word = stack.latin1At(i);
  if (word !== "on" && word !== "off") stack.failArgument(i, `invalid option '${word}'`);
  return word === "on";
};

const readSwitchOrNull: Reader<boolean | "null"> = (stack, i) =>
  stack.typeAt(i) === TYPES.string && stack.latin1At(i) === "null" ? "null" : readSwitch(stack, i);

/** Takes the argument at `i` unless it is nil, and pushes what holds then. */
type Parameter = (stack: LuaStack, settings: JsonSettings, i: number) => void;

function parameter<Name extends keyof JsonSettings>(name: Name, read: Reader<JsonSettings[Name]>): Parameter {
  return (stack, settings, i) => {
    if (stack.typeAt(i) !== TYPES.nil) settings[name] = read(stack, i);
    const value: number | boolean | string = settings[name];
    if (typeof value === "number") stack.pushNumber(value);
    else if (typeof value === "boolean") stack.pushBoolean(value);
    else stack.pushLatin1(value);
  };
}

/** A function of `cjson`, with the settings of the instance that it belongs to. */
export type JsonFunction = (stack: LuaStack, settings: JsonSettings) => number;

function setter(...parameters: Parameter[]): JsonFunction {
  return (stack, settings) => {
    const { length } = parameters;
    if (stack.top > length) stack.failArgument(length + 1, "found too many arguments");
    stack.top = length;
    for (const [i, take] of parameters.entries()) take(stack, settings, i + 1);
    return length;
  };
}

export const SETTERS: Readonly<Record<string, JsonFunction>> = {
  encode_sparse_array: setter(
    parameter("convertsSparse", readSwitch),
    parameter("sparseRatio", readInteger(0)),
    parameter("sparseSafe", readInteger(0)),
  ),
  encode_number_precision: setter(parameter("precision", readInteger(1, DEFAULT_SETTINGS.precision))),
  encode_max_depth: setter(parameter("encodeDepthMax", readInteger(1))),
  decode_max_depth: setter(parameter("decodeDepthMax", readInteger(1))),
  encode_invalid_numbers: setter(parameter("encodesInvalidNumbers", readSwitchOrNull)),
  decode_invalid_numbers: setter(parameter("decodesInvalidNumbers", readSwitch)),
  encode_keep_buffer: setter(parameter("keepsBuffer", readSwitch)),
};
