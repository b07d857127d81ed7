/** Writes on collections with indexes: simple changes of indexed fields, in every method. */
import { type DocumentValue, documentOf, entriesOf } from "@kvs/codec/internal";
import { pick } from "@kvs/env/internal";
import { type DataDrawer, SMALL_NUMBERS } from "./draw-data.ts";
import { type QueryDrawer } from "./draw-query.ts";
import { type Call, type Method } from "./scenario.ts";

const IN_BULK: readonly Method[] = [
  "insertMany",
  "insertMany",
  "updateOne",
  "updateOne",
  "replaceOne",
  "deleteOne",
  "deleteMany",
];
const METHODS: readonly Method[] = [
  ...IN_BULK,
  "updateOne",
  "updateMany",
  "updateMany",
  "findOneAndUpdate",
  "findOneAndUpdate",
  "findOneAndReplace",
  "findOneAndDelete",
  "bulkWrite",
  "bulkWrite",
];

export function drawWrite(data: DataDrawer, queries: QueryDrawer): Call {
  const { random } = data;
  const method = pick(random, METHODS);
  const ordered = random.chance(0.5);
  if (method === "insertMany")
    return { method, operand: data.list(1, 4, () => drawDocument(data)), options: { ordered } };
  if (method === "bulkWrite") {
    const operations = data.list(1, 5, () =>
      drawOperation(data, queries, pick(random, IN_BULK), true),
    );
    // MongoDB's driver sends an unordered list as its inserts, then its updates, then its deletes.
    const rank = ({ method: each }: Call): number =>
      each === "insertMany" ? 0 : each.startsWith("delete") ? 2 : 1;
    return {
      method,
      operations: ordered ? operations : operations.toSorted((a, b) => rank(a) - rank(b)),
      options: { ordered },
    };
  }
  const call = drawOperation(data, queries, method);
  if (!method.startsWith("findOneAnd")) return call;
  const options = {
    ...call.options,
    ...(random.chance(0.3) && {
      sort: documentOf(entriesOf(queries.order() as never).filter(([path]) => path !== "_id")),
    }),
    ...(random.chance(0.3) && { projection: queries.projection() }),
    ...(method !== "findOneAndDelete" && { returnDocument: pick(random, ["before", "after"]) }),
  };
  return { ...call, options };
}

/** @param isInList Then an upsert names its `_id`: a generated one would change which document later operations find first. */
function drawOperation(
  data: DataDrawer,
  queries: QueryDrawer,
  method: Method,
  isInList = false,
): Call {
  const { random } = data;
  if (method === "insertMany") return { method, operand: drawDocument(data) };
  const isUpsert = !/delete/i.test(method) && random.chance(0.25);
  const isById = random.chance(method.endsWith("Many") ? 0.05 : 0.4);
  const filter = isById
    ? { _id: data.id() }
    : isUpsert
      ? drawEqualities(data, isInList || random.chance(0.6))
      : queries.filter(1);
  const options = queries.collation();
  if (/delete/i.test(method)) return { method, filter, options };
  const replacement = (): DocumentValue =>
    random.chance(0.2) ? drawDocument(data) : documentOf(data.members());
  const operand = /replace/i.test(method) ? replacement() : drawChange(data, queries);
  return { method, filter, operand, options: { ...options, ...(isUpsert && { upsert: true }) } };
}

/** The filter of an upsert. Of one that is contradictory or says a thing twice, MongoDB takes what its optimizer leaves. */
function drawEqualities(data: DataDrawer, hasId: boolean): DocumentValue {
  const members = data.list(1, 2, (): [string, DocumentValue] => {
    const path = data.path();
    const value = data.operand(path);
    return [
      path,
      pick(data.random, [
        value,
        value,
        { $eq: value },
        { $in: [value] },
        { $all: [value] },
        { $gt: value },
        { $ne: value },
      ]),
    ];
  });
  const filter = documentOf(hasId ? [...members, ["_id", data.id()]] : members);
  return data.random.chance(0.2) ? { [pick(data.random, ["$and", "$or"])]: [filter] } : filter;
}

function drawDocument(data: DataDrawer): DocumentValue {
  const members = data.members();
  return documentOf(members.toSpliced(data.random.chance(0.1) ? 1 : 0, 0, ["_id", data.id()]));
}

function drawChange(data: DataDrawer, queries: QueryDrawer): DocumentValue {
  const field = data.field();
  const path = data.random.chance(0.02) ? "_id" : data.path();
  return pick<() => DocumentValue>(data.random, [
    () => ({ $set: { [field]: data.valueOf(field) } }),
    () => ({ $set: documentOf(data.members()) }),
    () => ({ $set: { [path]: data.scalar() } }),
    () => ({ $set: { e: data.scalar() }, $setOnInsert: { _id: data.id() } }),
    () => ({ $unset: { [path]: "" } }),
    () => ({ $inc: { [path]: pick(data.random, SMALL_NUMBERS) } }),
    () => ({
      [pick(data.random, ["$min", "$max", "$push", "$addToSet"])]: { [path]: data.operand() },
    }),
    () => ({ $pull: { [path]: queries.condition(path, 0) } }),
    () => ({ $rename: { [field]: path } }),
    () => [{ $set: { [field]: `$${path}` } }],
  ])();
}
