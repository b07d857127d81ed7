import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Binary } from "@kvs/codec";
import { IndexCaches } from "@kvs/env";
import { type IndexOptions } from "@kvs/protocol";
import { expect, onTestFinished, test } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { open } from "../../../wiring/index.ts";
import { newStorage } from "../../fixture.ts";
import type { Things } from "../fixture.ts";
import { type VectorRun, explained, nearestIds, untilSettled, withVectors } from "./fixture.ts";

const PLANE = { dimensions: 2, similarity: "euclidean" } as const;
const ORIGIN = { queryVector: [0, 0], limit: 2 };

/** The documents 1 to 5, each as far from the origin as its id says. */
function withLine(body: (run: VectorRun) => Promise<void>, options?: IndexOptions): Promise<void> {
  return withVectors(newStorage(), {}, async (run) => {
    await run.things.insertMany([1, 2, 3, 4, 5].map((n) => ({ _id: n, v: [n, 0], odd: n % 2 })));
    await run.things.createIndex({ v: "vector" }, { ...PLANE, ...options });
    await body(run);
  });
}

test("a database finds its own transaction's vectors, and finds them again after a restart", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-vectors-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  {
    await using database = await open(folder);
    const things: Things = database.collection("things");
    await things.insertMany([1, 2, 3].map((n) => ({ _id: n, v: [n, 0] })));
    await things.createIndex({ v: "vector" }, PLANE);

    await using transaction = await database.begin();
    const own: Things = transaction.collection("things");
    await own.insert({ _id: 4, v: [0, 0.5] });
    await own.delete(1);
    await own.update(3, { $set: { v: [0, 0] } });

    expect(await nearestIds(own, { ...ORIGIN, limit: 9 })).toEqual([3, 4, 2]);
    expect(await nearestIds(things, { ...ORIGIN, limit: 9 })).toEqual([1, 2, 3]);
    await transaction.commit();
  }
  await using database = await open(folder);
  expect(await nearestIds(database.collection("things"), ORIGIN)).toEqual([3, 4]);
});

test.each([
  ["cosine", "$similarityCosine", 0.8],
  ["dotProduct", "$similarityDotProduct", 3.5],
  ["euclidean", "$similarityEuclidean", 1 / (1 + Math.sqrt(17))],
] as const)("the score of a search for %s is that of %s", (similarity, operator, score) =>
  withVectors(newStorage(), {}, async ({ things }) => {
    await things.createIndex({ v: "vector" }, { dimensions: 2, similarity });
    await things.insert({ _id: 1, v: [3, 4] });

    const { hits } = await things.search([2, 0]);
    const computed = await things
      .aggregate([
        { $project: { score: { [operator]: { vectors: ["$v", [2, 0]], score: true } } } },
      ])
      .toArray();

    const near = [{ score: expect.closeTo(score, 9) }];
    expect([hits, computed]).toMatchObject([near, near]);
  }),
);

type Elements = "array" | "float32" | "int8" | "bits";

function vectorOf(type: Elements, numbers: readonly number[]): number[] | Binary {
  if (type === "array") return [...numbers];
  const bytes = {
    float32: [0x27, 0, ...new Uint8Array(Float32Array.from(numbers).buffer)],
    int8: [0x03, 0, ...numbers],
    bits: [0x10, 0, Number.parseInt(numbers.join(""), 2)],
  }[type];
  return new Binary(Uint8Array.from(bytes), 9);
}

test.for([
  ["cosine", "array", [3, 4], [2, 0], 0.8],
  ["cosine", "int8", [3, 4], [-2, 0], 0.2],
  ["dotProduct", "array", [3, 4], [2, 0], 3.5],
  ["dotProduct", "float32", [3, 4], [-2, 0], 0],
  ["dotProduct", "int8", [100, 0], [60, 80], 0.5 + 6000 / 65_536],
  ["dotProduct", "int8", [-128, -128], [-128, -128], 1],
  ["dotProduct", "int8", [100, 0], [-60, 80], 0.5 - 6000 / 65_536],
  ["euclidean", "array", [3, 4], [0, 0], 1 / 26],
  ["euclidean", "float32", [3, 4], [0, 0], 1 / 26],
  ["euclidean", "int8", [3, -4], [0, 0], 1 / 26],
  ["euclidean", "bits", [1, 1, 1, 0, 0, 0, 0, 1], [1, 0, 0, 0, 0, 0, 1, 1], 5 / 8],
] as const)(
  "the stage scores %s of the %s %j and %j as Atlas does",
  ([similarity, type, stored, query, score]) =>
    withVectors(newStorage(), {}, async ({ things }) => {
      await things.createIndex({ v: "vector" }, { dimensions: stored.length, similarity });
      await things.insert({ _id: 1, v: vectorOf(type, stored) });

      const found = await things
        .aggregate([
          { $vectorSearch: { queryVector: vectorOf(type, query), limit: 1, exact: null } },
          { $project: { score: { $meta: "vectorSearchScore" } } },
        ])
        .toArray();

      expect(found).toEqual([{ _id: 1, score: expect.closeTo(score, 6) }]);
    }),
);

