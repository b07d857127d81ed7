import { existsSync } from "node:fs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { findProgram } from "../src/find-program.ts";
import { Sandbox } from "../src/sandbox.ts";

const PROGRAM = "queue-worker-main";

beforeEach(() => void vi.stubEnv("BUNDLE_DIR", "dist"));
afterEach(() => void vi.unstubAllEnvs());

test("each run has its own bundle, which another run neither replaces nor removes", async () => {
  using first = Sandbox.create();
  using second = Sandbox.create();

  const [one, same, other] = await Promise.all([
    findProgram(first, PROGRAM),
    findProgram(first, PROGRAM),
    findProgram(second, PROGRAM),
  ]);
  second.clean();

  expect(same).toBe(one);
  expect(existsSync(one)).toBe(true);
  expect(existsSync(other)).toBe(false);
});
