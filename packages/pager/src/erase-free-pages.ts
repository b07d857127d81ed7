import { writeFullyAt } from "@kvs/env/internal";
import { type FreeSpace } from "./free-space.ts";
import { type PageFile } from "./page-file.ts";
import { PAGE_BYTES } from "./page-header.ts";
import { type PageId } from "./page-id.ts";

/** The most pages in one write: 1 MiB. */
const WRITE_PAGES = 256;

/** Overwrites every free page with zeros, up to the end of the file. See `Pager.eraseFreePages`. */
export async function eraseFreePages({ file }: PageFile, space: FreeSpace): Promise<void> {
  const zeros = new Uint8Array(WRITE_PAGES * PAGE_BYTES);
  // The file may be longer than the pages that the pager relies on, and may end within a page.
  const sizeBytes = await file.size();
  const pageCount = Math.ceil(sizeBytes / PAGE_BYTES);
  for (let first = 0; first < pageCount;) {
    const limit = Math.min(first + WRITE_PAGES, pageCount);
    let end = first;
    while (end < limit && space.isFree(end as PageId)) end++;
    const length = Math.min(end * PAGE_BYTES, sizeBytes) - first * PAGE_BYTES;
    if (length > 0) await writeFullyAt(file, zeros.subarray(0, length), first * PAGE_BYTES);
    first = Math.max(end, first + 1);
  }
}
