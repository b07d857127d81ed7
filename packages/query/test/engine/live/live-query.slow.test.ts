/** The runs of a live query, and what it holds. A slow disk makes a run take virtual time. */
import { encodeDocument } from "@kvs/codec";
import { CancelSource, sleep, subjectOwner } from "@kvs/env/internal";
import {
  Encoded,
  type FindQuery,
  type HostedDatabase,
  type MemoryQuota,
  type RequestContext,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { type DiskCall, type DiskVerdict, InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type DatabaseEngine } from "../../../src/engine/database-engine.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { ROOMY_CACHE, newStorage } from "../../fixture.ts";
import { errorOf, track, watchedSignal } from "../link.ts";
import { Reader } from "./reader.ts";

interface World {
  readonly db: HostedDatabase;
  readonly c: ReturnType<HostedDatabase["documents"]>;
  readonly engine: DatabaseEngine;
  readonly pause: (ms: number) => Promise<void>;
  /** Delays the next read of the disk, and with it the first runs that scan `c`. */
  readonly slowRuns: (ms: number) => void;
  /** A reader that has its first result. */
  readonly follow: (query: FindQuery, context?: RequestContext) => Promise<Reader>;
}

const BALLAST_BYTES = 20_000;
/** It scans the collection, and matches the documents that tests add. */
const NUMBERED = { filter: { n: { $gte: 0 } }, projection: { n: 1 }, sort: { n: 1 } } as const;

/** The collections `c` and `cold` each have one long document, which is not cached yet. */
function withWorld(body: (world: World) => Promise<void>): Promise<void> {
  const delays: DiskVerdict[] = [];
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "readAt" ? delays.shift() : undefined;
  const world = new InstantWorld(newStorage(), { answers: "in-turn", disk: { onCall } });
  return world.run(async (environment) => {
    const first = await openEngine(environment, { path: "data", ...ROOMY_CACHE });
    const ballast = { _id: "ballast", bytes: new Uint8Array(BALLAST_BYTES) };
    for (const name of ["c", "cold"])
      await first.engine.database("app").documents(name).insertOne(ballast);
    await first.close();
    const { engine } = await openEngine(environment, { path: "data", ...ROOMY_CACHE });
    const db = engine.database("app");
    for (const name of ["c", "cold"]) await db.collection(name).get("absent"); // caches the keys
    await body({
      db,
      c: db.documents("c"),
      engine,
      pause: (ms) => sleep(environment.clock, ms),
      slowRuns: (ms) => void delays.push({ type: "delay", micros: 1000 * ms }),
      async follow(query, context) {
        const reader = new Reader(db, query);
        await reader.poll(0, context);
        return reader;
      },
    });
  });
}

/** A change of the catalog makes all queries of the collection run again. */
function forceRun({ db }: World): Promise<unknown> {
  return db.collection("c").setRules({ read: {} });
}

/** Replaces `c` with `cold`, so that its queries run again, and wait for the disk. */
async function forceSlowRun({ db, slowRuns }: World, ms: number): Promise<void> {
  slowRuns(ms);
  await db.renameCollection("cold", "c", { dropTarget: true });
}

class CountingQuota implements MemoryQuota {
  readonly shareOwner: string | undefined;
  usedBytes = 0;
  limitBytes = Infinity;

  constructor(shareOwner?: string) {
    this.shareOwner = shareOwner;
  }

  hasSpare(bytes: number): boolean {
    return this.usedBytes + bytes <= this.limitBytes;
  }

  require(bytes: number): void {
    if (!this.hasSpare(bytes)) throw errorOf("MEMORY_LIMIT");
  }

  add(bytes: number): void {
    this.usedBytes += bytes;
  }
}

test("the commits that arrive during a run follow its result as single steps", () =>
  withWorld(async ({ db, c, engine, pause, slowRuns }) => {
    const reader = new Reader(db, NUMBERED);
    slowRuns(1000);
    const first = reader.poll();
    await pause(100);

    await c.insertMany([1, 2].map((n) => ({ _id: n, n })));
    await c.insertOne({ _id: "no match" });
    await c.deleteOne({ _id: 1 });
    await first;
    await reader.catchUp();

    expect(reader.seen.map(({ documents }) => documents.length)).toEqual([0, 2, 1]);
    expect(engine.liveFigures().reruns).toBe(0);
  }));

test.for([
  { megabytes: 2, reruns: 0 },
  { megabytes: 9, reruns: 1 },
])("$megabytes MiB of commits during a run cause $reruns further runs", ({ megabytes, reruns }) =>
  withWorld(async ({ db, c, engine, pause, slowRuns }) => {
    const reader = new Reader(db, NUMBERED);
    slowRuns(1000);
    const first = reader.poll();

    for (let n = 0; n < megabytes; n++) {
      await pause(10);
      await c.insertOne({ _id: n, n, bytes: new Uint8Array(1 << 20) });
    }
    await first;
    await reader.catchUp();

    expect([reader.ids.length, engine.liveFigures().reruns]).toEqual([megabytes, reruns]);
  }),
);

test("a query pauses four times as long as its last run, and shows its former result meanwhile", () =>
  withWorld(async (world) => {
    const { c, engine, pause, slowRuns, follow } = world;
    slowRuns(1000);
    const reader = await follow(NUMBERED);
    await forceSlowRun(world, 1000);
    await pause(1100);

    await c.createIndex({ other: 1 });
    await c.insertOne({ _id: 1, n: 1 });
    const { steps } = await reader.poll();
    const [waiting, newcomer] = [track(reader.poll(10_000)), track(follow(NUMBERED))];
    await pause(3700);
    const early = [waiting.state, newcomer.state];
    await pause(400);

    expect([steps, early]).toEqual([[], ["pending", "pending"]]);
    expect([reader.ids, newcomer.value?.ids]).toEqual([[1], [1]]);
    expect(engine.liveFigures().reruns).toBe(2);
  }));

test("after a run that a stalled disk has held up, a query pauses for at most 20 seconds", () =>
  withWorld(async (world) => {
    const { c, pause, slowRuns, follow } = world;
    slowRuns(1000);
    const reader = await follow(NUMBERED);
    // A query that nobody polls is closed.
    const pollFor = async (seconds: number): Promise<void> => {
      for (let left = seconds; left > 0; left--) await pause(1000).then(() => reader.poll());
    };
    await forceSlowRun(world, 60_000);
    await pollFor(61);

    await c.createIndex({ other: 1 });
    await c.insertOne({ _id: 1, n: 1 });
    await pollFor(21);

    expect(reader.ids).toEqual([1]);
  }));

test.for<RequestContext>([{}, { claims: {} }])(
  "a run that exceeds its time limit closes the query, and a faster one does not (%j)",
  (context) =>
    withWorld(async (world) => {
      const { db, engine, pause, slowRuns, follow } = world;
      const limited = { ...context, liveRunMsMax: 500 };
      for (const name of ["c", "cold"]) await db.collection(name).setRules({ read: {} });
      slowRuns(400);
      const reader = await follow(NUMBERED, limited);
      await pause(2000);
      const { queries } = engine.liveFigures();

      await forceSlowRun(world, 600);
      await pause(10);
      const polled = track(reader.poll(5000, limited));
      await pause(1000);

      expect([queries, polled.error]).toMatchObject([1, { code: "OPERATION_KILLED" }]);
      expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
    }),
);

test.for([
  { reader: "has left", context: { liveRunMsMax: 9000 }, leavesMs: 100, queries: 8 },
  { reader: "has just left", context: { liveRunMsMax: 9000 }, leavesMs: 1500, queries: 9 },
  { reader: "still waits", context: { liveRunMsMax: 9000 }, leavesMs: 9000, queries: 9 },
  { reader: "has left, and has no time limit", context: {}, leavesMs: 100, queries: 9 },
])("a ninth run waits, and $queries queries remain if its reader $reader", (row) =>
  withWorld(async ({ engine, pause, slowRuns, follow }) => {
    slowRuns(2000);
    for (let limit = 1; limit <= 8; limit++) track(follow({ ...NUMBERED, limit }));
    const leaving = new CancelSource();
    void pause(row.leavesMs).then(() => leaving.cancel());

    const ninth = track(follow({ filter: { _id: 1 } }, { ...row.context, signal: leaving.signal }));
    await pause(50);
    const early = ninth.state;
    await pause(2100);

    expect([early, engine.liveFigures().queries]).toEqual(["pending", row.queries]);
  }),
);

test.for<["signal" | "kill", RequestContext]>([
  ["signal", {}],
  ["kill", {}],
  ["kill", { signal: new CancelSource().signal }],
  ["signal", { claims: {} }],
  ["kill", { claims: {} }],
  ["kill", { claims: {}, signal: new CancelSource().signal }],
])("a poll's %s ends its wait at once (%#)", ([member, context]) =>
  withWorld(async (world) => {
    const { engine, pause, follow } = world;
    await forceRun(world);
    const reader = await follow(NUMBERED, context);
    const [source, reason] = [new CancelSource(), errorOf("OPERATION_KILLED")];
    const polled = track(reader.poll(5000, { ...context, [member]: source.signal }));
    await pause(10);
    const before = engine.liveFigures();

    source.cancel(reason);
    await pause(10);

    expect(polled.error).toBe(reason);
    expect([before.waitingReaders, engine.liveFigures().waitingReaders]).toEqual([1, 0]);
  }),
);

test.for<RequestContext>([{}, { claims: {} }])(
  "polls wait for ten seconds at most, and keep their query open (%j)",
  (context) =>
    withWorld(async (world) => {
      await forceRun(world);
      const reader = await world.follow(NUMBERED, context);
      const signal = watchedSignal();

      for (let count = 0; count < 4; count++) {
        const polled = track(reader.poll(60_000, { ...context, signal }));
        await world.pause(9900);
        const early = polled.state;
        await world.pause(3000);

        expect([early, polled.value]).toMatchObject(["pending", { isWhole: false, steps: [] }]);
        expect(signal.listeners.size).toBe(0);
      }
    }),
);

test("a query keeps each step for 10 to 20 seconds, and then gives its memory back", () =>
  withWorld(async ({ c, engine, pause, follow }) => {
    const [steady, early, late] = [
      await follow(NUMBERED),
      await follow(NUMBERED),
      await follow(NUMBERED),
    ];
    const { memoryBytes } = engine.liveFigures();
    await pause(1000);
    await c.insertOne({ _id: 1, n: 1 });
    await c.deleteOne({ _id: 1 });
    await pause(10_000);
    const withSteps = engine.liveFigures().memoryBytes;

    const { steps } = await early.poll();
    await steady.poll();
    await steady.poll(10_000);

    expect([steps.length, (await late.poll()).isWhole]).toEqual([2, true]);
    expect(withSteps).toBeGreaterThan(memoryBytes);
    expect(engine.liveFigures().memoryBytes).toBe(memoryBytes);
  }));

test("a position that is ahead of the database gets the whole result", () =>
  withWorld(async ({ db, follow }) => {
    const { token, version } = (await follow(NUMBERED)).since!;
    const polled = { collection: "c", query: NUMBERED, since: { token, version: version + 1 } };
    const executor = hostedExecutor(db);

    const single = await executor.execute({ type: "live", ...polled, waitMs: 0 }, {});
    const group = await executor.execute({ type: "liveAll", queries: [polled], waitMs: 0 }, {});

    expect([single, ...group]).toMatchObject([{ isWhole: true }, { isWhole: true }]);
  }));

test("a query runs again from its own copy of the request's bytes", () =>
  withWorld(async (world) => {
    const bytes = encodeDocument({ filter: { n: 1 } });
    const reader = await world.follow(new Encoded(bytes.slice()) as FindQuery);
    await world.follow(new Encoded(bytes) as FindQuery, { memoryBytes: 1 << 20 });

    bytes.fill(0xff);
    await forceRun(world);
    await reader.catchUp();
    await world.pause(10);

    expect(world.engine.liveFigures()).toMatchObject({ queries: 2, reruns: 2 });
  }));

test("a query counts its documents, sort keys and steps towards its quota, also while it runs again", () =>
  withWorld(async (world) => {
    const { c, engine, pause, follow } = world;
    const memoryQuota = new CountingQuota();
    await c.insertOne({ _id: 1, n: 1, text: "x".repeat(10_000) });
    await follow({ filter: NUMBERED.filter, sort: { text: 1 } }, { memoryQuota });
    const counted = [memoryQuota.usedBytes];

    await c.insertOne({ _id: 2, n: 2, text: "y".repeat(10_000) });
    counted.push(await pause(10).then(() => memoryQuota.usedBytes));
    await forceSlowRun(world, 1000);
    counted.push(await pause(500).then(() => engine.liveFigures().memoryBytes));
    counted.push(await pause(1000).then(() => memoryQuota.usedBytes));
    await pause(25_000);

    // The query takes 5 kB, a document 10 kB, its sort key 20 kB, and the step that inserts it 10 kB.
    expect(counted.map((bytes) => Math.round(bytes / 5000))).toEqual([7, 15, 15, 3]);
    expect(memoryQuota.usedBytes).toBe(0);
  }));

test("a query that lacks quota forgets its steps first, and fails only if that is not enough", () =>
  withWorld(async ({ c, follow }) => {
    const context = { memoryQuota: new CountingQuota() };
    context.memoryQuota.limitBytes = 30_000;
    const reader = await follow({ filter: NUMBERED.filter }, context);
    const write = async (n: number, length: number): Promise<unknown> => {
      const polled = reader.poll(1000, context).catch((error: unknown) => error);
      await c.replaceOne({ _id: 1 }, { n, text: "x".repeat(length) }, { upsert: true });
      return polled;
    };

    for (let n = 0; n < 5; n++) await write(n, 10_000);

    expect(reader.documents).toMatchObject([{ n: 4 }]);
    expect(await write(5, 30_000)).toMatchObject({ code: "MEMORY_LIMIT" });
    expect(context.memoryQuota.usedBytes).toBe(0);
  }));

test("a query that does not fit its quota is refused before it is parsed", () =>
  withWorld(async ({ follow }) => {
    const memoryQuota = Object.assign(new CountingQuota(), { limitBytes: 30_000 });

    const refused = follow({ filter: { $nope: "x".repeat(2000) } }, { memoryQuota });

    await expect(refused).rejects.toThrow("MEMORY_LIMIT");
  }));

test("a result that outgrows the caller's memory drops its spare documents before it fails", () =>
  withWorld(async ({ c, engine, follow }) => {
    const context = { memoryBytes: 100_000 };
    const query = { filter: NUMBERED.filter, sort: { n: 1 }, limit: 2 } as const;
    const reader = await follow(query, context);
    const text = "x".repeat(30_000);

    for (const n of [5, 4, 3, 2, 1]) await c.insertOne({ _id: n, n, text });
    await c.deleteOne({ _id: 1 });
    await reader.poll(0, context);
    await reader.poll(100, context);
    const [ids, { reruns }] = [reader.ids, engine.liveFigures()];
    const polled = track(reader.poll(1000, context));
    await c.updateOne({ _id: 2 }, { $set: { text: text.repeat(3) } });
    await c.count();

    expect([ids, reruns]).toEqual([[2, 3], 0]);
    await expect(follow(query, context)).rejects.toThrow("QUERY_TOO_LARGE");
    expect(polled.error).toMatchObject({ code: "QUERY_TOO_LARGE" });
  }));

const [ADA, BOB] = ["ada", "bob"].map((name) => subjectOwner(name, "app")) as [string, string];

test.for([
  { owner: "a subject with other queries", from: BOB, to: ADA, others: 1, isMoved: true },
  { owner: "a subject without other queries", from: BOB, to: ADA, others: 0, isMoved: false },
  { owner: "an account", from: "bob", to: ADA, others: 1, isMoved: false },
  { owner: "a subject, if the reader has no share", from: BOB, others: 1, isMoved: false },
])("a shared query of $owner passes to its next reader: $isMoved", (row) =>
  withWorld(async ({ c, engine, pause, follow }) => {
    const [from, to] = [new CountingQuota(row.from), new CountingQuota(row.to)];
    if (row.others > 0) await follow({ filter: { _id: "none" } }, { memoryQuota: from });
    const otherBytes = from.usedBytes;
    await follow(NUMBERED, { memoryQuota: from });

    await follow(NUMBERED, { memoryQuota: to });
    await c.insertOne({ _id: 1, n: 1 });
    await pause(10);

    const bytes = engine.liveFigures().memoryBytes - otherBytes;
    expect([from.usedBytes - otherBytes, to.usedBytes]).toEqual(
      row.isMoved ? [0, bytes] : [bytes, 0],
    );
    await pause(25_000);
    expect([from.usedBytes, to.usedBytes]).toEqual([0, 0]);
  }),
);

test("a subject's query that waits for a run passes to a subject that has room for it", () =>
  withWorld(async ({ pause, slowRuns, follow }) => {
    const [bob, ada] = [BOB, ADA].map((name) => ({ memoryQuota: new CountingQuota(name) }));
    await follow({ filter: { _id: "none" } }, ada);
    slowRuns(2000);
    for (let limit = 1; limit <= 8; limit++) track(follow({ ...NUMBERED, limit }, bob));
    const ofBob = track(follow({ filter: { _id: 1 } }, bob));
    await pause(100);
    const early = ofBob.state;

    const ofAda = track(follow({ filter: { _id: 1 } }, ada));
    await pause(100);

    expect([early, ofBob.state, ofAda.state]).toEqual(["pending", "resolved", "resolved"]);
  }));

/** Starts a group whose query `slow` pauses for eight seconds before its next run. */
async function groupWithPause(world: World) {
  const c = world.db.collection("c");
  const group = world.db.live({ slow: c.find(NUMBERED), fast: world.db.collection("d").find() });
  await group.next();
  await forceSlowRun(world, 2000);
  await world.pause(2100);
  return group;
}

test("a group reads a query that lags on its own, which counts as a run and holds nothing afterwards", () =>
  withWorld(async (world) => {
    const { db, c, engine, pause } = world;
    const group = await groupWithPause(world);
    await c.createIndex({ other: 1 });

    for (let n = 1; n <= 9; n++) {
      await c.replaceOne({ _id: 1 }, { n }, { upsert: true });
      await db.documents("d").replaceOne({ _id: 1 }, { n }, { upsert: true });
      await pause(10);
      const before = engine.liveFigures();

      const results = track(group.next());
      await pause(500);

      const result = { documents: [{ n }] };
      expect(results.value?.value).toMatchObject({ slow: result, fast: result });
      expect(engine.liveFigures()).toEqual({ ...before, reruns: before.reruns + 1 });
    }
  }));

test("a group fails if the collection of a query that lags has become a time series", () =>
  withWorld(async (world) => {
    const { db, c, pause } = world;
    const group = await groupWithPause(world);
    await c.drop();
    await db.createCollection("c", { timeseries: { timeField: "at" } });
    await db.collection("d").insert({});

    const results = track(group.next());
    await pause(3000);

    expect(String(results.error)).toContain('not supported on the time series "c"');
  }));

test("a group of one query is answered as soon as its shared run has ended", () =>
  withWorld(async (world) => {
    const { db, c, engine, pause } = world;
    const group = db.live({ c: db.collection("c").find(NUMBERED) });
    await group.next();
    await forceSlowRun(world, 3000);
    await c.insertOne({ n: 1 });

    const results = track(group.next());
    await pause(3100);

    expect(results.value?.value).toMatchObject({ c: { documents: [{ n: 1 }] } });
    expect(engine.liveFigures().reruns).toBe(1);
  }));

test("a group throws the error of its shared query without another run", () =>
  withWorld(async ({ db, engine }) => {
    const group = db.live({ c: db.collection("c").find({ filter: { $nope: 1 } }) });

    await expect(group.next()).rejects.toThrow("QUERY_UNKNOWN_OPERATOR");

    expect(engine.liveFigures().reruns).toBe(0);
  }));

test("a ruled poll fails if the query that follows its lookup does", () =>
  withWorld(async ({ db, follow }) => {
    const teams = { from: "members", match: {}, field: "team" };
    await db.collection("c").setRules({ let: { teams }, read: { team: { $in: "$$teams" } } });
    await db.collection("members").insertMany(Array.from({ length: 300 }, () => ({ team: "red" })));

    const refused = follow(NUMBERED, { claims: {}, memoryBytes: 100_000 });

    await expect(refused).rejects.toThrow("the result of the live query");
  }));

test("commits that are delivered give their room in the queue back", () =>
  withWorld(async ({ c, engine, follow }) => {
    const reader = await follow({ filter: { _id: "other" } });

    for (let n = 0; n < 9; n++)
      await c.replaceOne({ _id: 1 }, { n, bytes: new Uint8Array(1 << 20) }, { upsert: true });
    await reader.catchUp();

    expect(engine.liveFigures().reruns).toBe(0);
  }));
