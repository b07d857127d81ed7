import { PageOps } from "@kvs/btree";
import { type Environment, ManyFields, assert, yieldTurn } from "@kvs/env";
import {
  BITMAP_BITS,
  type Frame,
  type PageId,
  PageMiss,
  PageView,
  type Pager,
  bitmapPageOf,
  toPageLsn,
} from "@kvs/pager";
import { type WalRecord } from "@kvs/wal";
import { txnError } from "../txn-error.ts";

/** Log gathered before it is applied page by page: some hundred thousand records. */
const WINDOW_BYTES: number = 32 << 20;
/** Pages of a window: what `RedoIndex` can put in order. */
const WINDOW_PAGES_MAX: number = 2 ** 20;
/** A window for runs that want several of them in a short log. */
const SMALL_WINDOW_BYTES = 512;
/** What a short log fits into. */
const WINDOW_BYTES_FIRST: number = 64 << 10;
/** Pages that are read at the same time. */
const READS_MAX = 32;
/** The most that is copied at once: what one read of the log brings. */
const BATCH_BYTES_MAX: number = 1 << 20;
/** What comes from memory together. */
const CACHE_LINE_BYTES = 64;
/** Pages applied before others get their turn: about a millisecond. */
const SLICE_PAGES = 256;

/**
 * Repeats history: brings every page to the state that the log describes.
 *
 * Records are gathered into a window, then applied page by page in the order of page numbers, so
 * that each page is brought in once a window, and the disk reads and writes in one direction. A page
 * is changed by what the log says of that page alone, so the order between pages does not matter.
 *
 * An op is applied if and only if the page's LSN is below its record's: then the page does not have
 * it yet. An image needs nothing of the page, so a page that a crash tore is never read before its
 * image is laid over it.
 *
 * Memory: a window and some 16 bytes an op of it.
 *
 * Source: Mohan et al., "ARIES" (1992), §10.2: repeating history.
 */
export class Redo extends ManyFields {
  readonly #environment: Environment;
  readonly #pager: Pager;
  readonly #ops = new PageOps();
  readonly #view = new PageView();
  readonly #index = new RedoIndex();
  readonly #windowBytes: number;
  #window: Uint8Array = new Uint8Array(WINDOW_BYTES_FIRST);
  #fill = 0;
  /** The memory that payloads of the batch lie in, if they are in the window already. */
  #copied: ArrayBufferLike | undefined;
  /** The first byte of it that is, and what to add to the place of one for its place in the window. */
  #copiedFrom = 0;
  #copiedTo = 0;
  #copiedShift = 0;
  /** The op that is being added. */
  readonly #place = { from: 0, to: 0, lsn: 0 };
  /** Of no meaning: kept, so that nobody takes the reads of `#touch` for useless. */
  touched = 0;
  #appliedCount = 0;
  #skippedCount = 0;
  #pageCount = 0;
  #regionCount = 0;

  constructor(environment: Environment, pager: Pager) {
    super();
    this.#environment = environment;
    this.#pager = pager;
    const isSmall = environment.hooks.buggify("txn.small-redo-window");
    this.#windowBytes = isSmall ? SMALL_WINDOW_BYTES : WINDOW_BYTES;
  }

