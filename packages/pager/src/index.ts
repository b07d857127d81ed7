export { type PageId, type PageLsn, toPageId, toPageLsn } from "./page-id.ts";
export {
  PAGE_BITMAP,
  PAGE_BYTES,
  PAGE_HEADER,
  PAGE_HEADER_BYTES,
  PAGE_INTERIOR,
  PAGE_LEAF,
  PAGE_OVERFLOW,
  type PageType,
  formatPage,
  pageLsn,
} from "./page-header.ts";
export { PageView } from "./page-view.ts";
export { type Extent } from "./bitmap.ts";
export { type Frame } from "./page-miss.ts";
export { type LogGate, noLog } from "./log-gate.ts";
export { type HeaderHistory, type PageFileHeader } from "./file-header.ts";
export { createPageFile } from "./page-file.ts";
export { type FileExtension } from "./file-extension.ts";
export { type FreeSpace } from "./free-space.ts";
export { type TrimOptions } from "./tail-trimmer.ts";
export { type FlushOptions } from "./write-back.ts";
export { type OldKeyPages } from "./old-keys.ts";
export { Pager } from "./pager.ts";
export { type PagerOptions, type PagerStats } from "./pager-options.ts";
export { type CorruptionReason, type PagerErrorCode } from "./pager-error.ts";
export { type WalkControl, type WalkedPages } from "./page-walk.ts";
