import { join } from "node:path";
import { PassThrough } from "node:stream";
import { open } from "@kvs/query";
import { beforeAll, expect, test } from "vitest";
import { printHits } from "../src/commands/search.ts";
import { Output } from "../src/output.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, lines, values, write } = servedKvsctl();

const RECIPES = [
  { _id: "pie", title: "Apple pie", steps: "Bake the apples.", minutes: 60, taste: [1, 0] },
  { _id: "soup", title: "Onion soup", steps: "Add an apple.", minutes: 30, taste: [0, 1] },
  { _id: "tea", title: "Green tea", steps: "Boil water.", minutes: 5, taste: [0.6, 0.8] },
];

beforeAll(async () => {
  for (const recipe of RECIPES) await lines("insert", "recipes", JSON.stringify(recipe));
  await lines("index", "create", "recipes", "title, steps", "--search", "--language", "english");
  await lines("index", "create", "recipes", "taste", "--vector", "2", "--similarity", "euclidean");
});

async function idsFound(...words: string[]): Promise<unknown[]> {
  const hits = (await values("search", "recipes", ...words)) as { document: { _id: unknown } }[];
  return hits.map(({ document }) => document._id);
}

test("both kinds of indexes are listed with their options", async () => {
  const table = (await lines("index", "list", "recipes")).join("\n");

  expect((await values("index", "list", "recipes", "--json")).slice(1)).toMatchObject([
    { key: { title: "search", steps: "search" }, definition: { analyzer: "kvs.english" } },
    { key: { taste: "vector" }, definition: { fields: [{ similarity: "euclidean" }] } },
  ]);
  expect(table).toMatch(/title_search.*english.*\n.*taste_vector.*dimensions 2/);
});

test("a search by words prints a hit a line into a pipe, and takes its flags", async () => {
  const texts = [
    { value: "Boil ", type: "text" },
    { value: "water", type: "hit" },
    { value: ".", type: "text" },
  ];

  expect(await values("search", "recipes", "water")).toMatchObject([
    { document: RECIPES[2], score: expect.any(Number), highlights: [{ path: "steps", texts }] },
  ]);
  expect(await idsFound("apples")).toEqual(["pie", "soup"]);
  expect(await idsFound("apple", "onion")).toEqual(["soup"]);
  expect(await idsFound("apple -onion")).toEqual(["pie"]);
  expect(await idsFound("apple", "--filter", '{"minutes":{"$lt":45}}')).toEqual(["soup"]);
  expect(await idsFound("apple", "--fields", "title")).toEqual(["pie"]);
  expect(await idsFound("apple", "--skip", "1", "--limit", "1")).toEqual(["soup"]);
  expect(await idsFound("grean", "--fuzzy")).toEqual(["tea"]);
  expect(await idsFound("steps:boil", "--syntax", "lucene")).toEqual(["tea"]);
});

test("a vector comes as JSON or from a file, alone or with words", async () => {
  write("vector.json", "[0.0, 1]\n");

  expect(await idsFound("--vector", "[1,0]", "--limit", "2")).toEqual(["pie", "tea"]);
  expect(await idsFound("--vector", "vector.json")).toEqual(["soup", "tea", "pie"]);
  expect(await idsFound("bake", "--vector", "vector.json")).toEqual(["pie", "soup", "tea"]);
});

test.for([
  [["search", "recipes"], 2, "specify the words to search for, or --vector"],
  [["search", "recipes", "--vector", '[1,"a"]'], 1, "expected a vector such as"],
  [["search", "recipes", "--vector", "[1,2,3]"], 1, "3 dimensions"],
  [["search", "recipse", "pie"], 1, "recipes"],
  [["search", "recipes", "pie", "--index", "other"], 1, 'no search index "other"'],
  [["index", "create", "recipes", "title", "--language", "german"], 1, "language"],
] as const)("%j fails with its cause", async ([words, exitCode, cause]) => {
  const stderr: unknown = expect.stringContaining(cause);

  expect(await run(...words)).toMatchObject({ exitCode, stdout: "", stderr });
});

test("explain names the index of a search", async () => {
  const pipeline = '[{"$search":{"text":{"query":"pie","path":"title"}}}]';

  expect((await lines("explain", "recipes", pipeline)).join("\n")).toMatch(
    /\$search: 1 document\n.*read index title_search_steps_search/,
  );
});

test("a folder is searched by the command and in the shell", async () => {
  const dataDir = join(folder, "embedded");
  const database = await open(dataDir);
  await database.collection("recipes").createIndex({ title: "search" });
  await database.collection("recipes").insertMany(RECIPES);
  await database.close();

  const code = '(await db.recipes.search("tea")).hits.map(({ document }) => document._id)';

  expect(await idsFound("soup", "--data-dir", dataDir)).toEqual(["soup"]);
  expect(await values("shell", "--data-dir", dataDir, "--eval", code)).toEqual([["tea"]]);
});

test.for([
  [true, "\u001B[1;33mpie\\x07\u001B[0m"],
  [false, "*pie\\x07*"],
] as const)(
  "a terminal gets no control character of a document (colours: %s)",
  async ([hasColors, found]) => {
    const stream = Object.assign(new PassThrough(), {
      isTTY: true,
      columns: 40,
      hasColors: () => hasColors,
    });
    const texts = [
      { value: "\u001B[2J\r\nan apple ", type: "text" },
      { value: "pie\u0007", type: "hit" },
      { value: " and so on".repeat(20), type: "text" },
    ] as const;
    const document = { _id: "\u009B1", vector: Array(9).fill(0.5), note: "long ".repeat(20) };
    const hit = {
      document,
      score: 1.234,
      highlights: [{ path: "a\u001Bb", score: 1, texts: [...texts] }],
    };

    await printHits(new Output(false, stream as never), [hit], 10);

    const text = String(stream.read(stream.readableLength));
    // oxlint-disable-next-line no-control-regex -- These are kvsctl's own colours.
    const plain = text.replaceAll(/\u001B\[[\d;]+m|\*/g, "");
    expect(text).toContain(found);
    expect(plain.split("\n")).toEqual([
      '11. "\\x9b1"  score 1.23',
      `    a\\x1bb: \\x1b[2J an apple pie\\x07${" and so on".repeat(6)}…`,
      '    {"note":"long long long long long l…',
      "",
    ]);
  },
);
