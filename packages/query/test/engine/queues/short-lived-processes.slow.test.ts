/** Each `withDatabase` is one process on the same folder, and is killed when its body returns. */
import { CancelSource, sleep } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const TTL = { ttlMs: 4000 };

/** Leaves a running job and a held lease behind. */
function crash(storage: SimStorage): Promise<void> {
  return withDatabase(storage, async (database) => {
    await database.lease("billing", TTL);
    await database.queue("mail").add("hello");
    await new Promise((started) => {
      database.queue("mail").work(TTL, () => new Promise(started));
    });
  });
}

/** The number of the first run that succeeds, or `undefined` if ten runs fail. */
async function firstSuccess(run: (seed: number) => Promise<boolean>): Promise<number | undefined> {
  for (let count = 1; count <= 10; count++) if (await run(count + 1)) return count;
  return undefined;
}

test.for([
  { ending: "close", lifeMs: 900, runs: 7 },
  { ending: "are killed", lifeMs: 2500, runs: 3 },
])(
  "workers that $ending after $lifeMs ms take over a crashed job in run $runs",
  async ({ ending, lifeMs, runs }) => {
    const storage = newStorage();
    await crash(storage);

    const success = await firstSuccess((seed) =>
      withDatabase(
        storage,
        async (database, { environment }) => {
          let hasRun = false;
          database.queue("mail").work(TTL, () => (hasRun = true));
          await sleep(environment.clock, lifeMs);
          if (ending === "close") await database.close();
          return hasRun;
        },
        seed,
      ),
    );

    expect(success).toBe(runs);
  },
);

test.for([
  { ending: "close", lifeMs: 900, runs: 7 },
  { ending: "give up", lifeMs: 900, runs: 7 },
  { ending: "are killed", lifeMs: 2500, runs: 3 },
])(
  "waiters that $ending after $lifeMs ms take over a crashed holder's lease in run $runs",
  async ({ ending, lifeMs, runs }) => {
    const storage = newStorage();
    await crash(storage);

    const success = await firstSuccess((seed) =>
      withDatabase(
        storage,
        async (database, { environment }) => {
          const patience = new CancelSource();
          let isHeld = false;
          const waiting = database.lease("billing", { signal: patience.signal }).then(
            () => (isHeld = true),
            () => undefined,
          );
          await sleep(environment.clock, lifeMs);
          if (ending === "give up") {
            patience.cancel();
            await waiting;
          }
          if (ending !== "are killed") await database.close();
          return isHeld;
        },
        seed,
      ),
    );

    expect(success).toBe(runs);
  },
);

test.for([2, 5])("a job that kills its process fails alone, with %i attempts", async (attempts) => {
  const storage = newStorage();
  const keys = ["a", "b", "c", "huge", "d", "e", "f", "g"];
  await withDatabase(storage, (database) =>
    database.queue("images").addMany(keys.map((key) => ({ key, data: null }))),
  );
  const done: string[] = [];

  await firstSuccess((seed) =>
    withDatabase(
      storage,
      (database, { environment: { clock } }) =>
        new Promise((end) => {
          void sleep(clock, 3 * TTL.ttlMs).then(() => end(true));
          database.queue("images").work({ ...TTL, attempts, concurrency: 8 }, async ({ key }) => {
            await sleep(clock, key === "huge" ? 20 : 100);
            if (key === "huge") await new Promise(() => end(false));
            done.push(key);
          });
        }),
      seed,
    ),
  );

  const failed = await withDatabase(storage, (database) => database.queue("images").jobs("failed"));
  expect(failed).toMatchObject([{ key: "huge", attempt: attempts }]);
  expect(done.toSorted()).toEqual(["a", "b", "c", "d", "e", "f", "g"]);
});

test("a job from a crash waits for the running jobs, and the worker then regains its concurrency", async () => {
  const storage = newStorage();
  await crash(storage);

  const events = await withDatabase(
    storage,
    async (database, { environment: { clock } }) => {
      const queue = database.queue<string>("mail");
      const seen: string[] = [];
      await queue.add("long");
      queue.work({ ...TTL, attempts: 2, concurrency: 4 }, async ({ data }) => {
        seen.push(`+${data}`);
        if (data === "hello") await queue.addMany([{ data: "x" }, { data: "y" }]);
        await sleep(clock, data === "long" ? 8000 : 100);
        seen.push(`-${data}`);
      });
      await sleep(clock, 9000);
      return seen;
    },
    2,
  );

  expect(events.join(" ")).toBe("+long -long +hello -hello +x +y -x -y");
});
