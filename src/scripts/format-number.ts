/** Numbers with so many significant digits, as C's `%.14g` writes them. Source: C17, 7.21.6.1. */

/** The most that JavaScript writes: enough to tell a tie from what is near one. */
const EXACT_DIGITS = 100;
const POWERS_OF_TEN = Array.from({ length: 15 }, (_, power) => 10 ** power);
const TIE_AFTER_EVEN_DIGIT = /^([\d.]*[02468])\.?50*e(.*)$/;

/** `d.ddd` and the power of ten. A tie goes to the even digit, where JavaScript would round it up. */
function round(size: number, digits: number): [mantissa: string, power: number] {
  const mayBeTie = size.toExponential(digits).includes("5e");
  const tie = mayBeTie ? TIE_AFTER_EVEN_DIGIT.exec(size.toExponential(EXACT_DIGITS)) : null;
  if (tie?.[1].replace(".", "").length === digits) return [tie[1], Number(tie[2])];
  const [mantissa, power] = size.toExponential(digits - 1).split("e");
  return [mantissa, Number(power)];
}

function withPoint(whole: string, fraction: string): string {
  const needed = fraction.replace(/0+$/, "");
  return needed === "" ? whole : `${whole}.${needed}`;
}

function formatSize(size: number, digits: number): string {
  if (size === Infinity) return "inf";
  if (Number.isInteger(size) && size < POWERS_OF_TEN[digits]) return String(size);
  // The shortest text that says the number, if it has no more digits than are wanted, is what rounding would give.
  const shortest = size >= 1e-4 && size < POWERS_OF_TEN[digits] ? String(size) : undefined;
  if (shortest !== undefined && shortest.length <= digits + 1) return shortest;
  const [mantissa, power] = round(size, digits);
  const all = mantissa.replace(".", "");
  if (power < -4 || power >= digits) {
    const exponent = String(Math.abs(power)).padStart(2, "0");
    return `${withPoint(all[0], all.slice(1))}e${power < 0 ? "-" : "+"}${exponent}`;
  }
  if (power < 0) return withPoint("0", "0".repeat(-power - 1) + all);
  return withPoint(all.slice(0, power + 1), all.slice(power + 1));
}

/** `digits`: 1 to 14. */
export function formatNumber(value: number, digits: number): string {
  if (Number.isNaN(value)) return "nan";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  return sign + formatSize(Math.abs(value), digits);
}
