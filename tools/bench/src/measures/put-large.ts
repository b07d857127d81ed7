import { rmSync } from "node:fs";
import { join } from "node:path";
import { MemoryGroup, Sandbox } from "@kvs/chaos-tool/loads";
import { EngineProcess, launchFor } from "../engine/engine-process.ts";
import { type Shape } from "../engine/engine-tasks.ts";
import { type Contender, type Measure, type Prepared, type RunContext } from "../suite.ts";
import { largeShapeOf } from "./large-store.ts";

const CALLERS = 64;
const PUTS = 10_000;
const KEY_BYTES = 16;
/** The data are so many times the memory. */
const DATA_FACTOR = 10;
/** Of 190 MB, Node.js takes half; the system needs the rest for the pages that it reads and writes. */
const CACHE_BYTES: number = 32 << 20;

/**
 * Durable puts of random keys into a store of 2 GB. Each side is a process in a control group with a tenth of that as
 * memory: for the process, its cache, and what the system keeps of its files.
 */
export function putLarge(): Measure {
  return {
    id: "embedded.put-large.64",
    unit: "1/s",
    ...confined("kvs", (engine) => engine.call("open", { memoryBytes: CACHE_BYTES })),
    peers: [{ name: "lmdb", ...confined("lmdb", (engine) => engine.call("openLmdb", undefined)) }],
  };
}

function confined(name: string, open: (engine: EngineProcess) => Promise<unknown>): Contender {
  let engine: EngineProcess;
  const prepare = async (context: RunContext, sandbox: Sandbox): Promise<Prepared> => {
    const shape = largeShapeOf(context);
    // A tenth of a quick run's data would hold no process.
    const command = context.isQuick ? [] : MemoryGroup.create(sandbox, memoryFor(shape))?.command;
    if (command === undefined) {
      return {
        type: "unavailable",
        reason: "no memory cgroup can be made: that takes root on Linux",
      };
    }
    const folder = join(context.folder, `confined-${name}`);
    sandbox.later(() => rmSync(folder, { recursive: true, force: true }));
    // In the group as well: the system charges a file's pages to whoever has brought them in.
    const fill = async (filling: EngineProcess): Promise<void> => {
      await open(filling);
      await filling.call("fill", shape);
      await filling.call("close", undefined);
    };
    const launch = { ...(await launchFor(context)), prefix: command };
    await EngineProcess.use(folder, fill, launch);
    engine = EngineProcess.start(folder, launch);
    const dispose = async (): Promise<void> => {
      await engine.kill();
      sandbox.clean();
    };
    await open(engine).catch(async (error: unknown) => {
      await dispose();
      throw error;
    });
    return { type: "ready", dispose };
  };
  return {
    prepare: (context) => prepare(context, Sandbox.create()),
    run: (context) => {
      const puts = context.operations(PUTS);
      return engine.call("putCount", { ...largeShapeOf(context), callers: CALLERS, puts });
    },
  };
}

function memoryFor({ keys, valueBytes }: Shape): number {
  return Math.floor((keys * (KEY_BYTES + valueBytes)) / DATA_FACTOR);
}
