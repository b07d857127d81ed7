import { type CommandResult, runCommand } from "./run-command.ts";

const OPTIONS = [
  "--continue=dependencies-successful",
  // Tests of real processes wait much of their time: with fewer at a time one of two cores is often idle.
  "--concurrency=8",
  "--output-logs=errors-only",
  "--log-order=grouped",
  "--no-color",
];

/** What turbo says about itself; the failing task's own words stay. */
const CHATTER =
  /^\s*•|: cache (?:miss|hit)|: \$ |\[ELIFECYCLE\]|^\s*(?:Tasks|Cached|Time):|^\S+#\S+:\s+(?:WARNING|ERROR)|^\s*ERROR\s+run failed/;

/** Runs turbo's tasks in every project that has them, and keeps the output of failing ones. */
export async function runTurbo(
  tasks: readonly string[],
  root: string,
  stop: AbortSignal,
  variables: Readonly<Record<string, string>> = {},
): Promise<CommandResult> {
  const result = await runCommand("turbo", ["run", ...tasks, ...OPTIONS], {
    cwd: root,
    stop,
    variables,
  });
  return { ...result, output: dropChatter(result.output) };
}

export function dropChatter(output: string): string {
  const lines = output.split("\n").filter((line) => line.trim() !== "" && !CHATTER.test(line));
  return lines.join("\n");
}
