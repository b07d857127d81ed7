/**
 * Sets of value keys, as intervals of bytes.
 *
 * Bytes are held as strings with one character for each: strings compare, sort and join natively, and 100,000 of them take
 * a fifth of the memory of as many `Uint8Array`s.
 *
 * 1. No key is the beginning of another, so `[key, successor(key))` holds one value, whatever is appended to its key.
 * 2. Read as a fraction in base 256, inverting a key mirrors it at one half. `mirrored` does that to an interval.
 */
export interface Interval {
  /** Inclusive. */
  readonly from: string;
  /** Exclusive. */
  readonly to: string;
  /** Whether it holds one value, whose key is `from`. */
  readonly isPoint: boolean;
}

/** In ascending order, without overlaps. */
export type Intervals = readonly Interval[];

/** No key begins with 00 or ff. */
export const ALL: Intervals = [{ from: "\u0001", to: "\u00ff", isPoint: false }];

export function point(key: string): Interval {
  return { from: key, to: successor(key), isPoint: true };
}

export function isOneValue(intervals: Intervals): boolean {
  return intervals.length === 1 && intervals[0]!.isPoint;
}

/** The keys that begin with these bytes. */
export function withPrefix(prefix: string): Interval {
  return { from: prefix, to: successor(prefix), isPoint: false };
}

export function between(from: string, to: string): Intervals {
  return from < to ? [{ from, to, isPoint: false }] : [];
}

/** The least string behind all that begin with `prefix`, which has a byte other than ff. */
export function successor(prefix: string): string {
  let last = prefix.length - 1;
  while (prefix.charCodeAt(last) === 0xff) last--;
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** Where the keys of an interval lie in a descending field. */
export function mirrored({ from, to, isPoint }: Interval): Interval {
  if (isPoint) return point(inverted(from));
  return { from: successor(inverted(to)), to: successor(inverted(from)), isPoint };
}

export function inverted(key: string): string {
  let result = "";
  for (let at = 0; at < key.length; at++) result += String.fromCharCode(key.charCodeAt(at) ^ 0xff);
  return result;
}

export function compareIntervals(left: Interval, right: Interval): number {
  return left.from < right.from ? -1 : Number(left.from > right.from);
}

export function union(intervals: readonly Interval[]): Intervals {
  return intervals.length < 2 ? intervals : merged(intervals.toSorted(compareIntervals));
}

/** As `union`, of intervals that are sorted. Neighbouring points stay points. */
export function merged(sorted: readonly Interval[]): Intervals {
  const result: Interval[] = [];
  for (const next of sorted) {
    const last = result.at(-1);
    if (last === undefined || next.from >= last.to) result.push(next);
    else if (next.to > last.to) result[result.length - 1] = between(last.from, next.to)[0]!;
  }
  return result;
}

export function intersection(left: Intervals, right: Intervals): Intervals {
  const result: Interval[] = [];
  for (let l = 0, r = 0; l < left.length && r < right.length;) {
    const [a, b] = [left[l]!, right[r]!];
    const from = a.from > b.from ? a.from : b.from;
    const to = a.to < b.to ? a.to : b.to;
    if (from < to) result.push({ from, to, isPoint: a.isPoint || b.isPoint });
    if (a.to === to) l++;
    else r++;
  }
  return result;
}

export function complement(intervals: Intervals): Intervals {
  const result: Interval[] = [];
  let { from } = ALL[0]!;
  for (const interval of intervals) {
    result.push(...between(from, interval.from));
    from = interval.to;
  }
  return result.concat(between(from, ALL[0]!.to));
}

/** Whether the intervals hold this key. */
export function holds(intervals: Intervals, key: string): boolean {
  const place = placeAmong(intervals, key);
  return place < intervals.length && intervals[place]!.from <= key;
}

/** How many of the intervals lie below this key. */
export function placeAmong(intervals: Intervals, key: string): number {
  let low = 0;
  for (let high = intervals.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (intervals[middle]!.to <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The bytes [from, to) as a string. @param mask ff inverts them. */
export function stringOf(bytes: Uint8Array, from = 0, to: number = bytes.length, mask = 0): string {
  const codes: number[] = [];
  for (let at = from; at < to; at++) codes.push(bytes[at]! ^ mask);
  return String.fromCharCode(...codes);
}
