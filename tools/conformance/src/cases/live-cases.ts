import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { type Collection, type Database, type LiveChange, type LiveResult } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Score {
  readonly _id: string;
  readonly n: number;
}

const BEST = { sort: { n: -1 }, limit: 3 } as const;

/** The scores a: 10, b: 20, c: 30 and d: 40. */
async function fourScores(database: Database): Promise<Collection<Score>> {
  const scores = database.collection<Score>("scores");
  await scores.insertMany(["a", "b", "c", "d"].map((_id, at) => ({ _id, n: 10 * (at + 1) })));
  return scores;
}

/** Reads results, and holds each to the promise that its changes lead to it. */
class Reader<T> {
  readonly #results: AsyncGenerator<LiveResult<T>, void>;
  readonly #list: T[] = [];

  constructor(results: AsyncGenerator<LiveResult<T>, void>) {
    this.#results = results;
  }

  async next(): Promise<LiveResult<T>> {
    const { done, value } = await this.#results.next();
    assert.ok(done !== true, "the query has not ended");
    for (const change of value.changes) this.#apply(change);
    assert.deepEqual(this.#list, value.documents);
    return value;
  }

  /** Ends only if a result equals the documents. */
  async until(documents: readonly unknown[]): Promise<void> {
    while (!isDeepStrictEqual(this.#list, documents)) await this.next();
  }

  #apply(change: LiveChange<T>): void {
    const list = this.#list;
    if (change.type === "entered") list.splice(change.index, 0, change.document);
    else if (change.type === "moved") list.splice(change.to, 0, ...list.splice(change.from, 1));
    else if (change.type === "changed") list[change.index] = change.document;
    else assert.equal(list.splice(change.index, 1)[0], change.document);
  }
}

export const LIVE_CASES: readonly ConformanceCase[] = [
  {
    name: "a group of live queries gives a transaction as one result",
    async run(database) {
      const scores = await fourScores(database);
      const group = database.live({
        best: scores.find(BEST),
        retired: database.collection("retired").find(),
      });
      await group.next();

      await database.transaction(async (tx) => {
        await tx.collection("scores").delete("d");
        await tx.collection("retired").insert({ _id: "d" });
      });
      await group.caughtUp();
      const { best, retired } = (await group.next()).value!;
      await group.return();

      assert.deepEqual(
        [best.documents.map(({ n }) => n), retired.documents],
        [[30, 20, 10], [{ _id: "d" }]],
      );
    },
  },
  {
    name: "a live query gives its result, and then what enters, changes, leaves and moves",
    async run(database) {
      const scores = await fourScores(database);
      const reader = new Reader(scores.find(BEST).live());
      const first = await reader.next();
      const [d, c, b] = first.documents;
      assert.deepEqual(first.documents, await scores.find(BEST).toArray());

      await scores.insert({ _id: "too low", n: 1 });
      await scores.updateOne({ _id: "c" }, { $set: { n: 50 } });
      const moved = await reader.next();
      await scores.delete("d");
      const refilled = await reader.next();

      const raised = { _id: "c", n: 50 };
      assert.deepEqual(moved.changes, [
        { type: "moved", from: 1, to: 0, document: raised },
        { type: "changed", index: 0, document: raised, previous: c },
      ]);
      assert.deepEqual(refilled.changes, [
        { type: "left", index: 1, document: d },
        { type: "entered", index: 2, document: { _id: "a", n: 10 } },
      ]);
      assert.equal(refilled.documents[1], b);
      assert.ok(first.version < moved.version && moved.version < refilled.version);
    },
  },
  {
    name: "a live query shows a transaction as a whole, and does not run within one",
    async run(database) {
      const scores = await fourScores(database);
      const reader = new Reader(scores.find({ filter: { n: { $gt: 25 } }, sort: { n: 1 } }).live());
      await reader.next();

      await database.transaction(async (tx) => {
        const within = tx.collection<Score>("scores");
        await within.delete("c");
        await within.insert({ _id: "e", n: 99 });
      });

      assert.deepEqual((await reader.next()).documents, [
        { _id: "d", n: 40 },
        { _id: "e", n: 99 },
      ]);
      await using tx = await database.begin();
      await expectError("BAD_OPTION", () => tx.collection("scores").find().live().next());
    },
  },
  {
    name: "a live query tells equal documents apart if its projection hides their ids",
    async run(database) {
      const things = database.collection("things");
      await things.insertMany(["a", "b", "c"].map((_id) => ({ _id, kind: "same" })));
      const query = { sort: { _id: 1 }, projection: { _id: 0, kind: 1 } } as const;
      const reader = new Reader(things.find(query).live());
      await reader.next();

      await things.updateOne({ _id: "a" }, { $set: { hidden: true } });
      await things.delete("b");

      const { changes } = await reader.next();
      assert.deepEqual(changes, [{ type: "left", index: 1, document: { kind: "same" } }]);
    },
  },
  {
    name: "a live query follows the name of its collection from before it exists until it is dropped",
    async run(database) {
      const scores = database.collection<Score>("scores");
      const reader = new Reader(scores.find(BEST).live());
      assert.deepEqual((await reader.next()).documents, []);

      await fourScores(database);
      await reader.until(await scores.find(BEST).toArray());
      await scores.drop();

      assert.deepEqual((await reader.next()).documents, []);
    },
  },
  {
    name: "a live query that is read late arrives at the result of a fresh query, also with a skip",
    async run(database) {
      const scores = await fourScores(database);
      const queries = [BEST, { ...BEST, skip: 1 }];
      const readers = queries.map((query) => new Reader(scores.find(query).live()));
      for (const reader of readers) await reader.next();

      const raise = (at: number): Promise<unknown> =>
        scores.updateOne({ _id: "abcd"[at % 4]! }, { $set: { n: 100 + ((at * 37) % 101) } });
      await Promise.all(Array.from({ length: 40 }, (_, at) => raise(at)));

      for (const [at, reader] of readers.entries())
        await reader.until(await scores.find(queries[at]).toArray());
    },
  },
  {
    name: "a live query gives exact values if its read asks for them",
    async run(database) {
      const numbers = database.collection("numbers");
      await numbers.insert({ _id: "a", n: 5n });

      for (const exact of [true, false]) {
        const { documents } = await new Reader(numbers.find({}, { exact }).live()).next();
        assert.deepEqual(documents, await numbers.find({}, { exact }).toArray());
      }
    },
  },
  {
    name: "a live query ends with its signal, and refuses what a find refuses",
    async run(database) {
      const scores = await fourScores(database);
      const ending = new AbortController();
      const results = scores.find().live({ signal: ending.signal });
      await results.next();

      const waiting = results.next();
      await scores.count();
      ending.abort();

      assert.equal((await waiting).done, true);
      assert.equal((await scores.find().live({ signal: ending.signal }).next()).done, true);
      const unknown = scores.find({ filter: { $nope: 1 } }).live();
      await expectError("QUERY_UNKNOWN_OPERATOR", () => unknown.next());
      await expectError("BAD_OPTION", () =>
        scores
          .find()
          .live({ limit: 1 } as object)
          .next(),
      );
    },
  },
  {
    name: "a live query keeps the filter with which it began, and ends with `return` while it waits",
    async run(database) {
      const scores = await fourScores(database);
      const filter = { n: 10 };
      const results = scores.find({ filter }).live();
      await results.next();

      filter.n = 20;
      await scores.delete("a");
      const { value } = await results.next();
      const waiting = results.next();
      await scores.count();
      await results.return();

      assert.deepEqual(value?.documents, []);
      assert.equal((await waiting).done, true);
    },
  },
  {
    name: "a live query ends when its database is closed",
    async run(database) {
      const scores = await fourScores(database);
      const results = scores.find().live();
      await results.next();
      const waiting = results.next();
      await scores.count();

      await database.close();

      assert.equal((await waiting).done, true);
    },
  },
];
