import { expect, onTestFinished, test, vi } from "vitest";
import { Mongod } from "../src/mongod.ts";

test("a missing MongoDB is named, with what to do", async () => {
  vi.stubEnv("MONGOD_PROGRAM", `${import.meta.dirname}/absent`);
  onTestFinished(() => void vi.unstubAllEnvs());

  expect(await Mongod.start("unused")).toMatch(/absent" does not run: put MongoDB 8 on the path/);
});
