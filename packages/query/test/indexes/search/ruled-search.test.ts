import { expect, test, vi } from "vitest";
import { RankedRun } from "../../../src/execution/aggregate/ranked-stages.ts";
import type { Things as Notes } from "../fixture.ts";
import { untilPacked } from "../packed/fixture.ts";
import { SCORE, ranked, search, withIndex } from "./fixture.ts";

const OWN = [
  { _id: 1, owner: "bob", text: "initech globex hooli", n: "1" },
  { _id: 2, owner: "bob", text: "globe hooli hooli", n: "2" },
  { _id: 3, owner: "bob", text: "other", n: "no number" },
];
const HIDDEN = Array.from({ length: 90 }, (_, at) => ({
  owner: "ada",
  text: `we will buy globex glob${at}`,
  layoffs: "in March",
  plans: { layoffs: true },
  n: "no number",
}));
const scored = (stage: object) => (notes: Notes) => search(notes, stage, { $set: SCORE });

test.each<[string, (notes: Notes) => Promise<unknown>]>([
  ["words", (notes) => notes.search("globex OR hooli", { highlight: true, total: true })],
  ["a phrase", scored({ phrase: { query: "globex hooli", path: "text" } })],
  ["typos", (notes) => notes.search("globx", { fuzzy: true })],
  [
    "the nearest terms",
    scored({ text: { query: "glob1", path: "text", fuzzy: { maxExpansions: 2 } } }),
  ],
  ["a wildcard path", scored({ text: { query: "March", path: { wildcard: "l*" } } })],
  ["a completion", (notes) => notes.complete("glob")],
  ["the fields of an object", scored({ exists: { path: "plans" } })],
  ["score details", scored({ searchBox: { query: "globex" }, scoreDetails: true })],
])("hidden documents do not change a ruled search for %s", (_, ask) =>
  withIndex([{ "$**": "search" }], OWN, async (opened) => {
    const { database, things } = opened;
    await things.setRules({ read: { owner: "$$user.sub" } });
    const his: Notes = database.as({ sub: "bob" }).collection("things");
    const expected = await ask(his);

    await things.insertMany(HIDDEN);
    const whilePending = await ask(his);
    await untilPacked(opened);

    expect(whilePending).toEqual(expected);
    expect(await ask(his)).toEqual(expected);
  }),
);

test("a ruled search does not reuse the documents of another caller, or of an earlier moment", () =>
  withIndex([{ text: "search" }], [...OWN, HIDDEN[0]!], async ({ database, things }) => {
    await things.setRules({ read: { owner: "$$user.sub" } });
    const totalFor = async (sub: string): Promise<unknown> =>
      (await database.as({ sub }).collection("things").search("hooli", { total: true })).total;

    expect([await totalFor("ada"), await totalFor("bob")]).toEqual([0, 2]);
    await things.update(1, { $set: { owner: "eve" } });
    expect(await totalFor("bob")).toBe(1);
  }));

test("hidden documents do not decide whether an expression in a search's filter fails", () =>
  withIndex([{ text: "search" }], OWN, async ({ database, things }) => {
    await things.setRules({ read: { owner: "$$user.sub" } });
    const his = database.as({ sub: "bob" }).collection("things");
    const filter = { $expr: { $toInt: "$n" } };
    const ask = (): Promise<unknown> => his.search("hooli", { filter }).catch(String);
    const expected = await ask();

    await things.insertMany(HIDDEN);

    expect(await ask()).toEqual(expected);
  }));

