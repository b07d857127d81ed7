/**
 * How long after its answer a write can be read on a standby, beyond the time that the link takes in one direction.
 *
 * Beside the 64 writers, one caller counts up in a key of the primary, and another reads that key from the standby again and
 * again. The figure therefore includes one read and the pause before it, and the lateness of the proxy in this busy process.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DelayingProxy } from "@kvs/chaos-tool/delaying-proxy";
import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { type Database } from "@kvs/protocol";
import { type KeyLoad, type KvsKeyValues, openKvs } from "../servers/key-values.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { percentileOf } from "../statistics.ts";
import { type Measure, type RunContext } from "../suite.ts";

const LINK_DELAY_MS = 80;
const COUNTER = "counter";
const PAUSE_MS = { write: 10, read: 2 } as const;

interface Sites {
  readonly primary: KvsKeyValues;
  readonly standby: Database;
  readonly link: DelayingProxy;
  close(): Promise<void>;
}

export function standbyLag(load: KeyLoad): Measure {
  let sites: Sites;
  return {
    id: "disaster.standby-lag-p99-ms",
    unit: "ms",
    better: "less",
    samples: 3,
    prepare: async (context) => {
      sites = await openSites(context);
      return { type: "ready", dispose: () => sites.close() };
    },
    run: async (context) => {
      const operations = context.operations(load.operations);
      const sentBefore = sites.link.back.sentBytes;
      const lagsMs = await lagsDuring(sites, () => sites.primary.run({ ...load, operations }));
      assert(sites.link.back.sentBytes - sentBefore > operations, "the writes took the slow link");
      return { value: percentileOf(lagsMs, 99), p50: percentileOf(lagsMs, 50) };
    },
  };
}

async function openSites(context: RunContext): Promise<Sites> {
  const primary = await openKvs({
    ...context,
    folder: mkdtempSync(join(context.folder, "primary-")),
  });
  await primary.database.kv.put(COUNTER, 0);
  const link = await DelayingProxy.open({ targetPort: () => primary.port, delayMs: LINK_DELAY_MS });
  const folder = join(context.folder, "kvs-standby");
  const server = await KvsServer.start(folder, "--standby-of", `kvs://127.0.0.1:${link.port}`);
  const standby = await connect(server.url("app"));
  // It refuses reads until it has its copy.
  while ((await standby.kv.get(COUNTER).catch(() => undefined)) !== 0) await sleep(50);
  const close = async (): Promise<void> => {
    await standby.close();
    await server.stop();
    link.close();
    await primary.close();
  };
  return { primary, standby, link, close };
}

async function lagsDuring(
  { primary, standby }: Sites,
  work: () => Promise<unknown>,
): Promise<number[]> {
  const first = Number(await primary.database.kv.get(COUNTER)) + 1;
  const [answeredMs, seenMs]: [number[], number[]] = [[], []];
  const state = { isWorking: true, isCounting: true };
  const count = async (): Promise<void> => {
    do {
      await primary.database.kv.put(COUNTER, first + answeredMs.length);
      answeredMs.push(performance.now());
      await sleep(PAUSE_MS.write);
    } while (state.isWorking);
    state.isCounting = false;
  };
  const watch = async (): Promise<void> => {
    while (state.isCounting || seenMs.length < answeredMs.length) {
      const seen = Number(await standby.kv.get(COUNTER, { consistency: "local" }));
      while (first + seenMs.length <= seen) seenMs.push(performance.now());
      await sleep(PAUSE_MS.read);
    }
  };
  await Promise.all([work().finally(() => (state.isWorking = false)), count(), watch()]);
  return answeredMs.map((atMs, at) => Math.max(0, seenMs[at]! - atMs - LINK_DELAY_MS));
}
