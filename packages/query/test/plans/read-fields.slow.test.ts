import { inspect } from "node:util";
import { type Random, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { type Collection, type Database } from "@kvs/protocol";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { newStorage, withDatabase } from "../fixture.ts";

type Things = Collection<object>;
type Read = (things: Pick<Things, "find" | "count" | "distinct" | "aggregate">) => Promise<unknown>;
type Write = (things: Things) => Promise<unknown>;

/** Whether a transaction commits if another writes after its read. */
async function commits(
  database: Pick<Database, "begin">,
  read: Read,
  write: () => Promise<unknown>,
): Promise<boolean> {
  await using tx = await database.begin();
  await read(tx.collection<object>("things"));
  await write();
  await tx.collection<object>("notes").insert({});
  return await tx.commit().then(
    () => true,
    (error: unknown) => {
      expect(error).toMatchObject({ code: "TXN_CONFLICT" });
      return false;
    },
  );
}

const finding =
  (query: object): Read =>
  (things) =>
    things.find(query).toArray();
const paging =
  (query: object): Read =>
  (things) =>
    things.find({ limit: 1, ...query }).page();
const byId = (projection: object): Read => finding({ filter: { _id: 1 }, projection });
const setting =
  ($set: object): Write =>
  (things) =>
    things.updateOne({ _id: 1 }, { $set });
const FIRST = { _id: 1, a: 1, b: 1, c: 1, d: { x: 1, y: 1 } };
const projection = { c: 1 };

test.each<[string, Read, Write, boolean]>([
  [
    "the field of an index that orders its ties",
    finding({ filter: { a: 1 }, hint: "a_1_b_1", limit: 1, projection }),
    setting({ b: 3 }),
    false,
  ],
  ["the field of an index that it does not use", finding({ projection }), setting({ b: 3 }), true],
  [
    "a further field of the index that counts",
    (things) => things.count({ a: 1 }),
    setting({ b: 3 }),
    true,
  ],
  [
    "a field outside of its covering index",
    finding({ filter: { a: 1 }, projection: { _id: 0, b: 1 } }),
    setting({ c: 3 }),
    true,
  ],
  ["another field of a page in insertion order", paging({ projection }), setting({ e: 1 }), true],
  [
    "another field of a sorted page",
    paging({ sort: { a: 1 }, projection }),
    setting({ e: 1 }),
    true,
  ],
  [
    "another field of a page of ids",
    paging({ filter: { _id: { $in: [1, 2] } }, projection }),
    setting({ e: 1 }),
    true,
  ],
  [
    "the rest of a member that it excludes in part",
    byId({ "d.x": 0, a: 0 }),
    setting({ "d.y": 2 }),
    false,
  ],
  [
    "an excluded field of its filter",
    finding({ filter: { c: 1 }, projection: { c: 0 } }),
    setting({ c: 2 }),
    false,
  ],
  ["a field that was missing", byId({ e: 1 }), setting({ e: 1 }), false],
  [
    "the order of its fields",
    byId({ a: 1, b: 1 }),
    (things) => things.replaceOne({ _id: 1 }, { b: 1, a: 1 }),
    false,
  ],
  ["the type of a number", byId(projection), setting({ c: 1n }), false],
  ["another field of a long document", byId(projection), setting({ e: "x".repeat(40_000) }), false],
  [
    "the insertion order",
    finding({ projection }),
    (things) => things.deleteOne({ _id: 1 }).then(() => things.insert(FIRST)),
    false,
  ],
  [
    "another field that it then reads whole",
    (things) => byId(projection)(things).then(() => finding({ filter: { _id: 1 } })(things)),
    setting({ e: 1 }),
    false,
  ],
])("a read is validated against a change of %s", (_what, read, write, isCommitted) =>
  withDatabase(newStorage(), async (database) => {
    await database.createCollection("things", { insertionOrder: true });
    const things = database.collection<object>("things");
    await things.createIndex({ a: 1, b: 1 });
    await things.insertMany([FIRST, { _id: 2, a: 1, b: 2, c: 2 }]);

    expect(await commits(database, read, () => write(things))).toBe(isCommitted);
  }),
);

test.each([
  ["its id", { _id: 1 }],
  ["a scan", {}],
  [
    "a costly filter",
    { $nor: Array.from({ length: 2000 }, (_, at) => ({ text: { $regex: `y${at}` } })) },
  ],
])(
  "a ruled read by %s depends on the rule's fields, and tells nothing about a hidden document's",
  (_how, filter) =>
    withDatabase(newStorage(), async (database) => {
      const things = database.collection<object>("things");
      await things.insert({ _id: 1, owner: "ada", c: 1 });
      await things.setRules({ read: { owner: "ada" } });
      await database.collection("notes").setRules({ read: {}, write: {} });
      const after = ($set: object): Promise<boolean> =>
        commits(database.as({ sub: "ada" }), finding({ filter, projection }), () =>
          setting($set)(things),
        );

      expect(await after({ owner: "bob" })).toBe(false);
      await setting({ text: "x".repeat(30_000) })(things);
      expect(await after({ c: 2 })).toBe(await after({ e: 2 }));
      expect(await after({ owner: "ada" })).toBe(false);
    }),
);

const NAMES = ["a", "b", "c", "d", "e", "f"];
const VALUES = [
  0,
  1,
  1n,
  "x",
  "X",
  null,
  [0, 1],
  [1, 2],
  { x: 0 },
  { x: 1, y: 0 },
  [{ x: 0 }, { x: 1 }],
];
const IDS = [0, 1, "two", "three"];
const ROUNDS = fixtureSize(200, 400);

test.each(Array.from({ length: repeats(fixtureSize(2, 4)) }, (_, at) => at + 1))(
  "a query whose validation passes gives the same answer at the commit, seed %i",
  (seed) =>
    withDatabase(newStorage(), async (database) => {
      const random = createRandom(seed);
      await database.createCollection("things", { insertionOrder: seed % 2 === 0 });
      const things = database.collection<object>("things");
      await things.createIndex({ a: 1, b: 1 });
      await things.createIndex({ c: 1 }, { sparse: true });
      let passedCount = 0;

      for (let round = 0; round < ROUNDS; round++) {
        const [query, read] = drawRead(random);
        let before = "";
        const isCommitted = await commits(
          database,
          async (own) => (before = await answerOf(read(own))),
          async () => {
            do await answerOf(writeSome(random, things));
            while (random.chance(0.3));
          },
        );
        if (!isCommitted) continue;
        passedCount++;
        expect(await answerOf(read(things)), inspect(query, { depth: 9 })).toBe(before);
      }

      expect(passedCount).toBeGreaterThan(ROUNDS / 2);
    }),
);

/** A text that shows the order of members, too. */
function answerOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    (answer) => inspect(answer, { depth: 9 }),
    (error: unknown) => {
      if (!isKvsError(error) || !/^(?:QUERY|INDEX|UPDATE)_/u.test(error.code)) throw error;
      return error.code;
    },
  );
}

