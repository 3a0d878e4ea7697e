/**
 * `JSON.parse` for tests with any names. That of Node.js 24 and 26 can take a name with an escape for another one that it has
 * seen in its place: behind `{"x":1,"\\":2}` it reads the same from `{"x":1,"\n":2}`. So it sees numbers in place of names.
 */
const STRING = /("(?:[^"\\]|\\.)*")(\s*:)?/g;

export function parseJson(text: string): unknown {
  const names: string[] = [];
  const numbered = text.replaceAll(STRING, (token, string: string, colon: string | undefined) =>
    colon === undefined ? token : `"${names.push(JSON.parse(string) as string) - 1}":`,
  );
  return JSON.parse(numbered, (_, value: unknown) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([number, member]) => [names[Number(number)], member]),
    );
  });
}
