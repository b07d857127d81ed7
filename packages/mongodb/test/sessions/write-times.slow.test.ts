/** A write's `operationTime` is the `clusterTime` of its last event, as in MongoDB. Meteor waits for that event without a limit. */
import type { Document } from "bson";
import { expect, test } from "vitest";
import { type Cluster, NODES, withCluster } from "./cluster.ts";

const ANYWHERE = { $readPreference: { mode: "nearest" } };
const SET = { $inc: { n: 1 } };

/** Opens a stream of the database. The result gives the time of the last event that has arrived since it was last called. */
async function lastEventTimes(cluster: Cluster, node: string): Promise<() => Promise<unknown>> {
  const open = { aggregate: 1, pipeline: [{ $changeStream: {} }], cursor: {} };
  const { id } = (await cluster.ask(node, open))!["cursor"];
  const getMore = { getMore: id, collection: "$cmd.aggregate", maxTimeMS: 1 };
  return async () => {
    for (let time: unknown; ;) {
      const { cursor } = (await cluster.ask(node, getMore))!;
      time = cursor.nextBatch.at(-1)?.clusterTime ?? time;
      if (cursor.nextBatch.length === 0 || Number(cursor.id) === 0) return time;
    }
  };
}

/** Asks while other clients keep committing in another database. */
async function askAmongOthers(cluster: Cluster, node: string, command: Document) {
  const state = { isAsking: true };
  const others = [1, 2, 3, 4].map(async () => {
    while (state.isAsking) await cluster.ask(node, { insert: "c", documents: [{}], $db: "other" });
  });
  const answer = await cluster.ask(node, command);
  state.isAsking = false;
  await Promise.all(others);
  return answer!;
}

const WRITES: readonly Document[] = [
  { insert: "c", documents: [{ _id: 1 }] },
  { insert: "c", documents: [{ _id: 2 }, { _id: 1 }, { _id: 3 }], ordered: false },
  { update: "c", updates: [{ q: { _id: 1 }, u: SET }] },
  { update: "c", updates: [{ q: { n: 1 }, u: SET }] },
  { update: "c", updates: [{ q: { n: 9 }, u: SET, upsert: true }] },
  { update: "c", updates: [1, 77].map((_id) => ({ q: { _id }, u: SET })) },
  { findAndModify: "c", query: {}, sort: { n: 1 }, update: SET },
  { delete: "c", deletes: [{ q: { _id: 3 }, limit: 1 }] },
  { bulkWrite: 1, ops: [{ insert: 0, document: {} }], nsInfo: [{ ns: "app.d" }], $db: "admin" },
  { insert: "points", documents: [{ at: new Date(0) }] },
  { insert: "long", documents: Array.from({ length: 1001 }, (_, _id) => ({ _id })) },
];
/** Drivers do not repeat these. */
const OTHER_WRITES: readonly Document[] = [
  { update: "c", updates: [{ q: {}, u: SET, multi: true }] },
  { aggregate: "c", pipeline: [{ $merge: "merged" }], cursor: {} },
  { aggregate: "c", pipeline: [{ $out: "copy" }], cursor: {} },
  { aggregate: "c", pipeline: [{ $set: { m: 1 } }, { $out: "c" }], cursor: {} },
  { delete: "c", deletes: [{ q: {}, limit: 0 }] },
  { renameCollection: "app.c", to: "app.e", $db: "admin" },
  { drop: "e" },
  { dropDatabase: 1 },
];

test("each kind of write answers with the time of its last event, and so does its repetition", () =>
  withCluster({ names: ["n1"] }, async (cluster) => {
    const [node, session] = [await cluster.primary(), cluster.session()];
    await cluster.ask(node, { create: "points", timeseries: { timeField: "at" } });
    const lastEventTime = await lastEventTimes(cluster, node);

    for (const [at, write] of [...WRITES, ...OTHER_WRITES].entries()) {
      const isRetryable = WRITES.includes(write);
      const command = { ...write, ...(isRetryable ? session.write(at) : { lsid: session.lsid }) };
      const answers = [await askAmongOthers(cluster, node, command)];
      if (isRetryable) answers.push(await askAmongOthers(cluster, node, command));

      const expected = { ok: 1, operationTime: await lastEventTime() };
      for (const answer of answers) expect(answer, `write ${at}`).toMatchObject(expected);
    }
  }));

test("a write that changes nothing answers with the newest time, also when it is repeated", () =>
  withCluster({ names: ["n1"] }, async (cluster) => {
    const [node, session] = [await cluster.primary(), cluster.session()];
    await cluster.ask(node, { insert: "c", documents: [{ _id: 1 }] });
    const updates = [7, 8].map((_id) => ({ q: { _id }, u: SET }));
    const command = { update: "c", updates, ...session.write(1) };

    for (let copies = 0; copies < 2; copies++) {
      const answer = await askAmongOthers(cluster, node, command);

      expect(answer["operationTime"]).toEqual(answer["$clusterTime"].clusterTime);
    }
  }));

test("the commit of a transaction has the time of its events, also when a new leader is asked again", () =>
  withCluster({}, async (cluster) => {
    const [leader, session] = [await cluster.primary(), cluster.session()];
    const lastEventTime = await lastEventTimes(cluster, leader);
    await cluster.ask(leader, { insert: "c", documents: [{}], ...session.start(1) });
    await cluster.ask(leader, { insert: "c", documents: [{}], ...session.within(1), $db: "more" });

    const first = await askAmongOthers(cluster, leader, session.commit(1));
    const second = await askAmongOthers(cluster, leader, session.commit(1));
    const expected = { ok: 1, operationTime: await lastEventTime() };
    cluster.simulation.host(leader).crash();
    const third = await askAmongOthers(cluster, await cluster.primary(leader), session.commit(1));

    expect([first, second, third]).toMatchObject([expected, expected, expected]);
  }));

test("a follower that forwards a write answers with its time, and with no earlier $clusterTime", () =>
  withCluster({}, async (cluster) => {
    const [leader, { lsid }] = [await cluster.primary(), cluster.session()];
    const follower = NODES.find((name) => name !== leader)!;
    await cluster.ask(leader, { insert: "c", documents: [{ _id: 1 }] });
    const lastEventTime = await lastEventTimes(cluster, leader);

    for (const stage of [{ $merge: "merged" }, { $out: "copy" }]) {
      const command = { aggregate: "c", pipeline: [stage], cursor: {}, lsid, ...ANYWHERE };
      const { operationTime, $clusterTime } = (await cluster.ask(follower, command))!;

      expect(operationTime).toEqual(await lastEventTime());
      expect($clusterTime.clusterTime.greaterThanOrEqual(operationTime)).toBe(true);
    }
  }));
