import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { hasProc } from "../../toolchain/process-stat.ts";
import { memoryOf, parseMemory } from "../src/process-memory.ts";

test("resident memory and its peak are read in MB", () => {
  const status = "Name:\tnode\nVmHWM:\t  204800 kB\nVmRSS:\t  102400 kB\nThreads:\t11\n";

  expect(parseMemory(status)).toEqual({ residentMb: 100, peakMb: 200 });
  expect(() => parseMemory("Name:\tkthreadd\n")).toThrow("no VmRSS");
});

// The test's own process may free the memory of earlier files at any moment, so a child is measured.
test.runIf(hasProc)("memory that a process touches is resident in it", async () => {
  const program = `process.stdin.on("data", () => console.log((globalThis.touched = new Uint8Array(64 << 20).fill(1))[1000]));
    console.log("ready");`;
  const child = spawn(process.execPath, ["-e", program]);
  onTestFinished(() => void child.kill());
  await once(child.stdout, "data");

  const before = memoryOf(child.pid!);
  child.stdin.write("touch");
  await once(child.stdout, "data");
  const after = memoryOf(child.pid!);

  expect(after.residentMb - before.residentMb).toBeGreaterThan(32);
  expect(after.peakMb).toBeGreaterThanOrEqual(after.residentMb - 1);
});
