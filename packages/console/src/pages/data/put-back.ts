/**
 * Copies documents from the past into the present, many in one request. Each write demands the present document that the user
 * was shown.
 */
import { type AnyDocument } from "@kvs/codec";
import { isApiError, messageOf } from "../../api/api-error.ts";
import { type Page } from "../../api/api.ts";
import { type CollectionOptions } from "../../api/collection-options.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
} from "../../api/documents.ts";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { areSame } from "../../values/changes.ts";
import { filterOfDocuments, identityOf, keyOf } from "./row-identity.ts";
import { type Writer, filterOfWhole, storedRow } from "./stored.ts";

/** Both versions of all differing documents are in the page's memory while the user looks at them. */
const CHARACTERS_MAX = 64_000_000;
/** A request holds the documents of a batch as a part of its query, which the server bounds. */
const BATCH = { documentsMax: 200, charactersMax: 200_000 };

export interface PastSource {
  readonly writer: Writer;
  readonly name: CollectionName;
  readonly options: CollectionOptions;
  readonly at: string;
}

export interface Comparison {
  readonly past: AnyDocument;
  /** Absent if the document has been deleted. */
  readonly present: AnyDocument | undefined;
  /** Of both versions as JSON. */
  readonly characters: number;
}

export interface Compared {
  readonly count: number;
  /** Absent if no document has matched. */
  readonly first: Comparison | undefined;
  readonly differing: readonly Comparison[];
}

interface Progress {
  readonly signal: AbortSignal;
  /** Called with the number of documents that are done. */
  readonly onCount: (count: number) => void;
}

/** Compares the documents that matched a filter in the past with their present versions. It reads both in full. */
export async function compareWithPresent(
  source: PastSource,
  filter: AnyDocument | undefined,
  { signal, onCount }: Progress,
): Promise<Compared> {
  const differing: Comparison[] = [];
  const keys = new Set<string>();
  const identity = identityOf(source.options);
  let first: Comparison | undefined;
  let count = 0;
  let characters = 0;
  for await (const { items } of findAll(source, { filter, at: source.at }, signal)) {
    for (const comparison of await comparePage(source, items, signal)) {
      first ??= comparison;
      // Only the points of a time series can share their identity.
      const key = identity.length > 1 ? keyOf(comparison.past, identity) : undefined;
      if (key !== undefined && keys.has(key)) throw ambiguousPoints();
      if (key !== undefined) keys.add(key);
      if (areSame(comparison.past, comparison.present)) continue;
      characters += comparison.characters;
      if (differing.push(comparison) > 1 && characters > CHARACTERS_MAX)
        throw new Error(
          "the changed documents are too large to put back at once; narrow the filter, and work in parts",
        );
    }
    onCount((count += items.length));
  }
  return { count, first, differing };
}

function findAll(
  { writer, name }: PastSource,
  { filter, at }: { readonly filter: AnyDocument | undefined; readonly at?: string },
  signal: AbortSignal,
): AsyncGenerator<Page<AnyDocument>> {
  const exact = exactAnswer<Page<AnyDocument>>();
  const body = exactBody({ filter, pageSize: BATCH.documentsMax });
  const options = { ...exact, query: { ...exact.query, at }, body, signal };
  return writer.api.pages("POST", `${collectionPath(name)}/find`, options);
}

async function comparePage(
  source: PastSource,
  pasts: readonly AnyDocument[],
  signal: AbortSignal,
): Promise<Comparison[]> {
  if (pasts.length === 0) return [];
  const identity = identityOf(source.options);
  const presents = new Map<string, AnyDocument>();
  const filter = filterOfDocuments(pasts, identity);
  for await (const { items } of findAll(source, { filter }, signal)) {
    for (const present of items) {
      const key = keyOf(present, identity);
      if (presents.has(key)) throw ambiguousPoints();
      presents.set(key, present);
    }
  }
  return pasts.map((past) => {
    const present = presents.get(keyOf(past, identity));
    return { past, present, characters: exactBody({ past, present }).length };
  });
}

function ambiguousPoints(): Error {
  return new Error(
    "several points have the same _id, time and series; use kvsctl export --at instead",
  );
}

/** Writes one batch after the other, until the signal is set. @throws {Error} at the first that fails, with the number of documents written. */
export async function putBack(
  source: PastSource,
  all: readonly Comparison[],
  { signal, onCount }: Progress,
): Promise<void> {
  let doneCount = 0;
  try {
    for (const batch of batchesOf(all, source.options)) {
      signal.throwIfAborted();
      const writtenCount = await (batch.length === 1
        ? writeOne(source, batch[0]!)
        : writeMany(source, batch));
      onCount((doneCount += writtenCount));
      if (writtenCount < batch.length) break;
    }
  } catch (error) {
    doneCount += writtenCountOf(isApiError(error) ? error.details["result"] : undefined);
    if (!isRace(error)) {
      const isUnsure = isApiError(error) && error.outcome === "unknown";
      if (doneCount === 0) throw error;
      const more = isUnsure ? " Some more may have been put back." : "";
      throw new Error(`${stoppedAfter(doneCount, all.length)} ${messageOf(error)}${more}`, {
        cause: error,
      });
    }
  }
  if (doneCount === all.length) return;
  throw new Error(
    `${stoppedAfter(doneCount, all.length)} Another client has changed a document in the meantime. Review the differences, and try again.`,
  );
}

function isRace(error: unknown): boolean {
  return isApiError(error, "VERSION_MISMATCH", "DUPLICATE_ID");
}

function stoppedAfter(doneCount: number, count: number): string {
  if (doneCount === 0) return "Nothing was put back.";
  return `Stopped after ${formatCount(doneCount)} of ${formatDocuments(count)}.`;
}

/** Under a collation, the filter of `writeMany` would miss a change of case, so each document is a batch. */
function* batchesOf(
  all: readonly Comparison[],
  { collation }: CollectionOptions,
): Generator<Comparison[]> {
  const documentsMax = collation === undefined ? BATCH.documentsMax : 1;
  let batch: Comparison[] = [];
  let characters = 0;
  for (const comparison of all) {
    characters += comparison.characters;
    if (batch.length === documentsMax || (batch.length > 0 && characters > BATCH.charactersMax)) {
      yield batch;
      batch = [];
      characters = comparison.characters;
    }
    batch.push(comparison);
  }
  if (batch.length > 0) yield batch;
}

/** A write by its tag need not send the present document, which may be long. */
async function writeOne(
  { writer, name, options }: PastSource,
  { past, present }: Comparison,
): Promise<number> {
  const stored = storedRow(writer, name, past, options);
  const base = await stored.read();
  if (!areSame(base?.value, present)) return 0;
  await stored.write(past, base);
  return 1;
}

/** @returns How many documents were written. One that has changed meanwhile is left out. */
async function writeMany(
  { writer, name, options }: PastSource,
  batch: readonly Comparison[],
): Promise<number> {
  const identity = identityOf(options);
  const operations = batch.map(({ past, present }) => {
    if (present === undefined) return { insertOne: { document: past } };
    const filter = filterOfWhole(present, filterOfDocuments([present], identity));
    return { replaceOne: { filter, replacement: past } };
  });
  const body = exactBody({ operations });
  return writtenCountOf(
    (await writer.send("POST", `${collectionPath(name)}/bulkWrite`, { body })).value,
  );
}

function writtenCountOf(result: unknown = {}): number {
  const { insertedCount = 0, matchedCount = 0 } = result as Record<string, number | undefined>;
  return insertedCount + matchedCount;
}
