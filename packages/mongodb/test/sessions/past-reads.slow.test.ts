import { sleep } from "@kvs/env";
import { VERSIONS_PER_MS } from "@kvs/protocol/internal";
import { type Document, Timestamp } from "bson";
import { expect, test } from "vitest";
import { type Cluster, NODES, withCluster } from "./cluster.ts";

const MINUTE_MS = 60_000;

/** The values of `n` in a snapshot, or the name of the error; and the snapshot's time. */
async function read(
  cluster: Cluster,
  node: string,
  atClusterTime?: Timestamp,
): Promise<[unknown, Timestamp]> {
  const answer = (await cluster.ask(node, {
    find: "c",
    readConcern: { level: "snapshot", ...(atClusterTime && { atClusterTime }) },
    $readPreference: { mode: "nearest" },
  }))!;
  const values = answer["cursor"]?.firstBatch.map((each: Document) => each["n"]);
  return [values ?? answer["codeName"], answer["cursor"]?.atClusterTime];
}

/** @returns The time of the write. */
async function set(cluster: Cluster, node: string, n: number): Promise<Timestamp> {
  const updates = [{ q: { _id: 1 }, u: { n }, upsert: true }];
  const answer = await cluster.ask(node, { update: "c", updates, lsid: cluster.session().lsid });
  return answer!["operationTime"];
}

test("with history, every node answers for the time of a write, and a session outlives its leader", () =>
  withCluster({ historyMs: 10 * MINUTE_MS }, async (cluster) => {
    const old = await cluster.primary();
    const first = await set(cluster, old, 1);
    await set(cluster, old, 2);
    const [, session] = await read(cluster, old);
    await set(cluster, old, 3);
    for (const node of NODES) expect((await read(cluster, node, first))[0]).toEqual([1]);

    cluster.simulation.host(old).crash();
    const next = await cluster.primary(old);
    const shifted = (seconds: number) => new Timestamp({ t: first.t + seconds, i: 1 });
    const snapshot = { level: "snapshot", atClusterTime: first };
    const out = { aggregate: "c", pipeline: [{ $out: "d" }], cursor: {}, readConcern: snapshot };

    expect(await read(cluster, next, session)).toEqual([[2], session]);
    expect((await read(cluster, next, shifted(-3600)))[0]).toBe("SnapshotTooOld");
    expect((await read(cluster, next, shifted(3600)))[0]).toBe("InvalidOptions");
    expect((await cluster.ask(next, out))!["ok"]).toBe(0);
  }));

test("a session on an idle cluster reads at a date, which no lost commit can be mistaken for", () =>
  withCluster({ historyMs: 10 * MINUTE_MS }, async (cluster) => {
    const primary = await cluster.primary();
    await set(cluster, primary, 1);
    await sleep(cluster.environment.clock, 5000);

    const [values, time] = await read(cluster, primary);

    expect([values, (time.i - 1) % VERSIONS_PER_MS]).toEqual([[1], VERSIONS_PER_MS - 1]);
  }));

test("a secondary that is cut off does not answer for a time whose writes it lacks", () =>
  withCluster({ historyMs: 10 * MINUTE_MS }, async (cluster) => {
    const leader = await cluster.primary();
    const [behind, other] = NODES.filter((node) => node !== leader) as [string, string];
    await read(cluster, behind, await set(cluster, leader, 1));
    cluster.simulation.host(behind).crash();
    const time = await set(cluster, leader, 2);
    for (const node of [leader, other]) cluster.simulation.host(node).crash();
    cluster.simulation.host(behind).restart();
    await cluster.sleep(2000);
    while ((await cluster.ask(behind, { hello: 1 })) === undefined); // the old connections are dead

    expect((await read(cluster, behind, time))[0]).toEqual(expect.stringMatching(/^Not/));
  }));

test("a session lasts longer than a short window", () =>
  withCluster({ historyMs: 1000, names: ["n1"] }, async (cluster) => {
    const node = await cluster.primary();
    const first = await set(cluster, node, 1);
    const [, session] = await read(cluster, node);
    await set(cluster, node, 2);
    expect((await read(cluster, node, first))[0]).toEqual([1]);

    await cluster.sleep(5000);

    expect((await read(cluster, node, first))[0]).toBe("SnapshotTooOld");
    expect((await read(cluster, node, session))[0]).toEqual([1]);
  }));
