/**
 * Compares the rows of a vector field with the documents, for `checkIndexes`.
 *
 * Lists and documents are in different orders, and all their ids would not fit the memory. So both sides add the checksums of
 * their entries into buckets, by id. If a bucket differs, a second pass over that bucket alone finds the document.
 */
import { compareBytes, crc32, decodeValueKey, toHex } from "@kvs/codec/internal";
import { showValue } from "../../language/show-value.ts";
import type { CheckContext, CheckResult, PackedRange } from "../packed/packing.ts";
import type { FieldIndex } from "./field-index.ts";
import { entriesOf } from "./inverted-lists.ts";
import { type ListEntry, encodeNumbers } from "./vector-rows.ts";

const BUCKET_COUNT = 1024;

type Visit = (entry: ListEntry) => void;

export async function checkField(field: FieldIndex, context: CheckContext): Promise<CheckResult> {
  const { vectorCount: entryCount } = await field.lists.layoutAt(context.rows);
  const sums = new Int32Array(BUCKET_COUNT);
  const add = (sign: number) => (entry: ListEntry) => {
    sums[bucketOf(entry)]! += sign * checksumOf(entry);
  };
  const problem = await visitLists(field, context, add(1));
  if (problem !== undefined) return { entryCount, problem };
  await visitDocuments(field, context, add(-1));
  const bucket = sums.findIndex((sum) => sum !== 0);
  return {
    entryCount,
    problem: bucket < 0 ? undefined : await differenceIn(bucket, field, context),
  };
}

/** Visits the entries that are not pending. @returns What is wrong with the rows among themselves. */
async function visitLists(
  { lists }: FieldIndex,
  context: CheckContext,
  visit: Visit,
): Promise<string | undefined> {
  const { rows, turns } = context;
  const { directory, vectorCount } = await lists.layoutAt(rows);
  let rowCount = 0;
  for (const list of directory.lists) {
    const stored = await lists.read(rows, list);
    const entries = entriesOf(stored);
    for (const [slot, entry] of entries) {
      const row = await rows.read(lists.keys.place(entry.idKey));
      if (row === undefined || compareBytes(row.value, encodeNumbers([list.number, slot])) !== 0)
        return `stores the vector of the document ${showId(entry.idKey)} in the wrong position`;
      if (!context.isPending(entry.idKey)) visit(entry);
      await turns.wait();
    }
    if (entries.size !== list.count || list.count + stored.deletedSlots.length !== list.slotCount)
      return `has an incorrect count for vector list ${list.number}`;
    rowCount += stored.keys.length;
  }
  const { keys } = lists;
  const isComplete =
    (await countRows(context, keys.lists)) === rowCount &&
    (await countRows(context, keys.places)) === vectorCount &&
    (await countRows(context, keys.centroids)) === directory.lists.length;
  return isComplete ? undefined : "has rows that do not match its directory of vector lists";
}

async function visitDocuments(
  field: FieldIndex,
  context: CheckContext,
  visit: Visit,
): Promise<void> {
  for await (const documents of context.documents()) {
    for (const { idKey, stored } of documents) {
      const entry = field.entryOf(idKey, stored.data);
      if (entry !== undefined) visit(entry);
      const waiting = context.turns.wait();
      if (waiting !== undefined) await waiting;
    }
  }
}

async function differenceIn(
  bucket: number,
  field: FieldIndex,
  context: CheckContext,
): Promise<string> {
  const held = new Map<string, { readonly id: string; readonly checksum: number }>();
  await visitLists(field, context, (entry) => {
    if (bucketOf(entry) === bucket)
      held.set(toHex(entry.idKey), { id: showId(entry.idKey), checksum: checksumOf(entry) });
  });
  let problem: string | undefined;
  await visitDocuments(field, context, (entry) => {
    if (bucketOf(entry) !== bucket) return;
    const found = held.get(toHex(entry.idKey));
    held.delete(toHex(entry.idKey));
    if (found === undefined)
      problem ??= `is missing the vector of the document ${showId(entry.idKey)}`;
    else if (found.checksum !== checksumOf(entry))
      problem ??= `has an outdated vector for the document ${found.id}`;
  });
  const [extra] = held.values();
  return problem ?? `has a vector for the document ${extra!.id}, but that document has no vector`;
}

async function countRows({ rows, turns }: CheckContext, range: PackedRange): Promise<number> {
  let count = 0;
  for await (const entries of rows.scan(range)) {
    count += entries.length;
    await turns.wait();
  }
  return count;
}

function bucketOf({ idKey }: ListEntry): number {
  return crc32(idKey) % BUCKET_COUNT;
}

function checksumOf({ idKey, record, values }: ListEntry): number {
  return crc32(values, crc32(record, crc32(idKey)));
}

function showId(idKey: Uint8Array): string {
  return showValue(decodeValueKey(idKey));
}
