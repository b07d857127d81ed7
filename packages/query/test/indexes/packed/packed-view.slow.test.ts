import { memberOf } from "@kvs/codec/internal";
import { KvsError, sleep } from "@kvs/env";
import type { Transaction, TransactionOptions } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import type { PackedQuery } from "../../../src/indexes/packed/packed-view.ts";
import type { PackedRange } from "../../../src/indexes/packed/packing.ts";
import { CONFLICT_TEST_BYTES_MAX } from "../../../src/language/filter/sliced-filter.ts";
import { collect, newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { pendingRowCount, search, tagged, untilPacked } from "./fixture.ts";
import { useTagKind } from "./tag-kind.ts";

const probe = useTagKind();

/** Documents 0 and 1 are red and 2 is blue, all packed. */
function withPacked(body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.things.insertMany([...tagged(2, "red"), { _id: 2, tag: "blue" }]);
    await opened.things.createIndex({ tag: 1 });
    await body(opened);
  });
}

function thingsOf(tx: Transaction): Things {
  return tx.collection("things");
}

describe("what is derived of pending documents", () => {
  test("is derived once for a series of queries, and for sixteen at once", () =>
    withPacked(async ({ things, store }) => {
      await things.insertMany(tagged(3, "red", 10));

      await Promise.all(Array.from({ length: 16 }, () => search(things, "red")));
      await things.update(10, { tag: "blue" });

      expect(await search(things, "red")).toEqual([0, 1, 11, 12]);
      expect(await pendingRowCount(store)).toBe(2);
      expect(probe.derived).toBe(4);
    }));

  test("follows a transaction's writes and savepoints, and others do not see it", () =>
    withPacked(async ({ things, database }) => {
      const tx = await database.begin();
      await thingsOf(tx).update(2, { tag: "red" });
      const savepoint = await tx.savepoint();
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);

      await thingsOf(tx).update(2, { tag: "green" });
      await thingsOf(tx).delete(0);
      expect(await search(thingsOf(tx), "red")).toEqual([1]);
      expect(await search(things, "red")).toEqual([0, 1]);
      await tx.rollbackTo(savepoint);

      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);
    }));

  test("is not that of a write which a savepoint has taken back, when another takes its place", () =>
    withPacked(async ({ database }) => {
      const tx = await database.begin();
      await thingsOf(tx).insert({ _id: 3, tag: "blue" }); // a row that both searches have
      const savepoint = await tx.savepoint();
      await thingsOf(tx).update(2, { tag: "red" });
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);

      await tx.rollbackTo(savepoint);
      await thingsOf(tx).update(2, { tag: "green" });

      expect(await search(thingsOf(tx), "red")).toEqual([0, 1]);
    }));

  test("is not mixed up between two transactions that write one document", () =>
    withPacked(async ({ database }) => {
      const options = { mode: "optimistic" } as const;
      const [first, second] = [await database.begin(options), await database.begin(options)];
      await thingsOf(first).update(2, { tag: "red" });
      await thingsOf(second).update(2, { tag: "green" });

      expect(await search(thingsOf(first), "red")).toEqual([0, 1, 2]);
      expect(await search(thingsOf(second), "red")).toEqual([0, 1]);
    }));

  test("follows the commits of others between two searches of a read-committed transaction", () =>
    withPacked(async ({ things, database }) => {
      const tx = await database.begin("read-committed");
      await thingsOf(tx).insert({ _id: 3, tag: "red" });
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 3]);

      await things.update(2, { tag: "red" });

      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2, 3]);
    }));

  test("is derived once in a transaction that writes and searches by turns", () =>
    withPacked(async ({ database }) => {
      const tx = await database.begin();
      await thingsOf(tx).insertMany(tagged(1000, "green", 10));

      for (const document of tagged(5, "red", -5)) {
        await thingsOf(tx).insert(document);
        expect(await search(thingsOf(tx), "red")).toContain(document._id);
      }

      expect(probe.derived).toBe(1005);
    }));

  test("is kept while searches need it if it is large, and refused if it is too large", () =>
    withPacked(async ({ database, environment }) => {
      const tx = await database.begin({ timeoutMs: 600_000 });
      await thingsOf(tx).insert({ _id: 9, tag: "large" });
      const derivedAfter = async (pauseMs: number): Promise<number> => {
        await sleep(environment.clock, pauseMs);
        await search(thingsOf(tx), "red");
        return probe.derived;
      };

      for (let count = 0; count < 5; count++) expect(await derivedAfter(20_000)).toBe(1);
      expect(await derivedAfter(70_000)).toBe(2);
      await thingsOf(tx).insertMany(tagged(3, "large", 10));

      await expect(search(thingsOf(tx), "red")).rejects.toThrow(
        /MEMORY_LIMIT: the search must hold 4 documents/u,
      );
    }));

  test("stays one object until the index changes, beside transactions and old snapshots", () =>
    withPacked(async (opened) => {
      const { things, database } = opened;
      const pendingOf = async (own: Things): Promise<unknown> =>
        search(own, "red").then(() => probe.opened!.pending);
      await things.update(2, { tag: "red" });
      const old = await database.begin("snapshot");
      await pendingOf(thingsOf(old));
      await untilPacked(opened);
      await things.update(2, { tag: "green" });
      const writer = await database.begin("read-committed");
      await thingsOf(writer).insert({ _id: 3, tag: "red" });
      const [committed, own] = [await pendingOf(things), await pendingOf(thingsOf(writer))];

      await pendingOf(thingsOf(old));
      await database.kv.put("unrelated", 1);

      expect(await pendingOf(things)).toBe(committed);
      expect(await pendingOf(thingsOf(writer))).toBe(own);
      expect(probe.derived).toBe(4);
    }));

  test.each([
    { hiddenKiB: 150, shownKiB: 140, isLeftOut: true },
    { hiddenKiB: 150, shownKiB: 150, isLeftOut: false },
    { hiddenKiB: 150, shownKiB: 100, isLeftOut: false },
  ])("leaves out $hiddenKiB KiB that are hidden beside $shownKiB KiB: $isLeftOut", (sizes) =>
    withPacked(async ({ things }) => {
      await things.delete(0);
      await things.insert({ _id: 3, tag: "red", text: "x".repeat(sizes.hiddenKiB << 10) });
      await things.insert({ _id: 4, tag: "red", text: "y".repeat(sizes.shownKiB << 10) });

      probe.query = { isHidden: async ({ data }) => data.at(-1) === "x".charCodeAt(0) };
      expect(await search(things, "red")).toEqual(sizes.isLeftOut ? [1, 4] : [1, 3, 4]);
      probe.query = {};
      expect(await search(things, "red")).toEqual([1, 3, 4]);
    }),
  );

  test("is that of an old snapshot, whatever newer queries have left", () =>
    withPacked(async (opened) => {
      const { things, database } = opened;
      await things.update(2, { tag: "red" });
      const tx = await database.begin("snapshot");
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);

      await things.update(2, { tag: "green" });
      expect(await search(things, "red")).toEqual([0, 1]);
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);
      await untilPacked(opened);

      expect(await search(things, "red")).toEqual([0, 1]);
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 2]);
    }));
});