test("documents without a vector, or outside the partial filter, are never found", () =>
  withLine(
    async (run) => {
      const { things } = run;
      await things.insertMany([
        { _id: 6, odd: 1 },
        { _id: 7, odd: 1, v: null },
        { _id: 8, odd: 0, v: "none" },
      ]);
      await things.update(3, { $unset: { v: 1 } });
      const all = { ...ORIGIN, limit: 9 };

      expect(await nearestIds(things, all)).toEqual([1, 5]);
      await untilSettled(run);
      expect(await nearestIds(things, all)).toEqual([1, 5]);
      expect(await nearestIds(things, { ...all, filter: { _id: { $gt: 1 } } })).toEqual([5]);
    },
    { partialFilter: { odd: 1 } },
  ));

test("a write of a bad vector is refused with the document's id, and so is a build over one", () =>
  withLine(async ({ things }) => {
    await expect(things.insert({ _id: "a", v: [1] })).rejects.toMatchObject({
      code: "INDEX_BAD_DOCUMENT",
      message: expect.stringMatching(
        /the document "a" to the index "[^"]+": "v" has 1 dimensions, but the index has 2/u,
      ),
    });
    await expect(things.update(2, { $set: { "v.1": NaN } })).rejects.toThrow(
      /the document 2 to the index "[^"]+": "v" has NaN at position 1/u,
    );
    await expect(things.createIndex({ odd: "vector" }, PLANE)).rejects.toThrow(
      /the document 1 to the index "[^"]+": "odd" must be an array of numbers or a BSON vector, but got 1/u,
    );
    expect(await nearestIds(things, ORIGIN)).toEqual([1, 2]);
  }));

test.each<[object, string]>([
  [{ limit: 1 }, '"queryVector" is required'],
  [{ queryVector: [0, 0] }, '"limit" is required'],
  [{ ...ORIGIN, limit: 0 }, "expected a number from 1 to 100000, but got 0"],
  [{ ...ORIGIN, numCandidates: 10_001 }, "from 1 to 10000"],
  [{ ...ORIGIN, queryVector: [1, 2, 3] }, "queryVector has 3 dimensions, but the index has 2"],
  [{ ...ORIGIN, queryVector: [NaN, 1] }, "queryVector has NaN at position 0"],
  [
    { ...ORIGIN, queryVector: "cats" },
    'queryVector must be an array of numbers or a BSON vector, but got "cats"',
  ],
  [{ ...ORIGIN, path: "w" }, 'has vectors in "v"; "w" is not one of its vector fields'],
  [{ ...ORIGIN, exactly: true }, 'did you mean "exact"?'],
  [{ query: "cats", limit: 1 }, 'pass "queryVector"'],
])("the stage %j is refused", (stage, message) =>
  withLine(({ things }) => expect(nearestIds(things, stage)).rejects.toThrow(message)),
);

test("an index with two vector fields searches the one that the stage names", () =>
  withVectors(newStorage(), {}, async (run) => {
    const { things } = run;
    const fields = [
      { type: "vector", path: "v", numDimensions: 2, similarity: "euclidean" },
      { type: "vector", path: "image.bits", numDimensions: 8, similarity: "euclidean" },
    ];
    const bits = (byte: number): Binary => new Binary(Uint8Array.of(0x10, 0, byte), 9);
    await things.createIndex({ v: "vector" }, { definition: { fields } });
    await things.insertMany([
      { _id: 1, v: [1, 1], image: { bits: bits(0b1111) } },
      { _id: 2, v: [2, 2], image: { bits: bits(0b0001) } },
      { _id: 3, image: { bits: bits(0b0011) } },
    ]);
    await untilSettled(run);

    expect(await nearestIds(things, { ...ORIGIN, path: "v", limit: 3 })).toEqual([1, 2]);
    expect(
      await nearestIds(things, { path: "image.bits", queryVector: bits(0), limit: 3 }),
    ).toEqual([2, 3, 1]);
    await expect(nearestIds(things, ORIGIN)).rejects.toThrow('choose one with "path"');
  }));

