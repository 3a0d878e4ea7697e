/** Lays a document's text out over lines. Nothing in it is read as a value: `1.0` and long numbers stay what they are. */

/** Strings are gone through by hand: an expression runs out of stack for one of several megabytes. */
function* tokensOf(text: string): Generator<string> {
  const starts = /[{}[\],:"]|[^\s{}[\],:"]+/g;
  for (let found = starts.exec(text); found !== null; found = starts.exec(text)) {
    if (found[0] === '"') {
      let at = starts.lastIndex;
      while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
      starts.lastIndex = at + 1;
    }
    yield text.slice(found.index, starts.lastIndex);
  }
}

/** Without the whitespace between tokens, as documents are stored. */
export const compact = (text: string): string => [...tokensOf(text)].join("");

export function layOut(text: string): string {
  let laidOut = "";
  let depth = 0;
  let before = "";
  const breakLine = () => `\n${"  ".repeat(depth)}`;
  for (const token of tokensOf(text)) {
    const isOpening = before === "{" || before === "[";
    if (token === "}" || token === "]") {
      depth -= 1;
      laidOut += isOpening ? token : breakLine() + token;
    } else {
      if (isOpening) laidOut += breakLine();
      laidOut += token;
      if (token === "{" || token === "[") depth += 1;
      else if (token === ",") laidOut += breakLine();
      else if (token === ":") laidOut += " ";
    }
    before = token;
  }
  return laidOut;
}

/** Undefined when the text is JSON. */
export function problemOf(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return `This is no JSON: ${(error as SyntaxError).message}`;
  }
}
