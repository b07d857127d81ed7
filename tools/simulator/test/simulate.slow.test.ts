import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseArguments } from "../src/command-line.ts";
import { scenarios } from "../src/registry.ts";
import { sim } from "./demo-command.ts";

const demo = ["--scenario", "demo"];

test("seeds that are well end with exit code 0 and the agreed line of JSON", async () => {
  const { exitCode, summary } = await sim(...demo, "--seed", "0", "--seeds", "5", "--json");

  expect(exitCode).toBe(0);
  expect(summary()).toEqual({
    seeds: 5,
    violations: 0,
    simulatedSeconds: 7.5,
    operations: 50,
    wallSeconds: expect.any(Number) as number,
    faults: {
      "crash.image-recovered": 20,
      "crash.point": 150,
      "crash.point-in-recovery": 50,
      "disk.full": 0,
      "net.cut": 2,
    },
    probes: { reached: 5 },
    buggifySites: { site: 0 },
    failedSeeds: [],
    hash: "0000000000040004", // of seeds 0 to 4, folded
  });
});

test("a violation ends with exit code 1 and prints the command that replays it", async () => {
  const { exitCode, output } = await sim(...demo, "--seed", "5", "--seeds", "5");

  expect(exitCode).toBe(1);
  expect(output).toContain("VIOLATION seed 7: a record was lost");
  expect(output).toContain("replay: pnpm sim --scenario demo --seed 7\n");
  expect(output.match(/VIOLATION/g)).toHaveLength(1);
});

test("the replay command repeats the violation", async () => {
  const first = await sim(...demo, "--seed", "5", "--seeds", "3");
  const command = /replay: pnpm sim (.*)\n/.exec(first.output)![1]!;

  const again = await sim(...command.split(" "));

  expect(command).toBe("--scenario demo --seed 7");
  expect(again.exitCode).toBe(1);
});

test("a run that throws is a violation", async () => {
  const { exitCode, output } = await sim(...demo, "--seed", "1001");

  expect(exitCode).toBe(1);
  expect(output).toContain("the world ended");
});

test("a run that throws in the background, or stands still, is a violation with its seed", async () => {
  const given = ["--scenario", "broken", "--seed", "0", "--seeds", "3", "--jobs", "2", "--json"];

  const { exitCode, output, summary } = await sim(...given);

  expect(output).toContain("VIOLATION seed 1: the run threw Error: nobody waits for this");
  expect(output).toContain("VIOLATION seed 2: the run threw Error: the run waits for something");
  expect(summary()).toMatchObject({ seeds: 3, violations: 2 });
  expect(exitCode).toBe(1);
});

test("without a seed one is drawn, printed, and can be repeated", async () => {
  const { output } = await sim(...demo);

  expect(output).toMatch(/^scenario demo, first seed \d+, 1 seed, Node \d/);
});

test("the trace hash of a seed is reported", async () => {
  expect((await sim(...demo, "--seed", "3", "--json")).summary().hash).toBe("0000000000030003");
  expect((await sim(...demo, "--seed", "3")).output).toContain("trace hash 0000000000030003");
});

test("--twice tells a seed that does not repeat itself", async () => {
  const steady = await sim(...demo, "--seed", "1", "--twice");
  const shaky = await sim(...demo, "--seed", "1002", "--twice");

  expect(steady.exitCode).toBe(0);
  expect(shaky.exitCode).toBe(1);
  expect(shaky.output).toContain("the same seed gave two traces");
  expect(shaky.output).toContain("--seed 1002 --twice");
});

test("history and trace are written, a line each, and the trace also if the run throws", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-sim-test-"));
  try {
    const [history, trace] = [join(folder, "history.jsonl"), join(folder, "trace.jsonl")];
    await sim(...demo, "--seed", "1", "--history", history, "--trace", trace);

    expect(readFileSync(history, "utf8")).toBe('{"index":0}\n{"index":1}\n');
    expect(readFileSync(trace, "utf8")).toBe('{"at":0}\n');
    rmSync(trace);
    await sim(...demo, "--seed", "1001", "--trace", trace);
    expect(readFileSync(trace, "utf8")).toBe('{"at":0}\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("the text says how many crash points were tried", async () => {
  const { output } = await sim(...demo, "--seed", "0", "--seeds", "5");

  expect(output).toMatch(
    /150 crash points, 50 of them in recovery, 20 different images recovered; 150 crash points a s/,
  );
});

test("minutes end a run without a number of seeds", async () => {
  const { summary } = await sim(...demo, "--seed", "0", "--minutes", "0.0005", "--json");

  expect(summary().seeds).toBeGreaterThan(1);
});

test("jobs share the seeds and add up to the same", async () => {
  const alone = await sim(...demo, "--seed", "100", "--seeds", "31", "--json");
  const shared = await sim(...demo, "--seed", "100", "--seeds", "31", "--jobs", "4", "--json");

  expect({ ...shared.summary(), wallSeconds: 0 }).toEqual({ ...alone.summary(), wallSeconds: 0 });
  expect(shared.exitCode).toBe(1);
  expect(shared.output.match(/VIOLATION seed \d+/g)!.toSorted()).toEqual([
    "VIOLATION seed 107",
    "VIOLATION seed 117",
    "VIOLATION seed 127",
  ]);
});

test("more jobs than seeds run each seed once", async () => {
  const { summary } = await sim(...demo, "--seed", "10", "--seeds", "2", "--jobs", "3", "--json");

  expect(summary()).toMatchObject({ seeds: 2, hash: "0000000000010001" }); // of 10 and 11, folded
});

test.each([
  [["--scenario", "demmo"], "a scenario for tests"],
  [[...demo, "--mutant", "broken"], 'there is no mutant "broken"'],
  [[...demo, "--seed", "-1"], "integer from 0"],
  [[...demo, "--seed", "1e3"], "integer from 0"],
  [[...demo, "--seeds", "0"], "integer from 1"],
  [[...demo, "--minutes", "soon"], "positive number"],
  [[...demo, "--sead", "1"], "Did you mean --seed"],
  [[...demo, "--seeds", "2", "--trace", "x"], "one seed"],
  [[], "--scenario"],
  [[...demo, "extra"], "too many arguments"],
])("%j is refused with a helpful message and exit code 2", async (given, message) => {
  const { exitCode, output, warnings } = await sim(...given);

  expect(exitCode).toBe(2);
  expect(warnings).toContain(message);
  expect(output).toBe("");
});

test("lists and help are no mistakes", async () => {
  expect(await sim("--scenario", "list")).toMatchObject({ exitCode: 0, warnings: "" });
  expect((await sim("--scenario", "list")).output).toContain("demo");
  expect((await sim("--help")).output).toContain("--twice");
});

test.each([
  ["raft", "raft.ack-before-persist"],
  ["storage", "wal.ignore-epoch"],
  ["cluster", "server.found-alone"],
])("%s lists its mutants, with or without a seed, and takes %s", (scenario, mutant) => {
  const parse = (name: string) =>
    parseArguments(["--scenario", scenario, "--mutant", name], scenarios, tmpdir());

  expect(() => parse("list")).toThrow(
    expect.objectContaining({ exitCode: 0, message: expect.stringContaining(mutant) }),
  );
  expect(parse(mutant)).toMatchObject({ mutant });
});
