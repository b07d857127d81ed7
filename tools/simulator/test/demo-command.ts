/** Runs `pnpm sim` and `pnpm fuzz` in the test's process, on the scenarios of demo-scenario.ts. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type SimRequest, parseArguments, parseSearchArguments } from "../src/command-line.ts";
import { type SimContext, simulate } from "../src/simulate.ts";
import { type Summary } from "../src/tally.ts";
import { DEMO_SCENARIOS } from "./demo-scenario.ts";

export interface Outcome {
  readonly exitCode: number;
  readonly output: string;
  readonly warnings: string;
  /** The last line, as JSON. */
  readonly summary: () => Summary;
}

export function sim(...given: string[]): Promise<Outcome> {
  return runCommand(() => parseArguments(given, DEMO_SCENARIOS, tmpdir()), {});
}

export function fuzz(given: string, context: Partial<SimContext> = {}): Promise<Outcome> {
  const words = given.split(" ").filter((word) => word !== "");
  return runCommand(() => parseSearchArguments(words, DEMO_SCENARIOS), context);
}

async function runCommand(parse: () => SimRequest, context: Partial<SimContext>): Promise<Outcome> {
  let output = "";
  let warnings = "";
  const exitCode = await simulate(parse, {
    jobProgram: join(import.meta.dirname, "demo-job.ts"),
    ...context,
    print: (text) => {
      output += text;
      context.print?.(text);
    },
    warn: (text) => void (warnings += text),
  });
  const summary = (): Summary => JSON.parse(output.trimEnd().split("\n").at(-1)!) as Summary;
  return { exitCode, output, warnings, summary };
}
