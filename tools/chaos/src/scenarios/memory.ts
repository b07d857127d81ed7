import { type Socket, connect as connectSocket } from "node:net";
import { setTimeout as wait } from "node:timers/promises";
import { type ClientOptions, type ConnectedDatabase, connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import {
  ConfinedServer,
  LOAD_MS,
  type LoadSize,
  OTHERS_WAIT_MS,
  PATIENCE,
  ROUND_TEXT,
  hasNetworkThreadIn,
} from "../confined-server.ts";
import { sendHalfFrame } from "../half-frame.ts";
import { SmallGets } from "../small-gets.ts";
import { type Scenario, type ScenarioContext, type ScenarioResult } from "../scenario.ts";
import { type Tally, emptyTally, note, noteHighest } from "../tally.ts";
import { readProcessStat } from "../../../toolchain/process-stat.ts";

const MIB: number = 1 << 20;
/** Processor time that a server may spend on requests after their client has gone; to their end they take many times that. */
const AFTER_GONE_S = 3;
/** Half a frame is held for so long before the next thing is looked at. */
const HOLD_MS = 3000;
const LOOK_MS = 20;
const GIVE_UP_MS = 1000;
/** A prime: its multiples reach each rank once. */
const RANK_STEP = 7919;
/** What may be said of a request that takes too much memory. */
const REFUSALS = [
  "MEMORY_LIMIT",
  "TXN_TOO_LARGE",
  "TXN_OVERLOADED",
  "OVERLOADED",
  "QUERY_SORT_TOO_LARGE",
  "UPDATE_TOO_LARGE",
] as const;

/** Something that clients may ask for, and that needs more memory than there is. Even its least size ends release 30e44e9. */
export interface Load {
  readonly name: string;
  readonly description: string;
  /** At the least size it needs little of a server with a budget, and shares one with the others of its kind. */
  readonly isLight?: boolean;
  /** Further flags of its server. */
  readonly flags?: readonly string[];
  /** Of a load that takes longer than others may. It runs only when it is named. */
  readonly limitMs?: number;
  run(server: LoadedServer): Promise<void>;
}

/** What a load works with. */
export interface LoadedServer {
  readonly port: number;
  /** If the flags of the load turn it on. */
  readonly gatewayPort: number | undefined;
  readonly pid: number;
  /** The number for the size of this run. */
  size(numbers: Readonly<Record<LoadSize, number>>): number;
  /** Connects one more client. */
  client(options?: ClientOptions): Promise<ConnectedDatabase>;
  /** Notes a plain connection, to be cut at the end. */
  holds(socket: Socket): void;
  /** Waits for requests that were made at once, and notes how they ended. Returns whether all were executed. */
  all(requests: readonly Promise<unknown>[]): Promise<boolean>;
  /** A broken promise. */
  violation(text: string): void;
}

const text = (bytes: number): string => "x".repeat(bytes);
const emptyObjects = (length: number): unknown[] => Array.from({ length }).fill({});
const nested = (levels: number): object =>
  levels === 0 ? { n: 1 } : { $and: [nested(levels - 1)] };
/** An expression of a few bytes whose value is a text of so many megabytes, a power of two. */
const madeText = (megabytes: number): object => ({
  $reduce: {
    input: { $range: [0, 14 + Math.log2(megabytes)] },
    initialValue: text(64),
    in: { $concat: ["$$value", "$$value"] },
  },
});
const copies = (count: number): object[] => [
  { $set: { at: { $range: [0, count] } } },
  { $unwind: "$at" },
];
const SET_ONE = { $set: { one: 1 } };

const LOADS: readonly Load[] = [
  {
    name: "memory-gets",
    description: "60 gets of a document of 10 MB at once",
    run: async (server) => {
      const length = server.size({ full: 12, least: 8 });
      const clients = await Promise.all(Array.from({ length }, () => server.client()));
      await clients[0]!.collection("large").insert({ _id: "a", text: text(10 * MIB) });
      const gets = clients.flatMap((client) =>
        Array.from({ length: 5 }, () => client.collection("large").get("a")),
      );
      await server.all(gets);
    },
  },
  {
    name: "memory-batches",
    description: "four batches of 30 MB one after the other, then two at once",
    run: async (server) => {
      const client = await server.client();
      const batch = (at: number): Promise<unknown> =>
        client.kv.batch(
          Array.from({ length: 30 }, (_, key) => {
            return { type: "put", key: `${at}-${key}`, value: text(MIB) } as const;
          }),
        );
      for (let at = 0; at < server.size({ full: 4, least: 1 }); at++) await server.all([batch(at)]);
      await server.all([4, 5].map((at) => batch(at)));
    },
  },
  {
    name: "memory-transactions",
    description: "eight open transactions that have written 55 MB each, then a commit of 50 MB",
    run: async (server) => {
      const client = await server.client();
      const transactions = await Promise.all(
        Array.from({ length: server.size({ full: 8, least: 6 }) }, () =>
          client.begin({ timeoutMs: LOAD_MS }),
        ),
      );
      const open: typeof transactions = [];
      for (const [at, transaction] of transactions.entries()) {
        let written = 0;
        while (
          written < 55 &&
          (await server.all([transaction.put(`${at}-${written}`, text(MIB))]))
        ) {
          written++;
        }
        if (written === 55) open.push(transaction);
        else await transaction.rollback();
      }
      for (const transaction of open) await server.all([transaction.commit()]);
      await client.transaction(
        async (transaction) => {
          for (let at = 0; at < 50; at++) await transaction.put(`fits-${at}`, text(MIB));
        },
        { timeoutMs: LOAD_MS },
      );
    },
  },
  {
    name: "memory-frames",
    description: "eight clients that send 60 MB of a frame and stop",
    run: async (server) => {
      const halves = await Promise.all(
        Array.from({ length: 8 }, () => sendHalfFrame(server.port, 64 * MIB, 60 * MIB)),
      );
      for (const { socket } of halves) server.holds(socket);
      const sent = Promise.all(halves.map((half) => half.sent));
      await Promise.race([sent, wait(HOLD_MS)]); // one that is not read does not end
      await wait(server.size({ full: 3 * HOLD_MS, least: 0 }));
    },
  },
  {
    name: "memory-import",
    description: "twelve documents of 15 MB, up to eight at a time",
    run: async (server) => {
      const client = await server.client();
      const insert = (at: number): Promise<unknown> =>
        client.collection("imported").insertMany([{ _id: `${at}`, text: text(15 * MIB) }]);
      await server.all([insert(0)]);
      const count = server.size({ full: 12, least: 5 });
      const rest = Array.from({ length: count - 1 }, (_, at) => at + 1);
      await server.all(rest.slice(0, 8).map((at) => insert(at)));
      await server.all(rest.slice(8).map((at) => insert(at)));
    },
  },
  {
    name: "memory-watched",
    isLight: true,
    description:
      "batches of 30 MB, and documents of 15 MB that are changed and deleted, while four clients watch",
    run: async (server) => {
      const client = await server.client();
      const large = client.collection("watched");
      const readers = await Promise.all(Array.from({ length: 4 }, () => server.client()));
      const feeds = readers.map((reader) => reader.collection("watched").watch());
      for (const feed of feeds) await feed.token();
      const reading = feeds.map(async (feed) => {
        for await (const { changes } of feed) if (changes[0]?.type === "delete") return;
      });
      const length = server.size({ full: 30, least: 2 });
      const puts = Array.from(
        { length },
        (_, key) => ({ type: "put", key, value: text(MIB) }) as const,
      );
      for (let round = 0; round < 2; round++) await server.all([client.kv.batch(puts)]);
      const ids = Array.from({ length: server.size({ full: 4, least: 1 }) }, (_, at) => `${at}`);
      await server.all(ids.map((_id) => large.insert({ _id, text: text((length / 2) * MIB) })));
      await server.all(ids.map((_id) => large.updateOne({ _id }, SET_ONE)));
      await large.deleteMany({});
      // On a slow machine the log may be cut before a reader has it all.
      for (const read of await Promise.allSettled(reading)) {
        if (read.status === "rejected" && !isKvsError(read.reason, "HISTORY_LOST", ...REFUSALS))
          throw read.reason;
      }
      await client.setChangeRetention({ mode: "off" }); // for the loads that share this server
    },
  },
  {
    name: "memory-sort-many",
    description: "a sort of 700,000 documents of 120 bytes",
    run: (server) =>
      sortDocuments(server, {
        count: server.size({ full: 700_000, least: 40_000 }),
        atOnce: 2000,
        // An empty object is one byte, and some fifty when it is decoded.
        content: server.size({ full: 0, least: 1 }) === 0 ? text(90) : emptyObjects(120),
      }),
  },
  {
    name: "memory-sort-long",
    isLight: true,
    description: "a sort of eleven documents of 8 MB, each a list of empty objects",
    run: (server) =>
      sortDocuments(server, {
        count: server.size({ full: 11, least: 3 }),
        atOnce: 1,
        content: emptyObjects(server.size({ full: 8, least: 2 }) * MIB),
      }),
  },
  {
    name: "memory-decoded",
    description:
      "filters, sorts and projections that look into lists of up to 8 million empty objects",
    run: async (server) => {
      const client = await server.client();
      for (const [count, length] of [
        [1, server.size({ full: 8, least: 5 }) * MIB],
        [server.size({ full: 8, least: 0 }), MIB],
      ] as const) {
        const lists = client.collection(`lists-${count}`);
        const list = emptyObjects(length);
        for (let at = 0; at < count; at++)
          await lists.insert({ list, within: { list: list.slice(0, MIB) } });
        await server.all([
          lists.count({ "list.a": 1 }),
          lists.count({ list: { $size: length } }),
          lists.find({ sort: { list: 1 }, projection: { _id: 1 } }).toArray(),
          lists.find({ sort: { within: 1 }, projection: { _id: 1 } }).toArray(),
          lists.findOne({}, { projection: { "list.a": 1 } }),
        ]);
      }
      const longest = client.collection("lists-1");
      await server.all(
        Array.from({ length: server.size({ full: 50, least: 2 }) }, () =>
          longest.count({ absent: 1 }),
        ),
      );
    },
  },
  {
    name: "memory-members",
    isLight: true,
    description: "a document with 1.2 million members, and a filter with as many",
    run: async (server) => {
      const wide = (await server.client()).collection("wide");
      const members = Object.fromEntries(
        Array.from({ length: 1_200_000 }, (_, at) => [`m${at}`, at]),
      );
      await wide.insert(members);
      if ((await wide.count({ m7: 7 })) !== 1) server.violation("the document is not found");
      const refusal = await wide.count(members).catch((error: unknown) => error);
      if (!isKvsError(refusal, "QUERY_TOO_LARGE")) server.violation("the filter is not refused");
    },
  },
  {
    name: "memory-nested",
    isLight: true,
    description: "filters that are nested as deep as may be, and deeper",
    run: async (server) => {
      const things = (await server.client()).collection("things");
      await things.insert({ n: 1 });
      if ((await things.count(nested(100))) !== 1) server.violation("the document is not found");
      const refusal = await things.count(nested(101)).catch((error: unknown) => error);
      if (!isKvsError(refusal, "QUERY_TOO_DEEP")) server.violation("the filter is not refused");
    },
  },
  {
    name: "memory-updates",
    isLight: true,
    description: "updates at once that look into eight lists of a million empty objects",
    run: async (server) => {
      const lists = (await server.client()).collection("updated");
      const list = emptyObjects(server.size({ full: MIB, least: MIB / 4 }));
      const ids: string[] = [];
      while (ids.length < server.size({ full: 8, least: 2 }))
        ids.push(await lists.insert({ list }));
      for (const change of [{ $max: { list: [1] } }, [{ $set: { n: { $size: "$list" } } }]]) {
        await server.all(ids.map((_id) => lists.updateOne({ _id }, change)));
      }
    },
  },
  {
    name: "memory-rewrites",
    isLight: true,
    description:
      "30 documents of 15 MB are changed at once, some several times, and deleted, then eight of 1 MB without a pause",
    run: async (server) => {
      const large = (await server.client()).collection("rewritten");
      const content = text(server.size({ full: 15, least: 1 }) * MIB);
      const ids: string[] = [];
      while (ids.length < server.size({ full: 30, least: 2 }))
        ids.push(await large.insert({ content }));
      await server.all(ids.map((_id) => large.updateOne({ _id }, SET_ONE)));
      const again = ids
        .slice(0, 3)
        .flatMap((_id) => Array.from({ length: server.size({ full: 8, least: 2 }) }, () => _id));
      await server.all(again.map((_id) => large.updateOne({ _id }, { $inc: { count: 1 } })));
      await server.all(ids.map((_id) => large.delete(_id)));
      const countUp = async (): Promise<void> => {
        const _id = await large.insert({ content: text(MIB) });
        for (let left = server.size({ full: 150, least: 1 }); left > 0; left--)
          await large.updateOne({ _id }, { $inc: { count: 1 } });
      };
      await server.all(Array.from({ length: 8 }, countUp));
    },
  },
  {
    name: "memory-pipelines",
    isLight: true,
    description: "pipelines that sort 300 MB, collect 800 MB in a group, and copy 8 MB 200 times",
    run: async (server) => {
      const one = (await server.client()).collection("one");
      await one.insert({});
      const run = (...stages: object[]): Promise<boolean> =>
        server.all([one.aggregate([...stages, { $count: "n" }]).toArray()]);
      const megabytes = server.size({ full: 300, least: 10 });
      await run(...copies(megabytes), { $set: { text: madeText(1) } }, { $sort: { at: -1 } });
      await run(...copies(100), { $group: { _id: 1, texts: { $push: madeText(8) } } });
      const length = server.size({ full: 200, least: 3 });
      await run({ $set: { text: madeText(8) } }, ...Array.from({ length }, () => SET_ONE));
    },
  },
  {
    name: "memory-computed",
    description: "60 pipelines, projections and updates at once that each compute 8 MB",
    run: async (server) => {
      const client = await server.client();
      const length = server.size({ full: 60, least: 40 });
      const objects = { $map: { input: { $range: [0, 100_000] }, in: { at: "$$this" } } };
      for (const made of [madeText(8), objects].slice(0, server.size({ full: 2, least: 1 }))) {
        const small = client.collection(made === objects ? "objects" : "texts");
        const ids = await small.insertMany(Array.from({ length }, () => ({})));
        const stages = [{ $set: { made } }, SET_ONE];
        const some = ids.slice(0, server.size({ full: length, least: 3 }));
        await server.all(ids.map((_id) => small.findOne({ _id }, { projection: { made } })));
        await server.all(
          some.map((_id) => small.aggregate([{ $match: { _id } }, ...stages]).toArray()),
        );
        await server.all(some.map((_id) => small.updateOne({ _id }, stages)));
      }
    },
  },
  {
    name: "abandoned",
    isLight: true,
    description: "four long finds whose client gives up",
    run: abandonFinds,
  },
  {
    name: "silence",
    isLight: true,
    description: "1,000 connections that never speak",
    run: async (server) => {
      const sockets = Array.from({ length: 1000 }, () => connectSocket(server.port, "127.0.0.1"));
      for (const socket of sockets) {
        socket.on("error", () => undefined);
        socket.resume(); // so that its end is seen
        server.holds(socket);
      }
      const countOpen = (): number => sockets.filter((socket) => !socket.closed).length;
      const seconds = server.size({ full: 15, least: 120 }); // the test's machine may be busy
      for (let waited = 0; waited < seconds && countOpen() > 0; waited++) await wait(1000);
      if (countOpen() > 0)
        server.violation(`${countOpen()} connections are open after ${seconds} s`);
    },
  },
];

/** Inserts documents in another order than that of their ranks, and reads the ranks back sorted. */
async function sortDocuments(
  server: LoadedServer,
  {
    count,
    atOnce,
    content,
  }: { readonly count: number; readonly atOnce: number; readonly content: unknown },
): Promise<void> {
  const ranked = (await server.client()).collection<{ rank: number; content: unknown }>("ranked");
  for (let from = 0; from < count; from += atOnce) {
    const rankOf = (at: number): number => ((from + at) * RANK_STEP) % count;
    await ranked.insertMany(
      Array.from({ length: atOnce }, (_, at) => ({ rank: rankOf(at), content })),
    );
  }
  let inOrder = 0;
  // The server sorts whole documents; the projection spares this process their decoding.
  for await (const { rank } of ranked.find({ sort: { rank: 1 }, projection: { rank: 1 } })) {
    if (rank === inOrder) inOrder++;
  }
  if (inOrder !== count) server.violation(`${inOrder} of ${count} documents come in order`);
}

/** Gives up finds that the server is at work on, and leaves; the server has to come to rest. */
async function abandonFinds(server: LoadedServer): Promise<void> {
  const documents = Array.from({ length: 5000 }, () => ({ name: text(1000) }));
  await (await server.client()).collection("named").insertMany(documents);
  const patterns = Array.from({ length: 30 }, (_, at) => new RegExp(`\\b(?:x?){${90 + at}}x*[^x]`));
  const client = await server.client({ timeoutMs: GIVE_UP_MS });
  const find = (): Promise<unknown> =>
    client
      .collection("named")
      .find({ filter: { name: { $in: patterns } } })
      .toArray()
      .catch((error: unknown) => error);
  for (const end of await Promise.all([find(), find(), find(), find()])) {
    if (!isKvsError(end, "DEADLINE_EXCEEDED"))
      server.violation(`a find ends early: ${String(end)}`);
  }
  await client.close();

  const goneS = activityOf(server.pid).seconds;
  for (let asleep = 0; asleep < 5; await wait(LOOK_MS)) {
    const { seconds, isAsleep } = activityOf(server.pid);
    asleep = isAsleep ? asleep + 1 : 0;
    if (seconds - goneS <= AFTER_GONE_S) continue;
    server.violation(`the server is still at work, ${AFTER_GONE_S} s after the client has gone`);
    return;
  }
}

/**
 * The processor time of a process, and whether its main thread waits for events. Neither depends on how busy the machine
 * is: a thread that waits for a processor is not asleep.
 */
function activityOf(pid: number): { readonly seconds: number; readonly isAsleep: boolean } {
  const { processorMs, state } = readProcessStat(pid);
  return { seconds: processorMs / 1000, isAsleep: state === "S" };
}

/**
 * Legal requests that together need more memory than a server has. It has to live on, to answer them or refuse them
 * with a code that says so, and to serve others meanwhile. Each load has a scenario; a round is one server.
 */
export function memoryScenarios(size: LoadSize): Scenario[] {
  const light = LOADS.filter(({ isLight }) => isLight === true);
  const loads =
    size === "full" ? LOADS : [...LOADS.filter((load) => !light.includes(load)), inTurn(light)];
  return loads.map((load) => scenarioOf(load, size));
}

export function scenarioOf(load: Load, size: LoadSize): Scenario {
  return {
    name: load.name,
    description: `${load.description}; ${ROUND_TEXT}`,
    rounds: 2,
    isOnlyByName: load.limitMs !== undefined,
    run: async (context) => {
      const tally = emptyTally();
      while (context.wantsMore(tally.rounds)) {
        await loadServer(context, { flags: [], limitMs: LOAD_MS, ...load }, size, tally);
        tally.rounds++;
      }
      return tally satisfies ScenarioResult;
    },
  };
}

export function inTurn(loads: readonly Load[]): Load {
  return {
    name: loads.map(({ name }) => name).join(", "),
    description: "one after the other",
    run: async (server) => {
      for (const load of loads) await load.run(server);
    },
  };
}

async function loadServer(
  context: ScenarioContext,
  load: Load & Required<Pick<Load, "flags" | "limitMs">>,
  size: LoadSize,
  tally: Tally,
): Promise<void> {
  const confined = await ConfinedServer.start(context, {
    folder: `data-${tally.rounds}`,
    size,
    flags: load.flags,
    hasNetworkThread: hasNetworkThreadIn(tally.rounds),
  });
  const { process: server, ended } = confined;
  const others = new SmallGets(server.url, PATIENCE);
  const clients: ConnectedDatabase[] = [];
  const sockets: Socket[] = [];
  const unexpected = new Set<string>();
  const loaded: LoadedServer = {
    port: server.port,
    gatewayPort: server.mongodbPort,
    pid: server.pid,
    size: (numbers) => numbers[size],
    client: async (options) => {
      const client = await connect(server.url, { ...PATIENCE, ...options });
      clients.push(client);
      return client;
    },
    holds: (socket) => void sockets.push(socket),
    all: async (requests) => {
      const outcomes = requests.map((request) =>
        request.then(
          () => {
            tally.acknowledged++;
            return true;
          },
          (error: unknown) => {
            if (isKvsError(error)) note(tally, error.code);
            if (!isKvsError(error, ...REFUSALS)) unexpected.add(String(error));
            return false;
          },
        ),
      );
      return (await Promise.all(outcomes)).every(Boolean);
    },
    violation: (message) => void tally.violations.push(message),
  };
  const running = others.begun
    .then(() => load.run(loaded))
    .catch((error: unknown) => void unexpected.add(String(error)));
  const limit = wait(load.limitMs, "late", { ref: false });
  if ((await Promise.race([running, ended, limit])) === "late") {
    tally.violations.push(`the load takes more than ${load.limitMs} ms`);
  }
  const violation = await confined.violation();
  if (violation !== undefined) tally.violations.push(violation);
  if (!confined.hasEnded)
    tally.violations.push(...[...unexpected].map((error) => `a request failed: ${error}`));
  const { longestMs, count, failures } = await others.stop();
  for (const socket of sockets) socket.destroy();
  tally.violations.push(...failures.slice(0, 3).map((failure) => `a small get: ${failure}`));
  if (size === "full" && longestMs > OTHERS_WAIT_MS) {
    tally.violations.push(`a small get took ${Math.round(longestMs)} ms`);
  }
  noteHighest(tally, "peak of the process in MB", confined.peakMb);
  note(tally, "small gets of others", count);
  noteHighest(tally, "longest of these in ms", Math.round(longestMs));
  const closed = Promise.allSettled(clients.map((client) => client.close()));
  // Without their server, clients close only at the deadline of their last request.
  if (!confined.hasEnded) await Promise.all([closed, server.stop("SIGKILL")]);
}
