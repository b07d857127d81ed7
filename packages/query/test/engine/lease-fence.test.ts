/** The conformance suite has the writes that arrive after a takeover. These tests have those that overlap one. */
import { sleep } from "@kvs/env";
import { type Database, type DatabaseDefinition, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

function altering(body: (database: Database) => Promise<unknown>): DatabaseDefinition {
  return { collections: {}, migrations: [{ name: "alter", run: (step) => step.alter(body) }] };
}

/** Takes the lease away, and completes the migration as another process would. */
async function takeOver(database: Database): Promise<void> {
  await database.collection("_kvs.leases").deleteMany({});
  await migrate(database, { collections: {}, migrations: [{ name: "alter" }] });
}

test("a takeover waits for a fenced write that has passed its check", () =>
  withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    const events: string[] = [];
    const blocker = await database.begin();
    await blocker.put("k", 0);
    const app = altering(async (db) => {
      const writing = db.kv.put("k", 1).then(() => events.push("write"));
      await sleep(clock, 100);
      const takingOver = takeOver(database).then(() => events.push("takeover"));
      await sleep(clock, 1000);
      await Promise.all([blocker.rollback(), writing, takingOver]);
    });

    await migrate(database, app);

    expect(events).toEqual(["write", "takeover"]);
    expect((await database.stats()).transactions).toMatchObject({ open: 0, locks: 0 });
  }));

test.each(["serializable", "snapshot", "read-committed"] as const)(
  "a %s transaction in step.alter does not commit after a takeover",
  (isolation) =>
    withDatabase(newStorage(), async (database) => {
      const app = altering((db) =>
        db.transaction((tx) => tx.put("k", 1).then(() => takeOver(database)), { isolation }),
      );

      await migrate(database, app);

      expect(await database.kv.get("k")).toBeUndefined();
    }),
);
