/** What commands take, in words: for the help of the shell and of the dashboard's console. */

/** Of commands with a language of their own. */
export const USAGE: Readonly<Record<string, readonly string[] | undefined>> = {
  QUERY: [
    "QUERY key[.field …]   the rest of the line is the path; fields by name, positions of lists by number",
    "",
    "QUERY person2.address.number",
    'QUERY "city:AD:El Tarter".location.lat   quotes around what holds a dot or a quote',
  ],
  COMPUTE: [
    "COMPUTE formula [WHERE name = QUERY path [AND name = QUERY path …]] [DEGREES | RADIANS]",
    "",
    "COMPUTE 2*(x+3) WHERE x = QUERY person2.address.number",
    'COMPUTE cos(a) - b WHERE a = QUERY "a key".angle AND b = QUERY list.0 DEGREES',
    "",
    "+ - * / ^ ( )   sin cos tan asin acos atan log (base 10) ln exp sqrt abs min max floor ceil round   pi e",
  ],
};

/** Redis's arity counts the name itself. */
export function describeArity(arity: number): string {
  const count = Math.abs(arity) - 1;
  const many = `${count} argument${count === 1 ? "" : "s"}`;
  if (arity >= 0) return count === 0 ? "no arguments" : many;
  return count === 0 ? "any number of arguments" : `${many} or more`;
}
