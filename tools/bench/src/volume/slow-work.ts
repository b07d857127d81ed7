/** The rows of the suite `volume` that run while reads from the disk are slow. */
import { untilIdle } from "../cpu.ts";
import { runCallers, runCallersUntil } from "../load.ts";
import { type Sample } from "../sample.ts";
import { RowFailure, type RunContext } from "../suite.ts";
import { type OrderServer, orderCountOf } from "./order-server.ts";
import { BATCH_ORDERS, CUSTOMERS } from "./orders.ts";

const READ_DELAY_MS = 2;
const CALLERS = 64;
/** A sample of inserts ends after this time, or when it has added this share to the store. */
const INSERTS = { durationMs: 10_000, share: 0.01 };
/** With one read at a time, a scan of all orders would take half an hour. */
const SCANNED_ORDERS = 50_000;
const FOUND_ORDERS = 10_000;
/** A read covers at most this share of a small store, so that it does not fill the cache. */
const READ_SHARE_MAX = 0.1;

export function insertByCallers(server: OrderServer, context: RunContext): Promise<Sample> {
  return withSlowReads(server, () => {
    const isEnough = enoughInserts(context, 1);
    return runCallersUntil(CALLERS, isEnough, () => server.orders.insertOne(), server.running.pid);
  });
}

export async function insertBatches(server: OrderServer, context: RunContext): Promise<Sample> {
  const { value, cpuMicrosPerOp, ...rest } = await withSlowReads(server, () => {
    const isEnough = enoughInserts(context, BATCH_ORDERS);
    return runCallersUntil(1, isEnough, () => server.orders.insertBatch(), server.running.pid);
  });
  return { ...rest, value: value * BATCH_ORDERS, cpuMicrosPerOp: cpuMicrosPerOp! / BATCH_ORDERS };
}

/** Scans the beginning of the collection. A second scan would find those orders in the cache. */
export function scan(server: OrderServer, context: RunContext): Promise<Sample> {
  const wanted = Math.min(SCANNED_ORDERS, Math.ceil(READ_SHARE_MAX * orderCountOf(context)));
  return readOrders(server, context, async () => {
    const sums = { _id: null, count: { $sum: 1 }, total: { $sum: "$total" } };
    const pipeline = [{ $limit: wanted }, { $group: sums }];
    const result = await server.orders.collection.aggregate<{ count: number }>(pipeline).next();
    if (result?.count !== wanted) {
      throw new RowFailure(`the scan must read ${wanted} orders, but read ${result?.count}`);
    }
    return wanted;
  });
}

/** Returns the samples of one server. Each fetches the orders of the next range of customers. */
export function findByIndex(): (server: OrderServer, context: RunContext) => Promise<Sample> {
  let first = 0;
  return (server, context) => {
    const share = Math.min(READ_SHARE_MAX, FOUND_ORDERS / orderCountOf(context));
    const customers = Math.round(share * CUSTOMERS);
    if (first + customers > CUSTOMERS) first = 0;
    const filter = { customer: { $gte: first, $lt: first + customers } };
    first += customers;
    return readOrders(server, context, async () => {
      const options = { hint: { customer: 1 }, projection: { total: 1 } };
      return (await server.orders.collection.find(filter, options).toArray()).length;
    });
  };
}

function enoughInserts(context: RunContext, ordersPerCall: number): (calls: number) => boolean {
  const endMs = performance.now() + INSERTS.durationMs;
  const ordersMax = INSERTS.share * orderCountOf(context);
  return (calls) => calls * ordersPerCall >= ordersMax || performance.now() > endMs;
}

/** Orders per second of one call of `read`, which returns their number. */
async function readOrders(
  server: OrderServer,
  context: RunContext,
  read: () => Promise<number>,
): Promise<Sample> {
  const { slowReads, running } = server;
  const readsBefore = slowReads.count;
  let orders = 0;
  const readOnce = async (): Promise<void> => {
    orders = await read();
  };
  const { value, cpuMicrosPerOp } = await withSlowReads(server, () =>
    runCallers(1, 1, readOnce, running.pid),
  );
  // Inserts have no such check: MongoDB appends its documents, and may have all indexes cached.
  if (slowReads.count === readsBefore && !context.isQuick) {
    throw new RowFailure(`no read of ${running.name} reached the disk; use a larger --scale`);
  }
  return { value: value * orders, cpuMicrosPerOp: cpuMicrosPerOp! / orders };
}

async function withSlowReads(
  { slowReads, running }: OrderServer,
  work: () => Promise<Sample>,
): Promise<Sample> {
  await untilIdle(running.pid);
  const sample = await slowReads.during(READ_DELAY_MS, work);
  // The server's deferred work would slow down the other server's next sample.
  await untilIdle(running.pid);
  return sample;
}
