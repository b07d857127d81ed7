import { existsSync } from "node:fs";
import { join } from "node:path";
import { type RestoredBackup, restoreBackup } from "@kvs/archive";
import { createNodeEnvironment } from "@kvs/node";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import type { Moment } from "../time-argument.ts";
import { type Progress, type TargetFlags, isoOf, withTarget } from "./backups.ts";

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
        const what = `${dataDir} holds an interrupted restore, and "${at.typed}" is a later moment by now`;
        throw new CommandFailure(`${what}; give --at the time that the first attempt printed`);
      }
      if (!output.isJson) progress.note(`restoring to ${isoOf(at.at.timeMs)}`);
    }
    const options = { ...source, path, at: at?.at, timeline, onProgress: progress.ofRestore };
    const restored = await restoreBackup(createNodeEnvironment(), options);
    noteDoubts(progress, restored);
    if (output.isJson) return output.value(restored);
    await output.say(`${dataDir} holds the data ${asOf(restored)}`);
    if (restored.isEncrypted) await output.say("it is encrypted: it needs its master key");
  });
}

export function asOf({ timeMs, version }: RestoredBackup): string {
  return `as of the commit at ${isoOf(timeMs)} (version ${version})`;
}

export function noteDoubts(progress: Progress, { problems }: RestoredBackup): void {
  progress.clear();
  for (const { message } of problems)
    progress.note(`kvsctl: ${message}; this restore did not need it`);
}
