import { NO_PAGE, type PageId } from "@kvs/pager/internal";
import { damagedPage } from "./btree-error.ts";

/** Notices a circle in the links from leaf to leaf, by Brent's method: within three times the way to where it closes. */
export class LeafLinks {
  #count = 0;
  /** Where the last link led whose number was a power of two. */
  #marked: PageId = NO_PAGE;

  /** Begins a walk. The tree's structure must not change until the next call. */
  restart(): void {
    this.#count = 0;
    this.#marked = NO_PAGE;
  }

  /** @throws {KvsError} `BTREE_DAMAGED_PAGE`. */
  follow(next: PageId): void {
    if (next === this.#marked) throw damagedPage(next, "the links between leaf pages form a cycle");
    const count = ++this.#count;
    if ((count & (count - 1)) === 0) this.#marked = next;
  }
}
