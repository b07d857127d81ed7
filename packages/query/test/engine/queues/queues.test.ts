/** The races of claims, request by request. The conformance suite has the common cases, and the simulator has the faults. */
import {
  type HostedDatabase,
  type JobResult,
  QUEUE_PREFIX,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { RowStore } from "../../../src/rows/row-store.ts";
import { newStorage, withDatabase } from "../../fixture.ts";

const collection = `${QUEUE_PREFIX}mail`;

/** One round of a worker, which asks for one job. @returns The claims that it holds afterwards. */
async function round(
  database: HostedDatabase,
  worker: number,
  ...results: JobResult[]
): Promise<readonly number[]> {
  const request = {
    type: "claimJobs",
    collection,
    worker,
    ttlMs: 10_000,
    results,
    count: 1,
  } as const;
  return (await hostedExecutor(database).execute(request, {}))!.held;
}

/** Puts another job in the place of the one that runs, and lets worker 2 claim it. */
async function replaceJob(database: HostedDatabase, key: string): Promise<void> {
  await database.collection(collection).delete(key);
  await database.queue("mail").add("second", { key });
  await round(database, 2);
}

test("a job that is committed just after a scan has taken its snapshot is claimed by the next round", () =>
  withDatabase(newStorage(), async (database) => {
    const tx = await database.begin();
    await tx.queue("mail").add("early");
    await database.queue("mail").add("late", { delayMs: 60_000 });
    await round(database, 1);
    using scan = vi.spyOn(RowStore.prototype, "scan");
    scan.mockImplementationOnce(async function* (this: RowStore, range) {
      for await (const batch of this.scan(range)) {
        await tx.commit();
        yield batch;
      }
    });

    const claims = [await round(database, 1), await round(database, 1)];

    expect(claims.map(({ length }) => length)).toEqual([0, 1]);
  }));

test("a late result does not end a job that has another claim", () =>
  withDatabase(newStorage(), async (database) => {
    await database.queue("mail").add("first", { key: "a" });
    const [claim] = await round(database, 1);
    await replaceJob(database, "a");

    await round(database, 1, { claim: claim!, outcome: "done" });

    expect(await database.queue("mail").jobs("running")).toMatchObject([{ data: "second" }]);
  }));

test("a late finish writes nothing if its job has another claim", () =>
  withDatabase(newStorage(), async (database) => {
    const finished = Promise.withResolvers<unknown>();
    await database.queue("mail").add("first", { key: "a" });

    await using _worker = database.queue("mail").work(async (job) => {
      await replaceJob(database, "a");
      await job.finish((tx) => tx.put("sent", true)).then(finished.resolve, finished.resolve);
    });

    expect(await finished.promise).toMatchObject({ code: "LEASE_LOST" });
    expect(await database.kv.get("sent")).toBeUndefined();
    expect(await database.queue("mail").jobs("running")).toMatchObject([{ data: "second" }]);
  }));
