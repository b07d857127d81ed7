import { type VerifyReport, hostedExecutor } from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { PAGE_BYTES } from "@kvs/txn";
import { expect, test } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { SMALL, newStorage } from "../../fixture.ts";

/** A database with 400 kB of values on a slow disk, whose reads fail with `disk.code` while that is set. */
function withSlowDisk(
  body: (
    poll: (runId?: string, waitMs?: number) => Promise<VerifyReport>,
    disk: { code?: "DISK_IO" | "DISK_DENIED" },
  ) => Promise<void>,
): Promise<void> {
  const disk: Parameters<typeof body>[1] = {};
  const world = new InstantWorld(newStorage(), {
    disk: {
      onCall({ operation }) {
        if (operation !== "readAt") return undefined;
        return disk.code ? { type: "error", code: disk.code } : { type: "delay", micros: 2000 };
      },
    },
  });
  return world.run(async (environment) => {
    const first = await openDatabase(environment, "data", SMALL);
    const value = "x".repeat(400);
    await first.kv.batch(Array.from({ length: 1000 }, (_, key) => ({ type: "put", key, value })));
    await first.close();
    const executor = hostedExecutor(await openDatabase(environment, "data", SMALL));
    await body(
      async (runId, waitMs = 60_000) =>
        (await executor.execute({ type: "verify", runId, waitMs }, {})).report,
      disk,
    );
  });
}

test("a run has no verdict while it goes through its phases, and keeps it after the next has begun", () =>
  withSlowDisk(async (poll) => {
    const reports = [await poll()];
    const { id } = reports[0]!;
    while (reports.at(-1)!.verdict === undefined) reports.push(await poll(id, 1));
    const last = reports.pop()!;

    await poll();

    const states = reports.map(({ progress, copies }) => `${progress.phase} ${copies[0]!.state}`);
    expect([...new Set(states)].slice(0, 2)).toEqual(["pages not-compared", "rows not-compared"]);
    expect(reports.filter(({ progress }) => progress.estimatedBytes < 400_000)).toEqual([]);
    expect(last).toMatchObject({
      verdict: "ok",
      isScheduled: false,
      progress: { phase: "indexes", estimatedBytes: last.progress.doneBytes },
      copies: [{ kind: "folder", isLeader: false, isQuarantined: false }],
    });
    expect(last.copies[0]!.pagesRead).toBeGreaterThan(400_000 / PAGE_BYTES);
    expect(await poll(id)).toEqual(last);
  }));

test.each([
  ["DISK_IO", "failed", "damaged", "Check the disk"],
  ["DISK_DENIED", "incomplete", "not-compared", "ended early with DISK_DENIED"],
] as const)("a run that meets %s has the verdict %s", (code, verdict, state, advice) =>
  withSlowDisk(async (poll, disk) => {
    disk.code = code;

    const report = await poll((await poll()).id);

    expect(report).toMatchObject({
      verdict,
      copies: [{ state, reason: expect.stringContaining(code) }],
      advice: [expect.stringContaining(advice)],
    });
  }),
);
