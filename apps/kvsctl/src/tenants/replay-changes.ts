/** Repeats whole commits of a collection in its copy, by their net effect and in few requests. */
import {
  type DocumentValue,
  MemberNames,
  decodeExactMembers,
  encodeValueKey,
  toHex,
} from "@kvs/codec/internal";
import {
  type CreateCollectionOptions,
  type Database,
  Encoded,
  type RawChange,
} from "@kvs/protocol";
import { STEP_ITEMS, executorOf, insertEncoded } from "../collection-copy.ts";

const ID = new MemberNames(new Set(["_id"]));

/** What some commits have done to one document. */
interface Effect {
  readonly id: DocumentValue;
  /** Whether the document that the copy has must go. */
  readonly isDeleted: boolean;
  /** Whether `value` is inserted. If not, it replaces the document in its place. */
  readonly isInserted: boolean;
  readonly value: Uint8Array | undefined;
  /** The place of an inserted document in the insertion order of the original. */
  readonly number?: number | undefined;
}

/**
 * @returns False if the collection has to be copied again.
 * @throws {KvsError} what an index of the copy refuses, as when two documents of an ordered collection swap a unique value.
 */
export async function replayChanges(
  database: Database,
  collection: string,
  { timeseries, insertionOrder, capped }: CreateCollectionOptions,
  changes: readonly RawChange[],
): Promise<boolean> {
  if (timeseries !== undefined)
    return replayPoints(database, collection, timeseries.timeField, changes);
  const effects = effectsOf(changes, (insertionOrder ?? capped) === true);
  const ids = effects.filter(({ isDeleted }) => isDeleted).map(({ id }) => id);
  for (const some of chunksOf(ids, STEP_ITEMS))
    await database.collection(collection).deleteMany({ _id: { $in: some } });
  const replaced = effects.filter(({ value, isInserted }) => value !== undefined && !isInserted);
  const executor = executorOf(database);
  const replace = async ({ id, value }: Effect): Promise<boolean> =>
    executor.execute({ type: "update", collection, id, replacement: new Encoded(value!) }, {});
  for (const some of chunksOf(replaced, STEP_ITEMS)) {
    // No write may be under way when the caller learns of a failure.
    for (const result of await Promise.allSettled(some.map(replace))) {
      if (result.status === "rejected") throw result.reason;
      if (!result.value) return false;
    }
  }
  const inserted = effects.filter(({ value, isInserted }) => value !== undefined && isInserted);
  // A capped copy draws its own numbers. Its original commits them in their order, but a commit lists its changes in any.
  if (inserted.every(({ number }) => number !== undefined))
    inserted.sort((one, other) => one.number! - other.number!);
  await insertEncoded(database, collection, inserted);
  return true;
}

/**
 * In the order of the last insert of each document. Where order does not count, an update is a delete and an insert: after
 * all deletes, no insert can meet a unique value that another document has only given up later in the list.
 */
function effectsOf(changes: readonly RawChange[], isOrdered: boolean): Effect[] {
  const effects = new Map<string, Effect>();
  for (const { type, value, previous, sequence } of changes) {
    const id = decodeExactMembers((value ?? previous)!, ID)["_id"]!;
    const name = toHex(encodeValueKey(id));
    const { isDeleted = false, isInserted = false, number } = effects.get(name) ?? {};
    if (type === "insert" || sequence !== undefined) {
      effects.delete(name);
      const wasThere = isDeleted || type !== "insert";
      effects.set(name, { id, isDeleted: wasThere, isInserted: true, value, number: sequence });
    } else if (type === "delete" || !isOrdered) {
      effects.set(name, { id, isDeleted: true, isInserted: true, value });
    } else effects.set(name, { id, isDeleted, isInserted, value, number });
  }
  return [...effects.values()];
}

/** The `_id` of a point need not be unique, so only the count shows that a delete has met the right points. */
async function replayPoints(
  database: Database,
  collection: string,
  timeField: string,
  changes: readonly RawChange[],
): Promise<boolean> {
  const inserted = new Map<string, Uint8Array[]>();
  const deleted: Uint8Array[] = [];
  for (const { value, previous } of changes) {
    if (previous && inserted.get(textOf(previous))?.pop() === undefined) deleted.push(previous);
    if (value) inserted.set(textOf(value), [...(inserted.get(textOf(value)) ?? []), value]);
  }
  const names = new MemberNames(new Set(["_id", timeField]));
  for (const some of chunksOf(deleted, STEP_ITEMS)) {
    const points = some.map((point) => decodeExactMembers(point, names));
    const among = (name: string): object => ({ $in: points.map((point) => point[name]) });
    const filter = { _id: among("_id"), [timeField]: among(timeField) };
    const { deletedCount } = await database.collection(collection).deleteMany(filter);
    if (deletedCount !== some.length) return false;
  }
  await insertEncoded(
    database,
    collection,
    [...inserted.values()].flat().map((value) => ({ value })),
  );
  return true;
}

export function* chunksOf<T>(items: readonly T[], length: number): Generator<T[]> {
  for (let at = 0; at < items.length; at += length) yield items.slice(at, at + length);
}

function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("latin1");
}
