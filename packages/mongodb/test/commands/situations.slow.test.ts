/** The situations of tools/conformance, which hold the answers of MongoDB 8.3, through the official driver and the gateway. */
import { readFileSync } from "node:fs";
import { BSON, type ClientSession, type Db, type MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type GatewayWorld, startGateway } from "../world.ts";

interface Step {
  readonly on: string;
  readonly do: string;
  readonly with?: readonly unknown[];
  readonly anyOrder?: boolean;
}

interface Situation {
  readonly name: string;
  readonly setup?: Record<string, BSON.Document[]>;
  readonly indexes?: { on: string; key: BSON.Document; options?: BSON.Document }[];
  readonly steps: readonly Step[];
  readonly expect: readonly BSON.Document[];
  readonly after?: Record<string, BSON.Document[]>;
  readonly anyMemberOrder?: boolean;
}

const FOLDER = new URL("../../../../tools/conformance/src/mongodb/", import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, FOLDER), "utf8").trim();
const SHARED = read("cases.jsonl").split("\n");
/** KVS's own interface cannot run these, so no other test does. */
const OF_GATEWAY = read("gateway-cases.jsonl").split("\n");
const LINES = [...SHARED, ...OF_GATEWAY];
/** A full reader of Extended JSON would also take the query operator `$regex` for a value. */
const TYPED =
  /^\$(?:number(?:Long|Double|Decimal)|oid|date|binary|timestamp|regularExpression|m..Key|undefined)$/;
/** Their results describe, and no program reads the order of their members. */
const DESCRIBING = /^(?:command|dropIndex|indexes|listCollections|bulkWrite)$/;

let world: GatewayWorld;
let client: MongoClient;
beforeAll(async () => {
  world = await startGateway();
  client = await world.connect({ promoteValues: false, promoteLongs: false, bsonRegExp: true });
});
afterAll(() => world.close());

for (const [at, line] of LINES.entries()) {
  const { name } = JSON.parse(line) as Situation;
  test(name, () => run(line, client.db(`case${at}`)));
}

test("no situation is left out", () => {
  const leftOut = JSON.parse(read("left-out.json")) as Record<string, string[]>;
  const names = new Set(OF_GATEWAY.map((line) => (JSON.parse(line) as Situation).name));

  const reasons = Object.keys(leftOut).filter((key) =>
    leftOut[key]!.some((name) => !names.has(name)),
  );

  expect(reasons).toEqual([]);
});

test("a situation fails if it expects another type", async () => {
  const steps = [{ on: "things", do: "find" }];
  const expected = [[{ _id: { $numberDouble: "1.0" } }]];
  const line = JSON.stringify({ setup: { things: [{ _id: 1 }] }, steps, expect: expected });

  await expect(run(line, client.db("wrong"))).rejects.toThrow("step 1");
});

async function run(line: string, db: Db): Promise<void> {
  const sessions = new Map<string, ClientSession>();
  const session = (name: string): ClientSession =>
    sessions.get(name) ?? sessions.set(name, client.startSession()).get(name)!;
  const text = line.replaceAll("<db>", db.databaseName);
  const situation = JSON.parse(text, (_, value) => revive(value, session)) as Situation;
  const show = (value: unknown, isAnyOrder = false): unknown =>
    shown(value, line, isAnyOrder, situation.anyMemberOrder === true);
  await setUp(situation, db);
  for (const [at, step] of situation.steps.entries()) {
    const [, name] = step.on.split("session:");
    const databases: Record<string, Db> = { db, admin: client.db("admin") };
    const target =
      name === undefined ? (databases[step.on] ?? db.collection(step.on)) : session(name);
    const wanted = situation.expect[at]!;
    const answer = await (step.do === "watch" ? watch(db, step) : call(target, step)).then(
      (result) => (DESCRIBING.test(step.do) ? picked(result, wanted) : result),
      (error: BSON.Document) => ({ error: failure(error, wanted?.["error"]) }),
    );
    expect(show(answer, step.anyOrder), `step ${at + 1}`).toEqual(show(wanted, step.anyOrder));
  }
  for (const [name, documents] of Object.entries(situation.after ?? {}))
    expect(show(await db.collection(name).find().toArray(), true)).toEqual(show(documents, true));
  for (const each of sessions.values()) await each.endSession();
}

async function setUp(situation: Situation, db: Db): Promise<void> {
  for (const [name, documents] of Object.entries(situation.setup ?? {})) {
    await (documents.length > 0
      ? db.collection(name).insertMany(documents)
      : db.createCollection(name));
  }
  for (const { on, key, options } of situation.indexes ?? [])
    await db.collection(on).createIndex(key, options);
}

