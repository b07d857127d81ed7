/** Positions that a caller keeps on one site, and sends to the other one after a promotion. */
import {
  type Executor,
  type HostedDatabase,
  type RequestOf,
  hostedExecutor,
  objectOf,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Sites, withSites } from "./sites-world.ts";

type Position = Pick<RequestOf<"tail">, "id" | "after" | "proof">;

const LOST = { code: "HISTORY_LOST" };

/** One step of a tailable cursor on `jobs`. */
async function step(
  executor: Executor,
  from: Position = { id: 0, after: 0 },
  consistency: "linearizable" | "local" = "linearizable",
): Promise<{ position: Position; ids: unknown[] }> {
  const request = { type: "tail", collection: "jobs", query: {}, waitMs: 0, ...from } as const;
  const batches = await executor.execute(request, { consistency: { consistency } });
  try {
    const [position, ...documents] = (await batches.next(100, 1 << 20)).items.map(objectOf);
    return { position: position as Position, ids: documents.map(({ _id }) => _id) };
  } finally {
    await batches.close();
  }
}

async function insert(app: HostedDatabase, ...ids: string[]): Promise<void> {
  for (const _id of ids) await app.collection("jobs").insert({ _id });
}

/** Both sites have the job `shared`. A cursor has read it, and then two that site b lacks when it is promoted. */
async function loseJobs(sites: Sites, max = 100) {
  const old = await sites.app("a1");
  await old.createCollection("jobs", { capped: true, size: 10_000, max });
  await insert(old, "shared");
  await sites.untilFollowing("b", "a");
  const { position: shared } = await step(hostedExecutor(old));
  sites.cut();
  await insert(old, "lost 1", "lost 2");
  const { position: lost } = await step(hostedExecutor(old), shared);
  await sites.promote("b1", true);
  const app = await sites.app(await sites.leader("b"));
  return { shared, lost, app, executor: hostedExecutor(app) };
}

test("after a forced promotion, a tailable cursor goes on only if it has read no lost document", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const { shared, lost, app, executor } = await loseJobs(sites);

    await expect(step(executor, lost)).rejects.toMatchObject(LOST);
    await expect(step(executor, { ...lost, proof: undefined })).rejects.toMatchObject(LOST);
    await insert(app, "new 1", "new 2", "new 3");
    await expect(step(executor, lost)).rejects.toMatchObject(LOST);
    await app.collection("jobs").delete("shared");

    for (const from of [shared, { ...shared, proof: undefined }])
      expect((await step(executor, from)).ids).toEqual(["new 1", "new 2", "new 3"]);
  }));

test("a position of a lost history is refused although all documents up to its number are evicted", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const { lost, app, executor } = await loseJobs(sites, 2);

    await insert(app, "new 1", "new 2", "new 3", "new 4");

    await expect(step(executor, lost)).rejects.toMatchObject(LOST);
  }));

test("a tailable cursor waits on a node that is behind, and goes on after a planned switch", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const old = await sites.app("a1");
    await old.createCollection("jobs", { capped: true, size: 10_000 });
    await sites.untilFollowing("b", "a");
    const link = sites.cut();
    await insert(old, "first");
    const { position } = await step(hostedExecutor(old));

    const behind = await step(hostedExecutor(await sites.app("b1")), position, "local");
    await old.collection("jobs").delete("first");
    link.heal();
    await sites.untilFollowing("b", "a");
    await sites.promote("b1");
    const app = await sites.app(await sites.leader("b"));
    await insert(app, "second");

    expect(behind).toEqual({ position, ids: [] });
    expect((await step(hostedExecutor(app), position)).ids).toEqual(["second"]);
    await expect(step(hostedExecutor(app), { ...position, proof: "x" })).rejects.toMatchObject({
      code: "BAD_OPTION",
    });
  }));
