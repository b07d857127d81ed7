import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { childrenProcessorMs } from "../src/processor-time.ts";

test("on Linux, the processor time that a child counted for itself is counted once it has ended", () => {
  const script = "while (process.cpuUsage().user < 200_000);";
  const beforeMs = childrenProcessorMs();

  execFileSync(process.execPath, ["-e", script]);

  expect(childrenProcessorMs() - beforeMs > 150).toBe(process.platform === "linux");
});
