import { COMPRESSED_BYTES_MIN, type CompressibleRange } from "@kvs/env/internal";
import { afterHeader, afterValue, countAt } from "../wire/frame-scan.ts";
import { RequestCode, requestFormat } from "./requests.ts";

/** The fields of a ONCE from its code to that of its request: the timeout, and the four of its number. */
const ONCE_FIELDS_BETWEEN = 5;

/**
 * What may be compressed of a frame that `FrameWriter` wrote: each long request about data, alone. One connection carries
 * the requests of many users of an application, so two requests never share a range. Logins, accounts, the cluster and
 * whatever else is added later stay plain.
 */
export function requestRanges(frame: Uint8Array): readonly CompressibleRange[] {
  const ranges: CompressibleRange[] = [];
  if (frame.length < COMPRESSED_BYTES_MIN) return ranges;
  let from = afterHeader(frame, 0);
  for (let left = countAt(frame, 0); left > 0; left--) {
    const to = left === 1 ? frame.length : afterValue(frame, from, 1);
    if (to - from >= COMPRESSED_BYTES_MIN && isAboutData(frame, from)) ranges.push([from, to]);
    from = to;
  }
  return ranges;
}

function isAboutData(frame: Uint8Array, from: number): boolean {
  let at = afterValue(frame, afterHeader(frame, from), 2);
  if (frame[at] === RequestCode.ONCE) {
    for (let field = 0; field <= ONCE_FIELDS_BETWEEN; field++) at = afterValue(frame, at, 2);
  }
  const code = frame[at]!;
  // These carry requests about data only.
  if (code === RequestCode.AS || code === RequestCode.AT_COMMIT) return true;
  if (code === RequestCode.WITHIN || code === RequestCode.RELAXED || code === RequestCode.AT)
    return true;
  return requestFormat(code)?.scope === "data";
}
