/** Compares how many documents KVS and MongoDB examine for the same reads, by their own explanations. */
import { inspect } from "node:util";
import { createRandom } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type Db, type Document } from "mongodb";
import { type Read, type Workload, drawWorkload } from "./draw-workload.ts";

/** KVS may examine so many times MongoDB's documents. */
const FACTOR_MAX = 3;
/** Up to so many documents no factor counts: both databases read in batches. */
const FEW_DOCUMENTS = 50;
/** Reads on one set of indexes. */
const WORKLOAD_READS = 120;

/** A read for which KVS examines too many documents. */
export interface Excess {
  readonly workload: number;
  readonly read: Read;
  readonly ours: number;
  readonly theirs: number;
}

export function isExcess(ours: number, theirs: number): boolean {
  return ours > FEW_DOCUMENTS && ours > FACTOR_MAX * theirs;
}

/** Makes so many reads on both databases, which follow from the seed. */
export async function* excessesOf(
  ours: Database,
  theirs: Db,
  seed: number,
  reads: number,
): AsyncGenerator<Excess> {
  for (let workload = 0; workload * WORKLOAD_READS < reads; workload++) {
    const count = Math.min(WORKLOAD_READS, reads - workload * WORKLOAD_READS);
    const drawn = drawWorkload(createRandom(seed).split(String(workload)), count);
    await load(ours, theirs, drawn);
    for (const read of drawn.reads) {
      const [own, other] = await Promise.all([
        examinedByKvs(ours, read),
        examinedByMongo(theirs, read),
      ]);
      if (isExcess(own, other)) yield { workload, read, ours: own, theirs: other };
    }
  }
}

export function describeExcess({ workload, read, ours, theirs }: Excess): string {
  const query = inspect(read.query, {
    depth: 9,
    breakLength: Infinity,
    compact: true,
    maxArrayLength: 5,
  });
  return `workload ${workload}, ${read.kind}: KVS examines ${ours}, MongoDB ${theirs}\n  ${read.collection} ${query}`;
}

async function load(ours: Database, theirs: Db, { collections }: Workload): Promise<void> {
  for (const { name, documents, indexes } of collections) {
    const [own, other] = [ours.collection<object>(name), theirs.collection(name)];
    await Promise.all([own.drop(), other.drop()]);
    await Promise.all([own.insertMany(documents), other.insertMany(documents as Document[])]);
    for (const [fields, options] of indexes)
      await Promise.all([own.createIndex(fields, options), other.createIndex(fields, options)]);
  }
}

async function examinedByKvs(
  database: Database,
  { collection: name, query: read }: Read,
): Promise<number> {
  const collection = database.collection<object>(name);
  if (!("pipeline" in read))
    return (await collection.find(read as never).explain()).documentsExamined;
  const { pipeline, ...options } = read;
  const { query, stages } = await collection.aggregate(pipeline, options as never).explain();
  return stages.reduce(
    (sum, stage) => sum + (stage.documentsExamined ?? 0),
    query!.documentsExamined,
  );
}

async function examinedByMongo(database: Db, { collection, query: read }: Read): Promise<number> {
  const explain =
    "pipeline" in read
      ? { aggregate: collection, ...read, cursor: {} }
      : { find: collection, ...read };
  return totalExamined(await database.command({ explain, verbosity: "executionStats" }));
}

/** MongoDB tells a total for the query of a pipeline, for each `$lookup`, and within each `$unionWith`. */
export function totalExamined(explanation: unknown): number {
  if (typeof explanation !== "object" || explanation === null) return 0;
  if ("totalDocsExamined" in explanation) return Number(explanation.totalDocsExamined);
  return Object.values(explanation).reduce<number>((sum, part) => sum + totalExamined(part), 0);
}
