/** A program that is only compiled: each `@ts-expect-error` is a mistake that the types must find. */
import type { Key, KeyPart, ObjectId } from "@kvs/codec";
import * as z from "zod";
import type {
  Collection,
  Cursor,
  Database,
  Filter,
  Stored,
  TypedCollection,
} from "../../src/index.ts";

type IsSame<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;
declare function typeOf<A>(value: A): {
  is<B>(...same: IsSame<A, B> extends true ? [] : [never]): void;
};

const User = z.object({
  name: z.string(),
  age: z.number().optional(),
  role: z.enum(["admin", "guest"]),
  joined: z.date(),
  visits: z.bigint(),
  tags: z.array(z.string()),
  address: z.object({ city: z.string(), geo: z.object({ lat: z.number() }) }).nullable(),
  orders: z.array(
    z.object({
      total: z.number(),
      lines: z.array(z.object({ sku: z.string(), count: z.number() })),
    }),
  ),
  scores: z.record(z.string(), z.number()),
  extra: z.unknown(),
});
type User = z.infer<typeof User>;

export async function withZod(db: Database, user: User): Promise<void> {
  const indexes = [
    { key: { name: 1 } },
    { key: "age", name: "by-age" },
    { key: { role: 1, joined: -1 } },
  ] as const;
  const users = db.collection("users", { schema: User, indexes, validationLevel: "moderate" });
  // @ts-expect-error -- no such path
  db.collection("users", { schema: User, indexes: [{ key: { nmae: 1 } }] });

  db.collection("users", { schema: User, indexes: [{ key: { "$**": 1 } }] }).find({
    hint: "$**_1",
  });
  await users.createIndex({ role: 1, "scores.$**": 1 });
  await users.createIndex("$**", { wildcardProjection: { name: 0 } });
  users.find({ hint: { role: 1, "scores.$**": 1 } });
  // @ts-expect-error -- no such path
  await users.createIndex({ "socres.$**": 1 });
  // @ts-expect-error -- a sort has no wildcard
  users.find({ sort: { "$**": 1 } });

  typeOf(await users.insert(user)).is<string>();
  // @ts-expect-error -- members are missing
  await users.insert({ name: "Ada" });

  await users.count({
    _id: "a",
    name: /^A/u,
    age: { $gte: 18, $ne: null },
    visits: { $lt: 5 },
    joined: { $lt: new Date() },
  });
  await users.count({
    tags: "a",
    "tags.0": { $in: ["a", /b/u] },
    "address.geo.lat": 1,
    "scores.any": 1,
    "extra.a.b": { $gt: 1 },
  });
  await users.count({
    "orders.lines.sku": "a",
    "orders.0.lines.1.count": 2,
    orders: { $elemMatch: { total: { $gt: 1 } } },
  });
  await users.count({
    $or: [{ role: "admin" }, { tags: { $size: 0, $not: { $all: ["a"] } } }],
    $expr: { $eq: [1, 1] },
  });
  // @ts-expect-error -- no such path
  await users.count({ "address.ctiy": "London" });
  // @ts-expect-error -- a number
  await users.count({ $and: [{ age: { $gt: "18" } }] });
  // @ts-expect-error -- no such role
  await users.deleteMany({ role: "root" });
  // @ts-expect-error -- no such operator
  await users.count({ age: { $greater: 1 } });
  // @ts-expect-error -- no text
  await users.count({ age: { $regex: "1" } });

  await users.updateOne(
    {},
    {
      $set: { "address.city": "Paris", "orders.$.total": 1, "orders.$[].lines.$[l].count": 2 },
      $inc: { visits: 1 },
    },
  );
  await users.updateMany(
    {},
    {
      $push: { tags: { $each: ["a"], $slice: 3 } },
      $pull: { orders: { total: 0 } },
      $unset: { age: "" },
    },
  );
  await users.update("a", { $currentDate: { joined: true }, $addToSet: { tags: "a" } });
  await users.bulkWrite([
    { updateOne: { filter: { age: 1 }, update: [{ $set: { age: "$visits" } }] } },
  ]);
  // @ts-expect-error -- a text
  await users.updateOne({}, { $set: { "orders.0.lines.$[].sku": 1 } });
  // @ts-expect-error -- an update names the element
  await users.updateOne({}, { $set: { "orders.total": 1 } });
  // @ts-expect-error -- no number
  await users.updateOne({}, { $inc: { name: 1 } });
  // @ts-expect-error -- no array
  await users.updateOne({}, { $push: { name: "a" } });
  // @ts-expect-error -- no such path
  await users.bulkWrite([{ deleteOne: { filter: { nmae: "a" } } }]);

  void users
    .find({ projection: { name: 1 }, after: undefined })
    .page()
    .then(({ documents, next }) => {
      users.find({ after: next, filter: { name: documents[0]!.name } });
      // @ts-expect-error -- the projection has left it out
      return documents[0]!.age;
    });
  users.find({ sort: { "address.city": -1 }, hint: "name_1", limit: 1 });
  users.find({ sort: [["age", "desc"]], hint: "role_1_joined_-1" }).hint("by-age");
  // @ts-expect-error -- no such path
  users.find({ sort: { nmae: 1 } });
  // @ts-expect-error -- that index has a name
  users.find({ hint: "age_1" });
  // @ts-expect-error -- no such index
  users.find().hint("tags_1");
  // @ts-expect-error -- no such path
  users.find({ projection: { name: 1, nmae: 1 } });

  typeOf(await users.findOne({ age: 1 })).is<Stored<User> | undefined>();
  typeOf(await users.find({ projection: { name: 1, age: 1 } }).toArray()).is<
    { _id: string; name: string; age?: number | undefined }[]
  >();
  typeOf(
    await users.findOne(
      {},
      { projection: { _id: 0, "orders.total": 1, twice: { $multiply: ["$age", 2] } } },
    ),
  ).is<{ orders: { total: number }[]; twice: unknown } | undefined>();
  typeOf(await users.findOneAndDelete({}, { projection: { _id: 1 } })).is<
    { _id: string } | undefined
  >();
  typeOf(await users.findOne({}, { projection: { _id: 0, tags: { $slice: 1 } } })).is<
    User | undefined
  >();
  typeOf((await users.findOne({}, { projection: { "address.geo": 0 } }))!.address).is<{
    city: string;
  } | null>();
  typeOf(await users.findOne({}, { projection: ["name"] })).is<
    { _id: string; name: string } | undefined
  >();
  typeOf(await users.distinct("tags")).is<string[]>();

  const found = await users.search("ada", { projection: ["name"], facets: ["role"], total: true });
  typeOf(found.hits[0]!.document).is<{ _id: string; name: string }>();
  typeOf(found.facets.role[0]!.value).is<"admin" | "guest">();
  typeOf(found.total).is<number>();
  typeOf((await users.search({ vector: [1], facets: { tags: {} } })).total).is<undefined>();
  // @ts-expect-error -- no such path
  await users.search("ada", { filter: { nmae: "a" } });
  // @ts-expect-error -- no such path
  await users.search({ text: "ada", facets: ["nmae"] });
  // @ts-expect-error -- no such path
  await users.complete("ad", { fields: ["nmae"] });

  await db.transaction(async (tx) => {
    // @ts-expect-error -- no such path
    await tx.collection("users", { schema: User }).count({ nmae: "a" });
  });
}

