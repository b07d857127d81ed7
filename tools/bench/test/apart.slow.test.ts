import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { apart } from "../src/engine/apart.ts";
import { IN_PROCESS_MEASURES } from "../src/measures/in-process.ts";
import { createContext } from "../src/suite.ts";

const TIMEOUT_MS = 300_000;

test(
  "a contender and its peer take their samples in processes of the built program",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "kvs-bench-apart-"));
    const context = createContext({ isQuick: false, isWarmUp: true, folder });
    onTestFinished(async () => {
      await context.subjects.close();
      rmSync(folder, { recursive: true, force: true });
    });
    const index = IN_PROCESS_MEASURES.findIndex(({ id }) => id === "embedded.bulk-load");
    const unrunnable = { run: () => Promise.reject(new Error("it ran in this process")) };
    const local = { ...IN_PROCESS_MEASURES[index]!, ...unrunnable };
    const measure = apart({ ...local, peers: [{ name: "lmdb", ...unrunnable }] }, index);

    const ours = await measure.run(context);
    const theirs = await measure.peers![0]!.run(context);

    expect(Math.min(ours.value, theirs.value)).toBeGreaterThan(0);
    expect(existsSync(join(folder, "engine-host.mjs"))).toBe(true);
  },
  TIMEOUT_MS,
);
