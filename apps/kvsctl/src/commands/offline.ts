import { describePage } from "@kvs/btree/internal";
import { type DataKeys, type Environment, TurnBudget, readFullyAt } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import {
  PAGE_BYTES,
  PAGE_INTERIOR,
  PAGE_LEAF,
  PageView,
  pageType,
  printPage,
  sealedKeyOf,
  toPageId,
  verifyPages,
} from "@kvs/pager/internal";
import { checkLengths } from "@kvs/query/engine/internal";
import { Store, recordKindName, storePaths } from "@kvs/txn/internal";
import { type SegmentCheck, checkWal, dumpWal } from "@kvs/wal/internal";
import { CommandFailure, type Invocation } from "../invocation.ts";
import { type OfflineFlags, encryptionOf, keysOf, logKeysOf } from "./encryption.ts";
import { type StoppedData, stoppedData, stoppedDataToWrite } from "./stopped-data.ts";

/** Page cache while a store is checked: it is read once, from end to end. */
const CHECK_MEMORY_BYTES: number = 64 << 20;

/** What a check of the files found, in the words of the package that looked. */
interface Problem {
  readonly where: string;
  readonly what: string;
}

/** Checks a stopped server's data directory, and prints the result. */
export async function check(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  const problems = await findProblems(flags);
  await reportProblems(invocation, problems, flags.dataDir, "restore the data from a backup");
}

/**
 * Looks at every byte of a stopped data directory: log, pages, trees, rows. First the files as they are,
 * then, if those are whole, the store itself, which recovers it if it was not closed.
 */
export async function findProblems(flags: OfflineFlags): Promise<Problem[]> {
  const environment = createNodeEnvironment();
  const { path, log, store } = await stoppedDataToWrite(environment, flags);
  const keys = await keysOf(environment, path, flags);
  const problems = [...(await checkFiles(environment, path, keys))];
  if (log !== undefined) problems.push(...(await checkLog(environment, log, flags)));
  if (problems.length === 0) problems.push(...(await checkStore(environment, store, flags)));
  return problems;
}

/** Prints the result of checking `subject`. If there are problems, adds `advice` and sets the exit code. */
export async function reportProblems(
  { output }: Invocation,
  problems: readonly Problem[],
  subject: string,
  advice: string,
): Promise<void> {
  for (const problem of problems) {
    if (output.isJson) await output.value(problem);
    else await output.line(`${problem.where}: ${problem.what}`);
  }
  if (problems.length > 0) {
    process.exitCode = 1;
    await output.say(`problems found: ${problems.length}; ${advice}`);
  } else if (output.isJson) await output.value({ problems: 0 });
  else await output.say(`no problems found in ${subject}`);
}

/** Prints the records of the log: a line for each, and the first bytes of what it holds. */
export async function walDump(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  const environment = createNodeEnvironment();
  const { path } = await stoppedData(environment, flags);
  const keys = await keysOf(environment, path, flags);
  const options = { kindName: recordKindName, ...keys };
  for await (const line of dumpWal(environment, storePaths(path).log, options)) {
    if (invocation.output.isJson) await invocation.output.value(line);
    else await invocation.output.line(line);
  }
}

/** Reads the whole log and prints what is in each segment, and how it ends. */
export async function walVerify(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  const environment = createNodeEnvironment();
  const { path } = await stoppedData(environment, flags);
  const keys = await keysOf(environment, path, flags);
  const found = await checkWal(environment, storePaths(path).log, keys);
  const { segments, damage, ...sums } = found;
  const { output } = invocation;
  if (output.isJson) {
    for (const segment of segments) await output.value(segment);
    const { message, details } = damage ?? {};
    await output.value(damage === undefined ? sums : { ...sums, damage: { message, details } });
  } else {
    for (const segment of segments) await output.line(describeSegment(segment));
    await output.line(
      `${sums.segmentCount} files, ${sums.recordCount} records, ${sums.payloadBytes} bytes, ` +
        `positions ${sums.headPosition} to ${sums.endLsn}, epoch ${sums.epoch}: ${sums.state}`,
    );
    if (damage !== undefined) await output.line(damage.message);
  }
  if (damage !== undefined) process.exitCode = 1;
}

