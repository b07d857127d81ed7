/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { AppendBuffer } from "./append-buffer.ts";
export { type SegmentCheck, checkWal } from "./check.ts";
export { toLsn } from "./geometry.ts";
export { dumpWal } from "./inspect.ts";
export { clearSegmentMark } from "./segment-format.ts";
export {
  BUFFERED_BYTES_MAX,
  SEGMENT_BYTES_DEFAULT,
  SEGMENT_BYTES_MAX,
  SEGMENT_BYTES_MIN,
} from "./wal-options.ts";
