import type { Document } from "bson";
import { expect, test } from "vitest";
import { type Cluster, NODES, withCluster } from "./cluster.ts";

function pipelineOf(stage: Document): Document {
  const $readPreference = { mode: "secondaryPreferred" };
  return { aggregate: "orders", pipeline: [stage], cursor: {}, $readPreference };
}

/** The leader and a follower of a cluster with one order, which a transaction keeps locked in `totals`. */
async function withLockedTotal(cluster: Cluster) {
  const leader = await cluster.primary();
  const session = cluster.session();
  await cluster.ask(leader, { insert: "orders", documents: [{ _id: 1, sum: 5 }] });
  await cluster.ask(leader, { insert: "totals", documents: [{ _id: 1 }] });
  const updates = [{ q: { _id: 1 }, u: { $set: { note: "x" } } }];
  await cluster.ask(leader, { update: "totals", updates, ...session.start(1) });
  const commit = () => cluster.ask(leader, { commitTransaction: 1, ...session.within(1) });
  return { leader, follower: NODES.find((name) => name !== leader)!, commit };
}

async function documentsIn(cluster: Cluster, collection: string): Promise<unknown> {
  return (await cluster.ask(await cluster.primary(), { find: collection }))!["cursor"].firstBatch;
}

test("a follower has the leader run $out, and passes its errors on", () =>
  withCluster({}, async (cluster) => {
    const { follower } = await withLockedTotal(cluster);

    const written = await cluster.ask(follower, pipelineOf({ $out: "copies" }));
    const again = { $merge: { into: "copies", whenMatched: "fail" } };
    const refused = await cluster.ask(follower, pipelineOf(again));

    expect([written, refused]).toMatchObject([{ ok: 1 }, { ok: 0, code: 11_000 }]);
    expect(await documentsIn(cluster, "copies")).toEqual([{ _id: 1, sum: 5 }]);
  }));

test("the leader gives a target insertion order if the follower would", () =>
  withCluster({ insertionOrder: true }, async (cluster) => {
    const { leader, follower } = await withLockedTotal(cluster);

    await cluster.ask(follower, pipelineOf({ $out: "copies" }));
    await cluster.ask(leader, { insert: "copies", documents: [{ _id: 0 }] });

    expect(await documentsIn(cluster, "copies")).toEqual([{ _id: 1, sum: 5 }, { _id: 0 }]);
  }));

test("a $merge may take longer than an exchange of HTTP", () =>
  withCluster({}, async (cluster) => {
    const { follower, commit } = await withLockedTotal(cluster);

    const merging = cluster.ask(follower, pipelineOf({ $merge: "totals" }));
    await cluster.sleep(45_000);
    await commit();

    expect(await merging).toMatchObject({ ok: 1 });
    expect(await documentsIn(cluster, "totals")).toEqual([{ _id: 1, note: "x", sum: 5 }]);
  }));

test("if the leader is lost meanwhile, the outcome is unknown", () =>
  withCluster({}, async (cluster) => {
    const { leader, follower } = await withLockedTotal(cluster);

    const merging = cluster.ask(follower, pipelineOf({ $merge: "totals" }));
    await cluster.sleep(500);
    cluster.simulation.host(leader).crash();

    expect(await merging).toMatchObject({ codeName: "InterruptedDueToReplStateChange" });
  }));

test("if the follower is lost, the leader gives the write up", () =>
  withCluster({}, async (cluster) => {
    const { follower, commit } = await withLockedTotal(cluster);

    void cluster.ask(follower, pipelineOf({ $merge: "totals" }));
    await cluster.sleep(500);
    cluster.simulation.host(follower).crash();
    await cluster.sleep(45_000);
    await commit();
    await cluster.sleep(10_000);

    expect(await documentsIn(cluster, "totals")).toEqual([{ _id: 1, note: "x" }]);
  }));

test("killOp on the follower stops the write on the leader", () =>
  withCluster({}, async (cluster) => {
    const { follower, commit } = await withLockedTotal(cluster);
    const merging = cluster.ask(follower, pipelineOf({ $merge: "totals" }));
    await cluster.sleep(500);
    const listed = await cluster.ask(follower, {
      currentOp: 1,
      ns: { $regex: "orders$" },
      $db: "admin",
    });

    await cluster.ask(follower, { killOp: 1, op: listed!["inprog"][0].opid, $db: "admin" });

    expect(await merging).toMatchObject({ codeName: "Interrupted" });
    await commit();
    await cluster.sleep(10_000);
    expect(await documentsIn(cluster, "totals")).toEqual([{ _id: 1, note: "x" }]);
  }));
