import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { parseArguments } from "../src/command-line.ts";
import { JOB_PROGRAM } from "../src/jobs.ts";
import { scenarios } from "../src/registry.ts";
import { simulate } from "../src/simulate.ts";
import { type Summary } from "../src/tally.ts";

const run = promisify(execFile);
const program = join(import.meta.dirname, "../src/main.ts");

async function sim(given: readonly string[], cwd = tmpdir()): Promise<string> {
  return (await run(process.execPath, [program, ...given], { cwd })).stdout;
}

function summaryOf(output: string): Summary {
  return JSON.parse(output.trimEnd().split("\n").at(-1)!) as Summary;
}

test("two processes count what one counts", { tags: "deep" }, async () => {
  const given = ["--scenario", "shortcuts", "--seed", "3", "--seeds", "2", "--json"];

  let output = "";
  const print = (text: string): void => void (output += text);
  const context = { print, warn: print, jobProgram: JOB_PROGRAM };
  await simulate(() => parseArguments(given, scenarios, tmpdir()), context);
  const alone = summaryOf(output);
  const shared = summaryOf(await sim([...given, "--jobs", "2"]));

  expect(alone.seeds).toBe(2);
  expect({ ...shared, wallSeconds: 0 }).toEqual({ ...alone, wallSeconds: 0 });
});

test("files are written where the caller is", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-sim-main-"));
  try {
    await sim(["--scenario", "raft", "--seed", "1", "--history", "history.jsonl"], folder);

    const first = readFileSync(join(folder, "history.jsonl"), "utf8").split("\n")[0]!;
    expect(JSON.parse(first)).toMatchObject({ index: 0, type: "invoke", f: "read" });
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("a caught mutant ends with exit code 1, and the replay command names it", async () => {
  const given = ["--scenario", "raft", "--seed", "1", "--seeds", "3", "--bail"];
  const mutant = sim([...given, "--mutant", "raft.ack-before-persist"]);

  await expect(mutant).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/replay: .* --mutant raft.ack-before-persist/) as string,
  });
});
