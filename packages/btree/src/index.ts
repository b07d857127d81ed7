export { BTree, type ScanOptions } from "./btree.ts";
export { type BtreeErrorCode } from "./btree-error.ts";
export { BULK_ROWS_MIN, type BulkInsert } from "./bulk-insert.ts";
export { BulkLoad } from "./bulk-load.ts";
export {
  type Attempt,
  FINDINGS_MAX,
  type TreeFault,
  type TreeFinding,
  type TreeReport,
  checkTree,
} from "./check.ts";
export { copyBytes, copyWords, wordsOf } from "@kvs/codec";
export { Cursor } from "./cursor.ts";
export { type DrawnKey, RandomDescent } from "./random-descent.ts";
export { type RangeEstimate, RangeEstimator } from "./range-estimate.ts";
export { Descent } from "./descent.ts";
export { type LoadRowsOptions, type MapEntry, loadRows } from "./load-rows.ts";
export { type ValuePacking } from "./overflow-packing.ts";
export { OverflowReader, RunList } from "./overflow-reader.ts";
export {
  OVERFLOW_PAGE_BYTES,
  type OverflowValue,
  TREE_VALUE_BYTES_MAX,
  isLongValue,
  overflowPages,
  readOverflow,
  writeOverflow,
} from "./overflow-value.ts";
export { OverflowWriter } from "./overflow-writer.ts";
export { checkPage } from "./page-check.ts";
export { describePage } from "./inspect.ts";
export { PAGE_MOVE_FRAMES, PageMove } from "./page-move.ts";
export { PageEditor, type TreePageShape } from "./page-editor.ts";
export {
  OP_BITS,
  OP_IMAGE,
  OP_INSERT,
  OP_KEEP_FIRST,
  OP_REMOVE,
  OP_REPLACE,
  PageOps,
  writeImage,
  writeOpHeader,
} from "./page-op.ts";
export { type PageMaker, type PageReader, type PageWriter, type UndoKind } from "./page-writer.ts";
export { PlainPages } from "./plain-pages.ts";
export { BEHIND_ALL_VERSIONS, NEWEST_VERSION, Probe } from "./probe.ts";
export { type ReplacedRowListener, ReplacedRows } from "./replaced-rows.ts";
export { RowFinder } from "./row-finder.ts";
export { type SortedRows } from "./row-stage.ts";
export { type RowValue } from "./row.ts";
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
  keyLength,
  leafVersion,
} from "./tree-page.ts";
export { TreeFill } from "./tree-fill.ts";
export { type TreeState, newTreeState } from "./tree-state.ts";
export { countValues, hasSameKey } from "./vacuum.ts";
export { ValueFilter } from "./value-filter.ts";
export { TreeWriter, type TreeWriterOptions } from "./tree-writer.ts";
export {
  type FoundLongValue,
  MovableValue,
  type PlacingWriter,
  ValueMove,
  valueMovesOf,
} from "./value-move.ts";
