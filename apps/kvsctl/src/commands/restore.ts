import { existsSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { type RestoredBackup, type RestoredStoreOptions, restoreBackup } from "@kvs/archive";
import { isoOf } from "@kvs/codec/internal";
import { createNodeEnvironment } from "@kvs/node";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import type { Moment } from "../time-argument.ts";
import { type Progress, type TargetFlags, withTarget } from "./backups.ts";

/** The page cache of a restore, which may run beside a server: 64 MB on a machine of 512 MB. */
const CACHE = { share: 1 / 8, bytesMax: 1 << 30 } as const;

export interface RestoreFlags extends TargetFlags {
  readonly dataDir: string;
  readonly at?: Moment;
  readonly timeline?: number;
  readonly collection?: string;
  readonly into?: string;
  readonly database?: string;
  readonly scratchDir?: string;
}

/** Makes a data directory with the contents of a moment. After an interruption, the same command resumes. */
export function restoreFolder({ output }: Invocation, flags: RestoreFlags): Promise<void> {
  const { at, timeline, dataDir } = flags;
  const path = callersPath(dataDir);
  return withTarget(output, flags, async (source, progress) => {
    if (at?.isRelative === true && "timeMs" in at.at) {
      // By now, "10m ago" may lie after the accident.
      if (existsSync(join(path, "restore.partial"))) {
        const what = `${dataDir} contains an interrupted restore, but "${at.typed}" now refers to a later time`;
        throw new CommandFailure(`${what}; set --at to the time that the first attempt printed`);
      }
      if (!output.isJson) progress.note(`restoring to ${isoOf(at.at.timeMs)}`);
    }
    const options = {
      ...source,
      path,
      at: at?.at,
      timeline,
      store: restoringStore(),
      onProgress: progress.ofRestore,
    };
    const restored = await advisingOnInterrupt(
      progress,
      () => resumeAdvice(flags, dataDir),
      () => restoreBackup(createNodeEnvironment(), options),
    );
    noteDoubts(progress, restored);
    if (output.isJson) return output.value(restored);
    await output.say(`restored all data into the directory ${dataDir}, ${asOf(restored)}`);
    if (restored.isEncrypted)
      await output.say("the data is encrypted; you need its master key to open it");
  });
}

export function resumeAdvice(
  { at }: RestoreFlags,
  folder: string,
  unpacked?: RestoredBackup,
): string {
  // Words such as "10m ago", and the newest commit, mean a later moment by the time of the repeat.
  const time = at?.isRelative === true && "timeMs" in at.at ? isoOf(at.at.timeMs) : undefined;
  const fixed = at === undefined ? unpacked?.version : time;
  const moment = fixed === undefined ? "" : ` with --at ${fixed}`;
  return `run the command again${moment} to resume, or remove ${folder}`;
}

/** The log changes pages all over the indexes, and a small cache would read and write each of them again and again. */
export function restoringStore(): RestoredStoreOptions {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity) * CACHE.share;
  return { memoryBytes: Math.min(CACHE.bytesMax, Math.floor(memoryBytes / 4096) * 4096) };
}

/** Ctrl-C ends the process as it always does. All that a restore has on the disk survives that, as it survives a crash. */
export async function advisingOnInterrupt<T>(
  progress: Progress,
  advice: () => string,
  body: () => Promise<T>,
): Promise<T> {
  const onInterrupt = (): void => {
    progress.note(`kvsctl: the restore was interrupted; ${advice()}`);
    process.kill(process.pid, "SIGINT");
  };
  process.once("SIGINT", onInterrupt);
  return body().finally(() => process.off("SIGINT", onInterrupt));
}

export function asOf({ timeMs, version }: RestoredBackup): string {
  return `as of ${isoOf(timeMs)} (version ${version})`;
}

export function noteDoubts(progress: Progress, { problems }: RestoredBackup): void {
  progress.clear();
  for (const { message } of problems)
    progress.note(`kvsctl: ${message}; this restore was not affected`);
}
