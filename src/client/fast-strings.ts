/**
 * Undoes what a subclass of `String` does to V8; ioredis has one. It leaves `String.prototype` a dictionary, and no method of a
 * string is inlined any more, anywhere in the program: each `charCodeAt` of a key is a lookup and a call.
 *
 * V8 makes prototypes fast again when it enumerates an object that inherits from them. No program can see a difference.
 */
export function restoreFastStrings(): void {
  for (const _ in Object.create(String.prototype)) break;
}
