import { connect } from "@kvs/client";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { collectorFlags } from "../src/garbage-collector.ts";
import { SERVER_MAIN, ServerProcess } from "../src/testing/server-process.ts";

/**
 * At each signal: two young collections, which move what is still held; then a line with the bytes of the old space, and
 * whether V8 was pretenuring. Its tag for saved bytecode follows from its flags, so it stays if a flag was set already.
 */
const PROBE = `process.on("SIGUSR2", () => {
  const v8 = require("node:v8");
  gc({ type: "minor" }), gc({ type: "minor" });
  const old = v8.getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
  const tag = v8.cachedDataVersionTag();
  v8.setFlagsFromString("--no-allocation-site-pretenuring");
  const look = { oldBytes: old.space_used_size, wasPretenuring: v8.cachedDataVersionTag() !== tag };
  require("node:fs").appendFileSync(__dirname + "/looks", JSON.stringify(look) + "\\n");
});`;
const ROUND = 1000;

interface Look {
  readonly oldBytes: number;
  readonly wasPretenuring: boolean;
}

test("transactions that have ended do not wait for a full garbage collection", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-young-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "probe.cjs"), PROBE);
  writeFileSync(join(folder, "looks"), "");
  const flags = ["--max-semi-space-size=16", "--v8-pool-size=1", "--expose-gc"] as const;
  const program = [...flags, "--require", join(folder, "probe.cjs"), SERVER_MAIN] as const;
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), program });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  await using database = await connect(server.url, { timeoutMs: 300_000 });
  const readLooks = (): Look[] =>
    readFileSync(join(folder, "looks"), "utf8")
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Look);

  for (let round = 1; round <= 6; round++) {
    const callers = Array.from({ length: 20 }, async () => {
      for (let count = 0; count < ROUND / 20; count++)
        await database.transaction((tx) => tx.get("key"));
    });
    await Promise.all(callers);
    server.signal("SIGUSR2");
    await vi.waitUntil(() => readLooks().length === round, 300_000);
  }

  const looks = readLooks();
  expect(looks[0]!.wasPretenuring).toBe(false);
  // The median: a full collection makes the space shrink, and the compiler makes it grow now and then.
  const growths = looks
    .slice(1)
    .map(({ oldBytes }, at) => (oldBytes - looks[at]!.oldBytes) / ROUND);
  expect(growths.toSorted((a, b) => a - b)[2]).toBeLessThan(1200); // half of a transaction's objects
}, 300_000);

test.each([
  { gibibytes: 16, given: [], growth: ["--heap-growing-percent=200"] },
  { gibibytes: 0.5, given: [], growth: [] },
  { gibibytes: 16, given: ["--heap_growing_percent=30"], growth: [] },
])("with $gibibytes GiB and $given, the server sets $growth", ({ gibibytes, given, growth }) => {
  const flags = collectorFlags(gibibytes * 1024 ** 3, given);

  expect(flags).toEqual(["--no-allocation-site-pretenuring", ...growth]);
});