export async function asInTheManual(db: Database, user: User): Promise<void> {
  const users = db.collection("users", {
    schema: User,
    indexes: [
      { key: { name: 1 }, unique: true },
      { key: { joined: 1 }, expireAfterSeconds: 60, name: "expiry" },
      { key: "age", sparse: true },
    ],
  });
  users.find({ hint: "expiry" }).hint("name_1");
  db.collection("users", { schema: User, indexes: [{ key: { name: 1 }, unique: true }] });
  // @ts-expect-error -- no such option
  db.collection("users", { schema: User, indexes: [{ key: { name: 1 }, uniqe: true }] });
  // @ts-expect-error -- no such path
  db.collection("users", { schema: User, indexes: [{ key: { age: 1, nmae: 1 }, unique: true }] });

  await users.insert({ ...user, _id: "ada" });
  await users.replaceOne({}, { ...user, _id: "ada" }, { upsert: true });
  await users.bulkWrite([{ insertOne: { document: { ...user, _id: "ada" } } }]);
  const orders = db.collection<{ total: number }>("orders");
  await orders.insertMany([{ _id: "a", total: 30 }, { total: 12 }]);
  await orders.update("a", { _id: "a", total: 31 });
  await db.collection<{ total: number }, number>("orders").insertOne({ _id: 1, total: 30 });
  // @ts-expect-error -- reads promise a text
  await orders.insert({ _id: 1, total: 30 });
  // @ts-expect-error -- no such field
  await orders.insert({ _id: "a", total: 30, totla: 30 });

  users.watch({ role: "admin", "address.city": "London" }, { snapshot: true });
  // @ts-expect-error -- no such path
  users.watch({ rloe: "admin" });
}

