/** The expected documents and scores are the answers of MongoDB 8.3. */
import { expect, test, vi } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { TextFields } from "../../../src/indexes/text/text-fields.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";

const SCORE = { $meta: "textScore" } as const;
const BIKE = { $text: { $search: "bike" } };

function withBikes(body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.things.insertMany([
      { _id: 1, t: "Red bikes for sale", x: 1 },
      { _id: 2, t: "a bike", list: [1, 2] },
    ]);
    await opened.things.createIndex({ t: "text" });
    await opened.things.insertMany([
      { _id: 3, t: "John's e-mail foo_bar Café l’eau 3.14 Straße" },
      { _id: 4, t: ["bike", ["car"], { t: "boat" }] },
    ]);
    await body(opened);
    expect(await checkIndexes(opened.store)).toEqual([]);
  });
}

async function idsOf(things: Things, $search: string, options = {}): Promise<unknown[]> {
  const found = await things
    .find({ filter: { $text: { $search, ...options } }, sort: "_id" })
    .toArray();
  return found.map(({ _id }) => _id);
}

function refusal(mongoCode: number): object {
  return { details: { mongoCode } };
}

test("a search has words, phrases and negations", () =>
  withBikes(async ({ things }) => {
    for (const [search, ids, options] of [
      ["BIKING", [1, 2, 4]],
      ["john mail red", [1, 3]],
      ["foo strasse car boat for", []],
      ['"red bike"', [1]],
      ['"ed bik" sale', [1]],
      ['"red" "a bike"', []],
      ['bike -"red bikes"', [2, 4]],
      ['"bike" -"bike"', []],
      ["bike -x-red", [2, 4]],
      ["bike - red", [1, 2, 4]],
      ["-red", []],
      ["cafe", [3]],
      ["cafe", [], { $diacriticSensitive: true }],
      ["café", [], { $caseSensitive: true }],
      ["Café", [3], { $caseSensitive: true, $diacriticSensitive: true }],
      ["bikes", [], { $language: "none" }],
    ] as const)
      expect(await idsOf(things, search, options), search).toEqual(ids);
  }));

test("a search reads only the documents that have its words", () =>
  withBikes(async ({ things }) => {
    const explained = await things.find({ filter: { $text: { $search: "red sale" } } }).explain();

    expect(explained).toMatchObject({ keysExamined: 2, documentsExamined: 1 });
  }));

test("scores are projected, sorted by, and carried through stages", () =>
  withBikes(async ({ things }) => {
    const found = things.find({ filter: BIKE, projection: { s: SCORE, t: 0 }, sort: { s: SCORE } });
    const staged = things.aggregate([
      { $match: BIKE },
      { $unwind: { path: "$list", preserveNullAndEmptyArrays: true } },
      { $lookup: { from: "things", localField: "x", foreignField: "_id", as: "same" } },
      { $replaceWith: { id: "$_id" } },
      { $sort: { s: SCORE } },
      { $group: { _id: null, ids: { $push: "$id" }, best: { $max: SCORE } } },
    ]);

    expect(await found.toArray()).toEqual([
      { _id: 4, s: 1.1 },
      { _id: 2, list: [1, 2], s: 1 },
      { _id: 1, x: 1, s: 2 / 3 },
    ]);
    expect(await staged.toArray()).toEqual([{ _id: null, ids: [4, 2, 2, 1], best: 1.1 }]);
  }));

test("writes find their documents by words, also in a transaction, and keep the index", () =>
  withBikes(async ({ things, database }) => {
    const options = { sort: { s: SCORE }, projection: { _id: 1, s: SCORE } };
    const best = await things.findOneAndUpdate(BIKE, { $set: { t: "tram" } }, options);
    await things.deleteOne({ _id: 3, ...BIKE });
    const inParts = await things.updateMany(BIKE, { $set: { y: 1 } }, { atomic: false });
    await database.transaction(async (transaction) => {
      const own = transaction.collection<object, number>("things");
      await own.insert({ _id: 5, t: "blue bike" });
      await own.deleteMany({ $text: { $search: "bike -red" } });
    });

    expect(inParts).toMatchObject({ modifiedCount: 2 });
    expect(best).toEqual({ _id: 4, s: 1.1 });
    expect(await idsOf(things, "bike tram john")).toEqual([1, 3, 4]);
  }));

test("a wildcard holds every text of a long document, with weights and languages", () =>
  withThings(newStorage(), async ({ things, store }) => {
    const long = `${"the ".repeat(40_958)}tall trees`;
    await things.createIndex({ "$**": "text" }, { weights: { "a.b": 5 } });
    await things.insert({ _id: 1, long, 7: 0, a: [{ b: "cats", language: "none" }] });
    const $text = { $search: 'cats "tall trees"', $language: "none" };

    const found = await things.findOne({ $text }, { projection: { _id: 1, s: SCORE } });

    expect(found).toEqual({ _id: 1, s: 5.5 + 0.75 });
    expect(await idsOf(things, "cat none")).toEqual([]);
    expect(await checkIndexes(store)).toEqual([]);
  }));

