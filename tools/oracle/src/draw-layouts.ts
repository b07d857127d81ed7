/** Scenarios on collections with options. The first call creates the collection, and tells both sides what they compare. */
import { type DocumentValue, documentOf } from "@kvs/codec/internal";
import { type Random, pick } from "@kvs/env/internal";
import { DataDrawer } from "./draw-data.ts";
import { QueryDrawer } from "./draw-query.ts";
import { drawWrite } from "./draw-write.ts";
import { type Call, type Options, type Scenario, thenById } from "./scenario.ts";
import { show } from "./show.ts";

const FORWARDS = { $natural: 1 };
/** The series of a time series. MongoDB sorts the names within them, so they are sorted here. */
const SERIES: readonly DocumentValue[] = ["a", "A", 1, null, { k: 1, l: "x" }, { k: 2 }, ["a", 2]];

/** Insertion order, in half of the scenarios with a cap. No index is made: the order of its equal keys is open. */
export function drawOrdered(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  const limits = (): Options => ({
    size: 200 + random.below(1500),
    ...(random.chance(0.5) && { max: 1 + random.below(12) }),
  });
  const isCapped = random.chance(0.5);
  const options = isCapped ? { capped: true, ...limits() } : { insertionOrder: true };
  const insert = (): Call => ({
    method: "insertMany",
    operand: [documentOf([["_id", data.id()], ...data.members()])],
  });
  const next = (): Call => {
    if (isCapped && random.chance(0.03)) return { method: "changeCollection", options: limits() };
    if (random.chance(0.25)) return insert();
    if (random.chance(0.1)) return drawOrderedRead(data, queries);
    return byScan(random.chance(0.4) ? queries.read() : drawWrite(data, queries));
  };
  return {
    documents: [],
    calls: [
      { method: "createCollection", options },
      ...data.list(12, 12, insert),
      ...data.list(calls, calls, next),
    ],
  };
}

function drawOrderedRead(data: DataDrawer, queries: QueryDrawer): Call {
  const { random } = data;
  const limit = 1 + random.below(5);
  if (random.chance(0.5))
    return {
      method: "find",
      filter: queries.filter(1),
      options: { sort: { $natural: -1 }, limit },
    };
  const $group = { _id: null, first: { $first: "$_id" }, all: { $push: "$_id" } };
  return { method: "aggregate", operand: [pick(random, [{ $skip: limit }, { $group }])] };
}

/** A filter that names `_id` may go through its index, which has another order. */
function byScan(call: Call): Call {
  if (call.operations !== undefined) return { ...call, operations: call.operations.map(byScan) };
  if (!show(call.filter).includes("_id")) return call;
  return { ...call, options: { ...call.options, hint: FORWARDS } };
}

/** A time series, with the writes that MongoDB allows there. Each point has an `_id` of its own, so results can be sorted. */
export function drawSeries(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  const [startMs, stepMs] = [pick(random, [1.7e12, -5e6]), pick(random, [1, 60_000, 1_800_000])];
  const time = (): Date => new Date(startMs + stepMs * random.below(40));
  const series = (): DocumentValue => pick(random, SERIES);
  let count = 0;
  const point = (): DocumentValue =>
    documentOf([
      ["_id", count++],
      ["t", random.chance(0.01) ? data.scalar() : time()],
      ...(random.chance(0.9) ? [["m", series()] as const] : []),
      ...data.members(),
    ]);
  const ofSeries = (listed = series): DocumentValue =>
    pick(random, [{ m: series() }, { m: { $in: [listed(), listed()] } }, { "m.k": { $gte: 1 } }]);
  // MongoDB refuses an update whose `$in` has an object: it takes the object's names for fields other than the series.
  const ofUpdate = (): DocumentValue => ofSeries(() => pick(random, SERIES.slice(0, 4)));
  const within = (filter: DocumentValue): DocumentValue => ({
    $and: [
      random.chance(0.6) ? { t: { [pick(random, ["$gt", "$gte"])]: time() } } : {},
      random.chance(0.4) ? { t: { [pick(random, ["$lt", "$lte", "$eq"])]: time() } } : {},
      random.chance(0.4) ? ofSeries() : {},
      random.chance(0.6) ? filter : {},
    ],
  });
  const insert = (most: number): Call => ({
    method: "insertMany",
    operand: data.list(most >> 1, most, point),
    options: { ordered: random.chance(0.3) },
  });
  const next = (): Call => {
    if (random.chance(0.06)) return insert(6);
    if (random.chance(0.03)) return { method: "deleteMany", filter: within(queries.filter(1)) };
    if (random.chance(0.03))
      return { method: "updateMany", filter: ofUpdate(), operand: { $set: { m: "moved" } } };
    if (random.chance(0.15)) return drawWindows(random, within({}));
    const { options: { projection: _, sort, ...options } = {}, ...read } = queries.read();
    if (read.method === "distinct") return { ...read, filter: within({}) };
    const order = read.method === "find" && {
      sort: thenById(sort ?? { t: pick(random, [1, -1]) }),
    };
    return { ...read, filter: within(read.filter!), options: { ...options, ...order } };
  };
  const granularity = pick(random, ["seconds", "minutes", "hours"]);
  const options = { timeseries: { timeField: "t", metaField: "m", granularity } };
  return {
    documents: [],
    calls: [{ method: "createCollection", options }, insert(24), ...data.list(calls, calls, next)],
  };
}

function drawWindows(random: Random, $match: DocumentValue): Call {
  const _id = pick(random, [null, "$m", { $dateTrunc: { date: "$t", unit: "hour" } }]);
  const $group = { _id, first: { $min: "$_id" }, last: { $max: "$t" }, mean: { $avg: "$_id" } };
  return { method: "aggregate", operand: [{ $match }, { $group }, { $sort: { first: 1 } }] };
}