test("equal indexes in two collections, in two stores and after a drop each search their own vectors", () =>
  withVectors(newStorage(), {}, async ({ environment }) => {
    Object.assign(environment, { indexCaches: new IndexCaches() });
    const first = await openDatabase(environment, "first");
    const second = await openDatabase(environment, "second");
    const places = [
      [first, "a"],
      [second, "a"],
      [first, "b"],
      [first, "a"],
    ] as const;

    for (const [at, [owner, name]] of places.entries()) {
      const things: Things = owner.collection(name);
      await things.drop();
      await things.insertMany([0, 1, 2, 3].map((n) => ({ _id: n, v: [Math.abs(n - at), 0] })));
      await things.createIndex({ v: "vector" }, PLANE);

      expect(await nearestIds(things, { ...ORIGIN, limit: 1 })).toEqual([at]);
    }
  }));

test("a cursor passes over a result whose insert its transaction rolls back meanwhile", () =>
  withVectors(newStorage(), {}, async ({ things, database }) => {
    const text = "x".repeat(600_000);
    await things.insertMany([1, 2, 3, 4].map((n) => ({ _id: n, v: [n, 0], text })));
    await things.createIndex({ v: "vector" }, PLANE);
    await using transaction = await database.begin();
    const own: Things = transaction.collection("things");
    const savepoint = await transaction.savepoint();
    await own.insert({ _id: 5, v: [5, 0], text });

    const ids: unknown[] = [];
    for await (const { _id } of own.aggregate([{ $vectorSearch: { ...ORIGIN, limit: 100 } }])) {
      if (ids.push(_id) === 1) await transaction.rollbackTo(savepoint);
    }

    expect(ids).toEqual([1, 2, 3, 4]);
  }));

test("explain tells how a small index was searched", () =>
  withLine(async ({ things }) => {
    await things.insert({ _id: 6, v: [9, 9] });

    expect(await explained(things, ORIGIN)).toEqual({
      index: "v_vector",
      method: "exact",
      lists: 1,
      listsRead: 1,
      vectorsRead: 6,
      pendingDocuments: 1,
      documentsExamined: 2,
    });
  }));

test.each<[string, (things: Things) => Promise<unknown>, boolean]>([
  ["a nearer vector", (things) => things.insert({ _id: 6, v: [0, 1.5] }), true],
  ["the delete of a hit", (things) => things.delete(2), true],
  ["a hit that moves away", (things) => things.update(1, { $set: { v: [9, 9] } }), true],
  ["a change of a hit", (things) => things.update(1, { $set: { odd: 7 } }), true],
  ["a farther vector", (things) => things.insert({ _id: 6, v: [0, 2.5] }), false],
  ["the delete of a farther vector", (things) => things.delete(3), false],
  ["a document without a vector", (things) => things.insert({ _id: 6 }), false],
])("whether a serializable search conflicts with %s, which is then packed", (_, write, conflicts) =>
  withLine(async (run) => {
    const transaction = await run.database.begin();
    await transaction.put("found", await nearestIds(transaction.collection("things"), ORIGIN));

    await write(run.things);
    await untilSettled(run);

    const code = await transaction.commit().then(
      () => undefined,
      (error: { code: string }) => error.code,
    );
    expect(code).toBe(conflicts ? "TXN_CONFLICT" : undefined);
  }),
);

test("vectors with the same cosine score are ordered by _id, however their lengths are rounded", () =>
  withVectors(newStorage(), {}, async ({ things }) => {
    await things.createIndex({ v: "vector" }, { dimensions: 4 });
    const lengths = [1, 3, 0.5, 5];
    await things.insertMany(lengths.map((k, _id) => ({ _id, v: [k, 0, 2 * k, 3 * k] })));

    const { hits } = await things.search({ vector: [1.5, -0.5, 1.75, 1.5], limit: 3 });

    expect(new Set(hits.map(({ score }) => score)).size).toBe(1);
    expect(hits.map(({ document }) => document._id)).toEqual([0, 1, 2]);
  }));