test("a field before the text fields bounds the search, and the listed form is the same index", () =>
  withThings(newStorage(), async ({ things }) => {
    const name = await things.createIndex({ x: 1, t: "text" });
    await things.insertMany([1, 2].map((x) => ({ x, t: "bike" })));
    const { state: _state, key, ...listed } = (await things.indexes())[1]!;

    expect(key).toEqual({ x: 1, _fts: "text", _ftsx: 1 });
    expect(await things.createIndex(key, listed)).toBe(name);
    expect(await things.find({ filter: { ...BIKE, x: 2 } }).explain()).toMatchObject({
      keysExamined: 1,
    });
    await expect(things.count(BIKE)).rejects.toMatchObject(refusal(291));
    await expect(things.insert({ x: [1], t: "a" })).rejects.toMatchObject(refusal(201));
  }));

test("a unique text index refuses a term that another document has with the same score", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ t: "text" }, { unique: true });
    await things.insertMany([{ t: "bike" }, { t: "red bike" }]);

    await expect(things.insert({ t: "blue bikes" })).rejects.toMatchObject(refusal(11_000));
    expect(await things.count(BIKE)).toBe(2);
  }));

test("what a text search cannot do is refused", () =>
  withBikes(async ({ things, database }) => {
    const words = Array.from({ length: 100_001 }, (_, at) => at).join(" ");
    const fields = Array.from({ length: 31 }, (_, at) => [`f${at}`, 1] as const);
    for (const [mongoCode, call] of [
      [27, () => database.collection("absent").count(BIKE)],
      [85, () => things.createIndex({ other: "text" })],
      [67, () => things.createIndex({ t: "text" }, { default_language: "klingon" })],
      [67, () => things.createIndex([...fields, ["t", "text"]], { name: "wide" })],
      [17_262, () => things.insert({ language: "klingon" })],
      [384, () => things.insert({ t: words })],
      [2, () => things.count({ $text: { $search: "vélo", $language: "klingon" } })],
      [2, () => things.count({ $nor: [BIKE] })],
      [2, () => things.count({ $and: [BIKE, BIKE] })],
      [2, () => things.createIndex("x", { partialFilter: BIKE })],
      [40_218, () => things.findOne({ _id: 0 }, { projection: { s: SCORE } })],
      [17_313, () => things.aggregate([{ $limit: 1 }, { $match: BIKE }]).toArray()],
      [27, () => things.dropIndex("t_text").then(() => things.count(BIKE))],
    ] as const)
      await expect((async () => call())(), String(call)).rejects.toMatchObject(refusal(mongoCode));
  }));

test("a term that is too long for a key finds its documents and no others", () =>
  withThings(newStorage(), async ({ things }) => {
    const start = "\u0958".repeat(199); // each becomes six bytes
    await things.createIndex({ t: "text" });
    await things.insertMany(["x", "z"].map((end, _id) => ({ _id, t: start + end })));

    expect(await idsOf(things, `${start}z`)).toEqual([1]);
  }));

test("a field before the text fields takes a long text, and under a collation a number", () =>
  withThings(newStorage(), async ({ things }) => {
    const long = "x".repeat(800);
    await things.createIndex({ x: 1, t: "text" });
    await things.insertMany([long, 1].flatMap((x) => ["red bike", "car"].map((t) => ({ x, t }))));

    const collated = things.find({ filter: { ...BIKE, x: 1 }, collation: { locale: "en" } });

    expect(await things.count({ ...BIKE, x: long })).toBe(1);
    expect(await collated.explain()).toMatchObject({ keysExamined: 1, documentsReturned: 1 });
  }));

test("an update finds terms again only if it changes a member that the index reads", () =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex({ t: "text", y: 1 }, { partialFilter: { x: { $type: "int" } } });
    await things.insert({ _id: 1, t: "the bikes", x: 1 });
    using reading = vi.spyOn(TextFields.prototype, "textsOf");

    await things.updateOne({ _id: 1 }, { $inc: { views: 1 } });

    expect(reading.mock.calls.length).toBe(0);
    for (const update of [
      { $set: { language: "none" } },
      { $unset: { language: 1 } },
      { $set: { y: 2 } },
      { $rename: { y: "z" } },
      { $set: { t: "the cars" } },
      { $set: { x: 1n } },
    ]) {
      await things.updateOne({ _id: 1 }, update);
      expect(await checkIndexes(store)).toEqual([]);
    }
  }));
