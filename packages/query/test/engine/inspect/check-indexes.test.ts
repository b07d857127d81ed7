import { ByteWriter } from "@kvs/codec";
import { type Mutation, encodeBatch } from "@kvs/txn";
import { expect, test } from "vitest";
import { rowRange } from "../../../src/rows/rows.ts";
import { checkIndexes } from "../../../src/index.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../../indexes/fixture.ts";

const value = Uint8Array.of(0, 1);
/** From the keys of the index: a flag, and two entries. */
const DAMAGE: [string, (keys: Uint8Array[]) => Mutation][] = [
  ["is missing an internal flag", (keys) => ({ type: "delete", key: keys[0]! })],
  ['is missing an entry for the document "a"', (keys) => ({ type: "delete", key: keys[1]! })],
  ['is missing an entry for the document "a"', (keys) => ({ type: "put", key: keys[2]!, value })],
  [
    "has 1 entries that do not belong to any document",
    (keys) => ({ type: "put", key: Uint8Array.of(...keys[2]!, 1), value }),
  ],
];

test.each(DAMAGE)("an index is reported that %s", (problem, damage) =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex("n");
    await things.insert({ _id: "a", n: [1, 2, 1] });
    const { space } = (await catalogOf(store)).indexes[0]!;
    const rows = await collect(store.scan(rowRange(space, undefined, undefined)));
    expect(await checkIndexes(store)).toEqual([]);

    const batch = new ByteWriter();
    encodeBatch(batch, [damage(rows.map(({ key }) => key))]);
    await store.propose(batch.view());

    expect(await checkIndexes(store)).toEqual([`the index "n_1" ${problem}`]);
  }),
);
