/** Text and bytes in double quotes, safe for a terminal, and as the shell reads them back. */

/** In double quotes, with escapes for what a terminal cannot show. */
export function quoteText(text: string): string {
  const escaped = text.replaceAll(/["\\\p{Cc}]/gu, (character) => {
    switch (character) {
      case "\n":
        return String.raw`\n`;
      case "\r":
        return String.raw`\r`;
      case "\t":
        return String.raw`\t`;
      case '"':
      case "\\":
        return `\\${character}`;
      default:
        // An escape is one byte, and a character may take two.
        return Array.from(Buffer.from(character), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join(
          "",
        );
    }
  });
  return `"${escaped}"`;
}

/** Text in quotes; what is not UTF-8 byte by byte. */
export function quoteBytes(bytes: Buffer): string {
  const text = bytes.toString("utf8");
  if (Buffer.from(text).equals(bytes)) return quoteText(text);
  let quoted = "";
  for (const byte of bytes) {
    quoted +=
      byte >= 0x20 && byte < 0x7f
        ? quoteText(String.fromCodePoint(byte)).slice(1, -1)
        : `\\x${byte.toString(16).padStart(2, "0")}`;
  }
  return `"${quoted}"`;
}
