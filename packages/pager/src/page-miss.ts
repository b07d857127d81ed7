import { NO_PAGE, type PageId } from "./page-id.ts";

/** The index of a slot in the page cache: an integer >= 0. */
export type Frame = number;

/**
 * Thrown by synchronous code that needs an uncached page, free frames or a longer file. It is not
 * an error: `Pager.attempt` provides what is missing, and runs the code again from the start. Each
 * pager reuses one instance, which has no stack trace, so a miss costs little compared with the
 * disk read that follows.
 */
export class PageMiss {
  /** The page to load, or `NO_PAGE` if the code needs free frames or a longer file instead. */
  pageId: PageId = NO_PAGE;
  /** The number of consecutive pages that will be needed, starting with `pageId`. */
  runPages = 1;
  /**
   * The number of free frames needed, if `pageId` is `NO_PAGE` and `pages` is 0. A value of 0 then
   * means that too many frames are dirty.
   */
  frames = 0;
  /** The number of pages by which the file must grow, if `pageId` is `NO_PAGE`. */
  pages = 0;
}
