/** A collection, its index and a query may each have a collation. The expected answers come from a model of each. */
import { type DocumentObject } from "@kvs/codec";
import { type Collection, type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

type Things = Collection<DocumentObject>;
type Name = keyof typeof COLLATIONS;

/** Each collation, with the texts in its order. Those in one list are equal. */
const COLLATIONS = {
  simple: [{ locale: "simple" }, [["A10"], ["A2"], ["a02"], ["a2"], ["b"]]],
  caseless: [{ locale: "en", strength: 2 }, [["a02"], ["A10"], ["A2", "a2"], ["b"]]],
  numeric: [{ locale: "en", numericOrdering: true }, [["a02", "a2"], ["A2"], ["A10"], ["b"]]],
} as const;
const NAMES = Object.keys(COLLATIONS) as Name[];
/** `undefined` takes the collation of the collection. */
const GIVEN = [undefined, ...NAMES];
const DOCUMENTS = COLLATIONS.simple[1].flat().map((text, _id) => ({ _id, text }));

function optionsOf(name: Name | undefined): { collation?: never } {
  return name === undefined ? {} : { collation: COLLATIONS[name][0] as never };
}

async function create(database: HostedDatabase, name: string, collation: Name): Promise<Things> {
  await database.createCollection(name, collation === "simple" ? {} : optionsOf(collation));
  return database.collection(name);
}

function textsOf(documents: readonly DocumentObject[]): string[] {
  return documents.map(({ text }) => text as string);
}

async function answersOf(things: Things, options: object): Promise<object> {
  const found = async (filter: object): Promise<string[]> =>
    textsOf(await things.find({ filter, ...options }).toArray()).toSorted();
  const run = (pipeline: object[]): Promise<DocumentObject[]> =>
    things.aggregate(pipeline, options).toArray();
  const $lookup = { from: things.name, localField: "text", foreignField: "text", as: "same" };
  return {
    equal: await found({ text: "a2" }),
    equalInExpression: await found({ $expr: { $eq: ["$text", "a2"] } }),
    greater: await found({ text: { $gt: "a2" } }),
    sorted: textsOf(await things.find({ sort: { text: 1, _id: 1 }, ...options }).toArray()),
    firsts: textsOf(
      await run([
        { $sort: { text: 1, _id: 1 } },
        { $group: { _id: "$text", text: { $first: "$text" } } },
      ]),
    ),
    distinctCount: (await things.distinct("text", {}, options)).length,
    joined: textsOf(await run([{ $lookup }, { $match: { "same.1": { $exists: true } } }])),
  };
}

function modelOf(name: Name): object {
  const classes: readonly (readonly string[])[] = COLLATIONS[name][1];
  const place = classes.findIndex((texts) => texts.includes("a2"));
  return {
    equal: classes[place],
    equalInExpression: classes[place],
    greater: classes
      .slice(place + 1)
      .flat()
      .toSorted(),
    sorted: classes.flat(),
    firsts: classes.map(([first]) => first),
    distinctCount: classes.length,
    joined: classes.filter(({ length }) => length > 1).flat(),
  };
}

test.each(NAMES)(
  "in a %s collection, a query follows its own collation, and takes only an index that has the same",
  (own) =>
    withDatabase(newStorage(), async (database) => {
      for (const ofIndex of GIVEN) {
        const things = await create(database, `things_${ofIndex}`, own);
        await things.createIndex({ text: 1 }, optionsOf(ofIndex));
        await things.insertMany(DOCUMENTS);
        for (const ofQuery of GIVEN) {
          const options = optionsOf(ofQuery);
          const typeFor = async (text: unknown): Promise<string> =>
            (await things.find({ filter: { text }, ...options }).explain()).plan.type;
          const where = `index ${ofIndex}, query ${ofQuery}`;

          expect(await answersOf(things, options), where).toEqual(modelOf(ofQuery ?? own));
          expect([await typeFor("a2"), await typeFor(2)], where).toEqual([
            (ofIndex ?? own) === (ofQuery ?? own) ? "index" : "scan",
            "index",
          ]);
        }
      }
    }),
);

test("of several indexes on one field, reads and writes take that of their collation", () =>
  withDatabase(newStorage(), async (database) => {
    const things = await create(database, "things", "caseless");
    for (const name of NAMES) await things.createIndex({ text: 1 }, { name, ...optionsOf(name) });
    await things.insertMany(DOCUMENTS);

    const seen = [];
    for (const name of GIVEN) {
      const { plan } = await things.find({ filter: { text: "a2" }, ...optionsOf(name) }).explain();
      await things.updateMany({}, { $set: { isHit: false } });
      await things.updateMany({ text: "a2" }, { $set: { isHit: true } }, optionsOf(name));
      seen.push([
        plan.reads[0]!.index,
        ...textsOf(await things.find({ filter: { isHit: true } }).toArray()),
      ]);
    }

    expect(seen).toEqual([
      ["caseless", "A2", "a2"],
      ["simple", "a2"],
      ["caseless", "A2", "a2"],
      ["numeric", "a02", "a2"],
    ]);
  }));

test("a partial index serves a query only if its filter follows under the collation of both", () =>
  withDatabase(newStorage(), async (database) => {
    const things = await create(database, "things", "simple");
    await things.createIndex({ kind: 1 }, { partialFilter: { text: "a2" } });
    await things.insertMany(DOCUMENTS.map((document) => ({ ...document, kind: 1 })));

    const found = await things
      .find({ filter: { kind: 1, text: "a2" }, ...optionsOf("caseless") })
      .toArray();

    expect(textsOf(found)).toEqual(["A2", "a2"]);
  }));

/** Runs a writing pipeline on one document. @returns The target's documents afterwards, or the number of the error. */
function written(
  target: Things,
  source: Things,
  [document, stage]: readonly [object, object],
  name: Name | undefined,
): Promise<unknown> {
  return source
    .aggregate([{ $documents: [document] }, stage], optionsOf(name))
    .toArray()
    .then(
      () => target.find().toArray(),
      ({ details }) => details.mongoCode,
    );
}

test.each(NAMES)(
  "$merge into a %s collection matches ids by the collation of that collection",
  (own) =>
    withDatabase(newStorage(), async (database) => {
      const source = await create(database, "source", "numeric");
      for (const ofPipeline of GIVEN) {
        const target = await create(database, `target_${ofPipeline}`, own);
        await target.insertMany(
          own === "numeric" ? [{ _id: "A2" }, { _id: "a02" }] : [{ _id: "A2" }],
        );
        const $merge = {
          into: target.name,
          whenMatched: [{ $set: { isHit: true } }],
          whenNotMatched: "discard",
        };

        const after = (await written(
          target,
          source,
          [{ _id: "a2" }, { $merge }],
          ofPipeline,
        )) as DocumentObject[];

        const hits = after.filter(({ isHit }) => isHit).map(({ _id }) => _id);
        expect(hits, `pipeline ${ofPipeline}`).toEqual(
          { simple: [], caseless: ["A2"], numeric: ["a02"] }[own],
        );
      }
    }),
);

test.each(NAMES)(
  "$merge on a field with a %s unique index needs that collation, and matches by it",
  (ofIndex) =>
    withDatabase(newStorage(), async (database) => {
      const source = await create(database, "source", "numeric");
      for (const ofPipeline of GIVEN) {
        const target = await create(database, `target_${ofPipeline}`, "caseless");
        await target.createIndex({ text: 1 }, { unique: true, ...optionsOf(ofIndex) });
        await target.insertMany([
          { _id: 1, text: "A2" },
          { _id: 2, text: "a02" },
        ]);
        const $merge = { into: target.name, on: "text", whenNotMatched: "discard" };

        const after = await written(target, source, [{ text: "a2" }, { $merge }], ofPipeline);

        const texts = { simple: ["A2", "a02"], caseless: ["a2", "a02"], numeric: ["A2", "a2"] }[
          ofIndex
        ];
        expect(Array.isArray(after) ? textsOf(after) : after, `pipeline ${ofPipeline}`).toEqual(
          (ofPipeline ?? "numeric") === ofIndex ? texts : 51_183,
        );
      }
    }),
);

test("$out reads by the collation of its pipeline, and leaves its target the collation that it has", () =>
  withDatabase(newStorage(), async (database) => {
    const [source, target] = [
      await create(database, "source", "numeric"),
      await create(database, "target", "caseless"),
    ];
    await source.insertMany(DOCUMENTS);
    await target.createIndex({ text: 1 }, { unique: true });
    const copy = (filter: object, to: string): Promise<unknown> =>
      source.aggregate([{ $match: filter }, { $out: to }]).toArray();

    await copy({ text: "a2" }, "target");
    await copy({ text: "a2" }, "fresh");

    await expect(copy({}, "target")).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
    expect(textsOf(await target.find().toArray())).toEqual(["a02", "a2"]);
    expect(await target.count({ text: "A2" })).toBe(1);
    expect(await database.collection("fresh").count({ text: "a2" })).toBe(1);
  }));
