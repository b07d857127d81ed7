import { readFileSync } from "node:fs";
import { ByteWriter, toHex } from "@kvs/codec/internal";
import { type Mutation, type Store, encodeBatch } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { rowKeyOfId } from "../../../src/rows/document-id.ts";
import { FIRST_SPACE, keyOfRow, rowKey, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf } from "../fixture.ts";
import { type VectorRun, untilSettled, withVectors } from "./fixture.ts";

const PAGE = new URL("../../../../../docs/formats/vector-index.md", import.meta.url);

/** The index of the example on the page, and its space. */
function withExample(body: (run: VectorRun, space: number) => Promise<void>): Promise<void> {
  return withVectors(newStorage(), {}, async (run) => {
    const { things, store } = run;
    await things.insertMany([
      { _id: "a", v: [127, -1], n: 7 },
      { _id: "b", v: [0, 254] },
    ]);
    await things.createIndex({ v: "vector", n: 1 }, { dimensions: 2, similarity: "euclidean" });
    await things.insert({ _id: "c", v: [1, 0.5] });
    await things.delete("b");
    await untilSettled(run);
    await body(run, (await catalogOf(store)).packed[0]!.space);
  });
}

async function damage(store: Store, mutations: readonly Mutation[]): Promise<void> {
  const batch = new ByteWriter();
  encodeBatch(batch, mutations);
  await store.propose(batch.view());
}

test("the rows of the example have the bytes that the page of the format shows", () =>
  withExample(async ({ store }, space) => {
    const rows = await collect(store.scan(rowRange(space, Uint8Array.of(1), undefined)));
    const [, example] = /```example\n(.*?)```/s.exec(readFileSync(PAGE, "utf8"))!;

    expect(
      rows.map(({ key, value }) => `key:${toHex(keyOfRow(key))}value:${toHex(value)}`).join(""),
    ).toBe(example!.replaceAll(/#.*|\s/g, ""));
  }));

test.each([
  ["a", undefined, 'has a vector for the document "a", but that document has no vector'],
  ["a", "c", 'has an outdated vector for the document "a"'],
  ["b", "c", 'is missing the vector of the document "b"'],
])(
  "checkIndexes notices if the row of %s becomes that of %s behind the index's back",
  (id, source, problem) =>
    withExample(async ({ store }) => {
      const key = rowKeyOfId(FIRST_SPACE, id)!;
      const value = source && (await store.get(rowKeyOfId(FIRST_SPACE, source)!));

      await damage(store, [value ? { type: "put", key, value } : { type: "delete", key }]);

      expect(await checkIndexes(store)).toEqual([expect.stringContaining(problem)]);
    }),
);

test.each([
  [[1, 4, 0x40], "has rows that do not match its directory"],
  [[1, 3, 0, 0, 0, 9, 0], "has rows that do not match its directory"],
  [[1, 3, 0, 0, 0, 0, 0], 'stores the vector of the document "b" in the wrong position'],
])("checkIndexes notices a wrong row under the key %j", (key, problem) =>
  withExample(async ({ store }, space) => {
    await damage(store, [
      { type: "put", key: rowKey(space, Uint8Array.from(key)), value: Uint8Array.of(0) },
    ]);

    expect(await checkIndexes(store)).toEqual([expect.stringContaining(problem)]);
  }),
);
