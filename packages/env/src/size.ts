/** Sizes as people type and read them. Every unit is a power of 1024, in both directions. */
const UNITS = ["B", "KB", "MB", "GB", "TB"];
const SIZE = /^(?:(\d+)\s*b?|(\d+(?:\.\d+)?)\s*([kmgt])i?b?)$/i;

/**
 * Parses `64MB`, `1.5 GiB`, a number of bytes, or a size as Kubernetes and Docker write it: `512Mi`,
 * `512m`.
 *
 * @returns `undefined` for any other string, including `1.5`, whose unit was probably forgotten.
 */
export function sizeBytesOf(
  text: string,
  round: (bytes: number) => number = Math.ceil,
): number | undefined {
  const [, plain, amount = plain, prefix = ""] = SIZE.exec(text) ?? [];
  const bytes = round(Number(amount) * 1024 ** UNITS.indexOf(`${prefix.toUpperCase()}B`));
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/**
 * Formats a size with one decimal, such as `12.1 MB`. Sizes that people are likely to have typed
 * stay exact: `1.25 GB`, `1500 MB`.
 */
export function formatSize(bytes: number): string {
  const power = UNITS.findLastIndex((_, at) => at === 0 || bytes >= 1024 ** at);
  const amount = bytes / 1024 ** power;
  if (Number.isInteger(4 * amount)) return `${amount} ${UNITS[power]}`;
  const inLowerUnit = amount * 1024;
  if (power > 1 && inLowerUnit % 10 === 0 && inLowerUnit < 10_000)
    return `${inLowerUnit} ${UNITS[power - 1]}`;
  return `${Number(amount.toFixed(1))} ${UNITS[power]}`;
}
