import { join } from "node:path";
import { expect, test } from "vitest";
import { fuzz, sim } from "./demo-command.ts";

test("a search runs every scenario, counts the seeds of each, and ends with exit code 0", async () => {
  const { exitCode, output } = await fuzz("--seed 10 --seeds 3 --jobs 2");

  expect(exitCode).toBe(0);
  expect(output).toMatch(/^demo +3 +\d+ +0\nbroken +3 +\d+ +0\n6 seeds in \d+ s, 0 failed\n$/m);
});

test("each search draws and prints a first seed of its own", async () => {
  const titles = new Set<string>();
  for (let round = 0; round < 3; round++) {
    const { output } = await fuzz("--scenario demo --seeds 1");
    titles.add(/first seed \d+/.exec(output)![0]);
  }

  expect(titles.size).toBeGreaterThan(1);
});

test("a search prints the command that repeats each failure, and ends with exit code 1", async () => {
  const { exitCode, output } = await fuzz("--seed 16 --seeds 3 --jobs 1");
  const commands = output.match(/(?<=^replay: pnpm sim ).*/gm)!.toSorted();

  expect(exitCode).toBe(1);
  expect(output).toContain("VIOLATION seed 17 of demo: a record was lost");
  expect(output).toMatch(/^demo +3 +\d+ +1 {2}17$/m);
  expect(commands).toEqual(["--scenario broken --seed 17 --nodes 5", "--scenario demo --seed 17"]);
  for (const command of commands) {
    expect((await sim(...command.split(" "))).output).toContain("seed 17: a record was lost");
  }
});

test("a search reports a seed that throws, stands still or ends its process, and goes on", async () => {
  const { exitCode, output } = await fuzz("--scenario broken --seed 1 --seeds 6 --jobs 1");

  expect(exitCode).toBe(1);
  expect(output).toContain("seed 1 of broken: the run threw Error: nobody waits for this");
  expect(output).toContain("seed 2 of broken: the run threw Error: the run waits for something");
  expect(output).toContain("seed 3 of broken: the run's process ended with exit code 13");
  expect(output).toContain("seed 4 of broken: the run's process ended with");
  expect(output).toMatch(/^broken +6 +\d+ +4 {2}1, 2, 3, 4$/m);
});

test("a search reports a seed that blocks its process, and goes on", async () => {
  const { output } = await fuzz("--scenario broken --seed 100 --seeds 2 --jobs 1 --timeout 1");

  expect(output).toContain("VIOLATION seed 100 of broken: the run did not end within 1 s");
  expect(output).toContain("replay: pnpm sim --scenario broken --seed 100 --nodes 5\n");
  expect(output).toMatch(/^2 seeds in /m);
});

test("a search ends when its minutes are over, even if a seed never does", async () => {
  const given = "--scenario broken --seed 100 --jobs 1 --minutes 0.02 --timeout 86400";

  const { exitCode, output } = await fuzz(given);

  expect(exitCode).toBe(0);
  expect(output).toMatch(/^0 seeds in \d+ s, 0 failed$/m);
});

test("a search that is interrupted names its unfinished seeds, and keeps its failures", async () => {
  const stop = new AbortController();
  // The schedule gives one job the blocking seed of `broken`, and the other one seeds of `demo`.
  const print = (text: string): void => {
    if (text.includes("seed 107 of demo")) stop.abort();
  };

  const { exitCode, output } = await fuzz("--seed 100 --jobs 2 --minutes 1000", {
    stop: stop.signal,
    print,
  });

  expect(exitCode).toBe(1);
  expect(output).toContain("seed 100 of broken was stopped unfinished");
});

test("--bail ends a search at its first failure", async () => {
  const { output } = await fuzz("--scenario demo --seed 5 --jobs 1 --minutes 1000 --bail");

  expect(output).toMatch(/^3 seeds in \d+ s, 1 failed$/m);
});

test("a job that cannot start ends the search with exit code 2, and blames no seed", async () => {
  // This module ends without serving any seed.
  const jobProgram = join(import.meta.dirname, "demo-scenario.ts");

  const { exitCode, output, warnings } = await fuzz("--minutes 1000 --jobs 2", { jobProgram });

  expect(exitCode).toBe(2);
  expect(warnings).toContain("while it loaded its sources");
  expect(output).not.toContain("VIOLATION");
});

test.each([
  ["--minutes abc", "must be a positive number"],
  ["--minutes 0", "must be a positive number"],
  ["--minutes 1e9", "at most 20000"],
  ["", "--minutes or --seeds must be given"],
  ["--minutes 1 --scenario demo,demmo", 'there is no scenario "demmo"'],
  ["--minutes 1 --jobs 0", "must be an integer from 1"],
  ["--minutes 1 --timeout never", "must be an integer from 1"],
  ["--minutes 1 --mutant none", 'there is no mutant "none"'],
  ["--minutes 1 --scenario demo --nodes 7", "takes no --nodes"],
])("pnpm fuzz %s is refused with exit code 2", async (given, message) => {
  const { exitCode, output, warnings } = await fuzz(given);

  expect(exitCode).toBe(2);
  expect(warnings).toContain(message);
  expect(output).toBe("");
});
