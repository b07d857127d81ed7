import { KvsError, sleep, within } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../../indexes/fixture.ts";

type Build = (things: Things) => Promise<unknown>;

/** In simulated time. The store itself retries a full log for five seconds. */
const LIMIT_MS = 8000;
const ORDERED: Build = (things) => things.createIndex({ n: 1 });

/** Starts a build, fills the log's disk, and passes the pending call to `body`. */
function withStuckBuild(
  build: Build,
  body: (opened: Opened, building: Promise<unknown>) => Promise<void>,
): Promise<void> {
  const run = async (opened: Opened): Promise<void> => {
    const { things, environment, log } = opened;
    await things.insertMany(Array.from({ length: 60 }, (_, n) => ({ n, text: `word${n}` })));
    const building = build(things).catch((error: unknown) => error);
    while ((await things.indexes()).length < 2) await sleep(environment.clock, 1);
    log.isFull = true;
    await body(opened, building);
  };
  return withThings(newStorage(), run, 1, true);
}

test.each<[string, Build]>([
  ["an ordered", ORDERED],
  ["a unique", (things) => things.createIndex({ n: 1 }, { unique: true })],
  ["a packed", (things) => things.createIndex({ text: "text" })],
])("createIndex of %s index fails with WAL_DISK_FULL, and its build resumes later", (_, build) =>
  withStuckBuild(build, async ({ things, environment: { clock }, log }, building) => {
    expect(await within(clock, LIMIT_MS, building)).toMatchObject({ code: "WAL_DISK_FULL" });

    log.isFull = false;
    await sleep(clock, 5000);

    expect(await things.indexes()).toMatchObject([{}, { state: "ready" }]);
  }),
);

test("$out fails with WAL_DISK_FULL instead of waiting for a stuck build in its target", () =>
  withStuckBuild(ORDERED, async ({ engine, environment: { clock } }) => {
    // A small result waits for builds only with the atomicity that the MongoDB gateway asks for.
    const database = engine.database("default");
    const execute = database.executor.execute.bind(database.executor);
    database.executor.execute = (request, context) =>
      execute({ ...request, atomicity: "document" }, context);

    const replacing = database
      .collection("source")
      .aggregate([{ $out: "things" }])
      .toArray();

    await expect(within(clock, LIMIT_MS, replacing)).rejects.toMatchObject({
      code: "WAL_DISK_FULL",
      outcome: "none",
      details: { index: "n_1" },
    });
  }));

test("a transaction that waits for a new queue's index fails with the reason why its engine closes", async () => {
  const reason = new KvsError("NOT_LEADER", "moved", { outcome: "none", retryable: true });
  const codes = new Set<string>();

  for (let turns = 0; turns < 12; turns++)
    await withThings(newStorage(), async ({ database, engine, environment }) => {
      const tx = await database.begin();
      const adding = tx
        .queue("mail")
        .add({})
        .catch(({ code }: KvsError) => codes.add(code));
      for (let left = turns; left > 0; left--) await sleep(environment.clock, 0);
      await engine.close(reason);
      await adding;
    });

  expect([...codes]).toEqual(["NOT_LEADER"]);
});