const MEANWHILE: Record<string, [changesMatches: boolean, (things: Things) => Promise<unknown>]> = {
  "a new match": [true, (things) => things.insert({ _id: 9, tag: "red" })],
  "a document that begins to match": [true, (things) => things.update(2, { tag: "red" })],
  "a match that ceases to be one": [true, (things) => things.update(0, { tag: "blue" })],
  "a deleted match": [true, (things) => things.delete(0)],
  "another member of a match": [true, (things) => things.updateOne({ _id: 0 }, { $set: { n: 1 } })],
  "packing alone": [false, () => Promise.resolve()],
  "an unrelated insert": [false, (things) => things.insertMany(tagged(30, "green", 10))],
  "a change of a pending document that does not match": [false, (things) => things.delete(5)],
};

describe.each<TransactionOptions>([
  { isolation: "serializable", mode: "optimistic" },
  { isolation: "serializable", mode: "pessimistic" },
  { isolation: "snapshot", mode: "optimistic" },
  { isolation: "snapshot", mode: "pessimistic" },
])("the commit of a search, $isolation and $mode,", (options) => {
  test.each(Object.keys(MEANWHILE))("after %s", (name) =>
    withPacked(async (opened) => {
      const [changesMatches, write] = MEANWHILE[name]!;
      await opened.things.insert({ _id: 5, tag: "green" });
      const tx = await opened.database.begin(options);
      await thingsOf(tx).insert({ _id: 6, tag: "red" });
      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 6]);

      await write(opened.things);
      await untilPacked(opened);

      expect(await search(thingsOf(tx), "red")).toEqual([0, 1, 6]);
      const outcome = await tx.commit().then(
        () => "committed",
        ({ code }: { code: string }) => code,
      );
      const conflicts = changesMatches && options.isolation === "serializable";
      expect(outcome).toBe(conflicts ? "TXN_CONFLICT" : "committed");
    }),
  );
});

