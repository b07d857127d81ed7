/** `cluster verify` and `cluster repair`. A run belongs to the server, and these commands only wait for its report. */
import { isoOf } from "@kvs/codec/internal";
import { formatSize } from "@kvs/env/internal";
import {
  type Database,
  type IndexFinding,
  type VerifiedCopy,
  type VerifyOptions,
  type VerifyProgress,
  type VerifyReport,
  findingsOfCopy,
} from "@kvs/protocol/internal";
import type { DataFolder } from "../data-folder.ts";
import { CommandFailure, EXIT_INTERRUPTED, type Invocation, withDatabase } from "../invocation.ts";
import { type Output, harmless } from "../output.ts";
import { duration } from "../units.ts";
import { withSource } from "../with-source.ts";
import { Progress } from "./backups.ts";

export interface ClusterVerifyFlags {
  readonly last?: boolean;
}

const SEE_LAST = "see its progress and result with: kvsctl cluster verify --last";

const PHASES: Readonly<Record<VerifyProgress["phase"], string>> = {
  repair: "copying the data",
  rows: "reading rows",
  pages: "reading pages",
  indexes: "checking indexes",
};

/** Starts or joins a verification, and prints its report. */
export async function verify(invocation: Invocation, flags: ClusterVerifyFlags): Promise<void> {
  const { output } = invocation;
  if (flags.last === true) return printLast(invocation);
  const run = async (database: Database, folder?: DataFolder): Promise<void> => {
    if (folder === undefined)
      return awaitServer(output, "verification", (options) => database.verify(options));
    const progress = new Progress(!output.isJson);
    const report = await database
      .verify({ onProgress: (state) => progress.show(progressText(state)) })
      .finally(() => progress.clear());
    return conclude(output, report);
  };
  return withSource(invocation, run, { isOfStore: true, mayBeStale: true, isStoreOnly: true });
}

/** Replaces a node's data, and prints the report of the verification that follows. */
export function repair(invocation: Invocation, node: string): Promise<void> {
  return withDatabase(invocation, (database) =>
    awaitServer(invocation.output, "repair", (options) => database.cluster().repair(node, options)),
  );
}

async function awaitServer(
  output: Output,
  work: "verification" | "repair",
  run: (options: VerifyOptions) => Promise<VerifyReport>,
): Promise<void> {
  const progress = new Progress(!output.isJson);
  let hasBegun = false;
  const onProgress = (report: VerifyReport): void => {
    if (!hasBegun && !output.isJson)
      progress.note(`waiting for the ${work} that began at ${isoOf(report.startedMs)}`);
    hasBegun = true;
    progress.show(progressText(report));
  };
  // A signal would end the wait only after the next answer, which a cluster without a leader does not give.
  const onInterrupt = (): void => {
    const state = hasBegun ? "continues on the server" : "may have begun";
    progress.note(`kvsctl: the ${work} ${state}; ${SEE_LAST}`);
    process.exit(EXIT_INTERRUPTED);
  };
  process.once("SIGINT", onInterrupt);
  const report = await run({ onProgress })
    .catch((error: unknown) => {
      if (hasBegun) progress.note(`kvsctl: the ${work} may still be running; ${SEE_LAST}`);
      throw error;
    })
    .finally(() => {
      process.off("SIGINT", onInterrupt);
      progress.clear();
    });
  await conclude(output, report);
}

async function printLast(invocation: Invocation): Promise<void> {
  const { running, last } = await withDatabase(invocation, (database) =>
    database.cluster().verifyStatus(),
  );
  if (running !== undefined) {
    const since = isoOf(running.startedMs);
    process.stderr.write(
      `kvsctl: a verification has been running since ${since}, ${progressText(running)}\n`,
    );
  }
  if (last !== undefined) return conclude(invocation.output, last);
  const verb = running === undefined ? "start one" : "wait for this one";
  throw new CommandFailure(`no verification has finished yet; ${verb} with: kvsctl cluster verify`);
}

function conclude(output: Output, report: VerifyReport): Promise<void> {
  // The code is set first, because the process ends at once if the reader of its output has gone.
  if (report.verdict !== "ok") process.exitCode = 1;
  return output.isJson ? output.value(report) : printReport(output, report, Date.now());
}

/** Prints a finished run for people. The findings stand below the table, because a cell would cut a long key. */
export async function printReport(
  output: Output,
  report: VerifyReport,
  nowMs: number,
): Promise<void> {
  const { copies, indexFindings, backup, startedMs, endedMs = nowMs } = report;
  const when = (ms: number): string => `${isoOf(ms)} (${duration(Math.max(0, nowMs - ms))} ago)`;
  await output.table(["copy", "role", "state", "rows", "pages"], copies.map(rowOf));
  const lines = [...copies.flatMap(findingsOfCopy), ...indexFindings.map(indexText)];
  if (backup !== undefined) {
    lines.push(
      backup.lastProofMs === undefined
        ? "backup: no test restore is recorded; run one with: kvsctl backup verify"
        : `backup: last verified by a test restore at ${when(backup.lastProofMs)}`,
    );
  }
  const run = report.isScheduled ? "the scheduled run" : "the run";
  lines.push(
    `${run} took ${duration(Math.max(0, endedMs - startedMs))}, and ended at ${when(endedMs)}`,
    `verdict: ${verdictText(report)}`,
    ...report.advice,
  );
  // A key must not command a terminal or forge a line, also when the output is saved and read later.
  for (const line of lines) await output.line(harmless(line).replaceAll("\n", String.raw`\n`));
}

function rowOf(copy: VerifiedCopy): readonly unknown[] {
  const role = copy.isLeader ? "leader" : copy.kind.replace("-", " ");
  const state = `${copy.state.replace("-", " ")}${copy.isQuarantined ? ", quarantined" : ""}`;
  return [copy.name, role, state, copy.rowsRead, copy.pagesRead];
}

function indexText({ index, collection, database, problem }: IndexFinding): string {
  const place = Object.entries({ index, collection, database })
    .filter(([, name]) => name !== undefined)
    .map(([noun, name]) => `${noun} ${JSON.stringify(name)}`);
  return `${place.join(" of ") || "a collection without a name"}: ${problem}`;
}

function verdictText({ verdict, copies }: VerifyReport): string {
  if (verdict === "incomplete")
    return "incomplete; nothing wrong was found, but not everything was checked";
  if (verdict !== "ok") return "failed";
  return copies.length === 1
    ? "ok; this copy is intact, but was not compared with another copy"
    : `ok; all ${copies.length} copies agree`;
}

function progressText({ progress }: VerifyReport): string {
  const { phase, doneBytes, estimatedBytes } = progress;
  return `${PHASES[phase]}: ${formatSize(doneBytes)} of about ${formatSize(estimatedBytes)}`;
}
