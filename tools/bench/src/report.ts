import { type Machine } from "./machine.ts";

/** One figure. Optional fields are absent, never `null`. */
export interface Row {
  /** `suite.measure[.callers][@peer]`. */
  readonly id: string;
  readonly unit: string;
  /** Ours: the median over the samples. */
  readonly value: number;
  /** The peer's name, exactly on ids with `@`; so are `peerValue` and `ratio`. */
  readonly peer?: string;
  readonly peerValue?: number;
  /** The median over the pairs of ours to the peer's, so that more is better. */
  readonly ratio?: number;
  /** Least and greatest: of the ratio on rows with a peer, of the value on the others. */
  readonly spread?: readonly [low: number, high: number];
  /** The pairs of samples of a row with a peer. */
  readonly pairs?: number;
  /** Processor time of our process in microseconds per operation. */
  readonly cpuMicrosPerOp?: number;
  /** The main thread's part of it. */
  readonly mainPercent?: number;
  /** Our latencies in milliseconds, from the moment each operation was meant to begin. */
  readonly p50?: number;
  readonly p99?: number;
  /** What this machine made of the measurement: whether the page cache could be emptied, say. */
  readonly note?: string;
}

/** A row that could not be measured here, and why. */
export interface Skipped {
  readonly id: string;
  readonly reason: string;
  /** The row ran, but its result was wrong. */
  readonly hasFailed?: true;
}

/** Everything one run found. */
export interface Report {
  readonly suite: string;
  readonly machine: Machine;
  readonly isQuick: boolean;
  readonly rows: readonly Row[];
}

/** The report as scripts read it. */
export function toJson(report: Report): string {
  const { commit, node, machine } = report.machine;
  const rows = report.rows.map((row) => ({ ...row }));
  return `${JSON.stringify({ suite: report.suite, commit, node, machine, rows }, undefined, 2)}\n`;
}

const COLUMNS = [
  "row",
  "value",
  "unit",
  "peer",
  "ratio",
  "spread",
  "pairs",
  "cpu µs/op",
  "main %",
  "p50 ms",
  "p99 ms",
];

/** The least width of each column after the first. A row is printed before the figures of later rows are known. */
const WIDTHS = [10, 6, 10, 6, 21, 5, 9, 6, 7, 7];

/** The lines above the table. @param idWidth The length of the longest id. */
export function headingOf({ suite, machine, isQuick }: Report, idWidth: number): string {
  const lines = [
    `suite ${suite}, commit ${machine.commit}, Node ${machine.node}`,
    `${machine.machine}; load ${machine.loadBefore.toFixed(1)} before the run`,
    ...(isQuick ? ["QUICK: small sizes and few samples, no figures to quote"] : []),
    "",
    aligned(COLUMNS, idWidth),
  ];
  return `${lines.join("\n")}\n`;
}

/** A row of the table with its note, or the reason why it was skipped. */
export function linesOf(row: Row | Skipped, idWidth: number): string {
  if ("reason" in row) return `${row.hasFailed ? "FAILED" : "skipped"} ${row.id}: ${row.reason}\n`;
  return `${aligned(cellsOf(row), idWidth)}\n${row.note === undefined ? "" : `  ${row.note}\n`}`;
}

function cellsOf(row: Row): string[] {
  const figures = [row.peerValue, row.ratio].map(formatFigure);
  const spread = row.spread === undefined ? "" : row.spread.map(formatFigure).join(" – ");
  const costs = [row.pairs, row.cpuMicrosPerOp, row.mainPercent, row.p50, row.p99].map(
    formatFigure,
  );
  return [row.id, formatFigure(row.value), row.unit, ...figures, spread, ...costs];
}

/** Three significant digits, thousands apart: a benchmark that shows more is boasting. */
export function formatFigure(value: number | undefined): string {
  if (value === undefined) return "";
  if (Math.abs(value) < 1000) return String(Number(value.toPrecision(3)));
  return Math.round(Number(value.toPrecision(3)))
    .toString()
    .replaceAll(/\B(?=(\d{3})+$)/g, ",");
}

function aligned([id, ...cells]: readonly string[], idWidth: number): string {
  return [id!.padEnd(idWidth), ...cells.map((cell, at) => cell.padStart(WIDTHS[at]!))]
    .join("  ")
    .trimEnd();
}
