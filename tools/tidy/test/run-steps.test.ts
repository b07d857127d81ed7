import { expect, test } from "vitest";
import { type RunOptions, runSteps, type Step } from "../src/run-steps.ts";

const green: Step = { name: "green", run: () => ({ passed: 3, failed: 0, output: "unseen" }) };
const red: Step = { name: "red", run: () => ({ passed: 1, failed: 2, output: "a.ts:1 wrong" }) };
const broken: Step = {
  name: "broken",
  run: () => {
    throw new Error("no compiler");
  },
};

async function run(
  steps: readonly Step[],
  options: Partial<RunOptions> = {},
): Promise<[boolean, string[]]> {
  const lines: string[] = [];
  const print = (text: string): void => {
    lines.push(text);
  };
  const { isGreen } = await runSteps(steps, { print, cores: 1, expected: new Map(), ...options });
  return [isGreen, lines];
}

/** A step that notes when it begins and ends, and lasts for some turns of the event loop. */
function noting(events: string[], name: string, turns = 1): Step {
  return {
    name,
    run: async () => {
      events.push(`+${name}`);
      for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
      events.push(`-${name}`);
      return green.run();
    },
  };
}

test("the closing line counts all steps, stands alone and comes last", async () => {
  const [isGreen, lines] = await run([green, red]);

  expect(isGreen).toBe(false);
  expect(lines.at(-1)).toBe("4 passed, 2 failed");
});

test("only failing steps show their output", async () => {
  const [, lines] = await run([green, red]);

  expect(lines.join("\n")).toContain("     a.ts:1 wrong");
  expect(lines.join("\n")).not.toContain("unseen");
});

test("a step that throws is one failure, and the next step still runs", async () => {
  const [isGreen, lines] = await run([broken, green]);

  expect(isGreen).toBe(false);
  expect(lines.join("\n")).toContain("no compiler");
  expect(lines.at(-1)).toBe("3 passed, 1 failed");
});

test("each core takes the longest step that computes, and one more lane takes those that wait", async () => {
  const events: string[] = [];
  const expected = new Map([
    ["short", { wallMs: 10, processorMs: 10 }],
    ["long", { wallMs: 90, processorMs: 90 }],
    ["middle", { wallMs: 50, processorMs: 50 }],
    ["waiting", { wallMs: 5, processorMs: 1 }],
  ]);
  const names = ["new", "short", "waiting", "long", "middle"];

  await run(
    names.map((name) => noting(events, name)),
    { cores: 2, expected },
  );

  expect(events.slice(0, 4)).toEqual(["+long", "+middle", "+waiting", "-long"]);
  expect(events.filter((event) => event.startsWith("+")).slice(3)).toEqual(["+short", "+new"]);
});

test("a step starts after the one that it names, which starts first, and others do not wait", async () => {
  const events: string[] = [];
  const steps = [
    { ...noting(events, "reader"), after: "build" },
    noting(events, "other"),
    noting(events, "build", 3),
  ];

  await run(steps);

  expect(events).toEqual(["+build", "+other", "-other", "-build", "+reader", "-reader"]);
});

test("a step does not run after the one that it names has failed", async () => {
  const events: string[] = [];
  const build = { name: "build", run: () => ({ passed: 0, failed: 1, output: "" }) };

  const [, lines] = await run([build, { ...noting(events, "reader"), after: "build" }]);

  expect(events).toEqual([]);
  expect(lines).toContain("FAIL build, reader: see above");
});

test("a step that waits for one that does not exist fails the run", async () => {
  const [isGreen] = await run([{ ...green, after: "nothing" }]);

  expect(isGreen).toBe(false);
});

test("the thirty longest tests of all steps are named, the longest first", async () => {
  const steps = ["a", "b"].map((name, odd) => {
    const tests = Array.from({ length: 20 }, (_, at) => ({
      file: `${name}.test.ts`,
      name: `test ${at}`,
      processorMs: (2 * at + odd) * 1000,
    }));
    return { name, run: () => ({ passed: 20, failed: 0, output: "", tests }) };
  });

  const [, lines] = await run(steps);

  const named = lines.filter((line) => line.includes(".test.ts: "));
  expect(named).toHaveLength(30);
  expect([named[0], named[29]]).toEqual([
    "  39.0 s  b.test.ts: test 19",
    "  10.0 s  a.test.ts: test 5",
  ]);
});

test("all green is green", async () => {
  const [isGreen, lines] = await run([green]);

  expect(isGreen).toBe(true);
  expect(lines.at(-1)).toBe("3 passed, 0 failed");
});

test("a stopped run is not green", async () => {
  const [isGreen, lines] = await run([green], { stop: AbortSignal.abort() });

  expect(isGreen).toBe(false);
  expect(lines.at(-1)).toBe("0 passed, 1 failed");
});
