/**
 * `pnpm verify:sim`, a step of `npm test`: seeds of every scenario from the first one on, as many as
 * fit into a few seconds, so that a run that was green stays green until something changes; turbo
 * keeps its result. The report says how many each of them ran. New seeds are what soaks are for: docs/testing.md.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runJobs } from "./jobs.ts";
import { scenarios } from "./registry.ts";
import { simulate } from "./simulate.ts";
import { type Summary } from "./tally.ts";

const FIRST_SEED = 1;
/** Seeds at most: soaks have been through these. Seeds that nobody has seen are no business of who changes a word. */
const SEEDS_MAX = 900;
/** Minutes of seeds for each scenario; a seed that has begun is run to its end. */
const MINUTES: Readonly<Record<string, number>> = { cluster: 0.05 };
const MINUTES_DEFAULT = 0.01;

const notes: string[] = [];
// One seed of a scenario with many nodes takes longer: tests run those, with few nodes.
for (const { name } of scenarios.filter(({ hasNodes }) => hasNodes !== true)) {
  const seed = FIRST_SEED;
  const minutes = MINUTES[name] ?? MINUTES_DEFAULT;
  const given = ["--scenario", name, "--seed", String(seed), "--seeds", String(SEEDS_MAX)];
  let output = "";
  const print = (text: string): void => {
    output += text;
  };
  const exitCode = await simulate(
    [...given, "--minutes", String(minutes), "--json"],
    scenarios,
    { folder: process.cwd(), print, warn: print },
    runJobs,
  );
  if (exitCode !== 0) {
    process.exitCode = 1;
    console.log(output);
  }
  const summary = JSON.parse(output.trimEnd().split("\n").at(-1)!) as Summary;
  notes.push(`${name} ${summary.seeds} seeds from ${seed}, ${summary.violations} violations`);
}
writeFileSync(join(import.meta.dirname, "..", "simulate-report.txt"), `${notes.join("; ")}\n`);
console.log(notes.join("; "));
