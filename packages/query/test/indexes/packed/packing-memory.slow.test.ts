import { KvsError, sleep } from "@kvs/env";
import { describe, expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../fixture.ts";
import { defined, withIndex } from "../search/fixture.ts";
import { tagged, untilPacked } from "./fixture.ts";
import { useTagKind } from "./tag-kind.ts";

const probe = useTagKind();

test("of many indexes, only two hold a slice in memory at once", () =>
  withThings(newStorage(), async (opened) => {
    const { things, environment } = opened;
    let [count, countMax] = [0, 0];
    probe.beforePack = async () => {
      countMax = Math.max(countMax, ++count);
      await sleep(environment.clock, 100);
      count--;
    };
    await things.insertMany(tagged(15, "red"));

    await Promise.all("abcdef".split("").map((name) => things.createIndex({ tag: 1 }, { name })));
    await things.insertMany(tagged(15, "blue", 100));
    await untilPacked(opened);

    expect(countMax).toBe(2);
  }));

test("builds that fail while a prepared transaction keeps their catalog hold up no other index", () =>
  withThings(newStorage(), async ({ things, database, environment }) => {
    const others = database.collection("others");
    await others.createIndex({ tag: 1 });
    await things.insertMany(tagged(3, "red"));
    const prepared = Promise.withResolvers<void>();
    let buildCount = 0;
    probe.beforePack = async ({ isBuilding }) => {
      if (!isBuilding) return;
      buildCount++;
      await prepared.promise;
      throw new KvsError("MEMORY_LIMIT", "the slice does not fit", { outcome: "none" });
    };
    const builds = ["a", "b"].map((name) =>
      things.createIndex({ tag: 1 }, { name }).catch((error: unknown) => error),
    );
    const areBothBuilding = (): boolean => buildCount === 2;
    while (!areBothBuilding()) await sleep(environment.clock, 10);
    const transaction = await database.begin();
    await transaction.collection("things").insert({ _id: 9 });
    await transaction.prepare("keeper");
    prepared.resolve();

    await others.insertMany(tagged(2, "blue"));
    await sleep(environment.clock, 1000); // less than a wait for a lock

    expect(probe.packed).toEqual([2]);
    await database.commitPrepared("keeper");
    expect(await Promise.all(builds)).toMatchObject([
      { code: "MEMORY_LIMIT" },
      { code: "MEMORY_LIMIT" },
    ]);
  }));

describe("a mapping that makes many terms of a text", () => {
  const standard = { type: "standard" };
  const grams = { type: "nGram", minGram: 1, maxGram: 10 };
  const shingles = { type: "shingle", minShingleSize: 2, maxShingleSize: 32 };
  const longer = { type: "mapping", mappings: { a: "a a a" } };
  const custom = (analyzer: object, text: object = { type: "string" }): object => ({
    analyzers: [{ name: "own", ...analyzer }],
    mappings: { fields: { text: { ...text, analyzer: "own" } } },
  });
  const multi = Object.fromEntries(
    Array.from({ length: 16 }, (_, at) => [`m${at}`, { type: "string" }]),
  );

  test.each<[string, object]>([
    ["a tokenizer of n-grams", custom({ tokenizer: grams })],
    ["a filter of n-grams", custom({ tokenizer: standard, tokenFilters: [grams] })],
    ["shingles", custom({ tokenizer: standard, tokenFilters: [shingles] })],
    ["longer replacements", custom({ charFilters: [longer, longer], tokenizer: standard })],
    [
      "a dynamic mapping",
      { ...custom({ tokenizer: grams }), analyzer: "own", mappings: { dynamic: true } },
    ],
    [
      "completion on top of shingles",
      custom(
        { tokenizer: standard, tokenFilters: [shingles] },
        { type: "autocomplete", minGrams: 2, maxGrams: 2 },
      ),
    ],
    ["further analyzers", { mappings: { fields: { text: { type: "string", multi } } } }],
  ])("by %s has smaller slices, and refuses a shorter text", (_name, definition) =>
    withIndex(defined(definition), [], async ({ things, store }) => {
      const [index] = (await catalogOf(store)).packed;

      expect(index!.packed.slice.bytes).toBeLessThan(256 << 10);
      await expect(things.insert({ _id: 1, text: "a ".repeat(128 << 10) })).rejects.toMatchObject({
        code: "INDEX_BAD_DOCUMENT",
      });
    }),
  );
});

test("a text of Chinese, whose every character begins a term, counts six times", () =>
  withIndex(
    defined({ analyzer: "lucene.cjk", mappings: { dynamic: true } }),
    [],
    async ({ things }) => {
      await expect(things.insert({ _id: 1, text: "字".repeat(700_000) })).rejects.toMatchObject({
        code: "INDEX_BAD_DOCUMENT",
      });
    },
  ));