const failing = (): boolean => {
  throw new KvsError("QUERY_TOO_COMPLEX", "the test gave up", { outcome: "none" });
};
const filterOf = (answer: boolean) =>
  ({ filter: { matches: () => answer, sizeBytes: 0 } }) as unknown as Partial<PackedQuery>;

test.each<[string, boolean, object, Partial<PackedQuery>]>([
  ["a match that the filter accepts", true, { tag: "red" }, filterOf(true)],
  ["a match that the filter rejects", false, { tag: "red" }, filterOf(false)],
  ["a match outside the partial filter", false, { tag: "red", isOn: false }, {}],
  ["a document too long to test", true, { text: "x".repeat(CONFLICT_TEST_BYTES_MAX) }, {}],
  ["a document whose test fails", true, {}, { matches: failing }],
  ["the only match", true, {}, { matches: (members) => memberOf(members, "_id") === 9 }],
])("a serializable search is in conflict with %s: %s", (_what, conflicts, members, query) =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.createIndex({ tag: 1 }, { partialFilter: { isOn: true } });
    probe.query = query;
    const tx = await database.begin({ mode: "optimistic" });
    await tx.put("reds", (await search(thingsOf(tx), "red")).length);

    await things.insert({ _id: 9, tag: "blue", isOn: true, ...members });

    const [{ status }] = await Promise.allSettled([tx.commit()]);
    expect(status).toBe(conflicts ? "rejected" : "fulfilled");
  }),
);

test("a kind scans only its own rows, in either direction and up to a limit", () =>
  withPacked(async (opened) => {
    const ranges: PackedRange[] = [
      {},
      { gte: new Uint8Array(0) },
      { gte: Uint8Array.of(0, 4) },
      { reverse: true, limit: 4 },
    ];
    const firstBytes: string[] = [];
    probe.beforePack = async ({ rows }) => {
      for (const range of ranges) {
        const entries = (await collect(rows.scan(range))).flat();
        firstBytes.push(entries.map(({ key }) => key[0]).join(""));
      }
    };

    await opened.things.insert({ _id: 3, tag: "red" });
    await untilPacked(opened);

    expect(firstBytes).toEqual(["111222", "111222", "111222", "2221"]);
  }));

test("write skew through a search is refused", () =>
  withPacked(async ({ things, database }) => {
    const both = [await database.begin(), await database.begin()];
    for (const tx of both) expect(await search(thingsOf(tx), "green")).toEqual([]);
    for (const [at, tx] of both.entries())
      await thingsOf(tx).insert({ _id: 10 + at, tag: "green" });

    const outcomes = await Promise.allSettled(both.map((tx) => tx.commit()));

    expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
    expect(await search(things, "green")).toEqual([10]);
  }));

test("a prepared search keeps its matches from changing, and does not hold packing up", () =>
  withPacked(async (opened) => {
    const { things, database } = opened;
    await things.insert({ _id: 5, tag: "green" });
    const tx = await database.begin();
    await tx.put("reds", (await search(thingsOf(tx), "red")).length);
    await tx.prepare("one");

    await untilPacked(opened);

    const other = await database.begin();
    await expect(thingsOf(other).insert({ _id: 9, tag: "red" })).rejects.toMatchObject({
      code: "TXN_LOCK_TIMEOUT",
    });
  }));
