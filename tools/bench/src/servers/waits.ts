import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { SmallGets, sendHalfFrame } from "@kvs/chaos-tool/loads";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import type { Db } from "mongodb";
import { connectDriver } from "../documents/document-stores.ts";
import { type Subject } from "../subjects.ts";
import { type Measure, type RunContext } from "../suite.ts";
import { KvsServer } from "./kvs-server.ts";

const MIB: number = 1 << 20;
const CLIENTS = 12;
/** A load may wait a long time for memory on a slow machine. */
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 60_000 };
/** How long unfinished frames stay open. */
const HOLD_MS = 1000;

/** A server under load. */
interface Loaded extends Subject {
  readonly server: KvsServer;
  readonly clients: readonly ConnectedDatabase[];
  /** The same database through MongoDB's driver. */
  readonly driver: () => Promise<Db>;
  /** Sizes are a thousandth in a quick run. */
  readonly scale: (full: number) => number;
}

/** Something long that a client may ask for. */
interface LongLoad {
  readonly name: string;
  readonly prepare?: (loaded: Loaded) => Promise<unknown>;
  /** Comes before each run, and is not measured. */
  readonly refill?: (loaded: Loaded) => Promise<unknown>;
  /** @param number Of the run, 0 first. */
  readonly run: (loaded: Loaded, number: number) => Promise<unknown>;
}

const text = (bytes: number): string => "x".repeat(bytes);

function members(count: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`m${at}`, at]));
}

function puts(prefix: number, count: number): { type: "put"; key: string; value: number }[] {
  return Array.from({ length: count }, (_, at) => ({
    type: "put",
    key: `${prefix}-${at}`,
    value: at,
  }));
}

/** Stores 2000 documents of 100 KB. */
async function fillPages({ clients, scale }: Loaded): Promise<void> {
  const pages = Array.from({ length: scale(100) }, () => ({ text: text(100_000) }));
  for (let part = 0; part < 20; part++) await clients[0]!.collection("pages").insertMany(pages);
}

function startChangeLog({ clients }: Loaded): Promise<void> {
  return clients[0]!.setChangeRetention({ mode: "on" });
}

