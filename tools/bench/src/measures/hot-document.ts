/** The rate at which many callers commit to one document or one queue, on nodes that are far apart. */
import { connect } from "@kvs/client";
import { type Transaction } from "@kvs/protocol";
import { connectDriver } from "../documents/document-stores.ts";
import { type Operation, runCallersUntil } from "../load.ts";
import { startDistantKvs, startDistantMongodb } from "../servers/distant-clusters.ts";
import { RowFailure } from "../suite.ts";

const CALLERS = 64;
const NEAR = { roundTripMs: 2, syncMs: 3 };
const FAR = { roundTripMs: 30, syncMs: 3 };
/** The queue has this many jobs for each millisecond of a run. A run ends early if they are used up. */
const JOBS_PER_MS = 2;
/** The links run in this process, so encoding a longer insert would delay the heartbeats. */
const INSERT_JOBS = 500;

/** Transactions a second, by how they reach the total. */
export interface HotTransactionRates {
  readonly atCommit: number;
  readonly getForUpdate: number;
  readonly get: number;
}

export async function runHotTransactions(
  folder: string,
  durationMs: number,
): Promise<HotTransactionRates> {
  await using undo = new AsyncDisposableStack();
  const leader = await startDistantKvs(undo, folder, NEAR);
  await using database = await connect(leader.url("shop"), { directConnection: true });
  const totals = database.collection<{ n: number }>("totals");
  await totals.insert({ _id: "all", n: 0 });
  await database.collection("orders").insert({});
  let commits = 0;
  const rateOf = (body: (tx: Transaction) => Promise<void>): Promise<number> =>
    measureRate(durationMs, Infinity, () => database.transaction(body).then(() => commits++));
  const addAfter = (read: "get" | "getForUpdate") => async (tx: Transaction) =>
    tx.put("total", ((await tx[read]<number>("total")) ?? 0) + 1);

  const rates = {
    atCommit: await rateOf(async ({ atCommit }) => {
      atCommit.collection("orders").insert({});
      atCommit.collection("totals").update("all", { $inc: { n: 1 } });
    }),
    getForUpdate: await rateOf(addAfter("getForUpdate")),
    get: await rateOf(addAfter("get")),
  };

  const sum = (await totals.get("all"))!.n + (await database.kv.get<number>("total"))!;
  if (sum !== commits) throw new RowFailure(`the totals must be ${commits}, but are ${sum}`);
  return rates;
}

/** Claims a second: a sorted `findOneAndUpdate` through MongoDB's driver, acknowledged by a majority. */
export async function runSortedClaims(
  system: "kvs" | "mongodb",
  folder: string,
  durationMs: number,
): Promise<number> {
  await using undo = new AsyncDisposableStack();
  const url =
    system === "kvs"
      ? (await startDistantKvs(undo, folder, FAR)).mongodbUrl
      : await startDistantMongodb(undo, folder, FAR);
  const writeConcern = { w: "majority" } as const;
  await using client = await connectDriver(url, { directConnection: true, writeConcern });
  const jobs = client.db("shop").collection("jobs");
  const count = JOBS_PER_MS * durationMs;
  await jobs.createIndex({ state: 1, at: 1 });
  for (let first = 0; first < count; first += INSERT_JOBS) {
    const some = Array.from({ length: INSERT_JOBS }, (_, at) => ({ state: "new", at: first + at }));
    await jobs.insertMany(some);
  }
  const claimed = new Set<unknown>();

  return await measureRate(durationMs, count, async () => {
    const take = { $set: { state: "taken" } };
    const job = await jobs.findOneAndUpdate({ state: "new" }, take, { sort: { at: 1 } });
    if (job === null || claimed.has(job["at"])) throw new RowFailure("a claim must get a new job");
    claimed.add(job["at"]);
  });
}

async function measureRate(
  durationMs: number,
  countMax: number,
  operation: Operation,
): Promise<number> {
  const endMs = performance.now() + durationMs;
  const isEnough = (started: number): boolean => started >= countMax || performance.now() > endMs;
  return (await runCallersUntil(CALLERS, isEnough, operation)).value;
}
