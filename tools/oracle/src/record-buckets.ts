/**
 * Records the buckets that MongoDB makes of drawn points, for packages/mongodb/test/commands/buckets.slow.test.ts. The file named
 * by the one argument gets a document of BSON, compressed with Brotli: the options, the buckets, and the points that MongoDB
 * reads from them.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";
import { createRandom } from "@kvs/env";
import { BSON, MongoClient } from "mongodb";
import { POINT_OPTIONS, drawPoints } from "./draw-points.ts";
import { Mongod } from "./mongod.ts";

const EXACT = { promoteValues: false, bsonRegExp: true };

const folder = mkdtempSync(join(tmpdir(), "kvs-buckets-"));
try {
  const mongod = await Mongod.start(folder, "--wiredTigerCacheSizeGB", "0.25");
  if (typeof mongod === "string") throw new Error(mongod);
  try {
    writeFileSync(process.argv[2]!, brotliCompressSync(await record(mongod)));
  } finally {
    await mongod.stop("SIGKILL");
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function record({ url, version }: Mongod): Promise<Uint8Array> {
  await using client = await MongoClient.connect(url);
  const db = client.db("t");
  const series = await db.createCollection("points", { timeseries: POINT_OPTIONS });
  await series.insertMany(drawPoints(createRandom(1), 400));
  const buckets = await db.collection("system.buckets.points").find({}, EXACT).toArray();
  const points = await series.find({}, { ...EXACT, sort: { _id: 1 } }).toArray();
  return BSON.serialize({ version, timeseries: POINT_OPTIONS, buckets, points });
}
