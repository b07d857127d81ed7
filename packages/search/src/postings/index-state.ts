import { compareBytes } from "@kvs/codec";
import { DocumentRecord } from "./document-record.ts";
import { damagedIndex } from "./index-error.ts";
import type { IndexWrite } from "./index-rows.ts";
import type { Loader } from "./loader.ts";
import {
  MANIFEST_KEY,
  type Manifest,
  PAGE_BYTES,
  Part,
  type SegmentInfo,
  decodeManifest,
  deletedPageCount,
  pageKey,
} from "./manifest.ts";
import { OrdinalSet } from "./ordinal-set.ts";
import { PostingsCursor } from "./postings-cursor.ts";
import { NO_BYTES, Segment } from "./segment.ts";
import { type FieldStatistics, type StatisticsChange, readStatistics } from "./statistics.ts";
import { TermCursor } from "./term-cursor.ts";
import { FIELD_KEYS } from "./term-key.ts";

/** Statistics of more fields than this are not kept, since queries may name any field. */
const KEPT_FIELDS_MAX = 1024;

/** A segment, with the documents that are deleted at one moment. */
export interface SegmentView {
  readonly info: SegmentInfo;
  readonly segment: Segment;
  /** `undefined` if there are none. The set never changes. */
  readonly deleted: OrdinalSet | undefined;
  /** Present if documents are hidden from the searcher. */
  readonly visible?: VisibleOrdinals;
}

/** The documents of a segment that a searcher may see. visibility.ts makes it. */
export interface VisibleOrdinals {
  /** Tests a document that is not deleted. Call it within an attempt, which it may interrupt. */
  has(ordinal: number): boolean;
  /** The first ordinal from `target` on that is not known to be hidden, or `END`. */
  skip(target: number): number;
}

/** What one manifest says. It never changes, so all readers of moments with that manifest share it. */
export class IndexState {
  readonly views: readonly SegmentView[];
  readonly nextNumber: number;
  readonly #bytes: Uint8Array | undefined;
  readonly #statistics = new Map<string, FieldStatistics>();

  private constructor(bytes: Uint8Array | undefined, nextNumber: number, views: SegmentView[]) {
    this.#bytes = bytes;
    this.nextNumber = nextNumber;
    this.views = views;
  }

  /** @param known The state of any other moment. What both have in common is not read again. */
  static async read(loader: Loader, known: IndexState | undefined): Promise<IndexState> {
    const bytes = await loader.load(MANIFEST_KEY);
    if (known !== undefined && compareBytes(known.#bytes ?? NO_BYTES, bytes ?? NO_BYTES) === 0)
      return known;
    const { segments, nextNumber } = decodeManifest(bytes);
    const knownViews = new Map(known?.views.map((view) => [view.info.id, view]));
    const views: SegmentView[] = [];
    for (const info of segments) {
      const view = knownViews.get(info.id);
      const isSame = view?.info.checksum === info.checksum;
      // Documents are never undeleted, so the count tells the sets of one segment apart.
      if (isSame && view.info.deletedCount === info.deletedCount) views.push(view);
      else {
        const segment = isSame ? view.segment : new Segment(info);
        views.push({ info, segment, deleted: await readDeleted(loader, info) });
      }
    }
    return new IndexState(bytes, nextNumber, views);
  }

  /** A copy of the manifest that the caller may change. */
  manifest(): Manifest {
    return decodeManifest(this.#bytes);
  }

  /** @param name A byte string. */
  async statistics(loader: Loader, name: string): Promise<FieldStatistics> {
    const statistics = this.#statistics.get(name) ?? (await readStatistics(loader, name));
    if (this.#statistics.size < KEPT_FIELDS_MAX) this.#statistics.set(name, statistics);
    return statistics;
  }

  /**
   * The views as they are without the documents of some ids. A view that has none of them stays the same object.
   *
   * @param ids Their keys, in ascending order.
   * @param statistics Is told what the documents had.
   */
  async without(
    loader: Loader,
    ids: readonly string[],
    statistics: StatisticsChange,
  ): Promise<SegmentView[]> {
    const subtract = (name: string, termCount: number): void =>
      statistics.add(name, -1, -termCount);
    const views: SegmentView[] = [];
    for (const view of this.views) {
      const ordinals: number[] = [];
      await findIds(loader, view, ids, (ordinal) => {
        new DocumentRecord(view.segment.record(loader, ordinal)).forEachText(subtract);
        ordinals.push(ordinal);
      });
      views.push(withDeleted(view, ordinals));
    }
    return views;
  }
}

/**
 * Finds the documents of some ids in a segment, unless they are deleted.
 *
 * @param ids Their keys, in ascending order.
 * @param visit Runs within an attempt, and gets an ordinal and the index of its id.
 */
export async function findIds(
  loader: Loader,
  { segment, deleted }: SegmentView,
  ids: readonly string[],
  visit: (ordinal: number, index: number) => void,
): Promise<void> {
  const terms = new TermCursor(loader, segment);
  const postings = new PostingsCursor(loader, segment);
  let index = 0;
  await loader.run(() => {
    for (; index < ids.length; index++) {
      loader.spend(8);
      const value = terms.find(ids[index]!);
      if (!terms.isBefore(FIELD_KEYS)) return;
      if (value === undefined) continue;
      const ordinal = postings.open(value).next();
      if (deleted?.has(ordinal) !== true) visit(ordinal, index);
    }
  });
}

/** @param ordinals Of documents that are not deleted yet. */
export function withDeleted(view: SegmentView, ordinals: readonly number[]): SegmentView {
  if (ordinals.length === 0) return view;
  const { info, segment } = view;
  const deleted = new OrdinalSet(info.size);
  deleted.bytes.set(view.deleted?.bytes ?? NO_BYTES);
  for (const ordinal of ordinals) deleted.add(ordinal);
  return { info: { ...info, deletedCount: info.deletedCount + ordinals.length }, segment, deleted };
}

/** Writes the pages of deleted documents in which a view differs from the stored one. A page without any has no row. */
export function addDeletedWrites(
  stored: OrdinalSet | undefined,
  { info, deleted }: SegmentView,
  writes: IndexWrite[],
): void {
  if (deleted === undefined || deleted === stored) return;
  const before = stored?.bytes ?? new Uint8Array(deleted.bytes.length);
  for (let page = 0, at = 0; at < before.length; page++, at += PAGE_BYTES) {
    const bytes = deleted.bytes.subarray(at, at + PAGE_BYTES);
    if (compareBytes(bytes, before.subarray(at, at + PAGE_BYTES)) === 0) continue;
    writes.push({ type: "put", key: pageKey(info.id, Part.deleted, page), value: bytes.slice() });
  }
}

async function readDeleted(
  loader: Loader,
  { id, size, deletedCount }: SegmentInfo,
): Promise<OrdinalSet | undefined> {
  if (deletedCount === 0) return undefined;
  const deleted = new OrdinalSet(size);
  for (let page = 0; page < deletedPageCount(size); page++) {
    const bytes = (await loader.load(pageKey(id, Part.deleted, page))) ?? NO_BYTES;
    deleted.bytes.set(
      bytes.subarray(0, deleted.bytes.length - page * PAGE_BYTES),
      page * PAGE_BYTES,
    );
  }
  if (deleted.count() === deletedCount) return deleted;
  throw damagedIndex(`has a wrong list of the deleted documents of segment ${id}`);
}