function revive(value: BSON.Document | null, session: (name: string) => unknown): unknown {
  const [name = "", other] = typeof value === "object" ? Object.keys(value ?? {}) : [];
  if (other !== undefined) return value;
  if (name === "$numberInt") return Number(value![name]);
  if (name === "$session") return session(value![name]);
  if (name === "$generated") return `<${String(value![name]).split(" ")[0]}>`;
  if (name === "$date" && typeof value![name] !== "string")
    return new Date(value![name].toNumber());
  return TYPED.test(name) ? BSON.EJSON.deserialize(value!, { relaxed: false }) : value;
}

async function call(target: object, step: Step): Promise<unknown> {
  const given = [...(step.with ?? [])];
  // The driver adds up the counts of several batches, which have to be plain numbers for that.
  if (/^(?:bulkWrite|insertMany)$/.test(step.do))
    given[1] = { ...(given[1] as object), promoteValues: true, promoteLongs: true };
  const result = await (target as BSON.Document)[step.do](...given);
  if (result?.toArray !== undefined) return result.toArray();
  return result === undefined || result?.collectionName !== undefined ? "done" : result;
}

/** Opens a stream, takes some steps, and reads so many events. What differs between runs is left out of them. */
async function watch(db: Db, step: Step): Promise<unknown> {
  const [pipeline, options, steps, count] = step.with as [[], object, Step[], number];
  await using stream = db.collection(step.on).watch(pipeline, options);
  await stream.tryNext();
  for (const each of steps) await call(db.collection(each.on), each);
  const events = [];
  while (events.length < count) {
    const {
      _id,
      clusterTime: _at,
      wallTime: _ms,
      ...event
    } = (await stream.next()) as BSON.Document;
    const { ns, updateDescription: changes } = event;
    events.push(
      sorted({ ...event, ns: sorted(ns), ...(changes && { updateDescription: sorted(changes) }) }),
    );
  }
  return events;
}

function sorted(document: object): object {
  return Object.fromEntries(Object.entries(document).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The members that `wanted` has, in its order. */
function picked(value: unknown, wanted: BSON.Document | undefined): unknown {
  if (Array.isArray(value)) {
    const byName = (each: BSON.Document): BSON.Document | undefined =>
      (wanted as BSON.Document[]).find(({ name }) => name === each["name"]);
    return value.map((each) => picked(each, byName(each)));
  }
  const members = Object.entries(wanted ?? {}).map(([name, member]) => {
    const own = (value as BSON.Document)[name];
    if (name === "cursor") return [name, picked({ ...own, id: Number(own.id) }, member)];
    // Ids of cursors and times to live are longs, which the situations have as bare numbers.
    const isBare = /^(?:cursors|expireAfterSeconds_)/.test(name);
    return [name, isBare ? JSON.parse(BSON.EJSON.stringify(own)) : own];
  });
  return wanted === undefined ? value : Object.fromEntries(members);
}

/** Numbers from 10,000 on that have no name are places in MongoDB's source: any error will do there. */
function failure(error: BSON.Document, wanted: BSON.Document | undefined): unknown {
  if (wanted === undefined) return error["message"];
  const isNameless = wanted["code"] >= 10_000 && ![10_334, 11_000].includes(wanted["code"]);
  const writeErrors = [error["writeErrors"] ?? []].flat() as BSON.Document[];
  const members = {
    code: isNameless && error["code"] !== undefined ? wanted["code"] : (error["code"] ?? null),
    message: error["message"].includes(wanted["message"]) ? wanted["message"] : error["message"],
    keyPattern: error["keyPattern"],
    keyValue: error["keyValue"],
    writeErrors: writeErrors.map(({ index, code }) => ({ index, code })),
    result: error["result"] && picked(error["result"], wanted["result"]),
    labels: error["errorLabels"],
  };
  return picked(members, wanted);
}

/** Texts that show types and the order of members. Ids and times that the server made are the same in each run. */
function shown(
  value: unknown,
  line: string,
  isAnyOrder: boolean,
  isAnyMemberOrder: boolean,
): unknown {
  const isRecent = (ms: number): boolean => Math.abs(ms - Date.now()) < 3_600_000;
  const replace = (_: string, each: BSON.Document | null): unknown => {
    if (typeof each !== "object" || each === null || Array.isArray(each)) return each;
    if (each["$oid"] !== undefined && !line.includes(each["$oid"])) return "<objectId>";
    if (isRecent(Number(each["$date"]?.$numberLong))) return "<date>";
    if (isRecent(each["$timestamp"]?.t * 1000)) return "<timestamp>";
    return isAnyMemberOrder ? sorted(each) : each;
  };
  const text = (each: unknown): string =>
    JSON.stringify(BSON.EJSON.serialize({ each }, { relaxed: false })["each"], replace);
  if (!Array.isArray(value)) return text(value);
  return isAnyOrder ? value.map(text).toSorted() : value.map(text);
}
