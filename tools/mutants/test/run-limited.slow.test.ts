import { expect, test } from "vitest";
import { ROOT } from "../src/change.ts";
import { runLimited } from "../src/run-limited.ts";

const runShell = (script: string, limitMs: number) =>
  runLimited("sh", ["-c", script], { cwd: ROOT, env: process.env, limitMs });

test.skipIf(process.platform === "win32")(
  "a program that fails within its limit is not late",
  async () => {
    const ended = await runShell("echo said; exit 3", 60_000);

    expect(ended).toMatchObject({ exitCode: 3, output: "said\n", isLate: false });
  },
);

test.skipIf(process.platform === "win32").each([
  ["computes", "(while :; do :; done) & wait"],
  ["sleeps", "sleep 1000 & wait"],
])("a program whose child %s for ever is killed with it", async (_, script) => {
  expect(await runShell(script, 10)).toMatchObject({ exitCode: null, isLate: true });
});

test.skipIf(process.platform === "win32")(
  "a program that keeps making progress is not late",
  async () => {
    let progress = 0;
    const options = { cwd: ROOT, env: process.env, limitMs: 10, readProgress: () => progress++ };

    expect(await runLimited("sleep", ["1"], options)).toMatchObject({ exitCode: 0, isLate: false });
  },
);

test.skipIf(process.platform === "win32")(
  "a child that a program leaves behind is killed",
  async () => {
    expect(await runShell("sleep 1000 & exit 3", Infinity)).toMatchObject({ exitCode: 3 });
  },
);
