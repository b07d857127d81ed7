import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type BackupProof,
  type ObjectStore,
  type ReadOptions,
  type RestoreProgress,
  type RestoreWindow,
  listDeletions,
  openTarget,
  readRestoreWindow,
  verifyBackup,
} from "@kvs/archive";
import { isoOf } from "@kvs/codec/internal";
import { formatSize, isKvsError, withoutCode } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { CommandFailure, type Invocation, callersPath, withDatabase } from "../invocation.ts";
import type { Output } from "../output.ts";
import { KEY_FLAGS, type OfflineFlags, providerOf } from "./encryption.ts";

export interface TargetFlags extends Omit<OfflineFlags, "dataDir"> {
  readonly from: string;
}

export interface VerifyFlags extends TargetFlags {
  readonly scratchDir?: string;
}

const TAKE_ADVICE =
  "to make later changes restorable, take a new full backup with kvsctl backup take, " +
  "or with continuousBackup.take() in a program";

/** Has the server take a full backup. */
export function take(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const backup = await database
      .cluster()
      .takeBackup()
      .catch((error: unknown) => {
        // The request has no options, so this code means that the server has no continuous backup.
        if (!isKvsError(error, "BAD_OPTION")) throw error;
        const advice = "to back up into a file instead, run: kvsctl backup create FILE";
        throw new CommandFailure(`${withoutCode(error)} (${error.code})\n  ${advice}`, {
          cause: error,
        });
      });
    if (output.isJson) return output.value(backup);
    const { version, timeline, bytes, storedBytes } = backup;
    await output.line(
      `a full backup up to version ${version} is complete: ${formatSize(bytes)}, compressed to ${formatSize(storedBytes)} (timeline ${timeline})`,
    );
  });
}

/** Prints what can be restored. */
export function list({ output }: Invocation, flags: TargetFlags): Promise<void> {
  return withTarget(output, flags, async (source) => {
    const window = await readRestoreWindow(createNodeEnvironment(), source);
    await (output.isJson ? output.value(withoutAbsent(window)) : printWindow(output, window));
    failOnProblems(window);
    if (window.ranges.length > 0) return;
    throw new CommandFailure("nothing can be restored yet: the first full backup is not complete");
  });
}

/** Prints the commits that somebody may want to undo, oldest first. */
export function log({ output }: Invocation, flags: TargetFlags): Promise<void> {
  return withTarget(output, flags, async (source) => {
    let isEmpty = true;
    for await (const deletion of listDeletions(createNodeEnvironment(), source)) {
      isEmpty = false;
      const { kind, name, count, timeMs, versionBefore } = deletion;
      const what = {
        drop: `dropped ${name}`,
        replace: `replaced ${name} through ${name.startsWith("tenant ") ? "a restore" : "a rename or $out"}`,
        delete: `deleted ${count} from ${name}`,
        update: `updated ${count} in ${name}`,
        series: `deleted ${count} or more from ${name}, a few at a time`,
      }[kind];
      if (output.isJson) await output.value(deletion);
      else await output.line(`${isoOf(timeMs)}  ${what}  (to undo: --at ${versionBefore})`);
    }
    if (isEmpty) await output.say("the backups contain no drops, large deletions or large updates");
  });
}

/** Proves the newest backup, and reads every object of the older ones. */
export function verify({ output }: Invocation, flags: VerifyFlags): Promise<void> {
  return withTarget(output, flags, (source, progress) =>
    withScratchDirectory(flags, async (scratchPath, signal) => {
      try {
        const options = { ...source, scratchPath, signal, onProgress: progress.ofRestore };
        const proof = await verifyBackup(createNodeEnvironment(), options);
        progress.clear();
        if (output.isJson) await output.value({ ...proof, window: withoutAbsent(proof.window) });
        await printProof(output, proof);
        if (proof.window.problems.length === 0) await printNotes(output, proof.window);
        else if (!output.isJson) await printWindow(output, proof.window);
        failOnProblems(proof.window);
      } catch (error) {
        if (!isKvsError(error, "ARCHIVE_DAMAGED", "ARCHIVE_PROOF_FAILED")) throw error;
        const message = `${withoutCode(error)} (${error.code})\n  ${TAKE_ADVICE}`;
        throw new CommandFailure(message, { cause: error });
      }
    }),
  );
}

