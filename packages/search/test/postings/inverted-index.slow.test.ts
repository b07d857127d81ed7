import { readFileSync } from "node:fs";
import { fromHex, toHex } from "@kvs/codec/internal";
import { describe, expect, test } from "vitest";
import {
  type DocumentChange,
  InvertedIndex,
  PageCache,
  PendingDocuments,
  type Query,
} from "../../src/index.ts";
import {
  MapIndex,
  NEVER_WAITS,
  idOf,
  numberOf,
  rowsOf,
  term,
  text,
  texts,
} from "./index-fixture.ts";

async function idsOf(stored: MapIndex, query: Query): Promise<number[]> {
  const hits = await (await stored.open()).top(query, { limit: 100 });
  return hits.map(({ id }) => numberOf(id));
}

function checkOf(
  stored: MapIndex,
  documents: DocumentChange[],
): ReturnType<InvertedIndex["check"]> {
  return stored.index.check(stored.rows, NEVER_WAITS, {
    documents: [documents],
    isPending: () => false,
  });
}

function bytesOf({ map }: MapIndex): number {
  return [...map.values()].reduce((sum, value) => sum + value.length, 0);
}

describe("the stored form", () => {
  const page = readFileSync(
    new URL("../../../../docs/formats/search-index.md", import.meta.url),
    "utf8",
  );
  const rows = /```rows\n(.*?)```/s
    .exec(page)![1]!
    .replaceAll(/#.*/g, "")
    .trim()
    .split(/\n(?=\S)/);
  const documented = new Map(
    rows.map((row) => row.replaceAll(/\s/g, "").split("=") as [string, string]),
  );

  test("has the bytes that its page shows", async () => {
    const stored = new MapIndex();
    const body = { name: "t", terms: ["ab", "ac", "ab"], positions: [0, 1, 3] };
    const other = { name: "t", terms: ["ab"], positions: [0], values: [Uint8Array.of(9)] };

    await stored.replace([
      { id: Uint8Array.of(7), document: { fields: [body] } },
      { id: Uint8Array.of(8), document: { fields: [other] } },
    ]);
    await stored.replace([{ id: Uint8Array.of(8), document: undefined }]);

    expect(new Map([...stored.map].map(([key, value]) => [key, toHex(value)]))).toEqual(documented);
  });

  test("of blocks, skip tables and a merge under way stays as it is", async () => {
    const stored = new MapIndex({ hasTinyLimits: true });
    const all = texts(Array.from({ length: 45 }, (_, at) => `a ${"b ".repeat(at % 3)}é${at % 5}`));
    for (let from = 0; from < all.length; from += 15)
      await stored.replace(all.slice(from, from + 15));
    await stored.replace([{ id: idOf(3), document: undefined }]);
    await stored.maintainOnce();
    const path = new URL("../fixtures/merging-index.txt", import.meta.url);
    const written = [...stored.map]
      .map(([key, value]) => `${key} ${toHex(value)}\n`)
      .toSorted()
      .join("");
    await expect(written).toMatchFileSnapshot(path.pathname);

    const old = new MapIndex();
    for (const line of readFileSync(path, "utf8").split("\n").slice(0, -1)) {
      const [key, value] = line.split(" ") as [string, string];
      old.map.set(key, fromHex(value)!);
    }
    await old.settle();

    expect(old.segmentCount()).toBe(1);
    expect(await checkOf(old, all.toSpliced(3, 1))).toEqual({ documentCount: 44 });
  });

  test("packs rare terms into few rows", async () => {
    const stored = new MapIndex();

    await stored.replace(texts(Array.from({ length: 2000 }, (_, at) => `a${at} b${at} c${at}`)));

    expect(stored.map.size).toBeLessThan(50);
  });

  test("takes long and odd names, terms and ids", async () => {
    const stored = new MapIndex({ hasTinyLimits: true });
    const terms = ["", "\0", "\ud800", "\uffff", "x".repeat(9000), `${"x".repeat(9000)}y`];
    const names = ["", "a", "a\0", "n".repeat(3000), `${"n".repeat(3000)}é`];
    const changes = names.map((name, at) => ({
      id: new Uint8Array(at * 250).fill(255),
      document: {
        fields: [{ name, terms, positions: terms.map((_, position) => position * 1e8) }],
      },
    }));

    for (const change of changes) await stored.replace([change]);
    await stored.settle();

    const searcher = await stored.open();
    for (const field of names) {
      for (const word of terms)
        expect(await searcher.count({ type: "term", field, term: word })).toBe(1);
    }
    expect(await searcher.fields()).toEqual(names);
    expect(Math.max(...[...stored.map.keys()].map((key) => key.length / 2))).toBeLessThan(1000);
    expect(await checkOf(stored, changes)).toEqual({ documentCount: 5 });
  });

  test("finds terms and deleted documents beyond their first page", async () => {
    const stored = new MapIndex({ hasTinyLimits: true });
    const all = Array.from({ length: 33_000 }, (_, at) => ({
      id: idOf(at),
      document: { fields: [] },
    }));
    await stored.replace([...all, ...texts(["last", "last"], 33_000)]);

    await stored.replace([{ id: idOf(33_000), document: undefined }]);

    expect(await idsOf(stored, term("last"))).toEqual([33_001]);
  });
});

describe("merges", () => {
  test("leave few segments of 600 single writes, and keep the order of ties", async () => {
    const stored = new MapIndex();
    let most = 0;

    for (let at = 0; at < 600; at++) {
      await stored.replace(texts([`common word${at} other${at} third${at}`], 999 - at));
      await stored.maintainOnce();
      most = Math.max(most, stored.segmentCount());
    }

    expect(most).toBeLessThanOrEqual(24);
    expect(await idsOf(stored, term("common"))).toEqual(
      Array.from({ length: 100 }, (_, at) => 999 - at),
    );
  });

  test("leave nothing of a document that is written again and again", async () => {
    const stored = new MapIndex();
    const write = async (round: number): Promise<void> => {
      const fields = [{ name: `field${round}`, terms: [`word${round}`], positions: [0] }];
      await stored.replace([{ id: idOf(1), document: { fields } }]);
      await stored.maintainOnce();
    };
    await stored.replace(texts(["one", "two", "three"]));
    await write(1000);
    const [rows, bytes] = [stored.map.size, bytesOf(stored)];

    for (let round = 1001; round < 1500; round++) await write(round);

    expect(stored.map.size).toBe(rows);
    expect(bytesOf(stored)).toBeLessThan(bytes + 10); // its counters have a second byte
  });

  test("of small segments go on while a large one is under way", async () => {
    const stored = new MapIndex({ hasTinyLimits: true });
    const words = Array.from({ length: 300 }, (_, at) => `w${at}`).join(" ");
    for (let at = 0; at < 3; at++)
      await stored.replace(texts(Array<string>(50).fill(words), 50 * at));
    let most = 0;

    for (let at = 1000; at < 1060; at++) {
      await stored.replace(texts(["small"], at));
      for (let slices = 0; slices < 2; slices++) await stored.maintainOnce();
      most = Math.max(most, stored.segmentCount());
    }

    expect([...stored.map.keys()].some((key) => key.startsWith("03000000000001"))).toBe(true);
    expect(most).toBeLessThan(16);
  });

  test("write and free a bounded number of rows in each slice", async () => {
    const stored = new MapIndex({ hasTinyLimits: true });
    for (let at = 0; at < 3; at++)
      await stored.replace(
        texts(
          Array.from({ length: 100 }, (_, n) => `all w${n}`),
          100 * at,
        ),
      );
    const sizes: number[] = [];

    for (
      let writes;
      (writes = await stored.index.maintain(stored.rows, NEVER_WAITS));
      stored.commit(writes)
    )
      sizes.push(writes.length);

    expect(sizes.length).toBeGreaterThan(20);
    expect(Math.max(...sizes)).toBeLessThan(25);
    expect(stored.segmentCount()).toBe(1);
  });
});

describe("the cache", () => {
  const all = texts(Array.from({ length: 3000 }, (_, at) => `common w${at}`));

  test("spares a repeated search every row but the manifest", async () => {
    const stored = new MapIndex();
    await stored.replace(all);
    await idsOf(stored, term("common"));

    const searcher = await stored.open();
    await searcher.top(term("common"), { limit: 10 });

    expect(searcher.work.rowsRead).toBe(1);
  });

  test("keeps its bound, also while every row must be awaited", async () => {
    const cache = new PageCache(10_000);
    const stored = new MapIndex();
    const value = new Uint8Array(600_000).fill(1);
    await stored.replace([
      ...all,
      { id: idOf(5000), document: { fields: [{ name: "big", terms: [], values: [value] }] } },
    ]);
    const searcher = await new InvertedIndex({ cache }).open(
      rowsOf(stored.map, () => true),
      NEVER_WAITS,
    );

    const lengths: number[] = [];
    for await (const batch of searcher.all({ type: "all" }, { values: ["big"] })) {
      lengths.push(...batch.map(({ values }) => values[0]![0]?.length ?? 0));
    }

    expect([lengths.length, lengths.at(-1)]).toEqual([3001, 600_000]);
    expect(cache.bytes).toBeLessThanOrEqual(10_000);
  });

  test("has nothing of pending documents, which it would keep in memory without counting them", async () => {
    const cache = new PageCache();
    const pending = await PendingDocuments.of(all, NEVER_WAITS);
    const searcher = await new InvertedIndex({ cache }).open(
      rowsOf(new Map()),
      NEVER_WAITS,
      pending,
    );

    expect(await searcher.count(term("common"))).toBe(3000);
    expect(cache.bytes).toBe(0);
  });

  test("tells apart two segments that have the same id", async () => {
    const [stored, other] = [new MapIndex(), new MapIndex()];
    await stored.replace(texts(["red", "tan"]));
    await other.replace(texts(["tan", "red"]));
    expect(await idsOf(stored, term("red"))).toEqual([0]);

    for (const [key, value] of other.map) stored.map.set(key, value);

    expect(await idsOf(stored, term("red"))).toEqual([1]);
  });

  test("is not misled by pending documents that are used at two moments", async () => {
    const stored = new MapIndex();
    const pending = await PendingDocuments.of(
      [{ id: idOf(1), document: text("new") }],
      NEVER_WAITS,
    );
    const countOld = async (): Promise<number> =>
      (await stored.index.open(stored.rows, NEVER_WAITS, pending)).count(term("old"));
    await stored.replace(texts(["old"]));
    expect(await countOld()).toBe(1);

    await stored.replace(texts(["old", "old"], 1));

    expect(await countOld()).toBe(2);
  });
});

describe("the check", () => {
  const all = texts(Array.from({ length: 12 }, (_, at) => `a b${at % 2} a`));

  async function filled(): Promise<MapIndex> {
    const stored = new MapIndex({ hasTinyLimits: true });
    await stored.replace([...all, ...texts(["gone"], 50)]);
    await stored.replace([{ id: idOf(50), document: undefined }]);
    return stored;
  }

  test("finds every row that is missing, cut short or has a flipped bit", async () => {
    const stored = await filled();
    const unnoticed: string[] = [];

    for (const [key, value] of new Map(stored.map)) {
      for (const damaged of [
        undefined,
        value.subarray(0, -1),
        value.with(value.length - 1, value.at(-1)! ^ 1),
      ]) {
        if (damaged === undefined) stored.map.delete(key);
        else stored.map.set(key, damaged);
        if ((await checkOf(stored, all)).problem === undefined) unnoticed.push(key);
      }
      stored.map.set(key, value);
    }

    expect(unnoticed).toEqual([]);
    expect(await checkOf(stored, all)).toEqual({ documentCount: 12 });
  });

  test.each([
    ["lacks the document", 12, [...all, ...texts(["a"], 12)]],
    ["has an extra entry for the document", 0, all.slice(1)],
    ["has terms or values that differ from the document", 0, all.with(0, texts(["a a b0"])[0]!)],
  ])("says that the index %s", async (problem, id, expected) => {
    const stored = await filled();

    expect((await checkOf(stored, expected)).problem).toEqual({ text: problem, id: idOf(id) });
  });

  test("is not needed to notice a missing page: a search fails with advice", async () => {
    const stored = await filled();
    stored.map.delete("030000000000010400000000");

    const searcher = await new InvertedIndex().open(stored.rows, NEVER_WAITS);

    await expect(searcher.count(term("a"))).rejects.toThrow(
      "SEARCH_DAMAGED_INDEX: the search index is corrupt: it lacks page 0 of the postings of segment 1; drop the index and create it again",
    );
  });
});
