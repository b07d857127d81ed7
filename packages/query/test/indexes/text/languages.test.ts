/** The oracle compares the results in all languages with those of MongoDB. These tests are about what is stored. */
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { INSENSITIVE, termOf } from "../../../src/indexes/text/words.ts";
import { newStorage } from "../../fixture.ts";
import { type Things, withThings } from "../fixture.ts";

const LAMP = { $text: { $search: "Lampe", $language: "de" } };
const GERMAN = { _id: 2, t: "Lampen", language: "german" };

test("terms stay as they are stored, where later versions of Snowball differ too", () => {
  const words = [
    ["dutch", "mogelijkheden", "mogelijk"],
    ["french", "égoïste", "egoist"],
    ["german", "abgebildet", "abgebildet"],
    ["hungarian", "betörésről", "betoresrol"],
    ["portuguese", "revolução", "revoluca"],
    ["russian", "ещё", "еще"],
    ["turkish", "IŞIKLAR", "ısık"],
  ] as const;

  expect(
    words.map(([language, word]) => [language, word, termOf(word, language, INSENSITIVE)]),
  ).toEqual(words);
});

test.each<[string, (things: Things) => Promise<unknown>]>([
  [
    "an index",
    (things) =>
      things
        .dropIndex("t_text")
        .then(() => things.createIndex({ t: "text" }, { default_language: "de" })),
  ],
  ["a document", (things) => things.insert(GERMAN)],
  ["a document without a text", (things) => things.insert({ _id: 2, language: "de" })],
  ["an update", (things) => things.updateOne({ _id: 1 }, { $set: { language: "de" } })],
  [
    "a document that a build meets",
    async (things) => {
      await things.dropIndex("t_text");
      await things.insert(GERMAN);
      await things.createIndex({ t: "text" });
    },
  ],
])("%s in German leaves the index consistent", (_what, write) =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex({ t: "text" });
    await things.insert({ _id: 1, t: "lamp", language: "none" });
    expect(await things.count(LAMP)).toBe(1);

    await write(things);

    expect(await checkIndexes(store)).toEqual([]);
  }),
);
