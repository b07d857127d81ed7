/**
 * Checks an index in three steps, each of which relies on those before it:
 *
 * 1. Every page is there, and the pages of each segment have its checksum.
 * 2. The postings and the record of each document add up to the *fingerprint* of the document that is expected for its id.
 *    A fingerprint is a sum of hashes, one for each occurrence of a term, so it can be gathered in the order of the dictionary.
 * 3. The index holds no other documents, and the statistics are the sums over the records.
 */
import { ByteWriter, crc32 } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { normOf } from "../scoring/bm25.ts";
import { type AnalyzedDocument, type DocumentChanges, lengthOf } from "./analyzed-document.ts";
import { DocumentRecord, writeRecordFields } from "./document-record.ts";
import { damagedIndex } from "./index-error.ts";
import { IndexState, type SegmentView, findIds } from "./index-state.ts";
import { limitsOf } from "./limits.ts";
import type { Loader } from "./loader.ts";
import { type SegmentInfo, pageKey } from "./manifest.ts";
import { MergeSlice } from "./merge.ts";
import { END, OrdinalSet } from "./ordinal-set.ts";
import { PostingsCursor } from "./postings-cursor.ts";
import { pageChecksum } from "./segment-writer.ts";
import { missingPage } from "./segment.ts";
import { StatisticsChange, readStatistics, wrongStatistics } from "./statistics.ts";
import { TermCursor } from "./term-cursor.ts";
import { encodeText, fieldKey, idKey, termKeys } from "./term-key.ts";

export interface ExpectedDocuments {
  /** What the index must hold, some at a time. */
  readonly documents: AsyncIterable<DocumentChanges> | Iterable<DocumentChanges>;
  /** The index may hold anything for such an id. */
  isPending(id: Uint8Array): boolean;
}

export interface CheckReport {
  /** The documents that the index holds. */
  readonly documentCount: number;
  /** The first problem that was found. */
  readonly problem?: IndexProblem | undefined;
}

export interface IndexProblem {
  /** Continues "the index …". If there is an id, the text ends with "the document", and the caller adds its name. */
  readonly text: string;
  readonly id?: Uint8Array | undefined;
}

interface CheckedSegment {
  readonly view: SegmentView;
  readonly fingerprints: Int32Array;
  readonly expected: OrdinalSet;
}

export async function checkIndex(
  loader: Loader,
  expected: ExpectedDocuments,
): Promise<CheckReport> {
  let documentCount = 0;
  try {
    const state = await IndexState.read(loader, undefined);
    const segments: CheckedSegment[] = [];
    for (const view of state.views) {
      documentCount += view.info.size - view.info.deletedCount;
      await checkPages(loader, view.info);
      const fingerprints = await gatherFingerprints(loader, view);
      segments.push({ view, fingerprints, expected: new OrdinalSet(view.info.size) });
    }
    for (const merge of state.manifest().merges) {
      await new MergeSlice(loader, limitsOf({}), merge).open(state.views, false);
    }
    for await (const changes of expected.documents) {
      const problem = await compareDocuments(loader, segments, changes);
      if (problem !== undefined) return { documentCount, problem };
    }
    return { documentCount, problem: await checkRecords(loader, segments, expected) };
  } catch (error) {
    if (!isKvsError(error, "SEARCH_DAMAGED_INDEX")) throw error;
    return { documentCount, problem: { text: String(error.details["problem"]) } };
  }
}

async function checkPages(
  loader: Loader,
  { id, pageCounts, checksum }: SegmentInfo,
): Promise<void> {
  let sum = 0;
  for (const [part, count] of pageCounts.entries()) {
    for (let page = 0; page < count; page++) {
      const bytes = await loader.load(pageKey(id, part, page));
      if (bytes === undefined) throw missingPage(id, part, page);
      sum = (sum + pageChecksum({ part, page, bytes })) >>> 0;
      await loader.turns.wait();
    }
  }
  if (sum !== checksum) throw damagedIndex(`has a damaged page in segment ${id}`);
}

async function gatherFingerprints(loader: Loader, { segment }: SegmentView): Promise<Int32Array> {
  const fingerprints = new Int32Array(segment.size);
  const terms = new TermCursor(loader, segment);
  const postings = new PostingsCursor(loader, segment);
  /** Of the current term, once its postings are open. */
  let hash: number | undefined;
  let next = 0;
  await loader.run(() => {
    for (terms.seek(""); !terms.isDone; terms.next(), hash = undefined, next = 0) {
      if (hash === undefined) postings.open(terms.page, terms.from, terms.to);
      hash ??= hashText(terms.key.slice(0));
      for (; postings.seek(next) !== END; next = postings.ordinal + 1) {
        fingerprints[postings.ordinal]! += hashPosting(hash, postings);
      }
    }
  });
  return fingerprints;
}

