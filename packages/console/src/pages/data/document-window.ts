/**
 * The part of a query's result that lies around the visible rows.
 *
 * 1. Each page is a query of its own, with `skip` and `limit`. A jump costs one request, and no cursor or snapshot stays open while
 *    somebody looks at the rows. Pages that are read at different times may therefore overlap, or miss what has moved between them.
 * 2. One page is asked for at a time. Rows that were scrolled past in the meantime are never read.
 * 3. It keeps at most `ROWS_MAX` rows, each of a bounded size.
 * 4. The count begins when the first page has come, and only if that page is not the whole result.
 */
import { type AnyDocument } from "@kvs/codec";
import { type Found } from "../../api/documents.ts";
import { type Shortened, shorten } from "../../values/shorten.ts";

const FIRST_PAGE_ROWS = 60;
const PAGE_ROWS = 200;
/** So many rows before and after the visible ones are loaded ahead. */
const MARGIN_ROWS = 20;
export const ROWS_MAX = 1000;

interface FoundRows extends Found {
  /** The note of each document. */
  readonly notes?: readonly string[];
}

export interface DocumentSource {
  find(skip: number, limit: number, signal: AbortSignal): Promise<FoundRows>;
  count(signal: AbortSignal): Promise<number>;
}

export interface Row extends Shortened {
  readonly value: AnyDocument;
  /** What the table shows beside the fields, such as a distance. */
  readonly note?: string | undefined;
}

export class DocumentWindow {
  /** Of the last page. No further page is asked for until `refresh`. */
  error: unknown;
  isLoading = false;
  isCounting = false;
  isCanceled = false;
  readonly #source: DocumentSource;
  readonly #onChange: (added: readonly Row[]) => void;
  #rows = new Map<number, Row>();
  /** The rows from before a refresh, which are shown until their successors have come. */
  #stale = new Map<number, Row>();
  #stop = new AbortController();
  #total: number | undefined;
  #needsCount = true;
  #wasCutShort = false;
  /** How many rows there are at least. */
  #knownCount = 0;
  #visible = { first: 0, last: 0 };

  constructor(source: DocumentSource, onChange: (added: readonly Row[]) => void) {
    this.#source = source;
    this.#onChange = onChange;
  }

  /** `undefined` while it is being counted, and if the count has failed. */
  get total(): number | undefined {
    return this.#total;
  }

  get knownCount(): number {
    return this.#knownCount;
  }

  /** The rows that can be scrolled to. Without a total, one more than is known leads on to the next page. */
  get rowCount(): number {
    return this.#total ?? (this.#knownCount === 0 ? 0 : this.#knownCount + 1);
  }

  at(index: number): Row | undefined {
    return this.#rows.get(index) ?? this.#stale.get(index);
  }

