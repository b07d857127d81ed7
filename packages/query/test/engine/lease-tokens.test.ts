import { sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

test("tokens rise in a copy of the documents whose clock is behind", async () => {
  const { token, documents } = await withDatabase(newStorage(), async (db, { environment }) => {
    await sleep(environment.clock, 60_000);
    const lease = await db.lease("billing");
    await lease.release();
    return { token: lease.token, documents: await db.collection("_kvs.leases").find().toArray() };
  });

  await withDatabase(newStorage(), async (db) => {
    await db.collection("_kvs.leases").insertMany(documents);
    await using next = await db.lease("billing");

    expect(next.token).toBeGreaterThan(token);
  });
});
