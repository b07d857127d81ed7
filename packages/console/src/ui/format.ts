/** Numbers and times as every page shows them. The console is in English, so its numbers are, too. */
const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** 1,234,567 */
export function formatCount(count: number | bigint): string {
  return WHOLE.format(count);
}

/** 1 document, 1,234 documents */
export function formatDocuments(count: number): string {
  return count === 1 ? "1 document" : `${formatCount(count)} documents`;
}

/** 0.25 ms, 1.5 s, 12 min, 3.5 h, 30 days */
export function formatDuration(timeMs: number): string {
  if (timeMs < 1000) return `${SHORT.format(timeMs)} ms`;
  if (timeMs < 120_000) return `${SHORT.format(timeMs / 1000)} s`;
  if (timeMs < 7_200_000) return `${WHOLE.format(timeMs / 60_000)} min`;
  if (timeMs < 172_800_000) return `${SHORT.format(timeMs / 3_600_000)} h`;
  return `${WHOLE.format(timeMs / 86_400_000)} days`;
}

/** 2026-03-14 09:26:53, in the browser's time zone. */
export function formatTime(wallMs: number): string {
  return formatUtc(wallMs - new Date(wallMs).getTimezoneOffset() * 60_000, wallMs);
}

/** The same in UTC, which is how stored dates are shown. @param invalid Is shown for a time that `Date` cannot hold. */
export function formatUtc(wallMs: number, invalid: number = wallMs): string {
  const date = new Date(wallMs);
  if (Number.isNaN(date.getTime())) return String(invalid);
  return date.toISOString().slice(0, -5).replace("T", " ");
}
