/**
 * An integer as C's `printf` shows it with 64 bits: `form` is what stands between `%` and `kind`, one of `d i u o x X`.
 */
export function formatInteger(form: string, kind: string, value: number): string {
  const [, marks = "", width = "", precision] = /^([-+ #0]*)(\d*)(?:\.(\d*))?$/.exec(form) ?? [];
  const isSigned = kind === "d" || kind === "i";
  const whole = integerOf(value, isSigned);
  const size = isSigned && whole < 0n ? -whole : BigInt.asUintN(64, whole);
  const digits = withBase(size, kind).padStart(Number(precision ?? 0), "0");
  const sign = isSigned ? signOf(whole, marks) : prefixOf(kind, marks);
  if (marks.includes("-")) return (sign + digits).padEnd(Number(width));
  if (!marks.includes("0") || precision !== undefined) return (sign + digits).padStart(Number(width));
  return sign + digits.padStart(Number(width) - sign.length, "0");
}

const LEAST = -(2n ** 63n);

/** What is too large becomes the least of all, as processors do it. */
function integerOf(value: number, isSigned: boolean): bigint {
  return value >= -(2 ** 63) && value < 2 ** (isSigned ? 63 : 64) ? BigInt(Math.trunc(value)) : LEAST;
}

function withBase(value: bigint, kind: string): string {
  if (kind === "o") return value.toString(8);
  if (kind === "x") return value.toString(16);
  return kind === "X" ? value.toString(16).toUpperCase() : String(value);
}

function signOf(value: bigint, marks: string): string {
  if (value < 0n) return "-";
  if (marks.includes("+")) return "+";
  return marks.includes(" ") ? " " : "";
}

function prefixOf(kind: string, marks: string): string {
  if (!marks.includes("#") || kind === "u") return "";
  return kind === "o" ? "0" : `0${kind}`;
}

/** As C's `strtoul` reads it with 64 bits, of a text that it takes for a number. */
export function parseInteger(text: string, base: number): number {
  const [, sign, digits = ""] = (base === 16 ? /([-+]?)(?:0x)?(\w+)/i : /([-+]?)(\w+)/).exec(text) ?? [];
  const size = Math.min(2 ** 64, Number.parseInt(digits, base));
  return sign === "-" && size > 0 && size < 2 ** 64 ? 2 ** 64 - size : size;
}
