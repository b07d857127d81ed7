import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { type Collection, type Database, type FindQuery } from "@kvs/protocol";
import { cpuMicrosOf } from "../cpu.ts";
import { runCallers } from "../load.ts";
import { takeover } from "../measures/takeover.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { percentileOf } from "../statistics.ts";
import { type Contender, type Measure, type Suite } from "../suite.ts";

const CALLERS = 64;
const WRITES = 40_000;
const SUBSCRIBERS = 1000;
const QUICK_SUBSCRIBERS = 20;
const CONNECTIONS = 10;
/** Five pairs cannot tell a difference of 10 %. */
const CLOSE_PAIRS = 11;
const LAG_WRITES = 200;
/** Between two writes, for all subscribers to ask again. */
const LAG_PAUSE_MS = 50;
const TOP_TEN = { sort: { score: -1 }, limit: 10 } as const;

interface Player {
  readonly team: string;
  readonly score: number;
  readonly note: string;
}

export const liveSuite: Suite = {
  name: "live",
  description: "the cost and the lag of live queries; the takeover of a shared folder",
  measures: [
    {
      id: "live.put.64",
      unit: "1/s",
      samples: CLOSE_PAIRS,
      ...inserts(true),
      peers: [{ name: "plain", ...inserts(false) }],
    },
    lag(),
    takeover(),
  ],
};

/** The documents go into the collection of the queries, so each has to be found to match none of them. */
function inserts(isFollowed: boolean): Contender {
  let site: Site;
  return {
    prepare: async ({ folder, isQuick }) => {
      site = await Site.open(join(folder, isFollowed ? "live-followed" : "live-plain"));
      if (isFollowed)
        await site.subscribe(isQuick, (at) => ({ filter: { team: `followed-${at}` }, ...TOP_TEN }));
      return { type: "ready", dispose: () => site.close() };
    },
    run: (context) => {
      const insert = (at: number): Promise<unknown> => site.players.insertOne(playerOf(at));
      return runCallers(CALLERS, context.operations(WRITES), insert, site.server.pid);
    },
  };
}

/** Each write brings a new player to the top of the list. */
function lag(): Measure {
  let site: Site;
  let [score, subscribers] = [0, 0];
  let heard = (): void => undefined;
  return {
    id: "live.lag-p99-ms",
    unit: "ms",
    better: "less",
    prepare: async ({ folder, isQuick }) => {
      site = await Site.open(join(folder, "live-lag"));
      await site.players.insertMany(Array.from({ length: 100 }, () => playerOf(score++)));
      subscribers = await site.subscribe(
        isQuick,
        () => TOP_TEN,
        () => heard(),
      );
      return { type: "ready", dispose: () => site.close() };
    },
    run: async (context) => {
      const lagsMs: number[] = [];
      const cpuBefore = cpuMicrosOf(site.server.pid);
      for (let left = context.operations(LAG_WRITES); left > 0; left--) {
        const heardMs: number[] = [];
        const all = Promise.withResolvers<void>();
        heard = () => {
          if (heardMs.push(performance.now()) === subscribers) all.resolve();
        };
        await site.players.insertOne(playerOf(score++));
        const answeredMs = performance.now();
        await Promise.race([all.promise, site.failed]);
        lagsMs.push(...heardMs.map((atMs) => Math.max(0, atMs - answeredMs)));
        await sleep(LAG_PAUSE_MS);
      }
      const cpuMicrosPerOp = (cpuMicrosOf(site.server.pid) - cpuBefore) / lagsMs.length;
      return { value: percentileOf(lagsMs, 99), p50: percentileOf(lagsMs, 50), cpuMicrosPerOp };
    },
  };
}

function playerOf(score: number): Player {
  return { team: `team-${score % 1000}`, score, note: "x".repeat(60) };
}

/** A server, a connection that writes, and others that subscribe. */
class Site {
  readonly server: KvsServer;
  readonly players: Collection<Player>;
  readonly #databases: Database[];
  readonly #failure = Promise.withResolvers<never>();

  private constructor(server: KvsServer, writer: Database) {
    this.server = server;
    this.players = writer.collection("players");
    this.#databases = [writer];
  }

  static async open(folder: string): Promise<Site> {
    const server = await KvsServer.start(folder);
    const writer = await connect(server.url("bench"), { timeoutMs: 120_000 });
    await writer.createCollection("players");
    return new Site(server, writer);
  }

  /** Rejects if a subscriber fails. */
  get failed(): Promise<never> {
    return this.#failure.promise;
  }

  /** @returns How many subscribers there are, once each has its first result. */
  async subscribe(
    isQuick: boolean,
    queryOf: (at: number) => FindQuery,
    onDifference?: () => void,
  ): Promise<number> {
    const count = isQuick ? QUICK_SUBSCRIBERS : SUBSCRIBERS;
    const url = this.server.url("bench");
    const readers = await Promise.all(
      Array.from({ length: CONNECTIONS }, () => connect(url, { timeoutMs: 120_000 })),
    );
    this.#databases.push(...readers);
    const begun = Array.from({ length: count }, async (_, at) => {
      const results = readers[at % CONNECTIONS]!.collection("players").find(queryOf(at)).live();
      await results.next();
      const follow = async (): Promise<void> => {
        while ((await results.next()).done !== true) onDifference?.();
      };
      follow().catch(this.#failure.reject);
    });
    await Promise.all(begun);
    return count;
  }

  async close(): Promise<void> {
    for (const database of this.#databases) await database.close();
    await this.server.stop();
  }
}
