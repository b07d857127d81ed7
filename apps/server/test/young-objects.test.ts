import { connect } from "@kvs/client";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SERVER_MAIN, ServerProcess } from "../src/testing/server-process.ts";

/** At each signal: two young collections, which move what is still held; then a line with the bytes of the old space. */
const PROBE = `process.on("SIGUSR2", () => {
  gc({ type: "minor" }), gc({ type: "minor" });
  const old = require("node:v8").getHeapSpaceStatistics().find((space) => space.space_name === "old_space");
  require("node:fs").appendFileSync(__dirname + "/sizes", old.space_used_size + " ");
});`;
const ROUND = 1000;

test("transactions that have ended do not wait for a full garbage collection", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-young-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "probe.cjs"), PROBE);
  writeFileSync(join(folder, "sizes"), "");
  const flags = ["--max-semi-space-size=16", "--v8-pool-size=1", "--expose-gc"] as const;
  const program = [...flags, "--require", join(folder, "probe.cjs"), SERVER_MAIN] as const;
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), program });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  await using database = await connect(server.url, { timeoutMs: 300_000 });
  const readSizes = (): number[] =>
    readFileSync(join(folder, "sizes"), "utf8").split(" ").slice(0, -1).map(Number);

  for (let round = 1; round <= 6; round++) {
    const callers = Array.from({ length: 20 }, async () => {
      for (let count = 0; count < ROUND / 20; count++)
        await database.transaction((tx) => tx.get("key"));
    });
    await Promise.all(callers);
    server.signal("SIGUSR2");
    await vi.waitUntil(() => readSizes().length === round, 300_000);
  }

  // A full collection makes the space shrink. The compiler makes it grow now and then, and so does a map until it is replaced.
  const sizes = readSizes();
  const growths = sizes.slice(1).map((size, at) => Math.abs(size - sizes[at]!) / ROUND);
  expect(Math.min(...growths)).toBeLessThan(1200); // half of a transaction's objects
}, 300_000);