  /** The rows from `first` to `last` that are in memory. */
  loaded(first = 0, last = Infinity): Row[] {
    return [...this.#stale, ...this.#rows]
      .filter(([at]) => at >= first && at <= last)
      .map(([, row]) => row);
  }

  /** All rows from `first` to `last`. If some are not in memory, they are all read anew. There are fewer if the result has shrunk. */
  async between(first: number, last: number): Promise<Row[]> {
    const known = range(first, last + 1).map((at) => this.at(at));
    if (known.every((row) => row !== undefined)) return known;
    const { signal } = this.#stop;
    const rows: Row[] = [];
    while (rows.length < known.length) {
      const limit = Math.min(PAGE_ROWS, known.length - rows.length);
      const { documents } = await this.#source.find(first + rows.length, limit, signal);
      if (documents.length === 0) break;
      rows.push(...documents.map((document) => shorten(document) as Row));
    }
    return rows;
  }

  show(first: number, last: number): void {
    this.#visible = { first, last };
    void this.#load();
  }

  /** Reads the visible rows and the count again, or for the first time. */
  refresh(): void {
    this.#stop.abort();
    this.#stop = new AbortController();
    if (this.#rows.size > 0) this.#stale = this.#rows;
    this.#rows = new Map();
    this.#needsCount = true;
    this.error = undefined;
    this.isLoading = this.isCounting = this.isCanceled = false;
    void this.#load();
  }

  /** Stops the page and the count that are under way. The rows that are there stay. */
  cancel(): void {
    this.#stop.abort();
    this.#stop = new AbortController();
    this.isCanceled = this.isLoading;
    this.isLoading = this.isCounting = false;
    this.#onChange([]);
  }

  async #load(): Promise<void> {
    const gap =
      this.isLoading || this.isCanceled || this.error !== undefined ? undefined : this.#gap();
    if (gap === undefined) return;
    const { signal } = this.#stop;
    let added: Row[] = [];
    this.isLoading = true;
    this.#onChange([]);
    try {
      const found = await this.#source.find(gap.skip, gap.limit, signal);
      signal.throwIfAborted();
      if (found.documents.length === 0 && gap.skip > 0 && !this.#rows.has(gap.skip - 1))
        return this.#restart();
      added = this.#add(gap.skip, gap.limit, found);
    } catch (error) {
      if (signal.aborted) return;
      this.error = error;
    }
    this.isLoading = false;
    if (this.#needsCount && this.error === undefined) void this.#count(signal);
    this.#onChange(added);
    await this.#load();
  }

  /** Many documents have gone, and the end may be anywhere before the visible rows. */
  #restart(): void {
    [this.#total, this.#knownCount] = [undefined, 0];
    this.#visible = { first: 0, last: 0 };
    this.refresh();
  }

  /** The page that fills the first gap among the visible rows, or else beside them. */
  #gap(): { readonly skip: number; readonly limit: number } | undefined {
    const { first, last } = this.#visible;
    if (this.#needsCount)
      return { skip: first, limit: Math.max(FIRST_PAGE_ROWS, last - first + 1) };
    const end = Math.min(last + 1 + MARGIN_ROWS, this.rowCount);
    const missing = [
      ...range(first, end),
      ...range(Math.max(0, first - MARGIN_ROWS), Math.min(first, end)),
    ].find((at) => !this.#rows.has(at));
    if (missing === undefined) return undefined;
    let [skip, to] = [missing, missing];
    while (to - skip < PAGE_ROWS && !this.#rows.has(to)) to++;
    // A page of long documents would end before it has reached the gap.
    if (this.#wasCutShort) return { skip, limit: to - skip };
    while (to - skip < PAGE_ROWS && skip > 0 && !this.#rows.has(skip - 1)) skip--;
    return { skip, limit: to - skip };
  }

  #add(skip: number, limit: number, { documents, hasMore, notes }: FoundRows): Row[] {
    const added = documents.map((document, at) => ({
      ...(shorten(document) as Row),
      note: notes?.[at],
    }));
    const end = skip + added.length;
    this.#stale = new Map();
    this.#wasCutShort ||= hasMore;
    for (const [at, row] of added.entries()) this.#rows.set(skip + at, row);
    this.#knownCount = Math.max(this.#knownCount, end);
    if (added.length < limit && !hasMore)
      [this.#total, this.#knownCount, this.#needsCount] = [end, end, false];
    else if (this.#total !== undefined && end > this.#total) this.#total = undefined;
    const distance = (at: number): number => Math.abs(at - this.#visible.first);
    const nearestFirst = [...this.#rows.keys()].toSorted(
      (one, other) => distance(one) - distance(other),
    );
    for (const at of nearestFirst.slice(ROWS_MAX)) this.#rows.delete(at);
    return added;
  }

  async #count(signal: AbortSignal): Promise<void> {
    this.#needsCount = false;
    this.isCounting = true;
    // Without a count, the rows can still be scrolled through.
    const count = await this.#source.count(signal).catch(() => undefined);
    if (signal.aborted) return;
    this.#total = count;
    this.isCounting = false;
    this.#onChange([]);
    await this.#load();
  }
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, at) => from + at);
}
