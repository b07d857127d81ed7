/**
 * The counter of spaces, which also holds the store's secret for tokens:
 *
 *   { space: the last number that was assigned, secret: 64 random bytes }
 *
 * 1. The commit that creates the counter draws the secret, so a node that has a collection has the secret too.
 * 2. A secret never changes. An older release wrote the counter without one; see token-seals.ts.
 */
import { decodeDocument, encodeDocument, encodeKey } from "@kvs/codec";
import { KEY_BYTES, type Random, assert } from "@kvs/env/internal";
import type { Mutation, VersionedValue } from "@kvs/txn";
import type { RowAccess } from "./row-access.ts";
import { SPACE_LIST, rowKey } from "./rows.ts";

/** A row of the list of spaces that sorts before all others. */
export const COUNTER_ROW: Uint8Array = rowKey(SPACE_LIST, encodeKey(null));

export interface SpaceCounter {
  readonly space: number;
  readonly secret?: Uint8Array | undefined;
}

/** The mutation that assigns the number `space`. The caller has locked `COUNTER_ROW`. */
export async function advanceCounter(
  rows: Pick<RowAccess, "readForWrite" | "random">,
  space: number,
): Promise<Mutation> {
  const row = await rows.readForWrite(COUNTER_ROW);
  const counter = row && decodeCounter(row);
  assert(counter === undefined || space > counter.space, "no space number is assigned twice");
  const secret = counter === undefined ? drawSecret(rows.random) : counter.secret;
  return putCounter({ space, secret });
}

export function putCounter({ space, secret }: SpaceCounter): Mutation {
  const value = encodeDocument(secret === undefined ? { space } : { space, secret });
  return { type: "put", key: COUNTER_ROW, value };
}

export function decodeCounter({ value }: VersionedValue): SpaceCounter {
  return decodeDocument(value) as unknown as SpaceCounter;
}

/** Draws two keys: one that encrypts, and one that derives nonces. */
export function drawSecret(random: Random): Uint8Array {
  return random.split("token secret").fill(new Uint8Array(2 * KEY_BYTES));
}
