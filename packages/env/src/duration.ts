const UNITS_MS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^ms$/, 1],
  [/^s(?:ec(?:ond)?s?)?$/, 1000],
  [/^m(?:in(?:ute)?s?)?$/, 60_000],
  [/^h(?:(?:ou)?rs?)?$/, 3_600_000],
  [/^d(?:ays?)?$/, 86_400_000],
];

/**
 * Parses a duration such as `90s`, `1.5 h`, `1h30m` or `2 days` into whole milliseconds.
 *
 * @returns `undefined` for any other string, including a number without a unit. Upper-case units
 *   are rejected, because `M` could mean months.
 */
export function durationMsOf(text: string): number | undefined {
  let [ms, length] = [0, 0];
  for (const [whole, amount, name] of text.matchAll(/(\d+(?:\.\d+)?)\s*([a-z]+)\s*/gy)) {
    ms += Number(amount) * (UNITS_MS.find(([names]) => names.test(name!))?.[1] ?? Number.NaN);
    length += whole.length;
  }
  const isWhole = length > 0 && length === text.length;
  return isWhole && Number.isSafeInteger(Math.round(ms)) ? Math.round(ms) : undefined;
}
