/**
 * Merges neighbouring segments into a new one, in slices. Each slice is one commit, and any process can do the next one.
 *
 *   begin    the manifest lists the merge; the target's `merge` pages get a copy of each source's deleted documents
 *   slices   copy the records, then the terms in order; page 0 of `merge` says how far they have come
 *   switch   the manifest lists the target in place of the sources, whose rows become garbage
 *
 * 1. Until the switch, queries and deletes use the sources, and nothing reads the target.
 * 2. The merge drops the documents that were deleted when it began, so every slice gives a document the same new ordinal.
 * 3. The switch marks as deleted in the target whatever was deleted in the sources since then.
 */
import { type ByteReader, ByteWriter } from "@kvs/codec";
import { damagedIndex } from "./index-error.ts";
import type { IndexWrite } from "./index-rows.ts";
import { type SegmentView, addDeletedWrites, withDeleted } from "./index-state.ts";
import type { Limits } from "./limits.ts";
import type { Loader } from "./loader.ts";
import { type Manifest, type MergeInfo, Part, decodeRow, discard, pageKey } from "./manifest.ts";
import { END, OrdinalSet } from "./ordinal-set.ts";
import { PostingsCursor } from "./postings-cursor.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { Segment, missingPage } from "./segment.ts";
import { TermUnion } from "./term-cursor.ts";
import { byteString, bytesOf } from "./term-key.ts";

interface Source {
  readonly view: SegmentView;
  readonly postings: PostingsCursor;
  readonly dropped: OrdinalSet | undefined;
  /** The ordinal in the target, of a document that is not dropped. */
  readonly renumber: (ordinal: number) => number;
}

/** One slice of a merge. */
export class MergeSlice {
  readonly #loader: Loader;
  readonly #limits: Limits;
  readonly #merge: MergeInfo;
  readonly #writer: SegmentWriter;
  readonly #sources: Source[] = [];
  #isFirst = true;
  /** Postings and documents that this slice has passed, whether it has copied or dropped them. */
  #passed = 0;

  /** The next thing to copy: of this key, or of the records if it is empty, this ordinal in this source. */
  #key = "";
  #source = 0;
  #ordinal = 0;
  /** Whether the source's cursor of postings is on the key. */
  #isOpen = false;

  constructor(loader: Loader, limits: Limits, merge: MergeInfo) {
    this.#loader = loader;
    this.#limits = limits;
    this.#merge = merge;
    this.#writer = new SegmentWriter(limits);
  }

