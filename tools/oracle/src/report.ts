import { type Difference } from "./judge.ts";
import { KNOWN_DIFFERENCES } from "./known-differences.ts";
import { type Answer, type Call, type Scenario } from "./scenario.ts";
import { show } from "./show.ts";

/** What a run came to; `--json` writes it. */
export interface Report {
  readonly seed: number;
  readonly mongodb: string;
  scenarios: number;
  /** Answered by MongoDB. */
  calls: number;
  /** Answers of KVS that were compared, by the kind of scenario. */
  readonly comparisons: Record<string, number>;
  /** By the name of the rule. */
  readonly known: Record<string, number>;
  /** Pipelines to which MongoDB gives the answer of KVS only without its optimizer. */
  optimized: number;
  unexplained: number;
  /** Some of the unexplained differences, shrunk. */
  readonly cases: string[];
}

export function comparisonsOf({ comparisons }: Report): number {
  return Object.values(comparisons).reduce((sum, count) => sum + count, 0);
}

export function describeReport(report: Report): string {
  const kinds = Object.entries(report.comparisons).map(([kind, count]) => `${kind} ${count}`);
  return [
    "Known differences:",
    ...KNOWN_DIFFERENCES.map(
      ({ name, reason }) => `${String(report.known[name] ?? 0).padStart(7)} ${name}: ${reason}`,
    ),
    `${report.optimized} pipelines agree only if MongoDB does not optimize them`,
    `seed ${report.seed}, MongoDB ${report.mongodb}: ${report.calls} calls in ${report.scenarios} scenarios`,
    `${comparisonsOf(report)} comparisons (${kinds.join(", ")}), ${report.unexplained} unexplained differences`,
  ].join("\n");
}

/** A scenario whose last call shows the difference, and both answers. */
export function describeCase(
  { documents, calls }: Scenario,
  { kind, hint, ours, theirs }: Difference,
): string {
  const lines = [
    `documents ${show(documents)}`,
    ...calls.map((call) => `call      ${showCall(call)}`),
    ...(hint === undefined ? [] : [`hint      ${show(hint)}`]),
    `MongoDB   ${showAnswer(theirs)}`,
    `KVS       ${showAnswer(ours)}`,
  ];
  return [kind, ...lines].join("\n  ").replaceAll(/(.{1,4}?)\1{40,}/g, "$1$1…");
}

export function showCall({ method, filter, operand, operations, options = {} }: Call): string {
  const given = [filter, operand, Object.keys(options).length > 0 ? options : undefined].filter(
    (each) => each !== undefined,
  );
  return `${method}(${[...(operations ?? []).map(showCall), ...given.map(show)].join(", ")})`;
}

export function showAnswer({ value, errors = [], after }: Answer): string {
  return [
    ...(value === undefined ? [] : [show(value)]),
    ...errors.map(
      ({ code = "without number", message, index }) =>
        `error ${code}${index === undefined ? "" : ` at ${index}`}: ${message}`,
    ),
    ...(after === undefined ? [] : [`leaves ${show(after)}`]),
  ].join("; ");
}
