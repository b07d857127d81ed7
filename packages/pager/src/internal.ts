/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export {
  BITMAP_BITS,
  FIRST_BITMAP_PAGE,
  bitOf,
  bitmapPageOf,
  hasBit,
  reservedBits,
  setBits,
} from "./bitmap.ts";
export { verifyPages } from "./check.ts";
export { decodeFileHeader } from "./file-header.ts";
export { printPage } from "./inspect.ts";
export {
  PAGE_LSN_OFFSET,
  PAGE_TYPE_OFFSET,
  pageIdOf,
  pageType,
  setPageLsn,
} from "./page-header.ts";
export { NO_PAGE } from "./page-id.ts";
export { PageMiss } from "./page-miss.ts";
export { findPageFault, sealedKeyOf } from "./page-seal.ts";
export { type PageForecast } from "./read-ahead.ts";
