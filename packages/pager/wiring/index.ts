export { type OpenPagerOptions, openPager } from "./open-pager.ts";
export { PAGE_BYTES, PAGE_HEADER_BYTES, PAGE_LEAF, formatPage } from "../src/page-header.ts";
export { toPageId, toPageLsn } from "../src/page-id.ts";
export { PageView } from "../src/page-view.ts";
