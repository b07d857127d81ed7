/** What the polls of live queries count as on a server. */
import { CancelSource } from "@kvs/env";
import {
  type Database,
  type LiveAnswer,
  type LivePosition,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { withServer } from "./world.ts";

async function poll(database: Database, since?: LivePosition): Promise<LiveAnswer> {
  const request = { type: "live", collection: "c", query: {}, since, waitMs: 4000 } as const;
  return hostedExecutor(database as never).execute(request, {});
}

test("polls that wait hold up neither the writes of their connection nor a shutdown", () =>
  withServer(
    { isOnDisk: true, server: { limits: { connectionRequestsMax: 2, requestsMax: 8 } } },
    async ({ connect, server, sleep, environment: { clock } }) => {
      const database = await connect();
      await database.createCollection("c");
      const first = await poll(database);
      const polls = Array.from({ length: 8 }, () => poll(database, first));
      await sleep(100);
      const metrics = server().metrics();

      await database.collection("c").insertOne({});
      const answers = await Promise.all(polls);
      void poll(database, answers[0]).catch(() => undefined);
      await sleep(100);
      const closingMs = clock.monotonicMs();
      await server().close();

      expect(metrics).toContain("kvs_live_queries 1\n");
      expect(metrics).toContain("kvs_live_readers_waiting 8\n");
      expect(answers.map(({ steps }) => steps.length)).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
      expect(clock.monotonicMs() - closingMs).toBeLessThan(1000); // of the simulation
    },
  ));

test("a poll that brings only differences uses up no request of a rate", () =>
  withServer(
    { isOnDisk: true, server: { addressLimits: { requestsPerSecond: 30 } } },
    async ({ connect, server }) => {
      const database = await connect();
      await database.createCollection("c");
      const first = await poll(database);
      await database.collection("c").insertOne({});

      for (let count = 0; count < 100; count++) await poll(database, first);
      const afterSteps = server().metrics();
      for (let count = 0; count < 100; count++) await poll(database);

      expect(afterSteps).not.toMatch(/^kvs_rate_limited_total\S* [1-9]/m);
      expect(server().metrics()).toMatch(/^kvs_rate_limited_total\S* [1-9]/m);
    },
  ));

test("a wait is no slow query, and no time of its collection", () =>
  withServer({ isOnDisk: true }, async ({ connect }) => {
    const database = await connect();
    const executor = hostedExecutor(database as never);
    await executor.execute({ type: "setSlowQueryThreshold", thresholdMs: 1000 }, {});

    const { steps } = await poll(database, await poll(database));

    expect(steps).toEqual([]);
    expect(JSON.stringify(await executor.execute({ type: "slowQueries" }, {}))).not.toContain(
      '"c"',
    );
    expect(JSON.stringify(await executor.execute({ type: "top" }, {}))).not.toContain('"c"');
  }));

test("equal queries of one connection share a poll, and go on when its sender ends", () =>
  withServer({ isOnDisk: true }, async ({ connect, server, sleep }) => {
    const database = await connect();
    await database.collection("c").insertOne({ _id: "a" });
    const stops = [new CancelSource(), new CancelSource(), undefined];
    const readers = stops.map((stop) =>
      database.collection("c").find().live({ signal: stop?.signal }),
    );
    const firsts = await Promise.all(readers.map((reader) => reader.next()));
    const nexts = readers.map((reader) => reader.next());
    await sleep(100);
    const metrics = server().metrics();

    stops[0]!.cancel();
    await sleep(100);
    await database.collection("c").insertOne({ _id: "b" });
    const [ended, ...others] = await Promise.all(nexts);

    expect(metrics).toContain("kvs_live_readers_waiting 1\n");
    expect(ended!.done).toBe(true);
    for (const [at, { value }] of others.entries()) {
      expect(value!.changes).toMatchObject([{ type: "entered", index: 1, document: { _id: "b" } }]);
      expect(value!.documents[0]).toBe(firsts[at + 1]!.value!.documents[0]);
    }
    expect(others[0]!.value!.documents[1]).not.toBe(others[1]!.value!.documents[1]);
  }));

test("a slow reader of a shared poll holds up nobody, and misses no step", () =>
  withServer({ isOnDisk: true }, async ({ connect, sleep }) => {
    const database = await connect();
    const things = database.collection("c");
    await things.insertOne({ _id: "a" });
    const [fast, slow] = [things.find().live(), things.find().live()];
    await Promise.all([fast.next(), slow.next()]);
    const sizes = async (reader: typeof fast, count: number): Promise<number[]> => {
      const seen = [];
      while (seen.length < count) seen.push((await reader.next()).value!.documents.length);
      return seen;
    };

    for (const _id of ["b", "c", "d"]) await things.insertOne({ _id });
    const [ofFast, ofSlow] = [sizes(fast, 4), sizes(slow, 1)];
    await sleep(100);
    await things.insertOne({ _id: "e" });

    expect(await ofFast).toEqual([2, 3, 4, 5]);
    expect([...(await ofSlow), ...(await sizes(slow, 3))]).toEqual([2, 3, 4, 5]);
  }));
