/**
 * Arrays of numbers for what is short-lived and written before it is read. Small ones come from the pool of buffers: one with
 * memory of its own costs V8 a microsecond.
 */
import { allocUnsafeBytes } from "./bytes.js";

export function float64s(length: number): Float64Array {
  const { buffer, byteOffset } = allocUnsafeBytes(Float64Array.BYTES_PER_ELEMENT * length);
  return new Float64Array(buffer, byteOffset, length);
}

export function uint32s(length: number): Uint32Array {
  const { buffer, byteOffset } = allocUnsafeBytes(Uint32Array.BYTES_PER_ELEMENT * length);
  return new Uint32Array(buffer, byteOffset, length);
}
