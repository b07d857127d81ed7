import { type Turns, compareBytes } from "@kvs/codec";
import { documentBsonBytes } from "../../language/bson-bytes.ts";
import { describeIdOf } from "../../rows/document-id.ts";
import type { RowView } from "../../rows/row-access.ts";
import { rowRange, sequenceOf, storedDocument } from "../../rows/rows.ts";
import { cappedStateKey, decodeCappedState } from "./capped-state.ts";
import { type OrderIndex, entriesAfter, orderEntry } from "./order-index.ts";

/**
 * Looks up the entry of each document in `space`.
 *
 * @returns The end of a sentence, if the order of insertion disagrees with the documents.
 */
export async function checkOrder(
  rows: Pick<RowView, "read" | "scan">,
  space: number,
  order: OrderIndex,
  turns: Turns,
): Promise<string | undefined> {
  let count = 0;
  for await (const batch of rows.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++, count++) {
      const [key, row] = [batch.key(at), batch.value(at)];
      const entry = orderEntry(order, sequenceOf(row), key);
      const stored = await rows.read(entry.key);
      if (stored === undefined || compareBytes(stored.value, entry.value) !== 0)
        return `is missing the document ${describeIdOf(storedDocument(key, row))}`;
      await turns.wait();
    }
  }
  let surplus = -count;
  for await (const batch of rows.scan(entriesAfter(order, 0))) {
    surplus += batch.count;
    await turns.wait();
  }
  return surplus > 0 ? `has ${surplus} entries that do not belong to any document` : undefined;
}

/** As `checkOrder`, for the state row of a capped collection. */
export async function checkCappedState(
  rows: Pick<RowView, "read" | "scan">,
  space: number,
  order: OrderIndex,
  turns: Turns,
): Promise<string | undefined> {
  const state = decodeCappedState(await rows.read(cappedStateKey(order)));
  let [count, bytes] = [0, 0];
  for await (const batch of rows.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++, count++) {
      const row = batch.value(at);
      const [document, number] = [storedDocument(batch.key(at), row), sequenceOf(row)];
      if (number <= state.evicted || number > state.last)
        return `has the document ${describeIdOf(document)} outside the capped collection's current range`;
      bytes += await documentBsonBytes(document, turns);
    }
  }
  if (state.count === count && state.bytes === bytes) return undefined;
  return (
    `records ${state.count} documents with ${state.bytes} bytes, but there are ${count} documents ` +
    `with ${bytes} bytes`
  );
}