test("hidden words change neither a ruled search's page token nor whether it has too many clauses", () =>
  withIndex([{ "$**": "search" }], OWN, async ({ database, things }) => {
    await things.setRules({ read: { owner: "$$user.sub" } });
    const his: Notes = database.as({ sub: "bob" }).collection("things");
    const stage = { searchBox: { query: `hooli OR "${"steel ".repeat(200)}"` } };
    const named = { text: { query: "hooli steel", path: ["text", "a0"] } };
    const token = { length: { $strLenBytes: { $meta: "searchSequenceToken" } } };
    const ask = async (): Promise<unknown> => [
      await scored(stage)(his),
      await search(his, named, { $project: token }),
    ];
    const expected = await ask();

    const wide = Array.from({ length: 90 }, (_, at) => [`a${at}`, "steel"]);
    await things.insert({ owner: "ada", text: "steel", ...Object.fromEntries(wide) });

    await expect(search(things, stage)).rejects.toThrow("SEARCH_TOO_MANY_CLAUSES");
    expect(await ask()).toEqual(expected);
  }));

test("a ruled search ranks rare words above common ones, and short texts above long ones", () => {
  const texts = ["common a b c", "common a", "rare a", "common rare"];
  const documents = texts.map((text, _id) => ({ _id, text, owner: "bob" }));
  return withIndex([{ text: "search" }], documents, async ({ database, things }) => {
    await things.setRules({ read: { owner: "$$user.sub" } });
    const his: Notes = database.as({ sub: "bob" }).collection("things");

    const order = await ranked(his, { text: { query: "common rare", path: "text" } });

    expect(order).toEqual([3, 2, 1, 0]);
  });
});

/** The documents and the index entries that the searches of a call read. */
async function readsOf(call: () => Promise<unknown>): Promise<number> {
  using close = vi.spyOn(RankedRun.prototype, "close");
  await call();
  return (close.mock.contexts as RankedRun[]).reduce(
    (sum, { examined }) => sum + examined.documentsExamined + examined.keysExamined,
    0,
  );
}

test("a ruled search reads a bounded part of its matches, and no other documents", () => {
  const posts = Array.from({ length: 3000 }, (_, _id) => ({
    _id,
    title: `word${_id % 301} text`,
    owner: `user${_id % 300}`,
    isPublic: _id % 10 !== 0,
    ...(_id % 10 === 0 && { draft: "unfinished" }),
  }));
  return withIndex([{ "$**": "search" }], posts, async ({ database, things }) => {
    await things.createIndex({ owner: 1 });
    await things.setRules({ read: { $or: [{ isPublic: true }, { owner: "$$user.sub" }] } });
    const his: Notes = database.as({ sub: "user1" }).collection("things");
    const filter = { $expr: { $gt: ["$_id", 0] } };
    const rare = {
      word: () => his.search("word7", { total: true, facets: ["owner"], highlight: true }),
      prefix: () => his.search("word107", { prefix: true }),
      typos: () => search(his, { queryString: { query: "wordd107~1" } }),
      completion: () => his.complete("word107"),
    };
    const common = {
      word: () => his.search("text"),
      phrase: () => his.search('"word7 text"'),
      typed: () => his.search("texd wor", { fuzzy: true, prefix: true }),
      expression: () => his.search("text", { filter }),
    };

    for (const [name, call] of Object.entries(rare))
      expect(await readsOf(call), name).toBeLessThan(80);
    for (const [name, call] of Object.entries(common))
      expect(await readsOf(call), name).toBeLessThan(800);

    await things.setRules({ read: { owner: "$$user.sub" } });
    expect(await readsOf(() => his.search("text", { total: true }))).toBeLessThan(200);
    expect((await his.search("text", { total: true })).total).toBe(10);
  });
});

test.for(["layoffs", "picnic"])(
  "a long phrase in a long visible text does not fail a ruled search if a hidden text is %j",
  (text) => {
    const long = { _id: 2, owner: "bob", text: "x ".repeat(90_000) };
    return withIndex(
      [{ text: "search" }],
      [{ _id: 1, owner: "ada", text }, long],
      async (opened) => {
        await opened.things.setRules({ read: { owner: "$$user.sub" } });
        await untilPacked(opened);
        const his = opened.database.as({ sub: "bob" }).collection("things");
        const phrase = `"${"x ".repeat(100)}"`;

        expect((await his.search(`layoffs ${phrase}`)).hits).toHaveLength(0);
        expect((await his.search(phrase)).hits).toHaveLength(1);
      },
    );
  },
);
