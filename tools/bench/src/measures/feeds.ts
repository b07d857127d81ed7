/**
 * What many change feeds cost, and how fast they deliver, on one node that syncs every write. Each
 * sample opens its own feeds, so that idle feeds of one system do not slow the other's sample.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { exactCpuMicrosOf } from "../cpu.ts";
import { offerAtRate } from "../load.ts";
import { CallTally } from "../overload/call-tally.ts";
import { EtcdClient, buildEtcdClient, etcdNote } from "../servers/etcd-client.ts";
import { EtcdCluster } from "../servers/etcd-cluster.ts";
import { type FeedLayout, type FeedLoad, KvsFeeds } from "../servers/kvs-feeds.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Sample } from "../sample.ts";
import { type Contender, type Measure, RowFailure, type RunContext } from "../suite.ts";

const FEEDS = 10_000;
const FEEDS_OF_ONE_KEY = 1000;
const QUICK_FEEDS = 100;
const CONNECTIONS = 10;
const WRITERS = 64;
const RATE_PUTS = 50_000;
const LAG_PUTS = 200;
/** Between two puts, for all feeds to ask again. */
const LAG_PAUSE_MS = 50;
const IDLE_PUTS_PER_S = 1000;
/** Half a minute of puts, which includes the periodic requests of idle feeds. */
const IDLE_PUTS = 30_000;
/** A quick sample still gives each writer several puts, and each feed several changes. */
const QUICK_PUTS = 200;

export function feedMeasures(): Measure[] {
  return [
    { id: "live.put-beside-feeds", unit: "×", better: "less", samples: 3, ...onKvs(idleCost) },
    { id: "live.feed-changes", unit: "1/s", ...besideEtcd(rateLoad) },
    { id: "live.feed-fan-out-ms", unit: "ms", better: "less", ...besideEtcd(lagLoad) },
  ];
}

interface Kvs {
  readonly server: KvsServer;
  readonly writer: Database;
}

function layoutOf(feeds: number, { isQuick }: RunContext): FeedLayout {
  const count = isQuick ? QUICK_FEEDS : feeds;
  const settleMs = isQuick ? 100 : 1000;
  return { feeds: count, keys: count, connections: CONNECTIONS, operations: 0, settleMs };
}

function rateLoad(context: RunContext): FeedLoad {
  const operations = Math.max(QUICK_PUTS, context.operations(RATE_PUTS));
  return { ...layoutOf(FEEDS, context), operation: "feed-rate", callers: WRITERS, operations };
}

function lagLoad(context: RunContext): FeedLoad {
  return {
    ...layoutOf(FEEDS_OF_ONE_KEY, context),
    keys: 1,
    operation: "feed-lag",
    pauseMs: LAG_PAUSE_MS,
    operations: Math.max(3, context.operations(LAG_PUTS)),
  };
}

async function idleCost(kvs: Kvs, context: RunContext): Promise<Sample> {
  const puts = Math.max(QUICK_PUTS, context.operations(IDLE_PUTS));
  const many = layoutOf(FEEDS, context);
  const besideOne = await putMicrosBeside(kvs, { ...many, feeds: 1, keys: 1 }, puts);
  const besideMany = await putMicrosBeside(kvs, many, puts);
  return { value: besideMany / besideOne, cpuMicrosPerOp: besideMany };
}

/** All of the server's CPU time while keys that nobody watches are put at a fixed rate, for each put. */
async function putMicrosBeside(kvs: Kvs, layout: FeedLayout, puts: number): Promise<number> {
  const { server, writer } = kvs;
  await using feeds = await KvsFeeds.open(server.url("bench"), layout);
  const tally = new CallTally();
  let sent = 0;
  const put = (index: number): void => {
    sent++;
    void tally.track(writer.kv.put(`unwatched-${index % FEEDS}`, String(index)));
  };
  const cpuBefore = exactCpuMicrosOf(server.pid);
  await offerAtRate(IDLE_PUTS_PER_S, () => sent >= puts, put);
  await tally.drain(Infinity);
  const micros = exactCpuMicrosOf(server.pid) - cpuBefore;
  tally.throwUnexpected();
  if (tally.applied < sent) {
    throw new RowFailure(`every put must succeed, but got ${JSON.stringify(tally.errors)}`);
  }
  await feeds.settle();
  return micros / sent;
}

function besideEtcd(loadOf: (context: RunContext) => FeedLoad): Contender & Pick<Measure, "peers"> {
  const ours = onKvs(async ({ server, writer }, context) => {
    const load = loadOf(context);
    await using feeds = await KvsFeeds.open(server.url("bench"), load);
    const value = await (load.operation === "feed-rate"
      ? feeds.measureRate(writer, load.callers)
      : feeds.measureLagMs(writer, load.pauseMs));
    await feeds.settle();
    return { value };
  });
  return { ...ours, peers: [{ name: "etcd", ...onEtcd(loadOf) }] };
}

function onKvs(sample: (kvs: Kvs, context: RunContext) => Promise<Sample>): Contender {
  let kvs: Kvs;
  return {
    prepare: async ({ folder }) => {
      const server = await KvsServer.start(mkdtempSync(join(folder, "feeds-")));
      kvs = { server, writer: await connect(server.url("bench")) };
      const dispose = async (): Promise<void> => {
        await kvs.writer.close();
        await server.stop();
      };
      return { type: "ready", dispose };
    },
    run: (context) =>
      sample(kvs, context).catch((error: unknown) => {
        throw isKvsError(error, "DEADLINE_EXCEEDED") ? new RowFailure(error.message) : error;
      }),
  };
}

function onEtcd(loadOf: (context: RunContext) => FeedLoad): Contender {
  let client: EtcdClient;
  return {
    prepare: async ({ folder }) => {
      const program = join(folder, "etcd-client");
      const cluster =
        buildEtcdClient(program) ??
        (await EtcdCluster.start(mkdtempSync(join(folder, "etcd-")), 1));
      if (typeof cluster === "string") return { type: "unavailable", reason: cluster };
      client = new EtcdClient(program, cluster.endpoints);
      const dispose = async (): Promise<void> => {
        await client.close();
        await cluster.stop();
      };
      return { type: "ready", note: etcdNote(cluster), dispose };
    },
    run: async (context) => {
      const load = loadOf(context);
      const { perSecond, p50Ms } = await client.sample(load);
      return { value: load.operation === "feed-rate" ? perSecond : p50Ms };
    },
  };
}
