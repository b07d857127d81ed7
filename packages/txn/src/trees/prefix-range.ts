import { compareBytes, successorOf } from "@kvs/codec/internal";
import { type ScanRange } from "./scan.ts";

/** Returns a range without `prefix`, whose bounds select the same keys. */
export function withoutPrefix<Range extends ScanRange>(range: Range): Range {
  const { prefix, gte, lt } = range;
  if (prefix === undefined) return range;
  // The `slice` of a Buffer is a view, so `successorOf` would change the caller's bytes.
  const start = new Uint8Array(prefix);
  const end = start.every((byte) => byte === 0xff) ? undefined : successorOf(start);
  return {
    ...range,
    prefix: undefined,
    gte: gte !== undefined && compareBytes(gte, start) > 0 ? gte : start,
    lt: end === undefined || (lt !== undefined && compareBytes(lt, end) < 0) ? lt : end,
  };
}
