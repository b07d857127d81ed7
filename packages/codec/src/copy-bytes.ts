/** Below this many bytes a loop beats the call and the view that `set` costs. */
const COPY_LOOP_BYTES = 48;

/** Copies `length` bytes of `source`, from `from` on, to `at` in `target`. They must not overlap. */
// oxlint-disable-next-line eslint/max-params -- a memory copy has five
export function copyBytes(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  if (length > COPY_LOOP_BYTES) {
    const isWhole = from === 0 && length === source.length; // then no view of it has to be made
    target.set(isWhole ? source : source.subarray(from, from + length), at);
  } else for (let byte = 0; byte < length; byte++) target[at + byte] = source[from + byte]!;
}

/**
 * Returns a view of `bytes` for `copyWords`. Creating a view takes as long as copying 100 bytes, so
 * reuse it for many copies.
 */
export function wordsOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** As `copyBytes`, four bytes at a time. For keys and short values it takes about 0.7 of the time. */
// oxlint-disable-next-line eslint/max-params -- a memory copy has five
export function copyWords(
  target: DataView,
  at: number,
  source: DataView,
  from: number,
  length: number,
): void {
  if (length < 4) {
    for (let byte = 0; byte < length; byte++)
      target.setUint8(at + byte, source.getUint8(from + byte));
    return;
  }
  const last = length - 4; // this word may repeat bytes of the one before
  for (let byte = 0; byte < last; byte += 4)
    target.setInt32(at + byte, source.getInt32(from + byte, true), true);
  target.setInt32(at + last, source.getInt32(from + last, true), true);
}