/** Runs `body` with a new directory, and removes the directory. Ctrl-C and SIGTERM abort `signal`. */
export async function withScratchDirectory(
  { scratchDir }: Pick<VerifyFlags, "scratchDir">,
  body: (path: string, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const parent = callersPath(scratchDir ?? tmpdir());
  const path = await mkdtemp(join(parent, "kvs-verify-")).catch((error: NodeJS.ErrnoException) => {
    throw new CommandFailure(
      `cannot create a directory in ${parent} (${error.code}); choose another location with --scratch-dir`,
    );
  });
  // The scratch folder is as large as the database, so Ctrl-C must not leave it behind.
  const interrupt = new AbortController();
  const onSignal = (): void =>
    interrupt.abort(new CommandFailure("the verification was interrupted"));
  process.once("SIGINT", onSignal).once("SIGTERM", onSignal);
  try {
    await body(path, interrupt.signal);
  } finally {
    process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
    await rm(path, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function printProof(output: Output, proof: BackupProof): Promise<void> {
  const { version, timeMs, replayedToVersion: newest, window } = proof;
  const what = window.problems.length === 0 ? "the backup" : "a part of the backup";
  const untilMs =
    window.ranges.findLast(({ fromVersion }) => fromVersion <= newest)?.toMs ?? timeMs;
  await output.say(`${what} can be restored up to ${isoOf(untilMs)} (version ${newest})`);
  await output.say(
    `  a test restore matched the checksum that the database recorded at ${isoOf(timeMs)} (version ${version})`,
  );
  if (newest > version) await output.say("  the later changes were applied without errors");
}

/** Runs `body` with the target that the flags name, if it holds backups, and closes it. */
export async function withTarget(
  output: Output,
  flags: TargetFlags,
  body: (source: ReadOptions, progress: Progress) => Promise<void>,
): Promise<void> {
  const keyProvider = providerOf(flags);
  const target = openTarget(flags.from, { baseDir: callersPath(".") });
  const progress = new Progress(!output.isJson);
  try {
    if (!(await hasAny(target, "manifests/")) && !(await hasAny(target, "timelines/"))) {
      throw new CommandFailure(
        `${target.url} contains no backups; --from must match the server's --backup-to`,
      );
    }
    await body({ target, keyProvider }, progress);
  } catch (error) {
    if (!isKvsError(error, "ARCHIVE_KEY_MISMATCH") || keyProvider !== undefined) throw error;
    const message = `${withoutCode(error)} (${error.code})\n  specify the master keys with ${KEY_FLAGS}`;
    throw new CommandFailure(message, { cause: error });
  } finally {
    progress.clear();
    target.close();
  }
}

async function hasAny(target: ObjectStore, prefix: string): Promise<boolean> {
  for await (const _ of target.list(prefix)) return true;
  return false;
}

async function printWindow(output: Output, window: RestoreWindow): Promise<void> {
  const spans = [
    ...window.ranges.map(({ fromMs, toMs, timeline, isNewest, isPlain }) => {
      const end = isNewest ? ", the newest commit" : isPlain ? ", restorable without a key" : "";
      return { fromMs, text: `${isoOf(fromMs)} to ${isoOf(toMs)}${end} (timeline ${timeline})` };
    }),
    ...window.gaps.map(({ fromMs, toMs }) => {
      const span =
        toMs === undefined
          ? `after ${isoOf(fromMs)}`
          : `between ${isoOf(fromMs)} and ${isoOf(toMs)}`;
      return { fromMs, text: `nothing ${span}` };
    }),
  ];
  if (spans.length > 0) await output.line("restore window:");
  for (const { text } of spans.toSorted((one, other) => one.fromMs - other.fromMs))
    await output.line(`  ${text}`);
  if (window.fullBackups.length > 0) await output.line("full backups:");
  for (const { completedMs, bytes, storedBytes } of window.fullBackups) {
    await output.line(
      `  ${isoOf(completedMs)}  ${formatSize(bytes)}, compressed to ${formatSize(storedBytes)}`,
    );
  }
  await output.line(
    `last verified: ${window.lastProofMs === undefined ? "never" : isoOf(window.lastProofMs)}`,
  );
  await printNotes(output, window);
}

async function printNotes(output: Output, { notes = [] }: RestoreWindow): Promise<void> {
  for (const note of notes) await output.say(`note: ${note}`);
}

/** JSON has no `undefined`. */
function withoutAbsent(window: RestoreWindow): unknown {
  return JSON.parse(JSON.stringify(window));
}

function failOnProblems({ problems, ranges }: RestoreWindow): void {
  if (problems.length === 0) return;
  const lines = problems.map(({ message, code }) => `\n  ${message} (${code})`);
  if (ranges.at(-1)?.isNewest !== true) lines.push(`\n  ${TAKE_ADVICE}`);
  throw new CommandFailure(
    `the backup target is incomplete; only the time range shown can be restored:${lines.join("")}`,
  );
}

const CLEAR_LINE = "\r\u001B[K";
/** A terminal's line is rewritten this often. Where standard error is a log, it gets a line far less often. */
const UPDATE_MS = { terminal: 200, log: 10_000 } as const;

/** Shows on standard error how far long work is. */
export class Progress {
  readonly #isWanted: boolean;
  #shownMs = performance.now();
  #hasLine = false;

  constructor(isWanted: boolean) {
    this.#isWanted = isWanted;
  }

  readonly ofRestore = ({ phase, done, total }: RestoreProgress): void => {
    this.show(
      phase === "log"
        ? `log: ${done} of at most ${total} segments`
        : `full backup: ${formatSize(done)} of ${formatSize(total)}`,
    );
  };

  show(text: string): void {
    const { isTTY } = process.stderr;
    const nowMs = performance.now();
    if (!this.#isWanted || nowMs - this.#shownMs < (isTTY ? UPDATE_MS.terminal : UPDATE_MS.log))
      return;
    this.#shownMs = nowMs;
    this.#hasLine = isTTY;
    process.stderr.write(isTTY ? `${CLEAR_LINE}${text}` : `${text}\n`);
  }

  /** Writes a line that stays. */
  note(text: string): void {
    this.clear();
    process.stderr.write(`${text}\n`);
  }

  clear(): void {
    if (this.#hasLine) process.stderr.write(CLEAR_LINE);
    this.#hasLine = false;
  }
}
