import { stat } from "node:fs/promises";
import type { Writable } from "node:stream";
import { toJson } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { findStoppedNode } from "@kvs/server/internal";
import { type DivergedChange, type LogEnd, StoppedCommits } from "@kvs/server/backup/internal";
import type { Timestamp } from "@kvs/txn";
import {
  CommandFailure,
  type Invocation,
  Losses,
  callersPath,
  withDatabase,
} from "../invocation.ts";
import { type JsonFlags, counted } from "../output.ts";
import { dateOf, momentOf } from "../version-time.ts";
import { type OfflineFlags, encryptionOf, keysOf } from "./encryption.ts";
import { intoFile, jsonLayout, writeDocuments } from "./export.ts";
import { describeUse, requireData } from "./stopped-data.ts";

export interface DivergedFlags extends OfflineFlags, JsonFlags {
  readonly after?: number;
  /** The URL of the new primary. */
  readonly primary?: string;
}

/** What an export has found. `--json` prints it. */
interface Summary extends Partial<LogEnd> {
  readonly forkVersion: Timestamp;
  readonly rowsUpTo: Timestamp | undefined;
  changes: number;
  unconfirmed: number;
  /** Transactions that were prepared after the fork, and not decided. */
  inDoubt: number;
}

/** Writes a line of Extended JSON for each change after the fork. The data directory stays as it is. */
export async function exportDiverged(
  invocation: Invocation,
  file: string,
  flags: DivergedFlags,
): Promise<void> {
  // A second export, as after the commits were discarded, must not replace the only record of them.
  if (file !== "-" && (await stat(callersPath(file)).catch(() => undefined))?.isFile() === true) {
    throw new CommandFailure(`${file} already exists; choose another name, or remove it first`);
  }
  const stopped = await openStopped(createNodeEnvironment(), flags);
  const losses = new Losses();
  let summary: Summary;
  try {
    const forkVersion = await forkVersionOf(invocation, stopped, flags);
    const { rowsUpTo, changes } = await stopped.after(forkVersion);
    summary = { forkVersion, changes: 0, unconfirmed: 0, inDoubt: 0, rowsUpTo, ...stopped.logEnd };
    const fill = (stream: Writable): Promise<number> =>
      writeDocuments(linesOf(changes, summary), jsonLayout("jsonl", flags, losses, toJson), stream);
    summary.changes = await (file === "-" ? fill(process.stdout) : intoFile(file, fill));
  } finally {
    await stopped.close();
  }
  losses.report();
  const { output } = invocation;
  if (file === "-") process.stderr.write(`${reportOf(summary, "standard output").join("\n")}\n`);
  else if (output.isJson) await output.value(summary);
  else for (const line of reportOf(summary, file)) await output.line(line);
}

async function openStopped(
  environment: Environment,
  flags: DivergedFlags,
): Promise<StoppedCommits> {
  const path = callersPath(flags.dataDir);
  const node = await findStoppedNode(environment, path);
  const { store } = node;
  await requireData(environment, store.path, flags);
  await keysOf(environment, store.path, flags); // names the flags if the keys are missing
  try {
    return await StoppedCommits.open(environment, { path, ...encryptionOf(flags) });
  } catch (error) {
    if (!isKvsError(error, "DISK_LOCKED")) throw error;
    throw new CommandFailure(`${describeUse(flags.dataDir, node, error)}; stop it first`, {
      cause: error,
    });
  }
}

async function forkVersionOf(
  { output, options }: Invocation,
  stopped: StoppedCommits,
  { after, primary: url, dataDir }: DivergedFlags,
): Promise<Timestamp> {
  if (url === undefined) {
    const forkVersion = after ?? stopped.notedForkTs;
    if (forkVersion !== undefined) return forkVersion;
    const advice =
      "specify the new primary with --primary URL, or the last shared version with --after VERSION";
    throw new CommandFailure(`${dataDir} has no record of where the sites diverged; ${advice}`);
  }
  const { history: timelines } = await withDatabase(
    { output, options: { ...options, url } },
    (database) => database.cluster().standbyStatus(),
  );
  const forkVersion = stopped.forkWith(timelines);
  if (forkVersion === undefined) {
    const cause = `${dataDir} shares no history with the --primary site, or is an embedded database`;
    throw new CommandFailure(
      `${cause}; check the URL, or specify the last shared version with --after VERSION`,
    );
  }
  if (forkVersion !== Infinity) return forkVersion;
  throw new CommandFailure(
    `the --primary site has not been promoted since ${dataDir} was written, so nothing has diverged`,
  );
}

async function* linesOf(
  changes: AsyncIterable<DivergedChange>,
  summary: Summary,
): AsyncGenerator<object, void, undefined> {
  for await (const { version, ...change } of changes) {
    if (change.unconfirmed === true) summary.unconfirmed++;
    if (change.op === "prepare" && change.outcome === "in-doubt") summary.inDoubt++;
    const members = Object.entries(change).filter(([, value]) => value !== undefined);
    // As a number, a version would be written as a double.
    yield { version: BigInt(version), time: dateOf(version), ...Object.fromEntries(members) };
  }
}

function reportOf(summary: Summary, place: string): string[] {
  const { changes, forkVersion, rowsUpTo, unconfirmed, inDoubt, voters = 1, isDamaged } = summary;
  const lines = [
    `exported ${counted(changes, "change")} after version ${momentOf(forkVersion)} to ${place}`,
  ];
  if (rowsUpTo !== undefined) {
    lines.push(
      `WARNING: the log does not reach back to the fork. Up to version ${momentOf(rowsUpTo)}, the export has only the rows that still exist,`,
      "  in key order. For that period, it does not show which rows or accounts were deleted or overwritten, which",
      "  indexes were dropped, or whether a collection was dropped or renamed. Another node may have a longer log.",
    );
  }
  if (isDamaged === true) {
    lines.push(
      "WARNING: this node's log is damaged, so commits may be missing; export from another node, too.",
    );
  }
  if (unconfirmed > 0) {
    lines.push(
      `${unconfirmed} of the changes are marked "unconfirmed": ` +
        "this node does not know whether their clients received a response.",
    );
  }
  if (inDoubt > 0) {
    lines.push(
      `WARNING: the new primary lacks ${counted(inDoubt, "prepared transaction")} with the outcome "in-doubt".`,
      "  If a coordinator has committed such a transaction in other stores, apply its writes again.",
    );
  }
  if (voters > 1) {
    lines.push(
      `The log of ${summary.nodeName} ends at term ${summary.lastTerm}, entry ${summary.lastIndex}. Compare at least ${Math.floor(voters / 2) + 1} of the ${voters} voters:`,
      "  the voter with the highest term (or, if tied, the highest entry) has every acknowledged write.",
    );
  }
  return lines;
}
