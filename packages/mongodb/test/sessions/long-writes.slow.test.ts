import type { Document } from "bson";
import { expect, test } from "vitest";
import { type Cluster, type Session, withCluster } from "./cluster.ts";

const COUNT = 40;

async function fill(cluster: Cluster, node: string): Promise<void> {
  const documents = Array.from({ length: COUNT }, (_, _id) => ({ _id, n: 0 }));
  expect(await cluster.ask(node, { insert: "pages", documents })).toMatchObject({ n: COUNT });
}

async function count(cluster: Cluster, node: string, name: string, query = {}): Promise<number> {
  return (await cluster.ask(node, { count: name, query }))!["n"];
}

/** Begins a transaction that holds the document in the middle, so that a list of all documents is cut. */
async function holdMiddle(cluster: Cluster, node: string): Promise<Session> {
  const holder = cluster.session();
  const updates = [{ q: { _id: COUNT / 2 }, u: { $set: { isHeld: true } } }];
  await cluster.ask(node, { update: "pages", updates, ...holder.start(1) });
  return holder;
}

function raiseAll(cluster: Cluster): Document {
  const updates = Array.from({ length: COUNT }, (_, _id) => ({
    q: { _id },
    u: { $inc: { n: 1 } },
  }));
  return { update: "pages", updates, ...cluster.session().write(1) };
}

test("a new leader finishes a retryable list that the old one had to cut", () =>
  withCluster({}, async (cluster) => {
    const old = await cluster.primary();
    await fill(cluster, old);
    await holdMiddle(cluster, old);
    const list = raiseAll(cluster);
    void cluster.ask(old, list);
    while ((await count(cluster, old, "pages", { n: 1 })) === 0) await cluster.sleep(50);
    cluster.simulation.host(old).crash();
    const primary = await cluster.primary(old);
    expect(await count(cluster, primary, "pages", { n: 1 })).toBeLessThan(COUNT);

    const copies = await Promise.all([1, 2].map(() => cluster.ask(primary, list)));

    const answer = { n: COUNT, nModified: COUNT };
    expect(copies).toMatchObject([answer, answer]);
    expect(await count(cluster, primary, "pages", { n: 1 })).toBe(COUNT);
  }));

test("copies of a list that waits for a transaction take effect once, however long that lasts", () =>
  withCluster({ names: ["n1"] }, async (cluster) => {
    const node = await cluster.primary();
    await fill(cluster, node);
    const holder = await holdMiddle(cluster, node);
    const list = raiseAll(cluster);

    const copies = Promise.all([1, 2].map(() => cluster.ask(node, list)));
    await cluster.sleep(30_000);
    expect(await count(cluster, node, "pages", { n: 1 })).toBe(COUNT / 2);
    expect(await cluster.ask(node, holder.commit(1))).toMatchObject({ ok: 1 });

    expect(await copies).toMatchObject([{ nModified: COUNT }, { nModified: COUNT }]);
    expect(await count(cluster, node, "pages", { n: 1 })).toBe(COUNT);
  }));

test("a change of leader during an $out leaves the target as it was", () =>
  withCluster({}, async (cluster) => {
    const old = await cluster.primary();
    await fill(cluster, old);
    await cluster.ask(old, { insert: "copy", documents: [{}] });
    const out = { aggregate: "pages", pipeline: [{ $out: "copy" }], cursor: {} };
    // The first run also creates its target, so only the second is timed.
    await cluster.ask(old, { ...out, pipeline: [{ $out: "timed" }] });
    const beganMs = cluster.environment.clock.monotonicMs();
    await cluster.ask(old, { ...out, pipeline: [{ $out: "timed" }] });
    const tookMs = cluster.environment.clock.monotonicMs() - beganMs;

    void cluster.ask(old, out);
    await cluster.sleep(tookMs / 2);
    cluster.simulation.host(old).crash();
    const primary = await cluster.primary(old);

    expect(await count(cluster, primary, "copy")).toBe(1);
    expect(await cluster.ask(primary, out)).toMatchObject({ ok: 1 });
    expect(await count(cluster, primary, "copy")).toBe(COUNT);
  }));
