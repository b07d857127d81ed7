import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../src/connect-with.ts";
import { type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

/** With a round of 40 ms for each, only half of them would meet their deadline. */
const COUNT = 100;
const TIMEOUT_MS = 2000;
const KNOBS = { buggify: false, link: { delayMinMs: 20, delayMeanMs: 0 } };
const NUMBERS = Array.from({ length: COUNT }, (_, at) => at + 1);
const ADD = { $inc: { n: 1 } };
const AFTER = { returnDocument: "after" } as const;

function withSlowCluster(
  timeoutMs: number,
  body: (db: ConnectedDatabase, world: ReplicatedWorld) => Promise<void>,
): Promise<void> {
  return withReplicas({ knobs: KNOBS }, async (world) => {
    await world.leader();
    await using db = await world.connect({ timeoutMs });
    await body(db, world);
  });
}

function codeOf(error: unknown): string {
  return isKvsError(error) ? error.code : String(error);
}

test("writes of one key are pipelined, and each sees the one before", () =>
  withSlowCluster(TIMEOUT_MS, async ({ kv }) => {
    await kv.put("hot", 0);

    const puts = NUMBERS.map((n) => kv.put("hot", n));
    const rounds = NUMBERS.map((n) =>
      Promise.all([
        kv.delete("hot"),
        kv.delete("hot"),
        kv.put("hot", -n, { ifVersion: 0 }).then(() => "put"),
        kv.put("hot", 0, { ifVersion: 0 }).catch(codeOf),
      ]),
    );

    const versions = (await Promise.all(puts)).map(({ version }) => version);
    expect(versions).toEqual([...new Set(versions)].toSorted((a, b) => a - b));
    expect(await Promise.all(rounds)).toEqual(
      NUMBERS.map(() => [true, false, "put", "VERSION_MISMATCH"]),
    );
    expect(await kv.get("hot")).toBe(-COUNT);
  }));

test("so are updates of one document, with its unique index and the change log", () =>
  withSlowCluster(TIMEOUT_MS, async (db) => {
    const counters = db.collection<{ _id?: string; n: number }>("counters");
    await counters.createIndex({ n: 1 }, { unique: true });
    await counters.insertMany([{ _id: "hot", n: 0 }]);
    const feed = counters.watch(undefined, { from: await counters.watch().token() });

    const counted = NUMBERS.map(() => counters.findOneAndUpdate({ _id: "hot" }, ADD, AFTER));

    expect((await Promise.all(counted)).map((each) => each?.n)).toEqual(NUMBERS);
    expect(await counters.count({ n: { $gte: 0 } })).toBe(1);
    await counters.insertMany([{ n: COUNT - 1 }]);
    await expect(counters.insertMany([{ n: COUNT }])).rejects.toThrow("DUPLICATE_KEY");
    const steps: number[][] = [];
    for await (const { changes } of feed) {
      const [change] = changes;
      if (change?.type === "update") steps.push([change.previous.n, change.value.n]);
      if (steps.length === COUNT) break;
    }
    expect(steps).toEqual(NUMBERS.map((n) => [n - 1, n]));
  }));

test.each(["kill", "stop"] as const)(
  "each of them counts once if the leader ends meanwhile: %s",
  (end) =>
    withSlowCluster(20_000, async (db, world) => {
      const counters = db.collection<{ _id?: string; n: number }>("counters");
      await counters.insertMany([{ _id: "hot", n: 0 }]);
      const leader = await world.leader();

      const ended = world.sleep(COUNT).then(() => world[end](leader));
      const counted = NUMBERS.map(async (n) => {
        await world.sleep(2 * n);
        return (await counters.findOneAndUpdate({ _id: "hot" }, ADD, AFTER))!.n;
      });

      expect((await Promise.all(counted)).toSorted((a, b) => a - b)).toEqual(NUMBERS);
      await ended;
    }),
);

test.each([0, 20])(
  "writes that are called %i ms apart, and whose lock waits time out, all succeed in order",
  (gapMs) =>
    withSlowCluster(10_000, async (db, world) => {
      const holder = await db.begin({ mode: "pessimistic" });
      await holder.put("hot", 0);
      const puts = NUMBERS.map((n) => world.sleep(n * gapMs).then(() => db.kv.put("hot", n)));

      await world.sleep(6000);
      await holder.commit();
      await Promise.all(puts);

      expect(await db.kv.get("hot")).toBe(COUNT);
    }),
);