  /**
   * Ops applied, records that pages had already, once each page, and pages brought up to date, once
   * each window.
   */
  get counts(): { readonly applied: number; readonly skipped: number; readonly pages: number } {
    const [applied, skipped, pages] = [this.#appliedCount, this.#skippedCount, this.#pageCount];
    return { applied, skipped, pages };
  }

  /** Regions of the file that the log knows to have begun. */
  get regionCount(): number {
    return this.#regionCount;
  }

  /** Whether the window is full: apply it before you add more. */
  get isFull(): boolean {
    return this.#fill >= this.#windowBytes || this.#index.pageCount >= WINDOW_PAGES_MAX;
  }

  /** Whether the window can take a record that ends here: if not, apply it first. */
  canTake(lsn: number): boolean {
    return !this.isFull && this.#index.canTell(lsn);
  }

  /**
   * Copies the payloads of a batch into the window at once, if they lie side by side in the memory
   * that they were read into. What is added afterwards may be among them or not.
   */
  copyBatch(records: readonly WalRecord[]): void {
    const first = records[0]!.payload;
    const last = records.at(-1)!.payload;
    const length = last.byteOffset + last.length - first.byteOffset;
    this.#copied = undefined;
    if (first.buffer !== last.buffer || length < 0 || length > BATCH_BYTES_MAX) return;
    this.#copied = first.buffer;
    this.#copiedFrom = first.byteOffset;
    this.#copiedTo = first.byteOffset + length;
    this.#copiedShift = this.#fill - first.byteOffset;
    this.#append(new Uint8Array(first.buffer, first.byteOffset, length));
  }

  /**
   * Adds one MINI or COMPENSATION record to the window; its payload is copied, if it was not.
   *
   * @param opsFrom Where its ops begin.
   * @throws {KvsError} `BTREE_DAMAGED_OP`.
   */
  add(record: WalRecord, opsFrom: number): void {
    const { payload, lsn } = record;
    assert(this.canTake(lsn), "a full window is applied first");
    const isCopied = this.#isCopied(payload);
    const shift = isCopied ? payload.byteOffset + this.#copiedShift : this.#fill - opsFrom;
    const place = this.#place;
    place.lsn = lsn;
    for (let at = opsFrom; at < payload.length;) {
      const end = PageOps.endOf(payload, at);
      const id = PageOps.pageOf(payload, at);
      const isImage = PageOps.isImage(payload, at);
      if (isImage) this.#noteRegion(id);
      place.from = at + shift;
      place.to = end + shift;
      this.#index.add(id, isImage, place);
      at = end;
    }
    if (!isCopied) this.#append(opsFrom === 0 ? payload : payload.subarray(opsFrom));
  }

  /**
   * Brings the pages of the window up to date, and empties it.
   *
   * @throws {KvsError} `PAGER_CORRUPT_PAGE` if a page is damaged that no image in the log restores;
   *   `BTREE_DAMAGED_OP`; `TXN_DAMAGED_STORE` if the page file is too short; errors of the disk.
   */
  async apply(): Promise<void> {
    const pages = this.#index.pagesInOrder();
    let next = 0;
    let failure: { readonly error: unknown } | undefined;
    const work = async (): Promise<void> => {
      while (next < pages.length) {
        const page = pages[next++]!;
        if (!this.#tryApply(page)) await this.#pager.attempt(() => this.#applyPage(page));
        if (next % SLICE_PAGES === 0) await yieldTurn(this.#environment.clock);
      }
    };
    const fail = (error: unknown): void => {
      failure ??= { error };
      next = pages.length;
    };
    // Several at a time, for the sake of the reads; each attempt holds one page.
    const workers = Math.max(1, Math.min(READS_MAX, this.#pager.frameCount >>> 2));
    await Promise.all(Array.from({ length: workers }, () => work().catch(fail)));
    if (failure !== undefined) throw failure.error;
    this.#pageCount += pages.length;
    this.#index.clear();
    this.#fill = 0;
    this.#copied = undefined;
  }

  #isCopied({ buffer, byteOffset, length }: Uint8Array): boolean {
    if (buffer !== this.#copied) return false;
    return byteOffset >= this.#copiedFrom && byteOffset + length <= this.#copiedTo;
  }

  #append(bytes: Uint8Array): void {
    const end = this.#fill + bytes.length;
    if (end > this.#window.length) {
      let length = this.#window.length;
      while (length < end) length *= 2;
      const window = new Uint8Array(length);
      window.set(this.#window.subarray(0, this.#fill));
      this.#window = window;
    }
    this.#window.set(bytes, this.#fill);
    this.#fill = end;
  }

  /** Applies what is said of a page if it is at hand; false if something has to be waited for. */
  #tryApply(page: number): boolean {
    try {
      this.#applyPage(page);
      return true;
    } catch (error) {
      if (error instanceof PageMiss) return false;
      throw error;
    }
  }

  /** Applies all that the window says of one page, in one turn. */
  #applyPage(page: number): void {
    const index = this.#index;
    const frame = this.#frameFor(page);
    const startLsn = this.#pager.pageLsnOf(frame);
    let lsn = startLsn as number;
    for (let entry = index.firstEntry(page); entry !== NO_ENTRY;) {
      const next = index.nextEntry(entry);
      if (next !== NO_ENTRY) this.#touch(index.fromOf(next));
      const entryLsn = index.lsnOf(entry);
      if (entryLsn <= startLsn) this.#skippedCount++;
      else {
        this.#applyEntry(index.fromOf(entry), index.toOf(entry));
        lsn = entryLsn;
      }
      entry = next;
    }
    if (lsn > startLsn) this.#pager.dirtied(frame, toPageLsn(lsn));
  }

  /** Applies the ops of one record to the page that the view shows. */
  #applyEntry(from: number, to: number): void {
    for (let at = from; at < to; at = PageOps.endOf(this.#window, at)) {
      this.#ops.apply(this.#view, this.#window, at);
      this.#appliedCount++;
    }
  }

  /** Has the processor bring the beginning of an entry while it applies the one before. */
  #touch(at: number): void {
    const window = this.#window;
    this.touched =
      window[at]! ^ window[at + CACHE_LINE_BYTES]! ^ window[at + 2 * CACHE_LINE_BYTES]!;
  }

  /** Points the view at the page, or at a new frame for it if its first op is an image. */
  #frameFor(page: number): Frame {
    const pager = this.#pager;
    const id = this.#index.idOf(page);
    if (!this.#index.startsWithImage(page)) {
      const frame = pager.fetch(id, this.#view);
      pager.requireFrames(0);
      return frame;
    }
    const resident = this.#residentFrame(id);
    if (resident !== undefined) {
      pager.requireFrames(0);
      return resident;
    }
    if (id >= pager.pageCount) throw tooShort(id, pager.pageCount);
    pager.requireFrames(1);
    return pager.create(id, this.#view);
  }

  #residentFrame(id: PageId): Frame | undefined {
    try {
      return this.#pager.fetch(id, this.#view);
    } catch (error) {
      if (error instanceof PageMiss) return undefined;
      throw error;
    }
  }

  /** A bitmap page made since the checkpoint: its region of the file is in use. */
  #noteRegion(id: PageId): void {
    if (bitmapPageOf(id) !== id) return;
    this.#regionCount = Math.max(this.#regionCount, Math.floor(id / BITMAP_BITS) + 1);
  }
}

/** The file grows durably before its new pages come into the log. */
function tooShort(page: PageId, pageCount: number): Error {
  const message =
    `the log has page ${page}, but the page file has only ${pageCount} pages; ` +
    "restore the store from a copy";
  return txnError("TXN_DAMAGED_STORE", message, { details: { page, pageCount } });
}

const ENTRIES_FIRST = 256;
const PAGES_FIRST = 64;
/** No entry follows. */
export const NO_ENTRY = -1;

/** Where an op lies, and the LSN of its record. */
export interface OpPlace {
  readonly from: number;
  readonly to: number;
  readonly lsn: number;
}

/** Words of an entry: where its ops lie, from and to; the entry behind it, plus 1; its LSN. */
const FROM_WORD = 0;
const TO_WORD = 1;
const NEXT_WORD = 2;
const LSN_WORD = 3;
const ENTRY_WORDS = 4;
/** LSNs are kept as distances from the first. */
const DISTANCE_MAX = 2 ** 31;

/**
 * The ops of a stretch of log, by page: for each page a chain of entries in the order of the log. An
 * entry is where the ops of one record lie that change this page, and the record's LSN.
 *
 * An image says all that came before it: the page's chain starts anew there.
 *
 * Kept in flat arrays, which grow by doubling and are used again: millions of ops cost no object. An
 * entry is 16 bytes that lie together, because a walk along a chain finds them in no cache.
 */
export class RedoIndex {
  #entries = new Uint32Array(ENTRY_WORDS * ENTRIES_FIRST);
  #firstLsn = 0;
  #entryCount = 0;
  #pageIds = new Uint32Array(PAGES_FIRST);
  #heads = new Int32Array(PAGES_FIRST);
  #tails = new Int32Array(PAGES_FIRST);
  #startsWithImage = new Uint8Array(PAGES_FIRST);
  #pageCount = 0;
  /** Hash table of page ids: the page's number plus one, 0 for an empty slot. At most half full. */
  #slots = new Int32Array(4 * PAGES_FIRST);

