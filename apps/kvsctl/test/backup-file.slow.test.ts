import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Ending } from "@kvs/server-app/testing";
import { afterEach, beforeAll, expect, test, vi } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const kvsctl = servedKvsctl();
const scratch = join(kvsctl.folder, "scratch");

function run(line: string): Promise<Ending> {
  return kvsctl.run("--timeout", "120000", ...line.split(" "));
}

/** Whether a restore has put files into its scratch directory. */
function isRestoring(): boolean {
  return readdirSync(scratch, { recursive: true }).length > 1;
}

beforeAll(async () => {
  mkdirSync(scratch);
  await run("insert people {}");
  await run("backup create monday.copy");
  const bytes = readFileSync(join(kvsctl.folder, "monday.copy"));
  writeFileSync(join(kvsctl.folder, "truncated.copy"), bytes.subarray(0, -10));
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(join(kvsctl.folder, "flipped.copy"), bytes);
});

afterEach(() => {
  if (readdirSync(scratch).length > 0) throw new Error("a scratch directory was left behind");
});

test.each([
  ["monday.copy", "no problems found in monday.copy\n"],
  ["monday.copy --json", '{"problems":0}\n'],
])("`backup verify %s` accepts an intact backup file", async (rest, stdout) => {
  const ending = await run(`backup verify ${rest} --scratch-dir scratch`);

  expect(ending).toMatchObject({ exitCode: 0, stdout, stderr: "" });
});

test.each([
  ["truncated.copy", 1, "TXN_DAMAGED_COPY"],
  ["flipped.copy", 1, "TXN_DAMAGED_COPY"],
  ["absent.copy", 1, "the file absent.copy does not exist"],
  ["data", 1, "data is a directory; to verify a backup target, use --from"],
  ["monday.copy --scratch-dir absent", 1, "choose another location with --scratch-dir"],
  ["--json", 2, "specify a backup file, or a backup target with --from"],
  ["file:///absent", 2, "to verify a backup target, use --from"],
  ["monday.copy --from data", 2, "not both"],
  ["--from monday.copy", 2, "monday.copy is a file; to verify a backup file, omit --from"],
])("`backup verify %s` exits with %i and says %j", async (rest, exitCode, words) => {
  const ending = await run(`backup verify --scratch-dir scratch ${rest}`);

  expect(ending).toMatchObject({ exitCode, stdout: "", stderr: expect.stringContaining(words) });
});

test("Ctrl-C while `backup verify -` waits for input removes the scratch directory", async () => {
  const ending = await kvsctl.spawned(["backup", "verify", "-", "--scratch-dir", "scratch"], {
    input: (async function* () {
      yield "K";
      await new Promise(() => undefined); // the input never ends
    })(),
    onSpawn: (child) =>
      void vi.waitUntil(isRestoring, { timeout: 120_000 }).then(() => child.kill("SIGINT")),
  });

  expect(ending).toMatchObject({
    exitCode: 1,
    stderr: "kvsctl: the verification was interrupted\n",
  });
});

test("`backup take` without a continuous backup points to `backup create`", async () => {
  expect(await run("backup take")).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/--backup-to \(BAD_OPTION\)\n.*kvsctl backup create FILE\n$/),
  });
});
