import { type KvsError, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { type DiskCall, type DiskVerdict, InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { SMALL, newStorage } from "../fixture.ts";

const SLOW: DiskVerdict = { type: "delay", micros: 100_000 };
const FAILED: DiskVerdict = { type: "error", code: "DISK_IO" };
const ADD = { $inc: { n: 1 } };

interface Total {
  _id?: string;
  n: number | string;
}

interface World {
  readonly db: HostedDatabase;
  /** Applies `n: "lost"` to the document `all`. Its sync fails some time after this call has returned. */
  readonly applyLostCommit: () => Promise<void>;
  readonly syncCount: () => number;
  readonly pause: () => Promise<void>;
}

function withTotals(body: (world: World) => Promise<void>): Promise<void> {
  const verdicts: DiskVerdict[] = [];
  let syncCount = 0;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined => {
    if (operation !== "writeDurableAt") return undefined;
    syncCount++;
    return verdicts.shift();
  };
  const world = new InstantWorld(newStorage(), { answers: "in-turn", disk: { onCall } });
  return world.run(async (environment) => {
    const db = await openDatabase(environment, "data", SMALL);
    const totals = db.collection<Total>("totals");
    await totals.insertMany([
      { _id: "all", n: 0 },
      { _id: "other", n: 0 },
    ]);
    const pause = (): Promise<void> => sleep(environment.clock, 1);
    const applyLostCommit = async (): Promise<void> => {
      verdicts.push(SLOW, FAILED);
      void totals.update("other", ADD);
      await pause();
      totals.update("all", { $set: { n: "lost" } }).catch(() => undefined);
      await pause();
    };
    await body({ db, applyLostCommit, syncCount: () => syncCount, pause });
  });
}

test("callbacks that update one document of an embedded database share their syncs", () =>
  withTotals(async ({ db, syncCount }) => {
    const before = syncCount();

    const add = (): Promise<unknown> =>
      db.transaction((tx) => tx.collection("totals").update("all", ADD));
    await Promise.all(Array.from({ length: 40 }, add));

    expect(await db.collection<Total>("totals").get("all")).toMatchObject({ n: 40 });
    expect(syncCount() - before).toBeLessThan(5);
  }));

test("the error of a callback does not show a commit whose sync fails", () =>
  withTotals(async ({ db, applyLostCommit }) => {
    await applyLostCommit();
    const seen: unknown[] = [];

    const failed = db.transaction(async (tx) => {
      const totals = tx.collection<Total>("totals");
      seen.push((await totals.findOneAndUpdate({ _id: "all" }, { $set: { n: 1 } }))!.n);
      throw new Error(`found ${String(seen.at(-1))}`);
    });

    await expect(failed).rejects.not.toThrow("found lost");
    expect(seen[0]).toBe("lost");
  }));

test("the error of a sorted update does not show a commit whose sync fails", () =>
  withTotals(async ({ db, applyLostCommit }) => {
    await applyLostCommit();

    const failed = db.collection("totals").findOneAndUpdate({}, ADD, { sort: { _id: 1 } });

    // An `$inc` of the lost string would fail with an error of updates.
    expect(await failed.catch((error: KvsError) => error.code)).toBe("TXN_POISONED");
  }));

test("a cursor that takes a step between the writes of atCommit does not show a commit whose sync fails", () =>
  withTotals(async ({ db, applyLostCommit, pause }) => {
    const tx = await db.begin();
    await applyLostCommit();
    const cursor = tx.collection<Total>("totals").find()[Symbol.asyncIterator]();
    tx.atCommit.collection("totals").update("all", { $set: { isSeen: true } });

    await (tx as typeof tx & { finishWrites(): Promise<void> }).finishWrites();
    const step = cursor.next();
    step.catch(() => undefined);
    await pause();

    await expect(step).rejects.toThrow("TXN_CONFLICT");
  }));
