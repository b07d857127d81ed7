/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { copyWords, wordsOf } from "@kvs/codec/internal";
export { BULK_ROWS_MIN } from "./bulk-insert.ts";
export { BulkLoad } from "./bulk-load.ts";
export { checkTree } from "./check.ts";
export { describePage } from "./inspect.ts";
export { loadRows } from "./load-rows.ts";
export { LongValueCopier } from "./long-value-copier.ts";
export { OverflowReader } from "./overflow-reader.ts";
export {
  OVERFLOW_PAGE_BYTES,
  type OverflowValue,
  isLongValue,
  readOverflow,
  writeOverflow,
} from "./overflow-value.ts";
export { OverflowWriter } from "./overflow-writer.ts";
export { PAGE_MOVE_FRAMES, PageMove } from "./page-move.ts";
export { OP_BITS, OP_INSERT, writeImage, writeOpHeader } from "./page-op.ts";
export { type PageMaker, type RowChange } from "./page-writer.ts";
export { PrefixRemoval } from "./prefix-removal.ts";
export { NEWEST_VERSION } from "./probe.ts";
export { RandomDescent } from "./random-descent.ts";
export { RangeEstimator } from "./range-estimate.ts";
export { type ReplacedRowListener, ReplacedRows } from "./replaced-rows.ts";
export { valueBytesAt } from "./row.ts";
export { TailMove } from "./tail-move.ts";
export { TreeFill } from "./tree-fill.ts";
export {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  INLINE_CELL_BYTES_MAX,
  LEAF_REST_OFFSET,
  TREE_KEY_BYTES_MAX,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryCount,
  entryInfo,
  leafVersion,
} from "./tree-page.ts";
export { UpcomingPages, type UpcomingRange, type ValuePages } from "./upcoming-pages.ts";
export { countValues, hasSameKey } from "./vacuum.ts";
export { ValueFilter } from "./value-filter.ts";
export { MovableValue, ValueMove, valueMovesOf } from "./value-move.ts";
