import { checkDocument, decodeKey } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env/internal";
import { type Entry, MAIN_TREE } from "@kvs/txn/internal";
import { readListed } from "../../indexes/space-list.ts";
import {
  SPACE_LIST,
  decodeDocumentRow,
  hasLengths,
  hasTrueLengths,
  keyOfRow,
  rowRange,
} from "../../rows/rows.ts";
import { type StoreMoment, describePosition } from "./describe-position.ts";

/**
 * Compares the lengths that rows record (rows/container-lengths.ts) with their documents. The store
 * may also be one that holds no databases.
 *
 * Cost: a scan of each collection.
 *
 * @returns A sentence for the first wrong row of each collection.
 * @throws {KvsError} errors of reading.
 */
export async function checkLengths(moment: StoreMoment): Promise<string[]> {
  const { store, snapshot } = moment;
  const problems: string[] = [];
  const list = rowRange(SPACE_LIST, undefined, undefined);
  for await (const listed of store.scan({ ...list, snapshot })) {
    const space = unlessDamaged(() => spaceOfDocuments(listed));
    const key = space === undefined ? undefined : await firstWrongKey(moment, space);
    if (key === undefined) continue;
    const { description } = await describePosition(moment, { tree: MAIN_TREE, key });
    problems.push(`the row of ${description} records wrong lengths of its objects and arrays`);
  }
  return problems;
}

/** Returns the space of a row in the list of spaces, if that space holds rows of documents. */
function spaceOfDocuments(listed: Entry): number | undefined {
  const name = decodeKey(keyOfRow(listed.key));
  if (!Array.isArray(name) || name[1] !== "collection") return undefined;
  const { space, isSeries } = readListed(listed);
  return isSeries === true ? undefined : space;
}

async function firstWrongKey(
  { store, snapshot, turns }: StoreMoment,
  space: number,
): Promise<Uint8Array | undefined> {
  const range = rowRange(space, undefined, undefined);
  for await (const batch of store.scanBatches({ ...range, snapshot })) {
    for (let at = 0; at < batch.count; at++) {
      const row = batch.value(at);
      if (hasLengths(row) && unlessDamaged(() => isSound(row)) !== true)
        return batch.key(at).slice();
    }
    await turns.wait();
  }
  return undefined;
}

function isSound(row: Uint8Array): boolean {
  checkDocument(decodeDocumentRow(row).data);
  return hasTrueLengths(row);
}

function unlessDamaged<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
