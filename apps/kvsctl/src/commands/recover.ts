import { formatSize } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { type RecoveryProgress, type RecoveryReport, Store } from "@kvs/txn";
import type { Invocation } from "../invocation.ts";
import { type OfflineFlags, encryptionOf } from "./encryption.ts";
import { stoppedDataToWrite } from "./stopped-data.ts";
import { inSeconds } from "../units.ts";

/** Page cache while a store is recovered: pages that the log names are brought in once in a while. */
const RECOVER_MEMORY_BYTES: number = 256 << 20;
/** Progress is told at most so often. */
const PROGRESS_MS = 1000;

/** Recovers a stopped server's data, makes a checkpoint, closes, and prints what there was to do. */
export async function recover(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  const { dataDir } = flags;
  const environment = createNodeEnvironment();
  const { store } = await stoppedDataToWrite(environment, flags);
  const report = await Store.recover(environment, {
    ...store,
    memoryBytes: RECOVER_MEMORY_BYTES,
    onProgress: progressReporter(invocation),
    ...encryptionOf(flags),
  });
  const { output } = invocation;
  if (output.isJson) await output.value(report);
  else for (const line of linesOf(report, dataDir)) await output.line(line);
}

function linesOf(report: RecoveryReport, shown: string): readonly string[] {
  const { wasClean, records, bytes, opsRedone, pages, undoneBatches, durationMs } = report;
  if (wasClean) return [`${shown} was closed cleanly; nothing to recover`];
  return [
    `recovered ${shown} in ${inSeconds(durationMs)}`,
    `log read: ${formatSize(bytes)}, ${records} records`,
    `pages brought up to date: ${pages}, with ${opsRedone} changes`,
    `uncommitted batches rolled back: ${undoneBatches}`,
  ];
}

/** A line on standard error now and then, for a person who waits. */
function progressReporter(invocation: Invocation): (progress: RecoveryProgress) => void {
  let toldMs = performance.now();
  return ({ phase, doneBytes, totalBytes }) => {
    if (!invocation.output.isTerminal || performance.now() - toldMs < PROGRESS_MS) return;
    toldMs = performance.now();
    process.stderr.write(
      `kvsctl: ${phase}: ${formatSize(doneBytes)} of ${formatSize(totalBytes)}\n`,
    );
  };
}
