/** Numbers for people. */

/** A page's first format takes the browser long to set up: small numbers need none. */
export const count = (value: number): string =>
  Number.isInteger(value) && Math.abs(value) < 1000 ? `${value}` : value.toLocaleString("en");

/** In three digits. */
export const short = (value: number): string => count(Number(value.toPrecision(3)));

/** `1 node`, `3 nodes`. */
export const counted = (value: number, noun: string, plural = `${noun}s`): string =>
  `${count(value)} ${value === 1 ? noun : plural}`;

export function bytes(size: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  let value = size;
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit += 1) value /= 1024;
  return `${short(value)} ${units[unit]}`;
}

const UNITS = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
  ["second", 1],
] as const;

/** In its largest unit: `3 hours`. */
export function duration(seconds: number): string {
  const [name, length] = UNITS.find(([, unitSeconds]) => seconds >= unitSeconds) ?? UNITS[3];
  return counted(Math.floor(Math.max(0, seconds) / length), name);
}

/** `n1, n2 and n3` */
export const listed = (names: readonly string[]): string => new Intl.ListFormat("en-GB").format(names);
