import { ByteReader, ByteWriter } from "@kvs/codec";
import type { Mutation, VersionedValue } from "@kvs/txn";
import { rowKey } from "../../rows/rows.ts";
import type { OrderIndex } from "./order-index.ts";

/** The row that every write of a capped collection changes: these members as varints, in this order. */
export interface CappedState {
  /** The highest number that a document has had. */
  last: number;
  /** The highest number of a document that was evicted. No document with a lower one is left. */
  evicted: number;
  count: number;
  /** Of the documents, as BSON. */
  bytes: number;
  /** Random, so that two writes never leave the same row, whatever they have done to the documents. */
  stamp: number;
}

export function cappedStateKey({ space }: OrderIndex): Uint8Array {
  return rowKey(space, Uint8Array.of(0, 4));
}

export function decodeCappedState(row: VersionedValue | undefined): CappedState {
  const reader = row && new ByteReader(row.value);
  const read = (): number => reader?.varint() ?? 0;
  return { last: read(), evicted: read(), count: read(), bytes: read(), stamp: read() };
}

export function cappedStateRow(order: OrderIndex, state: CappedState): Mutation {
  const writer = new ByteWriter({ initialBytes: 32 });
  for (const each of [state.last, state.evicted, state.count, state.bytes, state.stamp])
    writer.varint(each);
  return { type: "put", key: cappedStateKey(order), value: writer.toBytes() };
}
