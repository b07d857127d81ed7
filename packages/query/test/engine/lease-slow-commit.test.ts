import { sleep } from "@kvs/env";
import { type DiskCall, type DiskVerdict, InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { SMALL, newStorage } from "../fixture.ts";

const TTL_MS = 1000;

test("a lease whose commit outlasts its time to live is taken again before it is returned", () => {
  let stalls = 0;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "writeDurableAt" && stalls-- > 0
      ? { type: "delay", micros: 3 * TTL_MS * 1000 }
      : undefined;
  return new InstantWorld(newStorage(), { answers: "in-turn", disk: { onCall } }).run(
    async (environment) => {
      const db = await openDatabase(environment, "data", SMALL);
      await (await db.lease("billing")).release(); // creates the collection, so that the next commit is the lease's

      stalls = 1;
      await using lease = await db.lease("billing", { ttlMs: TTL_MS });
      await sleep(environment.clock, TTL_MS);

      expect(stalls).toBeLessThan(1);
      expect(lease.signal.aborted).toBe(false);
    },
  );
});
