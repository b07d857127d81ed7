import { sleep } from "@kvs/env";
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
