import { type ChildProcess, fork } from "node:child_process";
import { setTimeout as wait } from "node:timers/promises";
import { connect } from "@kvs/client";
import { type Database, migrationStatus } from "@kvs/protocol";
import { ServerProcess } from "@kvs/server-app/testing";
import { type Scenario, type ScenarioContext } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";

const MIGRATOR_MAIN = new URL("../migrator-main.ts", import.meta.url);
const PATIENCE_MS = 240_000;
const SIZES = {
  full: { documents: 1_000_000, processes: 8, ttlMs: 10_000 },
  short: { documents: 4000, processes: 3, ttlMs: 1000 },
} as const;

type Size = (typeof SIZES)[keyof typeof SIZES];

/** Processes migrate at once beside an application that updates the same documents, and the one that migrates is killed. */
export function migrationsScenario(size: keyof typeof SIZES): Scenario {
  return {
    name: "migrations",
    description:
      "kill -9 of the one among several processes that migrates; a round is one migration",
    rounds: 1,
    async run(context) {
      const tally = emptyTally();
      for (; tally.violations.length === 0 && context.wantsMore(tally.rounds); tally.rounds++)
        await runRound(context, SIZES[size], tally);
      return tally;
    },
  };
}

async function runRound(context: ScenarioContext, size: Size, tally: Tally): Promise<void> {
  const server = await ServerProcess.start({
    dataDir: context.sandbox.makeFolder(`migrations-${tally.rounds}`),
    flags: ["--network-thread", "on"],
  });
  const forget = context.sandbox.later(() => void server.stop("SIGKILL"));
  try {
    await using database = await connect(server.url, { timeoutMs: PATIENCE_MS });
    const orders = database.collection<object, number>("orders");
    for (let from = 0; from < size.documents; from += 1000)
      await orders.insertMany(
        Array.from({ length: 1000 }, (_, at) => ({ _id: from + at, hits: 0 })),
      );
    const migrators = new Migrators(context, size, server.url);
    let hits = 0;
    for (; migrators.endings.length < size.processes; hits++) {
      // Every second update comes close to the walk.
      const id =
        (migrators.reached + context.random.below(hits % 2 === 0 ? 2000 : size.documents)) %
        size.documents;
      await orders.update(id, { $inc: { hits: 1 } });
      await wait(10);
    }
    tally.acknowledged += hits;
    note(tally, "documents", size.documents);
    note(
      tally,
      "seconds of migration",
      Math.round((performance.now() - migrators.startedMs) / 1000),
    );
    tally.violations.push(...(await judge(database, size, hits, migrators.endings)));
  } finally {
    forget();
    await server.stop("SIGKILL");
  }
}

class Migrators {
  /** The exit code or the signal of each process that has ended. */
  readonly endings: unknown[] = [];
  /** The id that a walk has reported last. */
  reached = 0;
  startedMs = 0;

  constructor(
    { random, sandbox, progress }: ScenarioContext,
    { documents, processes, ttlMs }: Size,
    url: string,
  ) {
    const killAt = documents / 4 + random.below(documents / 4);
    const ready: ChildProcess[] = [];
    let victim: ChildProcess | undefined;
    for (let count = 0; count < processes; count++) {
      const child = fork(MIGRATOR_MAIN, [url, ttlMs, PATIENCE_MS].map(String), { execArgv: [] });
      const forget = sandbox.later(() => void child.kill("SIGKILL"));
      child.on("exit", (code, signal) => {
        forget();
        this.endings.push(code ?? signal);
        // The others would wait for ever for a process that has failed to start.
        if (ready.length < processes) arrive(child);
      });
      child.on("message", (message: "ready" | number) => {
        if (message === "ready") return arrive(child);
        if (child === victim) return;
        this.reached = message;
        if ((message + 1) % 100_000 === 0) progress(`${message + 1} documents migrated`);
        child.send("go on");
        if (victim !== undefined || message < killAt) return;
        victim = child;
        setTimeout(() => child.kill("SIGKILL"), random.below(50));
      });
    }
    const arrive = (child: ChildProcess): void => {
      if (ready.push(child) < processes) return;
      this.startedMs = performance.now();
      for (const each of ready) if (each.connected) each.send("start");
    };
  }
}

async function judge(
  database: Database,
  { documents, processes }: Size,
  hits: number,
  endings: readonly unknown[],
): Promise<string[]> {
  const orders = database.collection("orders");
  const { state, migrations } = await migrationStatus(database);
  const [sums] = await orders
    .aggregate([{ $group: { _id: null, hits: { $sum: "$hits" } } }])
    .toArray();
  const checks: [what: string, found: unknown, expected: unknown][] = [
    ["killed processes", endings.filter((ending) => ending === "SIGKILL").length, 1],
    ["processes that succeeded", endings.filter((ending) => ending === 0).length, processes - 1],
    ["state", state, "done"],
    ["runs of the transaction", await database.kv.get("runs"), 1],
    ["documents migrated once", await orders.count({ runs: 1 }), documents],
    ["documents in the record", migrations[0]?.documentCount, documents],
    ["updates of the application", sums!["hits"], hits],
    ["indexes", (await orders.indexes()).length, 2],
  ];
  return checks
    .filter(([, found, expected]) => found !== expected)
    .map(([what, found, expected]) => `${what}: ${String(found)}, not ${String(expected)}`);
}
