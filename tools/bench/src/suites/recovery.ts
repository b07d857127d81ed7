import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { EngineProcess } from "../engine/engine-process.ts";
import { type PutResult } from "../engine/engine-tasks.ts";
import { dropPageCache, noteOnPageCache } from "../page-cache.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

const VALUE_BYTES = 100;
/** A log that no checkpoint cuts. */
const ENDLESS = { checkpointLogBytes: 2 ** 40, checkpointIntervalMs: 2 ** 31 - 1 };

/** What a crash costs: stores in processes of their own that are killed. */
export const recoverySuite: Suite = {
  name: "recovery",
  description: "the storage engine after kill -9: redo of a long log, opening; and a short program",
  measures: [replayLong(), replayWide(48), replayWide(512), open(), start()],
};

const REPLAY_LOG_QUICK_BYTES = 1e6;
const REPLAY_KEYS_QUICK = 400;
const REPLAY_CALLERS = 512;

/** A store that was killed after random puts without a checkpoint, and how it is opened. */
interface Replay {
  readonly id: string;
  readonly keys: number;
  readonly logBytes: number;
  /** The run fails if the images of all pages may be more than this share of the log. */
  readonly imagesShareMax: number;
  readonly options: { readonly memoryBytes?: number };
}

/** A gigabyte of log that consists of small records, over pages that fit into the cache. */
function replayLong(): Measure {
  const id = "recovery.replay-mb-per-s";
  return replay({ id, keys: 300_000, logBytes: 1e9, imagesShareMax: 0.1, options: {} });
}

/** As much log as lies between two checkpoints, over 130 MB of pages. A server of 512 MB has a cache of 48 MB. */
function replayWide(cacheMb: number): Measure {
  const id = `recovery.cache-${cacheMb}-mb-per-s`;
  const options = { memoryBytes: cacheMb << 20 };
  return replay({ id, keys: 1_000_000, logBytes: 270e6, imagesShareMax: 1, options });
}

/** The speed of `Store.open`. */
function replay(shape: Replay): Measure {
  let crashed: string;
  let log: PutResult;
  return {
    id: shape.id,
    unit: "MB/s",
    prepare: async (context) => {
      crashed = mkdtempSync(join(context.folder, "crashed-"));
      log = await makeCrashedStore(crashed, shape, context);
      const imagesShare = log.pageFileBytes / log.logBytes;
      if (imagesShare > shape.imagesShareMax && !context.isQuick) {
        throw new Error(`images may be ${imagesShare} of the log`);
      }
      return {
        type: "ready",
        note: `${noteOnPageCache(dropPageCache())}; ${Math.round(log.logBytes / 1e6)} MB of log`,
        dispose: () => rmSync(crashed, { recursive: true, force: true }),
      };
    },
    run: async ({ folder, isWarmUp }) => {
      if (isWarmUp) return { value: 0 }; // each sample is a new process: nothing stays warm
      const copy = mkdtempSync(join(folder, "replayed-"));
      cpSync(crashed, copy, { recursive: true });
      dropPageCache();
      try {
        const { elapsedMs, cpuMicros } = await EngineProcess.use(copy, (engine) =>
          engine.call("open", shape.options),
        );
        return {
          value: log.logBytes / 1e6 / (elapsedMs / 1000),
          cpuMicrosPerOp: cpuMicros / log.puts,
        };
      } finally {
        rmSync(copy, { recursive: true, force: true });
      }
    },
  };
}

/** A store whose process was killed when its log had this length. */
function makeCrashedStore(
  folder: string,
  shape: Replay,
  { isQuick }: RunContext,
): Promise<PutResult> {
  const keys = isQuick ? REPLAY_KEYS_QUICK : shape.keys;
  const logBytes = isQuick ? REPLAY_LOG_QUICK_BYTES : shape.logBytes;
  return EngineProcess.use(folder, async (engine) => {
    await engine.call("open", ENDLESS);
    await engine.call("fill", { keys, valueBytes: VALUE_BYTES });
    await engine.call("checkpoint", undefined);
    return engine.call("put", { keys, valueBytes: VALUE_BYTES, callers: REPLAY_CALLERS, logBytes });
  });
}

const OPEN_KEYS = 1_000_000;
const OPEN_KEYS_QUICK = 2000;
const OPEN_CALLERS = 64;
/** After which a checkpoint begins by default. */
const CHECKPOINT_LOG_BYTES = 256 << 20;
const CHECKPOINT_LOG_QUICK_BYTES = 1 << 20;

/**
 * `Store.open` after a kill at the worst moment of normal work: a checkpoint is under way, and the
 * log at its longest. The process that measured goes on writing until it is killed for the next.
 */
function open(): Measure {
  let folder: string;
  return {
    id: "recovery.open-ms",
    unit: "ms",
    better: "less",
    prepare: async (context) => {
      folder = mkdtempSync(join(context.folder, "killed-"));
      await EngineProcess.use(folder, async (engine) => {
        await engine.call("open", openOptions(context));
        await engine.call("fill", openShape(context));
        await loadToDeath(engine, context);
      });
      return {
        type: "ready",
        note: "page cache as the kill left it",
        dispose: () => rmSync(folder, { recursive: true, force: true }),
      };
    },
    run: (context) => {
      if (context.isWarmUp) return Promise.resolve({ value: 0 });
      return EngineProcess.use(folder, async (engine) => {
        const { elapsedMs } = await engine.call("open", openOptions(context));
        await loadToDeath(engine, context);
        return { value: elapsedMs };
      });
    },
  };
}

function openShape({ isQuick }: RunContext): { keys: number; valueBytes: number } {
  return { keys: isQuick ? OPEN_KEYS_QUICK : OPEN_KEYS, valueBytes: VALUE_BYTES };
}

/** The defaults; a quick run has less log. */
function openOptions({ isQuick }: RunContext): { checkpointLogBytes?: number } {
  return isQuick ? { checkpointLogBytes: CHECKPOINT_LOG_QUICK_BYTES } : {};
}

function loadToDeath(engine: EngineProcess, context: RunContext): Promise<void> {
  const dueBytes = context.isQuick ? CHECKPOINT_LOG_QUICK_BYTES : CHECKPOINT_LOG_BYTES;
  return engine.callToDeath("putUntilKilled", {
    ...openShape(context),
    callers: OPEN_CALLERS,
    dueBytes,
  });
}

/** Plain JavaScript, so that Node.js does not load its stripper of types. */
const SHORT_PROGRAM = `const { open } = await import(process.argv[1]);
  const db = await open(process.argv[2]);
  for (let number = 0; number < 10; number++) await db.collection("people").insert({ number });
  await db.close();
  const { user, system } = process.cpuUsage();
  process.stdout.write(String((user + system) / 1000));`;

/** The CPU time of a whole process that imports the package `kvsdb`, opens a new folder and stores ten documents. */
function start(): Measure {
  return {
    id: "recovery.start-cpu-ms",
    unit: "ms",
    better: "less",
    run: async ({ folder }) => {
      const entry = pathToFileURL(builtFile("index.js")).href;
      const data = mkdtempSync(join(folder, "started-"));
      const parameters = ["--input-type=module", "--eval", SHORT_PROGRAM, entry, data];
      const { stdout } = await promisify(execFile)(process.execPath, parameters);
      return { value: Number(stdout) };
    },
  };
}
