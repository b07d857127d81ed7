/**
 * From a backup in a folder to a server that answers with all documents and indexes, which are on its disk by then.
 *
 * KVS has nine tenths of the documents in its full backup, and replays the rest from the log, where each is a commit of its own.
 * mongorestore gets the case that suits it best: an uncompressed dump of all documents, no oplog to replay, a worker for each
 * core, and one sync of the journal at the end.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { assert, createRandom } from "@kvs/env/internal";
import { Mongod } from "@kvs/oracle-tool/mongod";
import { connectDriver } from "../documents/document-stores.ts";
import { runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { startChild } from "../servers/child-process.ts";
import { untilBackedUp } from "../servers/key-values.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Measure, type Peer, type RunContext } from "../suite.ts";

/** An order has about 1,000 bytes as BSON, so these are 1 GB. */
const ORDERS_FULL = 1_000_000;
const ORDERS_QUICK = 200;
const LOG_SHARE = 0.1;
const BATCH_ORDERS = 500;
const ORDERS = "orders";
/** The first two are filled in a random order, and the third nearly in the order of the ids. */
const INDEXES: readonly Record<string, 1>[] = [
  { customer: 1 },
  { reference: 1 },
  { status: 1, placedAt: 1 },
];

export function restore(): Measure {
  let target: string;
  return {
    id: "disaster.restore",
    unit: "s",
    better: "less",
    samples: 3,
    prepare: async (context) => {
      target = join(context.folder, "orders-target");
      await inNewFolder(context, (folder) => backUpOrders(folder, target, countOf(context)));
      return { type: "ready", dispose: () => rmSync(target, { recursive: true }) };
    },
    run: (context) => timed(context, (folder) => restoreKvs(target, folder, countOf(context))),
    peers: [mongorestore()],
  };
}

function countOf({ isQuick }: RunContext): number {
  return isQuick ? ORDERS_QUICK : ORDERS_FULL;
}

/** Restores into an empty folder, and returns how to stop the server that has answered. */
type Restore = (folder: string) => Promise<() => Promise<void>>;

async function timed(context: RunContext, body: Restore): Promise<Sample> {
  if (context.isWarmUp) return { value: 0 }; // every sample starts new processes
  return inNewFolder(context, async (folder) => {
    const startMs = performance.now();
    const stop = await body(folder);
    const value = (performance.now() - startMs) / 1000;
    await stop();
    return { value };
  });
}

async function inNewFolder<T>(
  context: RunContext,
  body: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(join(context.folder, "restore-"));
  return body(folder).finally(() => rmSync(folder, { recursive: true }));
}

async function backUpOrders(folder: string, target: string, count: number): Promise<void> {
  const inFull = count * (1 - LOG_SHARE);
  const plain = await KvsServer.start(folder);
  {
    await using database = await connect(plain.url("app"));
    const orders = database.collection<Order>(ORDERS);
    const batches = Math.ceil(inFull / BATCH_ORDERS);
    await runCallers(Math.min(4, batches), batches, (batch) =>
      orders.insertMany(batchAt(batch * BATCH_ORDERS, inFull)),
    );
    for (const key of INDEXES) await orders.createIndex(key);
  }
  await plain.stop();
  const server = await KvsServer.start(folder, "--backup-to", target);
  await untilBackedUp(server);
  {
    await using database = await connect(server.url("app"));
    const orders = database.collection<Order>(ORDERS);
    await runCallers(64, count - inFull, (at) => orders.insert(orderAt(inFull + at)));
  }
  await untilBackedUp(server);
  await server.stop();
}

async function restoreKvs(target: string, folder: string, count: number): ReturnType<Restore> {
  const parameters = [
    builtFile("kvsctl.js"),
    "backup",
    "restore",
    "--from",
    target,
    "--data-dir",
    folder,
  ];
  await runProgram(process.execPath, [...parameters, "--json"]);
  const server = await KvsServer.startProgram(folder);
  await using database = await connect(server.url("app"));
  const orders = database.collection<Order>(ORDERS);
  const { _id, reference } = orderAt(count - 1);
  const found = await orders.find({ filter: { reference } }).toArray();
  assert(found.at(-1)?._id === _id, "the last order is there");
  const ready = (await orders.indexes()).filter(({ state }) => state === "ready");
  assert(ready.length === INDEXES.length + 1, "the indexes are there");
  return () => server.kill();
}