function describeSegment(segment: SegmentCheck): string {
  const { path, base, recordCount, payloadBytes, firstEpoch, lastEpoch, keyIds } = segment;
  const keys = keyIds.length === 0 ? "not encrypted" : `keys ${keyIds.join(", ")}`;
  const compressed =
    segment.compressedCount === 0 ? "" : `, ${segment.compressedCount} of them compressed`;
  return (
    `${path}  base ${base}  ${recordCount} records${compressed}  ${payloadBytes} bytes  ` +
    `epochs ${firstEpoch} to ${lastEpoch}  ${keys}`
  );
}

/** Prints one page of the page file: its bytes and, if it is part of a tree, its entries. */
export async function pageDump(
  invocation: Invocation,
  flags: OfflineFlags,
  page: number,
): Promise<void> {
  const environment = createNodeEnvironment();
  const { path } = await stoppedData(environment, flags);
  const file = await environment.disk.open(storePaths(path).pages, { readOnly: true });
  try {
    const pages = Math.ceil((await file.size()) / PAGE_BYTES);
    if (page >= pages) {
      throw new CommandFailure(`page ${page} does not exist: the file has pages 0 to ${pages - 1}`);
    }
    const bytes = new Uint8Array(PAGE_BYTES);
    const read = await readFullyAt(file, bytes, page * PAGE_BYTES);
    const text = printPage(bytes.subarray(0, read), toPageId(page));
    const entries = read === PAGE_BYTES ? entriesOf(bytes) : "";
    if (invocation.output.isJson) await invocation.output.value(`${text}${entries}`);
    else await invocation.output.line(`${text}${entries}`);
  } finally {
    await file.close();
  }
}

/** The entries of a tree's page. Of a sealed one only the header can be read, which was printed. */
function entriesOf(bytes: Uint8Array): string {
  if (sealedKeyOf(bytes) !== 0) return "";
  const page = PageView.of(bytes);
  const type = pageType(page);
  return type === PAGE_LEAF || type === PAGE_INTERIOR ? `\n${describePage(page)}` : "";
}

async function checkFiles(
  environment: Environment,
  path: string,
  keys: { readonly keys?: DataKeys },
): Promise<Problem[]> {
  const { log, pages } = storePaths(path);
  const problems: Problem[] = [];
  const wal = await checkWal(environment, log, keys);
  if (wal.damage !== undefined) problems.push({ where: log, what: wal.damage.message });
  try {
    const report = await verifyPages(environment, pages, keys);
    if (report?.header.isClean !== true) return problems; // whole only with its log: recovery tells
    for (const { page, reason, expected, found } of report.problems) {
      const what = `${reason}, expected ${expected}, found ${found}`;
      problems.push({ where: `${pages} page ${page}`, what });
    }
  } catch (error) {
    problems.push({ where: pages, what: textOf(error) });
  }
  return problems;
}

/** The log that the node shares with its cluster. */
async function checkLog(
  environment: Environment,
  log: NonNullable<StoppedData["log"]>,
  flags: OfflineFlags,
): Promise<Problem[]> {
  const keys = await logKeysOf(environment, log, flags);
  const { damage } = await checkWal(environment, log.path, keys && { keys });
  return damage === undefined ? [] : [{ where: log.path, what: damage.message }];
}

async function checkStore(
  environment: Environment,
  options: StoppedData["store"],
  flags: OfflineFlags,
): Promise<Problem[]> {
  try {
    const store = await Store.open(environment, {
      ...options,
      memoryBytes: CHECK_MEMORY_BYTES,
      ...encryptionOf(flags),
    });
    try {
      const findings = await store.check();
      if (findings.length === 0) return await checkRows(environment, store, options.path);
      return findings.map(({ tree, page, type, message }) => ({
        where: `tree ${tree === "" ? "-" : tree} page ${page}`,
        what: `${type}: ${message}`,
      }));
    } finally {
      await store.close();
    }
  } catch (error) {
    return [{ where: options.path, what: textOf(error) }];
  }
}

async function checkRows(
  environment: Environment,
  store: Store,
  where: string,
): Promise<Problem[]> {
  const snapshot = store.snapshot();
  try {
    const found = await checkLengths({ store, snapshot, turns: TurnBudget.of(environment.clock) });
    return found.map((what) => ({ where, what }));
  } finally {
    snapshot.close();
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
