import { expect, test } from "vitest";
import type { Things as Notes } from "../fixture.ts";
import { untilPacked } from "../packed/fixture.ts";
import { SCORE, search, withIndex } from "./fixture.ts";

const OWN = [
  { _id: 1, owner: "bob", text: "initech globex hooli", n: "1" },
  { _id: 2, owner: "bob", text: "globe hooli hooli", n: "2" },
  { _id: 3, owner: "bob", text: "other", n: "no number" },
];
const HIDDEN = Array.from({ length: 90 }, (_, at) => ({
  owner: "ada",
  text: `we will buy globex glob${at}`,
  layoffs: "in March",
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
  ["score details", scored({ searchBox: { query: "globex" }, scoreDetails: true })],
])("hidden documents do not change a ruled search for %s", (_, ask) =>
  withIndex([{ "$**": "search" }], OWN, async (opened) => {
    const { database, things } = opened;
    await things.setRules({ read: { owner: "$$user.sub" } });
    const his: Notes = database.as({ sub: "bob" }).collection("things");
    const expected = await ask(things);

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