const LOADS: readonly LongLoad[] = [
  {
    name: "gets", // 60 at once, of a document of 10 MB
    prepare: ({ clients, scale }) =>
      clients[0]!.collection("large").insert({ _id: "a", text: text(scale(10 * MIB)) }),
    run: ({ clients }) =>
      Promise.all(
        Array.from({ length: 60 }, (_, at) => clients[at % CLIENTS]!.collection("large").get("a")),
      ),
  },
  {
    name: "batches", // four of 30 MB, one after the other
    run: async ({ clients, scale }) => {
      const value = text(scale(MIB));
      for (let batch = 0; batch < 4; batch++) {
        const keys = Array.from({ length: 30 }, (_, at) => `${batch}-${at}`);
        await clients[0]!.kv.batch(keys.map((key) => ({ type: "put", key, value })));
      }
    },
  },
  {
    name: "import", // eight documents of 15 MB at once
    run: ({ clients, scale }, number) =>
      Promise.all(
        Array.from({ length: 8 }, (_, at) =>
          clients[0]!
            .collection("imported")
            .insertMany([{ _id: `${number}-${at}`, text: text(scale(15 * MIB)) }]),
        ),
      ),
  },
  {
    name: "transactions", // four that write 10 MB each
    run: ({ clients, scale }) =>
      Promise.all(
        clients.slice(0, 4).map((client, caller) =>
          client.transaction(async (tx) => {
            for (let at = 0; at < 10; at++) await tx.put(`${caller}-${at}`, text(scale(MIB)));
          }),
        ),
      ),
  },
  {
    name: "frames", // eight of 64 MB, each cut off after 60 MB
    run: async ({ server, scale }) => {
      const sending = Array.from({ length: 8 }, () =>
        sendHalfFrame(server.port, 64 * MIB, scale(60 * MIB)),
      );
      const halves = await Promise.all(sending);
      await new Promise((resolve) => setTimeout(resolve, scale(HOLD_MS)));
      for (const { socket } of halves) socket.destroy();
    },
  },
  {
    name: "members", // an update with 1.2 million members
    prepare: ({ clients }) => clients[0]!.collection("wide").insert({ _id: "a" }),
    run: ({ clients, scale }) =>
      clients[0]!.collection("wide").update("a", members(scale(1_200_000))),
  },
  {
    name: "texts", // a filter with 100,000 of them
    prepare: ({ clients }) =>
      clients[0]!
        .collection("named")
        .insertMany(Array.from({ length: 2000 }, (_, at) => ({ name: `t${at}` }))),
    run: ({ clients, scale }) => {
      const names = Array.from({ length: scale(100_000) }, (_, at) => `t${2 * at}`);
      return clients[0]!.collection("named").count({ name: { $in: names } });
    },
  },
  {
    name: "expressions", // a filter with 9,000 regular expressions; half of the documents match none
    prepare: ({ clients }) =>
      clients[0]!
        .collection("named")
        .insertMany(Array.from({ length: 200 }, (_, at) => ({ name: `t${at}` }))),
    run: ({ clients, scale }) => {
      const patterns = Array.from({ length: scale(9000) }, (_, at) => new RegExp(`^t${2 * at}$`));
      return clients[0]!.collection("named").count({ name: { $in: patterns } });
    },
  },
  {
    name: "keys", // a batch of 100,000
    run: ({ clients, scale }, number) => clients[0]!.kv.batch(puts(number, scale(100_000))),
  },
  {
    name: "locks", // a transaction that writes 100,000 keys
    run: ({ clients, scale }, number) =>
      clients[0]!.transaction((tx) => tx.batch(puts(number, scale(100_000)))),
  },
  {
    name: "documents", // 100,000 in one insertMany
    run: ({ clients, scale }) =>
      clients[0]!
        .collection("many")
        .insertMany(Array.from({ length: scale(100_000) }, (_, at) => ({ at }))),
  },
  {
    name: "driver-entries", // an insertMany of ten documents, each with 50,000 indexed numbers
    prepare: ({ clients }) => clients[0]!.collection("lists").createIndex("numbers"),
    run: async ({ driver, scale }) => {
      const numbers = Array.from({ length: scale(50_000) }, (_, at) => at);
      const documents = Array.from({ length: 10 }, () => ({ numbers }));
      return (await driver()).collection("lists").insertMany(documents);
    },
  },
  {
    name: "driver-deletes", // a deleteMany of 2000 documents of 100 KB, with the change log on
    prepare: startChangeLog,
    refill: fillPages,
    run: async ({ driver }) => (await driver()).collection("pages").deleteMany({}),
  },
  {
    name: "deletes", // the same in one commit
    prepare: startChangeLog,
    refill: fillPages,
    run: ({ clients }) => clients[0]!.collection("pages").deleteMany({}),
  },
  {
    name: "driver-out", // an $out of these documents
    prepare: fillPages,
    run: async ({ driver }) =>
      (await driver())
        .collection("pages")
        .aggregate([{ $out: "copy" }])
        .toArray(),
  },
];

/** A new server with its clients. */
async function openLoaded(context: RunContext): Promise<Loaded> {
  const folder = mkdtempSync(join(context.folder, "waits-"));
  const server = await KvsServer.start(folder, "--mongodb-port", "0");
  server.watchTurns();
  const connecting = Array.from({ length: CLIENTS }, () => connect(server.url("app"), PATIENCE));
  const clients = await Promise.all(connecting);
  let driver: ReturnType<typeof connectDriver> | undefined;
  return {
    server,
    clients,
    driver: async () => (await (driver ??= connectDriver(server.mongodbUrl))).db("app"),
    scale: (full) => (context.isQuick ? Math.ceil(full / 1000) : full),
    close: async () => {
      await Promise.all(clients.map((client) => client.close()));
      await (await driver)?.close();
      await server.stop();
    },
  };
}

/**
 * How long another client waits for a small value at most while a server does something long. The processor time is
 * that of the longest turn of its event loop: it stays the same on a busy machine.
 */
export function waits(): Measure[] {
  return LOADS.map((load) => {
    let loaded: Loaded;
    let runs = 0;
    return {
      id: `server.wait-beside-${load.name}-ms`,
      unit: "ms",
      better: "less",
      samples: 3,
      prepare: async (context) => {
        loaded = await context.subjects.open(openLoaded, context);
        await load.prepare?.(loaded);
        return { type: "ready", dispose: () => context.subjects.release(loaded) };
      },
      run: async () => {
        const { server } = loaded;
        await load.refill?.(loaded);
        const others = new SmallGets(server.url("app"));
        await others.begun;
        await server.read(); // what was before does not count
        await load.run(loaded, runs++);
        const { longestMs, failures } = await others.stop();
        assert(failures.length === 0, "small gets are answered");
        const { turnCpuMaxMs } = await server.read();
        return { value: longestMs, cpuMicrosPerOp: turnCpuMaxMs * 1000 };
      },
    };
  });
}
