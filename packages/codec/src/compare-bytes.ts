import { platformEquals } from "#platform";

/**
 * Orders byte strings as `memcmp` does: by the first byte that differs, else the shorter first.
 *
 * @returns Negative, zero or positive: `left` comes before, equals, or comes after `right`.
 *
 * Cost: about 1 ns a byte up to the difference; for short keys that beats a call out of JavaScript.
 */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const common = left.length < right.length ? left.length : right.length;
  for (let at = 0; at < common; at++) {
    const difference = left[at]! - right[at]!;
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** Like `compareBytes`, for the ranges [from, to) of two arrays. It makes no views. */
// oxlint-disable-next-line eslint/max-params -- two ranges have six
export function compareRanges(
  left: Uint8Array,
  leftFrom: number,
  leftTo: number,
  right: Uint8Array,
  rightFrom: number,
  rightTo: number,
): number {
  const common = Math.min(leftTo - leftFrom, rightTo - rightFrom);
  for (let at = 0; at < common; at++) {
    const difference = left[leftFrom + at]! - right[rightFrom + at]!;
    if (difference !== 0) return difference;
  }
  return leftTo - leftFrom - (rightTo - rightFrom);
}

/** Whether `bytes` has all of `part` at the offset `from`. With 0, whether `part` is a prefix. */
export function hasBytesAt(bytes: Uint8Array, from: number, part: Uint8Array): boolean {
  if (from + part.length > bytes.length) return false;
  for (let at = 0; at < part.length; at++) if (bytes[from + at] !== part[at]) return false;
  return true;
}

/** From this length on, `memcmp` makes up for the two views and the call out of JavaScript. */
const NATIVE_BYTES_MIN = 128;

/** Whether two ranges of this length have the same bytes. Both must lie within their arrays. */
// oxlint-disable-next-line eslint/max-params -- two ranges of one length have five
export function isSameRange(
  left: Uint8Array,
  leftFrom: number,
  right: Uint8Array,
  rightFrom: number,
  length: number,
): boolean {
  if (length >= NATIVE_BYTES_MIN) {
    const range = left.subarray(leftFrom, leftFrom + length);
    return platformEquals(range, right.subarray(rightFrom, rightFrom + length));
  }
  for (let at = 0; at < length; at++)
    if (left[leftFrom + at] !== right[rightFrom + at]) return false;
  return true;
}

/** Whether all bytes are 0. For long arrays: it is one `memcmp`, of each byte with the next. */
export function isAllZero(bytes: Uint8Array): boolean {
  if ((bytes[0] ?? 0) !== 0) return false;
  return platformEquals(bytes.subarray(1), bytes.subarray(0, -1));
}