function hashPosting(hash: number, postings: PostingsCursor): number {
  if (postings.norm === 0) return hashOccurrence(hash, 0, 0);
  const positions = postings.positions();
  let sum = 0;
  for (let left = postings.frequency, position = 0; left > 0; left--) {
    sum = (sum + hashOccurrence(hash, postings.norm, (position += positions.next()))) | 0;
  }
  return sum;
}

async function compareDocuments(
  loader: Loader,
  segments: readonly CheckedSegment[],
  changes: DocumentChanges,
): Promise<IndexProblem | undefined> {
  const wanted: { key: string; id: Uint8Array; fingerprint: number; found: number[] }[] = [];
  for (const change of changes) {
    await loader.turns.wait();
    if (change?.document === undefined) continue;
    const key = idKey(change.id);
    wanted.push({
      key,
      id: change.id,
      fingerprint: fingerprintOf(key, change.document),
      found: [],
    });
  }
  wanted.sort((left, right) => (left.key < right.key ? -1 : 1));
  const keys = wanted.map(({ key }) => key);
  for (const { view, fingerprints, expected } of segments) {
    await findIds(loader, view, keys, (ordinal, index) => {
      const { fieldBytes } = new DocumentRecord(view.segment.record(loader, ordinal));
      wanted[index]!.found.push((fingerprints[ordinal]! + crc32(fieldBytes)) | 0);
      expected.add(ordinal);
    });
  }
  for (const { id, fingerprint, found } of wanted) {
    if (found.length === 0) return { text: "lacks the document", id };
    if (found.length > 1) return { text: "has two entries for the document", id };
    if (found[0] !== fingerprint)
      return { text: "has terms or values that differ from the document", id };
  }
  return undefined;
}

function fingerprintOf(key: string, document: AnalyzedDocument): number {
  const record = new ByteWriter();
  writeRecordFields(record, document);
  let sum = (crc32(record.view()) + hashOccurrence(hashText(key), 0, 0)) | 0;
  for (const field of document.fields) {
    const { name, terms, positions } = field;
    const prefix = hashText(termKeys(name));
    const norm = normOf(lengthOf(field));
    sum = (sum + hashOccurrence(hashText(fieldKey(name)), 0, 0)) | 0;
    for (const [at, term] of (positions === undefined ? [...new Set(terms)] : terms).entries()) {
      sum =
        (sum + hashOccurrence(hashText(encodeText(term), prefix), norm, positions?.[at] ?? 0)) | 0;
    }
  }
  return sum;
}

/** FNV-1a. */
function hashText(bytes: string, seed = 0x811c_9dc5): number {
  let hash = seed;
  for (let at = 0; at < bytes.length; at++)
    hash = Math.imul(hash ^ bytes.charCodeAt(at), 0x100_0193);
  return hash;
}

function hashOccurrence(term: number, norm: number, position: number): number {
  const mixed = Math.imul(term ^ Math.imul(position * 256 + norm + 1, 0x9e37_79b1), 0x85eb_ca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2_ae35);
}

async function checkRecords(
  loader: Loader,
  segments: readonly CheckedSegment[],
  documents: ExpectedDocuments,
): Promise<IndexProblem | undefined> {
  const sums = new StatisticsChange();
  for (const { view, expected } of segments) {
    let ordinal = 0;
    const id = await loader.run(() => {
      for (; ordinal < view.info.size; ordinal++) {
        loader.spend(32);
        if (view.deleted?.has(ordinal) === true) continue;
        const record = new DocumentRecord(view.segment.record(loader, ordinal));
        if (!expected.has(ordinal) && !documents.isPending(record.id)) return record.id;
        record.forEachText((name, termCount) => sums.add(name, 1, termCount));
      }
      return undefined;
    });
    if (id !== undefined) return { text: "has an extra entry for the document", id };
  }
  for (const [name, sum] of sums.fields) {
    const { documentCount, termCount } = await readStatistics(loader, name);
    if (documentCount !== sum.documentCount || termCount !== sum.termCount) throw wrongStatistics();
  }
  return undefined;
}