  /** Pages that have entries; they are numbered from 0. */
  get pageCount(): number {
    return this.#pageCount;
  }

  /** Whether an entry can tell this LSN: the log may have gone on for too long. */
  canTell(lsn: number): boolean {
    return this.#entryCount === 0 || lsn - this.#firstLsn < DISTANCE_MAX;
  }

  /** Adds an op that lies at [from, to). The ops of a record come one after the other. */
  add(id: PageId, isImage: boolean, { from, to, lsn }: OpPlace): void {
    const page = this.#pageOf(id);
    if (this.#entryCount === 0) this.#firstLsn = lsn;
    const distance = lsn - this.#firstLsn;
    assert(distance >= 0 && distance < DISTANCE_MAX, "the window of a log has a bounded length");
    const isFirst = this.#heads[page] === NO_ENTRY;
    if (!isFirst && !isImage && this.#isEndOf(page, from, distance)) {
      this.#entries[ENTRY_WORDS * this.#tails[page]! + TO_WORD] = to;
      return;
    }
    const entry = this.#append(from, to, distance);
    if (isFirst || isImage) {
      this.#heads[page] = entry;
      this.#startsWithImage[page] = isImage ? 1 : 0;
    } else {
      this.#entries[ENTRY_WORDS * this.#tails[page]! + NEXT_WORD] = entry + 1;
    }
    this.#tails[page] = entry;
  }

  /** The numbers of all pages, in the order of their ids. */
  pagesInOrder(): Uint32Array {
    // Id and number side by side in one double: ids have 32 bits, numbers fewer than 21.
    const keys = new Float64Array(this.#pageCount);
    for (let page = 0; page < keys.length; page++)
      keys[page] = this.#pageIds[page]! * 2 ** 21 + page;
    keys.sort();
    const pages = new Uint32Array(keys.length);
    for (let at = 0; at < pages.length; at++) pages[at] = keys[at]! % 2 ** 21;
    return pages;
  }

  idOf(page: number): PageId {
    return this.#pageIds[page]! as PageId;
  }

  /** Whether the page's first entry is an image, so that nothing of the page before is needed. */
  startsWithImage(page: number): boolean {
    return this.#startsWithImage[page] === 1;
  }

  /** The page's first entry. */
  firstEntry(page: number): number {
    return this.#heads[page]!;
  }

  /** The entry behind this one, or `NO_ENTRY`. */
  nextEntry(entry: number): number {
    return this.#entries[ENTRY_WORDS * entry + NEXT_WORD]! - 1;
  }

  /** Where the entry's first op lies. */
  fromOf(entry: number): number {
    return this.#entries[ENTRY_WORDS * entry + FROM_WORD]!;
  }

  /** Where its last op ends. */
  toOf(entry: number): number {
    return this.#entries[ENTRY_WORDS * entry + TO_WORD]!;
  }

  lsnOf(entry: number): number {
    return this.#firstLsn + this.#entries[ENTRY_WORDS * entry + LSN_WORD]!;
  }

  /** Forgets everything, but keeps the memory. */
  clear(): void {
    this.#entryCount = 0;
    this.#pageCount = 0;
    this.#slots.fill(0);
  }

  /** The page's number; the next one if it has no entry yet. */
  #pageOf(id: PageId): number {
    const mask = this.#slots.length - 1;
    let slot = hash(id) & mask;
    for (; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const page = this.#slots[slot]! - 1;
      if (this.#pageIds[page] === id) return page;
    }
    if (this.#pageCount === this.#pageIds.length) {
      this.#growPages();
      return this.#pageOf(id);
    }
    const page = this.#pageCount++;
    this.#slots[slot] = page + 1;
    this.#pageIds[page] = id;
    this.#heads[page] = NO_ENTRY;
    return page;
  }

  /** Whether the page's last entry ends here, and is of the same record. */
  #isEndOf(page: number, from: number, distance: number): boolean {
    const at = ENTRY_WORDS * this.#tails[page]!;
    return this.#entries[at + TO_WORD] === from && this.#entries[at + LSN_WORD] === distance;
  }

  #append(from: number, to: number, distance: number): number {
    const entry = this.#entryCount++;
    const at = ENTRY_WORDS * entry;
    if (at === this.#entries.length) {
      this.#entries = copyInto(new Uint32Array(2 * at), this.#entries);
    }
    this.#entries[at + FROM_WORD] = from;
    this.#entries[at + TO_WORD] = to;
    this.#entries[at + NEXT_WORD] = 0;
    this.#entries[at + LSN_WORD] = distance;
    return entry;
  }

  #growPages(): void {
    const length = 2 * this.#pageIds.length;
    this.#pageIds = copyInto(new Uint32Array(length), this.#pageIds);
    this.#heads = copyInto(new Int32Array(length), this.#heads);
    this.#tails = copyInto(new Int32Array(length), this.#tails);
    this.#startsWithImage = copyInto(new Uint8Array(length), this.#startsWithImage);
    const slots = new Int32Array(4 * length);
    const mask = slots.length - 1;
    for (let page = 0; page < this.#pageCount; page++) {
      let slot = hash(this.#pageIds[page]!) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = page + 1;
    }
    this.#slots = slots;
  }
}

/** Spreads neighbours. Source: Knuth, "The Art of Computer Programming" 3, §6.4: by multiplication. */
function hash(id: number): number {
  return Math.imul(id, 0x9e37_79b1) >>> 8;
}

function copyInto<T extends { set(source: T): void }>(target: T, source: T): T {
  target.set(source);
  return target;
}
