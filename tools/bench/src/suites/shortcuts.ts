import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { MemoryDisk, type ShortcutName, shortcutNames } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { open } from "@kvs/query";
import { Store } from "@kvs/txn";
import { BEST_CASES, type BestCase, type Work } from "../best-cases.ts";
import { cpuMicrosOf } from "../cpu.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { shortcutsOff } from "../shortcuts-off.ts";
import { type Contender, type Measure, type RunContext, type Suite } from "../suite.ts";

/** Many short pairs, so that both sides of a pair meet the same load from other programs. */
const PAIRS = 101;
/** As for a database on disk. With the short log of `:memory:`, checkpoints would weigh too much. */
const OPTIONS = { memoryBytes: 256 << 20, checkpointLogBytes: 256 << 20, segmentBytes: 4 << 20 };

/** What each shortcut saves in its best case. A ratio of `r` means that it saves `1 - 1 / r` of the processor time. */
export const shortcutsSuite: Suite = {
  name: "shortcuts",
  description: "the processor time of each fast path in its best case, beside that without it",
  measures: shortcutNames().map((name) => measureOf(name)),
};

/** A best case that is ready for its calls. */
interface Subject {
  readonly work: Work;
  /** The processor time so far of the process that has the data. */
  cpuMicros(): number | Promise<number>;
  close(): Promise<void>;
}

function measureOf(name: keyof typeof BEST_CASES): Measure {
  const bestCase = BEST_CASES[name];
  return {
    id: `shortcuts.${name}`,
    unit: "µs",
    better: "less",
    samples: bestCase.pairs ?? PAIRS,
    ...contenderOf(bestCase, []),
    peers: [{ name: "off", ...contenderOf(bestCase, [name]) }],
  };
}

function contenderOf(bestCase: BestCase, off: readonly ShortcutName[]): Contender {
  const { callers = 1, calls, pairs = PAIRS } = bestCase;
  let subject: Subject;
  let index = 0;
  const call = async (count: number): Promise<void> => {
    const end = index + count;
    const caller = async (): Promise<void> => {
      while (index < end) await subject.work(index++);
    };
    await Promise.all(Array.from({ length: callers }, caller));
  };
  return {
    async prepare(context) {
      subject = await openSubject(bestCase, off, context);
      // The usual warm-up is a part of one sample, which is too short here to have the code compiled.
      if (!context.isQuick) await call(Math.ceil(pairs / 2) * calls);
      return { type: "ready", dispose: () => subject.close() };
    },
    async run(context) {
      const count = context.operations(calls);
      const beforeMicros = await subject.cpuMicros();
      await call(count);
      // The system may not have counted a very short sample yet, and a ratio needs positive figures.
      return { value: Math.max(1, (await subject.cpuMicros()) - beforeMicros) / count };
    },
  };
}

async function openSubject(
  bestCase: BestCase,
  off: readonly ShortcutName[],
  context: RunContext,
): Promise<Subject> {
  const sized = (full: number): number => context.operations(full);
  const names = [...shortcutsOff(), ...off];
  switch (bestCase.place) {
    case "store":
    case "replicated store": {
      const environment = {
        ...createNodeEnvironment(),
        disk: new MemoryDisk(),
        shortcutsOff: names,
      };
      const isReplicated = bestCase.place === "replicated store";
      const store = await Store.open(environment, { ...OPTIONS, path: "store", isReplicated });
      return {
        work: await bestCase.prepare(store, sized, environment),
        cpuMicros: cpuMicrosOf,
        close: () => store.close(),
      };
    }
    case "server": {
      const { subjects } = context;
      const served = await subjects.open(
        off.length === 0 ? serve : () => serve(context, names),
        context,
      );
      const cpuMicros = async (): Promise<number> => (await served.server.read()).cpuMicros;
      return {
        work: await bestCase.prepare(served.db, sized),
        cpuMicros,
        close: () => subjects.release(served),
      };
    }
    case "embedded":
    case undefined:
      break;
  }
  const db = await open(":memory:", { ...OPTIONS, shortcutsOff: names });
  return {
    work: await bestCase.prepare(db, sized),
    cpuMicros: cpuMicrosOf,
    close: () => db.close(),
  };
}

interface Served {
  readonly server: KvsServer;
  readonly db: ConnectedDatabase;
  close(): Promise<void>;
}

async function serve(
  { folder }: RunContext,
  off: readonly string[] = shortcutsOff(),
): Promise<Served> {
  const server = await KvsServer.start(
    mkdtempSync(join(folder, "shortcuts-")),
    "--shortcuts-off",
    off.join(),
  );
  const db = await connect(server.url("default"));
  return { server, db, close: () => db.close().then(() => server.stop()) };
}