  /** Reads how far the merge has come, unless it begins with this slice. */
  async open(views: readonly SegmentView[], isFirst: boolean): Promise<void> {
    this.#isFirst = isFirst;
    const sources = views.filter(({ info }) => this.#merge.sources.includes(info.id));
    if (sources.length !== this.#merge.sources.length)
      throw damagedIndex("merges a segment that it lacks");
    if (!isFirst)
      decodeRow(await this.#row(0), "the state of a merge", (state) => this.#restore(state));
    let base = 0;
    for (const [index, view] of sources.entries()) {
      const dropped = isFirst ? view.deleted : await this.#readDropped(index, view.info.size);
      const first = base;
      const rank = dropped?.ranks();
      const renumber = (ordinal: number): number => first + ordinal - (rank?.(ordinal) ?? 0);
      this.#sources.push({
        view,
        dropped,
        renumber,
        postings: new PostingsCursor(this.#loader, view.segment),
      });
      base += view.info.size - (dropped?.count() ?? 0);
    }
  }

  async #readDropped(source: number, size: number): Promise<OrdinalSet | undefined> {
    const bytes = await this.#row(1 + source);
    if (bytes.length === 0) return undefined;
    const dropped = new OrdinalSet(size);
    decodeRow(bytes, "the state of a merge", (reader) =>
      dropped.bytes.set(reader.bytes(dropped.bytes.length)),
    );
    return dropped;
  }

  async #row(page: number): Promise<Uint8Array> {
    const row = await this.#loader.load(this.#stateKey(page));
    if (row === undefined) throw missingPage(this.#merge.target, Part.merge, page);
    return row;
  }

  #stateKey(page: number): Uint8Array {
    return pageKey(this.#merge.target, Part.merge, page);
  }

  /** Does the work of the slice. The last slice changes the manifest, whose last merge this must be. */
  async run(manifest: Manifest): Promise<IndexWrite[]> {
    const isDone = (await this.#loader.run(() => this.#copyRecords())) && (await this.#copyTerms());
    return isDone ? this.#switch(manifest) : this.#save();
  }

  #isFull(): boolean {
    return this.#passed > 0 && this.#writer.writtenBytes + this.#passed >= this.#limits.sliceBytes;
  }

  /** @returns Whether all records are copied. */
  #copyRecords(): boolean {
    if (this.#key !== "") return true;
    for (; this.#source < this.#sources.length; this.#source++, this.#ordinal = 0) {
      const { view, dropped } = this.#sources[this.#source]!;
      for (; this.#ordinal < view.info.size; this.#ordinal++, this.#passed++) {
        if (this.#isFull()) return false;
        this.#loader.spend(8);
        if (dropped?.has(this.#ordinal) === true) continue;
        this.#writer.addDocument(view.segment.record(this.#loader, this.#ordinal));
      }
    }
    this.#source = 0;
    return true;
  }

  /** @returns Whether all terms are copied. */
  async #copyTerms(): Promise<boolean> {
    const terms = new TermUnion(
      this.#loader,
      this.#sources.map(({ view }) => view.segment),
    );
    await this.#loader.run(() => terms.seek(this.#key));
    let isCopied = false;
    return this.#loader.run(() => {
      for (;;) {
        if (isCopied) terms.next();
        isCopied = false;
        if (terms.holders.length === 0) return true;
        if (!this.#copyTerm(terms)) break;
        this.#writer.endTerm(terms.key);
        this.#source = 0;
        isCopied = true;
      }
      this.#key = terms.key.slice(0);
      return false;
    });
  }

  /** @returns Whether all postings of the current term are copied. */
  #copyTerm({ holders, cursors }: TermUnion): boolean {
    for (const holder of holders) {
      if (holder < this.#source) continue;
      this.#source = holder;
      const source = this.#sources[holder]!;
      const { page, from, to } = cursors[holder]!;
      if (!this.#isOpen) source.postings.open(page, from, to);
      this.#isOpen = true;
      if (!this.#copyPostings(source)) return false;
      this.#source++;
      this.#ordinal = 0;
      this.#isOpen = false;
    }
    return true;
  }

  #copyPostings({ postings, dropped, renumber }: Source): boolean {
    const writer = this.#writer;
    for (; ; this.#passed++) {
      const ordinal = postings.seek(this.#ordinal);
      if (ordinal === END) return true;
      if (this.#isFull()) return false;
      if (dropped?.has(ordinal) !== true) {
        if (postings.norm !== 0) writer.copyPositions(postings.takePositions(), postings.frequency);
        writer.addPosting(renumber(ordinal), postings.frequency, postings.norm);
      }
      this.#ordinal = ordinal + 1;
    }
  }

  #save(): IndexWrite[] {
    const state = new ByteWriter();
    state.varBytes(bytesOf(this.#key));
    state.varint(this.#source);
    state.varint(this.#ordinal);
    this.#writer.save(state);
    const rows = [state.take()];
    if (this.#isFirst)
      rows.push(...this.#sources.map(({ dropped }) => dropped?.bytes.slice() ?? new Uint8Array(0)));
    const writes = this.#writer.writes(this.#merge.target);
    for (const [page, value] of rows.entries())
      writes.push({ type: "put", key: this.#stateKey(page), value });
    return writes;
  }

  #restore(state: ByteReader): void {
    const key = state.varBytes();
    this.#key = byteString(key, 0, key.length);
    this.#source = state.varint();
    this.#ordinal = state.varint();
    this.#writer.restore(state);
  }

  #switch(manifest: Manifest): IndexWrite[] {
    const { target, sources } = this.#merge;
    const info = this.#writer.finish(target, this.#sources.at(-1)!.view.info.endNumber);
    const writes = this.#writer.writes(target);
    if (!this.#isFirst) {
      for (let page = 0; page <= sources.length; page++)
        writes.push({ type: "delete", key: this.#stateKey(page) });
    }
    const view = withDeleted(
      { info, segment: new Segment(info), deleted: undefined },
      this.#deletedSince(),
    );
    const isEmpty = view.info.deletedCount === info.size;
    if (isEmpty) discard(manifest, info);
    else addDeletedWrites(undefined, view, writes);
    for (const source of this.#sources) discard(manifest, source.view.info);
    const first = manifest.segments.findIndex(({ id }) => id === sources[0]);
    manifest.segments.splice(first, sources.length, ...(isEmpty ? [] : [view.info]));
    manifest.merges.pop();
    return writes;
  }

  /** The ordinals in the target of the documents that were deleted after the merge began. */
  #deletedSince(): number[] {
    const ordinals: number[] = [];
    for (const { view, dropped, renumber } of this.#sources) {
      const { deleted } = view;
      if (deleted === undefined || deleted === dropped) continue;
      for (let ordinal = deleted.seek(0); ordinal !== END; ordinal = deleted.seek(ordinal + 1)) {
        if (dropped?.has(ordinal) !== true) ordinals.push(renumber(ordinal));
      }
    }
    return ordinals;
  }
}
