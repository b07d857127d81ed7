import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { DelayingProxy } from "@kvs/chaos-tool/delaying-proxy";
import { connect } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { connectDriver } from "../documents/document-stores.ts";
import { type Sample } from "../sample.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type RunContext } from "../suite.ts";
import { orderCountOf } from "./order-server.ts";
import { Orders } from "./orders.ts";

const ROUND_TRIP_MS = 100;
/** About 70 MB, which take many round trips. */
const ORDERS_MAX = 25_000;
/** The new node listens at once, but answers a read only when it has installed the snapshot. */
const JOIN_TIMEOUT_MS = 10 * 60_000;
const POLL_MS = 5;
/** The transfer begins and ends where this share of the link's bytes is before or after it. */
const MARGIN_SHARE = 0.01;

interface Progress {
  readonly atMs: number;
  readonly bytes: number;
}

/** The rate in MB/s at which a snapshot reaches a node that joins over a long link. */
export async function sendFarSnapshot(context: RunContext): Promise<Sample> {
  const folder = mkdtempSync(join(context.folder, "volume-"));
  await using undo = new AsyncDisposableStack();
  const links: DelayingProxy[] = [];
  const startNode = async (name: string, ...more: readonly string[]): Promise<KvsServer> => {
    const [port] = await freePorts(1);
    const link = await DelayingProxy.open({ targetPort: () => port, delayMs: ROUND_TRIP_MS / 2 });
    links.push(link);
    undo.defer(() => link.close());
    const place = ["--node-name", name, "--port", String(port), "--node-address", addressOf(link)];
    const settings = [...place, ...more];
    const server = await KvsServer.startProgram(join(folder, name), { settings });
    undo.defer(() => server.kill());
    return server;
  };

  const leader = await startNode("n1", "--mongodb-port", "0");
  const count = Math.min(ORDERS_MAX, orderCountOf(context));
  await using client = await connectDriver(leader.mongodbUrl);
  const orders = new Orders(() => client.db("shop").collection("orders"));
  await orders.createIndexes();
  await orders.fillTo(count);
  await using database = await connect(leader.url("shop"), { directConnection: true });
  await database.compact(); // truncates the log, so that a new node needs a snapshot
  const { token } = await database.cluster().addNode({ name: "n2" });

  const progress: Progress[] = [];
  const timer = setInterval(() => {
    const bytes = links.reduce((sum, { there, back }) => sum + there.sentBytes + back.sentBytes, 0);
    progress.push({ atMs: performance.now(), bytes });
  }, POLL_MS);
  undo.defer(() => clearInterval(timer));
  const joined = await startNode("n2", "--join", addressOf(links[0]!), "--join-token", token);
  await using copy = await connect(joined.url("shop"), {
    directConnection: true,
    timeoutMs: JOIN_TIMEOUT_MS,
  });
  const copied = await copy.collection("orders").count();
  if (copied !== count)
    throw new Error(`the new node must have ${count} orders, but has ${copied}`);
  return { value: rateOf(progress) };
}

function addressOf(link: DelayingProxy): string {
  return `127.0.0.1:${link.port}`;
}

/** Leaves out the time before the transfer, in which the node starts, and the installation. */
function rateOf(progress: readonly Progress[]): number {
  const totalBytes = progress.at(-1)!.bytes;
  const first = progress.findLast(({ bytes }) => bytes <= MARGIN_SHARE * totalBytes)!;
  const last = progress.find(({ bytes }) => bytes >= (1 - MARGIN_SHARE) * totalBytes)!;
  // The last bytes have only been sent, and not yet acknowledged.
  const elapsedMs = last.atMs - first.atMs + ROUND_TRIP_MS;
  return (last.bytes - first.bytes) / 1000 / elapsedMs;
}
