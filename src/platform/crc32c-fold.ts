/**
 * Shortens a long message to 3,344 bytes that have the same CRC-32C, with XOR alone (Russell, "Chorba: A novel CRC32
 * implementation", 2024). Neither JavaScript nor WebAssembly has the processor's instruction for that checksum.
 *
 * A CRC is the remainder of a division, so adding a multiple of the polynomial changes nothing. One multiple has only six terms:
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1. Over GF(2) its 128th power has the same terms in x^128, that is in words of 16 bytes.
 * Adding it, times the first word, removes that word and changes five later ones:
 *
 *   word   0 ··· 65 ··· 155 ··· 170 ··· 195 ··· 209
 *          └─────⊕───────⊕───────⊕───────⊕───────⊕
 *
 * The loop is WebAssembly, for its vectors of 16 bytes (https://webassembly.github.io/spec/core/binary/).
 */
import { type Fold, useFold, WORD_BYTES } from "../core/crc32c.js";
import { isAddressSpaceLimited } from "./address-space.js";

const DEGREE = 209;
/** In words. */
const DISTANCES = [144, 54, 39, 14, 0].map((exponent) => DEGREE - exponent);
const REST_BYTES = DEGREE * WORD_BYTES;
/** With the rest, it fits the processor's first cache, and so the module's one page of 64 KiB. */
const STEP_BYTES = 24 * 1024;

interface LoopExports {
  readonly memory: { readonly buffer: ArrayBuffer };
  /** Removes the words before that byte: one at least. */
  removeWords(endByte: number): void;
}

// Node.js has it, unless it runs with `--jitless`; its types do not.
declare const WebAssembly: {
  readonly Module: new (source: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: LoopExports };
};

/**
 * For this thread. Not where addresses are limited, as each memory of WebAssembly reserves gigabytes of them: scripts would lack
 * those, or V8 would collect garbage for seconds before it gives up.
 */
export async function enableFolding(): Promise<void> {
  if (!(await isAddressSpaceLimited())) useFold(newFold);
}

/** Undefined where the loop cannot run. */
export function newFold(): Fold | undefined {
  const loop = instantiateLoop();
  if (loop === undefined) return undefined;
  const window = new Uint8Array(loop.memory.buffer);
  const view = new DataView(loop.memory.buffer);
  const rest = window.subarray(0, REST_BYTES);
  return (message, register) => {
    window.set(message.subarray(0, REST_BYTES));
    view.setInt32(0, view.getInt32(0, true) ^ register, true);
    for (let at = REST_BYTES; at < message.length; at += STEP_BYTES) {
      const step = message.subarray(at, at + STEP_BYTES);
      window.set(step, REST_BYTES);
      loop.removeWords(step.length);
      window.copyWithin(0, step.length, step.length + REST_BYTES);
    }
    return rest;
  };
}

function instantiateLoop(): LoopExports | undefined {
  const source = assemble();
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(source)).exports;
  } catch {
    // WebAssembly is missing or forbidden, the processor has no vectors, or no addresses are left.
    return undefined;
  }
}

type Code = readonly number[];

const [I32, V128, NO_RESULT, FUNCTION_TYPE] = [0x7f, 0x7b, 0x40, 0x60];
const [LOOP, END, BR_IF, LOCAL_GET, LOCAL_SET, LOCAL_TEE] = [0x03, 0x0b, 0x0d, 0x20, 0x21, 0x22];
const [I32_CONST, I32_LT_U, I32_ADD] = [0x41, 0x49, 0x6a];
const [VECTOR, LOAD, STORE, XOR] = [0xfd, 0x00, 0x0b, 0x51];
const SECTION = { types: 1, functions: 3, memories: 5, exports: 7, code: 10 };
const EXPORT = { function: 0, memory: 2 };

const varint = (value: number): Code =>
  value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
const sized = (code: Code): Code => [...varint(code.length), ...code];
const text = (name: string): Code => Array.from(name, (letter) => letter.charCodeAt(0));
const list = (...items: Code[]): Code => [items.length, ...items.flat()];
const section = (id: number, ...items: Code[]): Code => [id, ...sized(list(...items))];
/** A load or store, so many words behind an address. */
const access = (kind: number, words: number): Code => [VECTOR, kind, 0, ...varint(words * WORD_BYTES)];

/** `do { word = memory[at]; memory[at + distance] ^= word; … } while ((at += 16) < endByte)` */
function removeWordsCode(): Code {
  const [endByte, at, word] = [0, 1, 2];
  const load = (words: number): Code => [LOCAL_GET, at, ...access(LOAD, words)];
  const store = (words: number, value: Code): Code => [LOCAL_GET, at, ...value, ...access(STORE, words)];
  return [
    list([1, I32], [1, V128]),
    [LOOP, NO_RESULT],
    [...load(0), LOCAL_SET, word],
    ...DISTANCES.map((words) => store(words, [...load(words), LOCAL_GET, word, VECTOR, XOR])),
    [LOCAL_GET, at, I32_CONST, WORD_BYTES, I32_ADD, LOCAL_TEE, at],
    [LOCAL_GET, endByte, I32_LT_U, BR_IF, 0],
    [END, END],
  ].flat();
}

/** A module with that function, and one page of memory. */
function assemble(): Uint8Array {
  const exported = (name: keyof LoopExports, kind: number): Code => [...sized(text(name)), kind, 0];
  return Uint8Array.of(
    ...text("\0asm\x01\0\0\0"),
    ...section(SECTION.types, [FUNCTION_TYPE, ...list([I32]), ...list()]),
    ...section(SECTION.functions, [0]),
    ...section(SECTION.memories, [0, 1]),
    ...section(SECTION.exports, exported("removeWords", EXPORT.function), exported("memory", EXPORT.memory)),
    ...section(SECTION.code, sized(removeWordsCode())),
  );
}
