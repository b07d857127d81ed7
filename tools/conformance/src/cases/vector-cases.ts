import assert from "node:assert/strict";
import { type Collection, type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";
import { ANY_NODE, idsOf } from "./search-cases.ts";

interface Note {
  readonly _id: number;
  readonly embedding?: readonly number[];
  readonly text?: string;
  readonly parity?: string;
}

/** Note n lies at (n, 0). Only notes 3 and 30 have the word "whale", and note 30 has it twice. */
async function notesIn(database: Database): Promise<Collection<Note, number>> {
  const notes = database.collection<Note, number>("notes");
  await notes.insertMany(
    Array.from({ length: 40 }, (_, n) => ({
      _id: n,
      embedding: [n, 0],
      text: { 3: "a whale", 30: "whale whale" }[n] ?? "a note",
      parity: n % 2 === 0 ? "even" : "odd",
    })),
  );
  await notes.createIndex({ embedding: "vector" }, { dimensions: 2, similarity: "euclidean" });
  return notes;
}

export const VECTOR_CASES: readonly ConformanceCase[] = [
  {
    name: "a search by a vector gives the nearest documents, and a filter costs no results",
    async run(database) {
      const notes = await notesIn(database);
      const far = { filter: { _id: { $gte: 37 } }, limit: 3 };
      const counted = { nearest: 5, limit: 2, total: true, facets: ["parity"] } as const;

      const { hits, total, facets } = await notes.search([1, 0], { ...counted, sort: { _id: -1 } });

      assert.deepEqual(
        hits.map(({ score }) => score),
        [1 / 4, 1 / 3],
      );
      assert.equal(total, 5);
      assert.deepEqual(facets.parity, [
        { value: "even", count: 3 },
        { value: "odd", count: 2 },
      ]);
      assert.deepEqual(
        await idsOf(notes.search(Float32Array.of(9.25, 0), { limit: 3 })),
        [9, 10, 8],
      );
      assert.deepEqual(await idsOf(notes.search({ vector: [0, 0], skip: 2, limit: 2 })), [2, 3]);
      assert.deepEqual(await idsOf(notes.search([0, 0], far)), [37, 38, 39]);
    },
  },
  {
    name: "a search by words and a vector joins both rankings, and counts each match once",
    async run(database) {
      const notes = await notesIn(database);
      await notes.createIndex({ text: "search" });
      const both = { text: "whale", vector: [0, 0], nearest: 5, limit: 5 };

      const { hits, total } = await notes.search({ ...both, total: true, highlight: true });
      const odd = await notes.search({
        ...both,
        filter: { parity: "odd" },
        total: true,
        facets: ["text"],
      });

      assert.deepEqual(
        hits.map(({ document, score, highlights }) => [document._id, score, highlights.length]),
        [
          [3, 1 / 62 + 1 / 64, 1],
          [0, 1 / 61, 0],
          [30, 1 / 61, 1],
          [1, 1 / 62, 0],
          [2, 1 / 63, 0],
        ],
      );
      assert.deepEqual([total, odd.total], [6, 5]);
      assert.deepEqual(odd.facets.text, [
        { value: "a note", count: 4 },
        { value: "a whale", count: 1 },
      ]);
      const byWords = notes.search({ ...both, weights: { text: 100, vector: 0.5 }, limit: 2 });
      assert.deepEqual(await idsOf(byWords), [30, 3]);
      assert.deepEqual(await idsOf(notes.search({ ...both, sort: { _id: -1 } })), [30, 4, 3, 2, 1]);
    },
  },
  {
    name: "a document is found by its vector on every node as soon as its commit is answered",
    async run(database) {
      const notes = await notesIn(database);
      const nearest = (options?: object) => idsOf(notes.search([0, 100], { limit: 1, ...options }));
      const everywhere = async (): Promise<unknown[]> =>
        [await nearest(), await Promise.all([1, 2, 3].map(() => nearest(ANY_NODE)))].flat(2);

      for (const _id of [50, 51, 52]) {
        await notes.insert({ _id, embedding: [0, 99] });
        assert.deepEqual(await everywhere(), [_id, _id, _id, _id]);
        if (_id === 51) await notes.delete(_id);
        else await notes.update(_id, { $set: { embedding: [0, -99] } });
        assert.deepEqual(await everywhere(), [0, 0, 0, 0]);
      }
    },
  },
  {
    name: "a transaction finds its own vectors, nobody else does, and a rollback takes them back",
    async run(database) {
      const notes = await notesIn(database);
      const query = { vector: [0, 0], limit: 2 };
      const tx = await database.begin();
      const own = tx.collection<Note, number>("notes");

      await own.insert({ _id: 50, embedding: [0.5, 0] });
      await own.delete(0);

      assert.deepEqual(await idsOf(own.search(query)), [50, 1]);
      assert.deepEqual(await idsOf(notes.search(query)), [0, 1]);
      await tx.rollback();
      assert.deepEqual(await idsOf(notes.search(query)), [0, 1]);
    },
  },
  {
    name: "a vector of the wrong length or with a NaN is refused, with the id of its document",
    async run(database) {
      const notes = await notesIn(database);

      for (const embedding of [
        [1, 2, 3],
        [1, Number.NaN],
      ]) {
        const write = await expectError("INDEX_BAD_DOCUMENT", () =>
          notes.insert({ _id: 77, embedding }),
        );
        const search = await expectError("QUERY_BAD_OPERAND", () => notes.search(embedding));

        assert.match(write.message, /document 77/);
        assert.match(search.message, /3 dimensions|NaN/);
      }
      assert.equal(await notes.count(), 40);
      await expectError("INDEX_NOT_FOUND", () => notes.search({ text: "whale", vector: [0, 0] }));
    },
  },
];
