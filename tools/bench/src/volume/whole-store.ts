/** The rows of the suite `volume` that work on a whole store. Reads are not delayed in them. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { type Sample } from "../sample.ts";
import { RowFailure } from "../suite.ts";
import { type OrderServer } from "./order-server.ts";

/** The longest wait for one call, or for a drop's space. */
const PATIENCE_MS = 60 * 60_000;
const POLL_MS = 100;
/** A drop's space is back when the page file has shrunk to this share of its size. */
const SHRUNK_SHARE = 0.1;

/** Does some work, and returns the server's CPU time in seconds. */
export type CpuWork = (server: OrderServer) => Promise<number>;

export const buildIndex: CpuWork = async (server) => {
  const { collection } = server.orders;
  const name = "total";
  const seconds = await server.measureCpuSeconds(() =>
    collection.createIndex({ total: 1 }, { name }),
  );
  await collection.dropIndex(name);
  return seconds;
};

export const sortAll: CpuWork = (server) =>
  server.measureCpuSeconds(async () => {
    const { collection, count } = server.orders;
    let sorted = 0;
    let previous = -Infinity;
    for await (const { total } of collection.find({}, { sort: { total: 1 }, allowDiskUse: true })) {
      if (total < previous) throw new RowFailure(`the sort returned ${total} after ${previous}`);
      previous = total;
      sorted++;
    }
    requireCount("the sort", sorted, count);
  });

export const verify: CpuWork = async (server) => {
  await using database = await connectKvs(server);
  return await server.measureCpuSeconds(async () => {
    const { verdict, advice } = await database.verify();
    if (verdict !== "ok") throw new RowFailure(`the verdict is ${verdict}: ${advice.join(" ")}`);
  });
};

export const backUp: CpuWork = async (server) => {
  await using database = await connectKvs(server);
  return await server.measureCpuSeconds(async () => {
    for await (const _ of database.backup().copy()) continue;
  });
};

/** Drops the orders, and waits until the server has shrunk its page file by itself. */
export const drop: CpuWork = (server) =>
  server.measureCpuSeconds(async () => {
    const pagesBytes = (): number => statSync(join(server.place.dataFolder, "pages.kvs")).size;
    const shrunkBytes = SHRUNK_SHARE * pagesBytes();
    const endMs = performance.now() + PATIENCE_MS;
    await server.orders.collection.drop();
    while (pagesBytes() > shrunkBytes) {
      if (performance.now() > endMs) throw new RowFailure("the space is not back after an hour");
      await sleep(POLL_MS);
    }
  });

/** The time of the first `estimatedDocumentCount` after a restart, in milliseconds. */
export async function countAfterRestart(server: OrderServer): Promise<Sample> {
  await server.start();
  const startMs = performance.now();
  const count = await server.orders.collection.estimatedDocumentCount();
  const value = performance.now() - startMs;
  requireCount("the count", count, server.orders.count);
  return { value };
}

function requireCount(what: string, found: number, wanted: number): void {
  if (found !== wanted) throw new RowFailure(`${what} must be ${wanted} orders, but is ${found}`);
}

function connectKvs({ running }: OrderServer): Promise<ConnectedDatabase> {
  return connect(running.kvsUrl!, { timeoutMs: PATIENCE_MS });
}