function mongorestore(): Peer {
  const program = process.env["MONGORESTORE_PROGRAM"] ?? "mongorestore";
  let dump: string;
  return {
    name: "mongorestore",
    prepare: async (context) => {
      const version = /version: (\S+)/.exec(String(spawnSync(program, ["--version"]).stdout))?.[1];
      if (version === undefined) {
        const reason = `"${program}" does not run: put MongoDB's tools on the path, or name it in MONGORESTORE_PROGRAM`;
        return { type: "unavailable", reason };
      }
      const server = await inNewFolder(context, async (folder) => {
        const started = await Mongod.start(folder);
        if (typeof started !== "string") await started.stop("SIGKILL");
        return started;
      });
      if (typeof server === "string") return { type: "unavailable", reason: server };
      dump = join(context.folder, "orders-dump");
      await writeDump(join(dump, "app"), countOf(context));
      const note = `mongorestore ${version} into MongoDB ${server.version}`;
      return { type: "ready", note, dispose: () => rmSync(dump, { recursive: true }) };
    },
    run: (context) =>
      timed(context, async (folder) => {
        const server = (await Mongod.start(folder)) as Mongod;
        const workers = `--numInsertionWorkersPerCollection=${availableParallelism()}`;
        await runProgram(program, ["--quiet", workers, "--writeConcern={w:1}", server.url, dump]);
        await using client = await connectDriver(server.url);
        await client.db("app").collection("synced").insertOne({});
        const orders = client.db("app").collection<Order>(ORDERS);
        const { _id, reference } = orderAt(countOf(context) - 1);
        assert((await orders.findOne({ reference }))?._id === _id, "the last order is there");
        assert((await orders.indexes()).length === INDEXES.length + 1, "the indexes are there");
        return () => server.stop("SIGKILL");
      }),
  };
}

/** The two files that mongodump makes of a collection. To write them saves loading a server for it. */
async function writeDump(folder: string, count: number): Promise<void> {
  const { BSON } = await import("mongodb");
  mkdirSync(folder, { recursive: true });
  const indexes = [{ _id: 1 }, ...INDEXES].map((key, at) => ({
    v: 2,
    key,
    name: at === 0 ? "_id_" : `index${at}`,
  }));
  const metadata = { indexes, collectionName: ORDERS, type: "collection" };
  writeFileSync(join(folder, `${ORDERS}.metadata.json`), JSON.stringify(metadata));
  for (let from = 0; from < count; from += BATCH_ORDERS) {
    const documents = batchAt(from, count).map((order) => BSON.serialize(order));
    appendFileSync(join(folder, `${ORDERS}.bson`), Buffer.concat(documents), {
      flush: from + BATCH_ORDERS >= count,
    });
  }
}

async function runProgram(program: string, parameters: readonly string[]): Promise<void> {
  const child = startChild(program, parameters, { stdio: ["ignore", "ignore", "inherit"] });
  const [code] = (await once(child, "exit")) as [number | null];
  if (code !== 0) throw new Error(`${program} ended with code ${code}`);
}

type Order = {
  readonly _id: string;
  readonly customer: number;
  readonly reference: string;
  readonly status: string;
  readonly placedAt: number;
  readonly items: { readonly sku: string; readonly count: number; readonly price: number }[];
  readonly note: string;
};

const STATUSES = ["placed", "paid", "shipped", "returned"];
/** Notes are drawn from 4,096 words, so that an order compresses about as well as prose does. */
const WORDS: readonly string[] = Array.from({ length: 4096 }, (_, at) =>
  (((at + 1) * 2_654_435_761) % 36 ** 6).toString(36),
);
const NOTE_WORDS = 96;

function batchAt(from: number, end: number): Order[] {
  const length = Math.min(BATCH_ORDERS, end - from);
  return Array.from({ length }, (_, at) => orderAt(from + at));
}

function orderAt(number: number): Order {
  const random = createRandom(number);
  const word = (): string => WORDS[random.below(WORDS.length)]!;
  const item = (): Order["items"][number] => ({
    sku: word(),
    count: 1 + random.below(9),
    price: random.below(100_000) / 100,
  });
  let note = "";
  for (let words = 0; words < NOTE_WORDS; words++) note += `${word()} `;
  return {
    _id: `order:${String(number).padStart(9, "0")}`,
    customer: random.below(100_000),
    reference: `${word()}-${word()}-${number}`,
    status: STATUSES[random.below(STATUSES.length)]!,
    placedAt: 1_800_000_000_000 + 1000 * number,
    items: [item(), item(), item(), item()],
    note,
  };
}
