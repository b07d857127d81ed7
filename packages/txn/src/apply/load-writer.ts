import { type PageMaker, type UndoKind } from "@kvs/btree/internal";
import { assert } from "@kvs/env/internal";
import {
  type Extent,
  type FileExtension,
  type Frame,
  PAGE_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageView,
  pageIdOf,
  pageType,
} from "@kvs/pager/internal";
import { type MiniTransaction } from "../log/mini-transaction.ts";

/** What stands for the frame of a page that is in no frame. */
const NO_FRAME: Frame = -1;

/**
 * Where the pages of a load go: through cache and log, or, while there is an extension, to the end of the file.
 *
 * A load comes back to the last page of each extent once, to link it to the next extent of its level. A copy of such
 * a page is kept until then, for it cannot be read from an extension: one for each level of the tree.
 */
export class LoadWriter implements PageMaker {
  readonly runPagesMax: number;
  /** Set it between two steps. While it is there, `room` has to precede each step. */
  extension: FileExtension | undefined;
  readonly #mini: MiniTransaction;
  readonly #lastPages = new Map<PageId, PageView>();
  /** Of the step under way: the page that it made last, the copy that it changes, whether it changes a logged page. */
  #created: PageView | undefined;
  #changed: PageView | undefined;
  #isLogged = false;

  constructor(mini: MiniTransaction) {
    this.#mini = mini;
    this.runPagesMax = mini.runPagesMax;
  }

  allocateRun(countMax: number): Extent<PageId> {
    return this.extension?.nextExtent(countMax) ?? this.#mini.allocateRun(countMax);
  }

  need(id: PageId, view: PageView): Frame {
    if (this.extension === undefined || id < this.extension.first) {
      this.#isLogged = this.extension !== undefined;
      return this.#mini.need(id, view);
    }
    this.#changed = this.#lastPages.get(id);
    assert(this.#changed !== undefined, "a load comes back only to the last page of an extent");
    Object.assign(view, this.#changed);
    return NO_FRAME;
  }

  begin(undo: UndoKind): void {
    if (this.extension === undefined) this.#mini.begin(undo);
    else if (this.#isLogged) this.#mini.begin("none"); // undo frees that page, with its link
  }

  create(id: PageId, view: PageView, bodyBytes?: number): Frame {
    if (this.extension === undefined) return this.#mini.create(id, view, bodyBytes);
    this.extension.add(id, view, bodyBytes);
    this.#created = view;
    return NO_FRAME;
  }

  image(frame: Frame): void {
    if (frame !== NO_FRAME) this.#mini.image(frame);
  }

  end(): void {
    const { extension } = this;
    if (extension === undefined || this.#isLogged) this.#mini.end();
    if (this.#changed !== undefined) {
      extension!.rewrite(this.#changed);
      this.#lastPages.delete(pageIdOf(this.#changed));
    }
    if (this.#created !== undefined && pageType(this.#created) !== PAGE_OVERFLOW) {
      const { u8, base } = this.#created;
      this.#lastPages.set(pageIdOf(this.#created), PageView.of(u8.slice(base, base + PAGE_BYTES)));
    }
    this.#created = undefined;
    this.#changed = undefined;
    this.#isLogged = false;
  }
}
