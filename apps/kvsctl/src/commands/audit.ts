import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { createNodeEnvironment, renameFile } from "@kvs/node";
import {
  type AuditPosition,
  type AuditRecord,
  type AuditVerdict,
  formatAuditPosition,
  matchesAuditFilter,
  parseAuditKeys,
  parseAuditPosition,
  readAudit,
  verifyAudit,
} from "@kvs/server/internal";
import { CommandFailure, type Invocation, callersPath, unreadable } from "../invocation.ts";

export interface VerifyFlags {
  readonly keyFile?: string;
  readonly head?: string;
  readonly from?: number;
}

export interface ShowFlags {
  readonly user?: string;
  readonly database?: string;
  readonly collection?: string;
  readonly category?: string;
  readonly action?: string;
  readonly address?: string;
  readonly transaction?: string;
  readonly outcome?: string;
  readonly failed?: boolean;
  /** Milliseconds since 1970. */
  readonly since?: number;
  readonly until?: number;
  readonly after?: string;
  readonly positionFile?: string;
  readonly follow?: boolean;
}

/** Records between two updates of the position file: so many at most are printed again after a kill. */
const POSITION_RECORDS = 10_000;

/** Checks the chain, and prints its head. Exit code 1 if it does not hold. */
export async function verify(
  { output }: Invocation,
  folder: string,
  flags: VerifyFlags,
): Promise<void> {
  const { keyFile, head, from: fromSeq } = flags;
  const keys = keyFile === undefined ? undefined : parseAuditKeys(await readText(keyFile), keyFile);
  const verdict = await verifyAudit(createNodeEnvironment(), {
    directory: callersPath(folder),
    keys,
    head: head === undefined ? undefined : positionOf(head, "--head"),
    fromSeq,
  });
  const { problem } = verdict;
  if (problem !== undefined) process.exitCode = 1;
  if (output.isJson) {
    const whole = { ok: problem === undefined, ...verdict };
    return output.value({ ...whole, head: formatAuditPosition(verdict.head) });
  }
  if (problem !== undefined) {
    return output.line(`${problem.type}: ${problem.file}:${problem.line}: ${problem.message}`);
  }
  for (const line of summaryOf(verdict, flags)) await output.line(line);
}

function summaryOf(verdict: AuditVerdict, flags: VerifyFlags): string[] {
  const { firstSeq, head, files, lostRecords, crashes, isStopped, tornBytes } = verdict;
  const notes: readonly (readonly [isDue: boolean, text: string])[] = [
    [
      tornBytes > 0,
      `the last ${tornBytes} bytes look like an incomplete write, either interrupted by a crash or still in progress`,
    ],
    [lostRecords > 0, `records lost because the server could not write them: ${lostRecords}`],
    [
      crashes > 0,
      `restarts without a clean shutdown (records may be missing before each): ${crashes}`,
    ],
    [
      !isStopped,
      "the log does not end with a stop record: the server is running or has crashed, or the log was truncated",
    ],
    [
      flags.keyFile === undefined,
      "without a key, anyone who can write the files can forge a valid chain",
    ],
    [
      flags.head === undefined,
      "save the head value above on another machine, and pass it as --head next time to detect a truncated or rewritten log",
    ],
  ];
  return [
    `the hash chain is intact: records ${firstSeq} to ${head.seq} in ${files} ${files === 1 ? "file" : "files"}`,
    `head: ${formatAuditPosition(head)}`,
    ...notes.filter(([isDue]) => isDue).map(([, text]) => `note: ${text}`),
  ];
}

/** Prints the records that the flags ask for: with `--json` as they are in the files. Exit code 1 if it met damage. */
export async function show(
  { output }: Invocation,
  folder: string,
  flags: ShowFlags,
): Promise<void> {
  const { positionFile, follow } = flags;
  const after = await startOf(flags);
  let unsaved: AuditPosition | undefined;
  const items = readAudit(createNodeEnvironment(), {
    directory: callersPath(folder),
    after,
    follow,
  });
  for await (const item of items) {
    if (item.type === "damage") {
      process.exitCode = 1;
      const what = `lines are missing or damaged after record ${item.afterSeq}, in ${item.file}`;
      process.stderr.write(`kvsctl: ${what}; run kvsctl audit verify for details\n`);
    } else if (item.type === "record") {
      unsaved = item.record;
      if (matches(item.record, flags))
        await output.line(output.isJson ? item.text : lineOf(item.record));
    }
    if (positionFile === undefined || unsaved === undefined) continue;
    if (item.type !== "end" && unsaved.seq % POSITION_RECORDS !== 0) continue;
    await savePosition(positionFile, unsaved);
    unsaved = undefined;
  }
}

function matches(record: AuditRecord, flags: ShowFlags): boolean {
  const { since, until } = flags;
  if (!matchesAuditFilter(record, flags)) return false;
  if (since !== undefined && Date.parse((record["until"] ?? record.time) as string) < since)
    return false;
  return until === undefined || Date.parse(record.time) < until;
}

/** The members that a line for people begins with, and those of the chain, which it leaves out. */
const LEADING = ["seq", "time", "category", "action", "outcome"];
const OF_CHAIN = ["batch", "hash", "previous", "format"];

function lineOf(record: AuditRecord): string {
  const leading = LEADING.filter((name) => name in record).map((name) => word(record[name]));
  const rest = Object.entries(record)
    .filter(([name]) => !LEADING.includes(name) && !OF_CHAIN.includes(name))
    .map(([name, value]) => `${word(name)}=${word(value)}`);
  return [...leading, ...rest].join(" ");
}

/** A text that could pass for several words, or command a terminal, is quoted. */
function word(value: unknown): string {
  if (typeof value === "string" && /^[\p{L}\p{N}_.,:@/-]+$/u.test(value)) return value;
  return JSON.stringify(value).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, (character) =>
    character
      .split("")
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join(""),
  );
}

/** The position file wins once it is there, so that a service can keep its command line. */
async function startOf({ after, positionFile }: ShowFlags): Promise<AuditPosition | undefined> {
  if (positionFile !== undefined && existsSync(callersPath(positionFile))) {
    return positionOf(await readText(positionFile), `the file ${positionFile}`);
  }
  return after === undefined ? undefined : positionOf(after, "--after");
}

/** Only after the reader has taken the records, so that none is skipped. */
async function savePosition(file: string, position: AuditPosition): Promise<void> {
  await new Promise<void>((resolve) => {
    // After an error the process ends: see run.ts.
    process.stdout.write("", (error) => void (error ?? resolve()));
  });
  const path = callersPath(file);
  try {
    await writeFile(`${path}.new`, `${formatAuditPosition(position)}\n`, { flush: true });
    await renameFile(`${path}.new`, path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CommandFailure(`cannot write the position to ${file} (${code})`, {
      cause: error,
    });
  }
}

function positionOf(text: string, source: string): AuditPosition {
  const position = parseAuditPosition(text);
  if (position !== undefined) return position;
  throw new CommandFailure(
    `${source} must contain a position in the form SEQ:HASH, from the "seq" and "hash" of a record`,
  );
}

async function readText(file: string): Promise<string> {
  const bytes = await readFile(callersPath(file)).catch((error: unknown) => {
    throw unreadable(file, error);
  });
  const isUtf16 = bytes[0] === 0xff && bytes[1] === 0xfe; // as Windows PowerShell writes what > redirects
  return bytes.toString(isUtf16 ? "utf16le" : "utf8");
}