function drawRead(random: Random): readonly [query: object, read: Read] {
  const [one, two, three, four] = Array.from({ length: 4 }, () => pick(random, NAMES)) as [
    string,
    string,
    string,
    string,
  ];
  const value = pick(random, VALUES);
  const filter = {
    ...pick<object>(random, [
      {},
      {},
      { _id: pick(random, IDS) },
      { _id: { $in: [1, "two"] } },
      { _id: { $gte: 0 } },
    ]),
    ...pick<object>(random, [
      {},
      {},
      { [one]: value },
      { [one]: { $ne: value } },
      { [`${one}.x`]: 1 },
      { $expr: { $gt: [`$${one}`, `$${two}`] } },
      { $expr: { $gt: [{ $bsonSize: "$$ROOT" }, 60] } },
      { $jsonSchema: { required: [one] } },
    ]),
  };
  const shown = pick<object>(random, [
    { [two]: 1, [three]: 1 },
    { [two]: 1, _id: 0 },
    { [`${two}.x`]: 1 },
    { [one]: 0, [two]: 0 },
    { [`${two}.x`]: 0, [three]: 0 },
    { [two]: { $slice: 1 }, [three]: random.below(2) },
    { [two]: { $elemMatch: { x: 1 } } },
    { [`${one}.$`]: 1 },
    { [two]: `$${three}` },
    { [`${two}.z`]: `$${three}` },
    { z: { $getField: two } },
    { z: `$$CURRENT.${two}` },
    { z: "$$ROOT" },
  ]);
  const query: object = {
    filter,
    projection: shown,
    // Without a hint or a total order, the planner may choose another order when it is asked again.
    ...pick<object>(random, [
      { sort: { [four]: 1, _id: 1 } },
      { sort: { _id: -1 } },
      { hint: "a_1_b_1" },
      { hint: "c_1" },
      { hint: { $natural: 1 } },
    ]),
    ...pick<object>(random, [{}, { limit: 1 }, { collation: { locale: "en", strength: 1 } }]),
  };
  const piping =
    (stage: object): Read =>
    (things) =>
      things.aggregate([{ $match: filter }, { $sort: { _id: 1 } }, stage]).toArray();
  const others: Read[] = [
    paging(query),
    (things) => things.count(filter),
    piping({ $project: shown }),
    piping({ $group: { _id: 0, all: { $push: `$${two}` } } }),
  ];
  const kind = random.below(2 * others.length);
  return [{ ...query, kind }, others[kind] ?? finding(query)];
}

async function writeSome(random: Random, things: Things): Promise<unknown> {
  const [only, name] = [{ _id: pick(random, IDS) }, pick(random, NAMES)];
  if (random.chance(0.7))
    return things.updateOne(only, { $set: { [name]: pick(random, VALUES) } }, { upsert: true });
  if (random.chance(0.5)) return things.updateOne(only, { $unset: { [name]: 1 } });
  const old = await things.findOneAndDelete(only);
  return (
    old && random.chance(0.8) && things.insert(Object.fromEntries(Object.entries(old).toReversed()))
  );
}
