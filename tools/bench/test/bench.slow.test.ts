import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { bench } from "../src/bench.ts";
import { matchesFilters } from "../src/command-line.ts";
import { type Measure, RowFailure, type Suite } from "../src/suite.ts";

const demo: Suite = {
  name: "demo",
  description: "a suite for tests",
  measures: [
    {
      id: "demo.get.1",
      unit: "1/s",
      run: async () => ({ value: 30 }),
      peers: [{ name: "peer", run: async () => ({ value: 10 }) }],
    },
    { id: "demo.put.1", unit: "1/s", run: async ({ losses }) => ({ value: losses ?? 5 }) },
  ],
};

async function run(
  ...given: string[]
): Promise<{ exitCode: number; output: string; warnings: string }> {
  const texts = { output: "", warnings: "" };
  const exitCode = await bench(given, [demo], {
    folder: tmpdir(),
    print: (text) => {
      texts.output += text;
    },
    warn: (text) => {
      texts.warnings += text;
    },
  });
  return { exitCode, ...texts };
}

async function runSuite(
  suite: Partial<Suite>,
  ...flags: string[]
): Promise<{ exitCode: number; output: string }> {
  let output = "";
  const exitCode = await bench(["demo", "--quick", ...flags], [{ ...demo, ...suite }], {
    folder: tmpdir(),
    print: (text) => void (output += text),
    warn: () => undefined,
  });
  return { exitCode, output };
}

test("a row with a wrong result fails the run, and later rows are still measured", async () => {
  const wrong = { id: "demo.wrong", unit: "ms", run: () => Promise.reject(new RowFailure("odd")) };

  const { exitCode, output } = await runSuite({ measures: [wrong, ...demo.measures] });

  expect(exitCode).toBe(1);
  expect(output).toContain("FAILED demo.wrong: odd");
  expect(output).toContain("demo.put.1");
});

test("a suite's summary is printed after the rows from which it is derived", async () => {
  const { output } = await runSuite({
    summarize: (rows) => [{ id: "demo.rows", unit: "rows", value: rows.length }],
  });

  expect(output).toMatch(/demo\.rows +3 +rows\n$/);
});

test("isAloneOnlyWithoutPeers measures a row alone only if no peer takes part", async () => {
  const measure: Measure = { ...demo.measures[0]!, isAloneOnlyWithoutPeers: true };
  const missing = {
    ...measure.peers![0]!,
    prepare: async () => ({ type: "unavailable", reason: "not installed" }) as const,
  };

  const withPeer = await runSuite({ measures: [measure] });
  const unwanted = await runSuite({ measures: [measure] }, "--peers", "none");
  const unavailable = await runSuite({ measures: [{ ...measure, peers: [missing] }] });

  expect(withPeer.output).not.toContain("demo.get.1 ");
  expect(unwanted.output).toContain("demo.get.1 ");
  expect(unavailable.output).toContain("demo.get.1 ");
});

test("the number of losses reaches a measure, and is a count", async () => {
  expect((await run("demo", "--filter", "demo.put", "--losses", "731")).output).toContain("731");
  expect((await run("demo", "--losses", "0")).exitCode).toBe(2);
});

test("--samples sets how many samples follow the warm-up", async () => {
  let count = 0;
  const measure = { id: "demo.count", unit: "1/s", run: async () => ({ value: ++count }) };
  const output = { folder: tmpdir(), print: () => undefined, warn: () => undefined };

  await bench(["demo", "--samples", "2"], [{ ...demo, measures: [measure] }], output);

  expect(count).toBe(3);
});

test("a suite runs, prints its table and writes the JSON", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-bench-test-"));
  try {
    const path = join(folder, "out.json");
    const { exitCode, output } = await run("demo", "--json", path);

    expect(exitCode).toBe(0);
    expect(output).toContain("demo.get.1@peer");
    const json = JSON.parse(readFileSync(path, "utf8"));
    expect(Object.keys(json)).toEqual(["suite", "commit", "node", "machine", "rows"]);
    expect(json.node).toBe(process.versions.node);
    expect(json.rows.map((row: { id: string }) => row.id)).toEqual([
      "demo.get.1",
      "demo.get.1@peer",
      "demo.put.1",
    ]);
    for (const row of json.rows) {
      expect("ratio" in row && "peerValue" in row && "peer" in row).toBe(row.id.includes("@"));
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("a run that breaks off has printed and saved the rows before", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-bench-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const broken = { id: "demo.broken", unit: "1/s", run: () => Promise.reject(new Error("gone")) };
  let output = "";

  const running = bench(
    ["demo", "--json", "out.json"],
    [{ ...demo, measures: [...demo.measures, broken] }],
    {
      folder,
      print: (text) => void (output += text),
      warn: () => undefined,
    },
  );

  await expect(running).rejects.toThrow("gone");
  expect(output).toContain("demo.put.1");
  expect(JSON.parse(readFileSync(join(folder, "out.json"), "utf8")).rows).toHaveLength(3);
});

test("without peers only our own rows run", async () => {
  const { output } = await run("demo", "--peers", "none", "--quick");

  expect(output).toContain("demo.get.1 ");
  // The machine's name is in the output, too, and Intel's have an "@".
  expect(output).not.toContain("@peer");
  expect(output).toContain("QUICK");
});

test("a filter runs only what it names", async () => {
  const { output } = await run("demo", "--filter", "demo.get.1@peer");

  expect(output).toContain("demo.get.1@peer");
  expect(output).not.toMatch(/demo\.get\.1 |demo\.put/);
});

test.each([
  [["demmo"], 'Did you mean "demo"?'],
  [["demo", "--jason", "x"], "Did you mean --json?"],
  [["demo", "--filter", "demo.gett.1"], 'Did you mean "demo.get.1"?'],
  [["demo", "--shortcuts-off", "all,blind-puts"], 'did you mean "blind-put"?'],
  [["demo", "--peers", "pear"], 'Did you mean "peer"?'],
  [["demo", "--json"], "argument missing"],
  [[], "missing required argument"],
  [["demo", "more"], "too many arguments"],
])("%j is refused with a helpful message and exit code 2", async (given, message) => {
  const { exitCode, output, warnings } = await run(...given);

  expect(exitCode).toBe(2);
  expect(warnings).toContain(message);
  expect(output).toBe("");
});

test("help lists the suites and is no mistake", async () => {
  const { exitCode, output } = await run("--help");

  expect(exitCode).toBe(0);
  expect(output).toContain("a suite for tests");
});

test("a leading -- is the package manager's, not ours", async () => {
  expect((await run("--", "demo", "--quick")).exitCode).toBe(0);
});

test("filters match whole parts of an id, or patterns", () => {
  expect(matchesFilters("node.echo.64", [])).toBe(true);
  expect(matchesFilters("node.echo.64", ["node.echo"])).toBe(true);
  expect(matchesFilters("node.echo.64@ws", ["node.echo.64"])).toBe(true);
  expect(matchesFilters("node.echo.64", ["node.echo.6"])).toBe(false);
  expect(matchesFilters("node.echo.64", ["*.64"])).toBe(true);
  expect(matchesFilters("nodexecho.64", ["node.e*"])).toBe(false);
});
