/** The oracle compares the results in all languages with those of MongoDB. These tests are about what is stored. */
import { type Feature, INDEXES, TEXT_LANGUAGES } from "@kvs/codec";
import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { DatabaseEngine, engineDependenciesOf } from "../../../src/index.ts";
import { INSENSITIVE, termOf } from "../../../src/indexes/text/words.ts";
import { newStorage, withRows } from "../../fixture.ts";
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
])("%s in German turns on the feature, and a query does not", (_what, write) =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex({ t: "text" });
    await things.insert({ _id: 1, t: "lamp", language: "none" });
    expect([await things.count(LAMP), store.format]).toEqual([1, INDEXES.format]);

    await write(things);

    expect(store.format).toBe(TEXT_LANGUAGES.format);
    expect(await checkIndexes(store)).toEqual([]);
  }),
);

test("beside older nodes English works, and what is in German is refused and leaves nothing", () =>
  withRows(newStorage(), async (_rows, store, environment) => {
    const parts = await engineDependenciesOf(environment, store, "data");
    const enable = async (feature: Feature): Promise<void> => {
      if (feature.format <= INDEXES.format) return parts.enable!(feature);
      throw new KvsError("CLUSTER_VERSION", "a node is older", { outcome: "none" });
    };
    const database = (await DatabaseEngine.open(environment, { ...parts, enable })).database(
      "default",
    );
    const [things, others] = ["things", "others"].map((name): Things => database.collection(name));
    await things!.createIndex({ t: "text" });
    await things!.insert({ _id: 1, t: "lamps" });
    await others!.insert(GERMAN);

    for (const refused of [
      () => things!.insert(GERMAN),
      () =>
        database.transaction((transaction) =>
          transaction.collection("things").insert({ language: "de" }),
        ),
      () => others!.createIndex({ t: "text" }, { default_language: "de" }),
      () => others!.createIndex({ t: "text" }),
    ])
      await expect(refused(), String(refused)).rejects.toThrow("CLUSTER_VERSION");

    expect([await things!.count(LAMP), await things!.count({})]).toEqual([1, 1]);
    expect(await others!.indexes()).toHaveLength(1);
    expect(store.format).toBe(INDEXES.format);
  }));