interface Page {
  readonly _id: ObjectId;
  readonly title: string;
  readonly parent?: Page;
  readonly children: readonly Page[];
}

type Shape = { kind: "circle"; radius: number } | { kind: "square"; side: number };

export async function withTypeArguments(db: Database, id: ObjectId): Promise<void> {
  const pages = db.collection<Page>("pages", {
    strictTypes: true,
    indexes: [{ key: "parent.title" }],
  });
  typeOf(await pages.get(id)).is<Stored<Page, ObjectId> | undefined>();
  await pages.count({
    _id: id,
    "children.children.parent.title": "a",
    "parent.parent.parent.parent.any.thing": 1,
  });
  // @ts-expect-error -- no ObjectId
  await pages.get("a");
  // @ts-expect-error -- a text
  await pages.count({ "children.parent.title": 1 });

  const shapes: TypedCollection<Shape> = db.collection<Shape>("shapes", { strictTypes: true });
  const filter: Filter<Shape> = { kind: { $in: ["circle", "square"] }, side: 1 };
  await shapes.count(filter);

  const loose = db.collection("loose", { schema: z.looseObject({ n: z.number() }) });
  await loose.updateOne({ n: 1, "any.thing": "a" }, { $set: { other: 1 }, $inc: { n: 1 } });
  // @ts-expect-error -- a number
  await loose.count({ n: "a" });
}

export async function inChains(db: Database): Promise<void> {
  const users = db.collection("users", { schema: User });
  const named = await users
    .find()
    .filter({ age: 1 })
    .sort({ age: -1 })
    .skip(1)
    .limit(2)
    .project({ name: 1 })
    .toArray();
  typeOf(named).is<{ name: string; readonly _id: string }[]>();
  // @ts-expect-error -- no such path
  users.find().sort({ aeg: 1 });
  // @ts-expect-error -- no such path
  users.find().project({ nmae: 1 });

  const loose = db.collection<User>("users");
  typeOf(await loose.find().project({ name: 1, _id: 0 }).first()).is<
    { name: string } | undefined
  >();
  typeOf(await loose.find().project<{ n: 1 }>({ n: "$age" }).first()).is<{ n: 1 } | undefined>();
  typeOf((await loose.insertOne({} as User)).insertedId).is<string>();
  const wider: Cursor<{ name: string }> = loose.find();
  await wider.toArray();

  for await (const { key } of db.kv.scan<User>({ prefix: "user:" })) typeOf(key).is<string>();
  for await (const { key } of db.kv.scan({ prefix: ["user"] }))
    typeOf(key).is<readonly KeyPart[]>();
  for await (const { key } of db.kv.scan({ gte: "a" })) typeOf(key).is<Key>();
}

/** What the first release took. */
export async function withoutOptions(
  db: Database,
  filter: object,
  sort: Record<string, 1 | -1>,
): Promise<void> {
  const users: Collection<User> = db.collection<User>("users", {});
  await users.count(filter);
  await db.collection<User>("users").find({ filter, sort }).toArray();
  await db.collection("users", { schema: { required: ["name"] } }).count({ any: 1 });
}

export async function inGenericCode<T extends object>(
  db: Database,
  schema: z.ZodType<T>,
  document: T,
): Promise<number> {
  const things = db.collection("things", { schema });
  await things.insert(document);
  return things.estimatedDocumentCount();
}

export const implemented: Pick<Database, "collection"> = {
  collection: <T extends object, Id>(_name: string): Collection<T, Id> => undefined as never,
};
