import { writeFileSync } from "node:fs";
import {
  type BenchRequest,
  UsageError,
  matchesFilters,
  parseArguments,
  unknownName,
} from "./command-line.ts";
import { describeMachine } from "./machine.ts";
import { type Row, type Skipped, headingOf, linesOf, toJson } from "./report.ts";
import { listRows } from "./row-list.ts";
import { rowIdsOf, runMeasures } from "./runner.ts";
import { withShortcutsOff } from "./shortcuts-off.ts";
import { type Suite } from "./suite.ts";

/** Where the command writes, and where it was called. */
export interface BenchConsole {
  readonly folder: string;
  print(text: string): void;
  /** Progress and mistakes: not part of the result. */
  warn(text: string): void;
}

/**
 * The whole command.
 *
 * @returns The exit code: 0 when it ran, also if peers were missing; 1 if a row failed; 2 for a mistake in the call.
 */
export async function bench(
  given: readonly string[],
  suites: readonly Suite[],
  console: BenchConsole,
): Promise<number> {
  try {
    const request = parseArguments(given, suites, console.folder);
    const suite = suites.find(({ name }) => name === request.suite)!;
    checkFilters(request.filters, rowIdsOf(suite.measures));
    if (request.isListing) {
      console.print(listRows(suite, (id) => matchesFilters(id, request.filters)));
      return 0;
    }
    return await withShortcutsOff(request.shortcutsOff, () => runRequest(request, suite, console));
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    if (error.exitCode === 0) console.print(`${error.message}\n`);
    else console.warn(`${error.message}\n`);
    return error.exitCode;
  }
}

/** Prints and saves each row when it ends, so that an interrupted run keeps its figures. Returns the exit code. */
async function runRequest(
  request: BenchRequest,
  suite: Suite,
  console: BenchConsole,
): Promise<number> {
  const { measures } = suite;
  const { filters, peers, isQuick } = request;
  checkPeers(peers ?? [], [
    ...new Set(measures.flatMap((measure) => (measure.peers ?? []).map(({ name }) => name))),
  ]);
  const report = { suite: request.suite, machine: describeMachine(), isQuick, rows: [] as Row[] };
  const save = (): void => {
    if (request.jsonPath !== undefined) writeFileSync(request.jsonPath, toJson(report));
  };
  const wantsRow = (id: string): boolean => matchesFilters(id, filters);
  const idWidth = Math.max(
    ...rowIdsOf(measures)
      .filter(wantsRow)
      .map(({ length }) => length),
  );
  let exitCode = 0;
  const onRow = (row: Row | Skipped): void => {
    console.print(linesOf(row, idWidth));
    if ("value" in row) report.rows.push(row);
    else if (row.hasFailed) exitCode = 1;
    save();
  };
  save();
  console.print(headingOf(report, idWidth));
  await runMeasures(measures, {
    isQuick,
    samples: request.samples,
    losses: request.losses,
    scale: request.scale,
    wantsRow,
    wantsPeer: (name) => peers === undefined || peers.includes(name),
    progress: (id) => console.warn(`measuring ${id}\n`),
    onRow,
  });
  for (const row of suite.summarize?.(report.rows) ?? []) onRow(row);
  return exitCode;
}

function checkFilters(filters: readonly string[], ids: readonly string[]): void {
  for (const filter of filters) {
    if (!ids.some((id) => matchesFilters(id, [filter]))) {
      throw new UsageError(unknownName("row", filter, ids));
    }
  }
}

function checkPeers(wanted: readonly string[], known: readonly string[]): void {
  for (const name of wanted) {
    if (!known.includes(name)) throw new UsageError(unknownName("peer", name, known));
  }
}
