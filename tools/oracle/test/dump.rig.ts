/** Moves a time series, a capped collection and a geospatial index between KVS and a running MongoDB, with MongoDB's own tools. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createRandom } from "@kvs/env";
import { BSON, type Document, MongoClient } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { seeds } from "../../toolchain/seeds.ts";
import { POINT_OPTIONS, drawPoints } from "../src/draw-points.ts";
import { type TestServer, startKvs, startMongodb } from "../src/servers.ts";

const TIMEOUT_MS = 600_000;
const EXACT = { promoteValues: false, bsonRegExp: true, sort: { _id: 1 } } as const;
/** MongoDB answers them from the bounds of its buckets, so wrong bounds lose points. */
const FILTERS: readonly Document[] = [
  {},
  { int: { $gt: 1000 } },
  { scaled: { $lt: 0 } },
  { code: { $gte: "é5" } },
  { "nested.place.x": { $lte: 10 } },
  { list: { $gt: 100 } },
  { sensor: "roof", at: { $gte: new Date(1.700_002e12), $lt: new Date(1.700_009e12) } },
  { at: { $lt: new Date(-9.9e8) } },
];
const NEAR = { at: { $near: { $geometry: { type: "Point", coordinates: [0, 0] } } } };

const run = promisify(execFile);
const [MONGODUMP, MONGORESTORE] = [findProgram("mongodump"), findProgram("mongorestore")];
process.env["MONGOD_PROGRAM"] = findProgram("mongod");
const folder = mkdtempSync(join(tmpdir(), "kvs-dump-"));
const [kvs, mongodb] = await Promise.all([
  startKvs(join(folder, "kvs")),
  startMongodb(join(folder, "mongodb")),
]);
afterAll(async () => {
  await Promise.all([kvs.stop(), mongodb.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

async function fill(name: string, seed: number): Promise<void> {
  await using client = await MongoClient.connect(mongodb.uri);
  const db = client.db(name);
  const options = { timeseries: POINT_OPTIONS };
  const series = await db.createCollection("points", options);
  await series.insertMany(drawPoints(createRandom(seed), 400));
  await series.createIndex({ int: -1 });
  const log = await db.createCollection("log", { capped: true, size: 4096, max: 3 });
  await log.insertMany([4, 2, 3, 1].map((id) => ({ _id: id as never })));
  await db.collection("places").insertMany([2, 1].map((n) => ({ at: [n, n] })));
  await db.collection("places").createIndex({ at: "2dsphere" });
}

/** Restores the database of this name, and replaces the one that is there. */
async function copy(name: string, from: TestServer, to: TestServer): Promise<void> {
  const archive = `--archive=${join(folder, "archive")}`;
  await run(MONGODUMP, [from.uri, `--db=${name}`, archive]);
  await run(MONGORESTORE, [to.uri, archive, "--drop", "--stopOnError"]);
}

/** MongoDB keeps no order among the fields of a point. */
function textOf(point: Document): string {
  const fields = Object.entries(point).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return BSON.EJSON.stringify(fields, { relaxed: false });
}

async function contentOf({ uri }: TestServer, name: string): Promise<unknown> {
  await using client = await MongoClient.connect(uri);
  const db = client.db(name);
  const series = db.collection("points");
  const { type, options } = (await db
    .listCollections({ name: "points" }, { nameOnly: false })
    .next())!;
  const found = FILTERS.map(async (filter) =>
    (await series.find(filter, EXACT).toArray()).map(textOf),
  );
  return {
    type,
    options,
    indexes: await series.indexes(),
    found: await Promise.all(found),
    log: await db.collection("log").find().toArray(),
    places: await db.collection("places").find(NEAR).toArray(),
  };
}

/** What the script of the guide prints for a database. */
async function fingerprintOf({ uri }: TestServer, name: string): Promise<string> {
  const guide = readFileSync(new URL("../../../docs/from-mongodb.md", import.meta.url), "utf8");
  const script = /^```js\n(.*?)^```$/ms.exec(guide)![1]!;
  const { href } = Object.assign(new URL(uri), { pathname: `/${name}` });
  const words = ["--input-type=module", "--eval", script, "fingerprint.mjs", href];
  return (await run(process.execPath, words, { cwd: import.meta.dirname })).stdout;
}

test.each(seeds(1))(
  "a dump goes from MongoDB to KVS, from KVS to KVS, and back to MongoDB: seed %i",
  async (seed) => {
    const name = `seed${seed}`;
    await fill(name, seed);
    const content = await contentOf(mongodb, name);
    const fingerprint = await fingerprintOf(mongodb, name);

    for (const [from, to] of [
      [mongodb, kvs],
      [kvs, kvs],
      [kvs, mongodb],
    ] as const) {
      await copy(name, from, to);
      expect(await contentOf(to, name)).toEqual(content);
      expect(await fingerprintOf(to, name)).toBe(fingerprint);
    }

    await using client = await MongoClient.connect(mongodb.uri);
    const checked = await client.db(name).command({ validate: "points", full: true });
    expect(checked).toMatchObject({ valid: true, nNonCompliantDocuments: 0 });
    await client
      .db(name)
      .collection("places")
      .updateOne({}, { $set: { at: [3, 3] } });
    expect(await fingerprintOf(mongodb, name)).not.toBe(fingerprint);
  },
  TIMEOUT_MS,
);
