import { sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { drainClients } from "../../src/operations/drain.ts";
import { Operation, type OperationFacts } from "../../src/operations/operation.ts";
import { withReplicas } from "../replicas/replica-world.ts";

test("a draining replica is unlisted and not ready, and still gets commits", async () => {
  await withReplicas({ names: ["n1"] }, async (world) => {
    await world.start("r1");
    await world.untilListed({ r1: "n1" });

    await world.server("r1").drain();
    expect((await world.environment.network.request("http://r1:5000/ready")).status).toBe(503);
    await world.sleep(100);
    expect(await world.listed()).toEqual([]);

    await world.sleep(10_000);
    await (await world.app("n1")).kv.put("a", 1);
    expect(await (await world.replicated("r1")).kv.get("a")).toBe(1);
    expect(await world.listed()).toEqual([]);
  });
});

test.each([
  { name: "find", isOfDriver: true, endsMs: 3000, unlistedMs: 3000, drainedMs: 4000 },
  { name: "find", isOfDriver: false, endsMs: 3000, unlistedMs: 1000, drainedMs: 3000 },
  { name: "find", isOfDriver: true, endsMs: 60_000, unlistedMs: 10_000, drainedMs: 15_000 },
  { name: "watch", isOfDriver: true, endsMs: 60_000, unlistedMs: 1000, drainedMs: 2000 },
])("a drain waits for finite cursors, and for those of drivers first: %j", async (row) => {
  await withReplicas({ names: ["n1"] }, async ({ environment: { clock } }) => {
    const facts = { type: "cursor", subject: { type: "text", text: { name: row.name } } };
    const cursor = new Operation(1, facts as OperationFacts, new Set());
    if (row.isOfDriver) cursor.command = cursor;
    void sleep(clock, row.endsMs - 1).then(() => cursor.end());
    const beganMs = clock.monotonicMs();
    const passedMs = (): number => Math.round((clock.monotonicMs() - beganMs) / 1000) * 1000;
    let unlistedMs = 0;

    await drainClients({
      clock,
      operations: { snapshot: () => new Map([[cursor, undefined]]) },
      dismissDrivers: () => true,
      unlist: () => (unlistedMs = passedMs()) > 0,
    });

    expect([unlistedMs, passedMs()]).toEqual([row.unlistedMs, row.drainedMs]);
  });
});
