/** How the leader answers the requests of workers, in virtual time. */
import { decodeDocument, encodeDocument } from "@kvs/codec";
import { CancelSource, sleep } from "@kvs/env";
import {
  type ClaimAnswer,
  Encoded,
  type HostedDatabase,
  type RequestContext,
  type RequestOf,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { type DiskCall, type DiskVerdict, InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { SMALL, newStorage } from "../../fixture.ts";
import { errorOf, track, watchedSignal, withLink } from "../link.ts";

const collection = "_kvs.queue.mail";

async function claim(
  database: HostedDatabase,
  fields?: Partial<RequestOf<"claimJobs">>,
): Promise<ClaimAnswer> {
  const request = { collection, worker: 1, ttlMs: 4000, results: [], count: 1, ...fields };
  return (await hostedExecutor(database).execute({ type: "claimJobs", ...request }, {}))!;
}

function wait(
  database: HostedDatabase,
  fields?: Partial<RequestOf<"awaitJobs">>,
  context: RequestContext = {},
): ReturnType<typeof track<string>> {
  const request = { type: "awaitJobs", collection, worker: 1, waitMs: 10_000, ...fields } as const;
  return track((async () => hostedExecutor(database).execute(request, context))());
}

function dataOf({ jobs }: ClaimAnswer): unknown[] {
  return jobs.map(({ data }) => (decodeDocument(data) as { data: unknown }).data);
}

test("a wait without a due job tells whether any worker holds a claim, after at most ten seconds", () =>
  withLink(async ({ database, pause }) => {
    const states: unknown[] = [];
    const look = async (): Promise<void> => {
      const waiting = wait(database, { worker: 2, waitMs: 60_000 });
      await pause(10_100);
      states.push(waiting.value);
    };

    await look();
    await database.queue("mail").add("later", { delayMs: 500_000 });
    await look();
    await database.queue("mail").add("now");
    await look();
    await claim(database);
    await look();

    expect(states).toEqual(["idle", "idle", "due", "running"]);
  }));

test("as many waiters are woken as jobs are due, and the next ones follow while nobody claims", () =>
  withLink(async ({ database, pause }) => {
    const waits = [1, 2, 3, 4, 5].map((worker) => wait(database, { worker }));
    const woken = (): number[] => waits.flatMap(({ value }, at) => (value === "due" ? at + 1 : []));
    await pause(10);

    await database.queue("mail").addMany([1, 2].map((data) => ({ data, delayMs: 1000 })));
    const seen: number[][] = [];
    for (const ms of [990, 30, 50]) seen.push(await pause(ms).then(woken));
    await claim(database, { count: 2 });
    await pause(1000);

    expect([...seen, woken()]).toEqual([[], [1, 2], [1, 2, 3, 4], [1, 2, 3, 4]]);
  }));

test("each claim ends the waits of the other workers after its ttlMs, so that they watch its heartbeat", () =>
  withLink(async ({ database, pause }) => {
    for (const worker of [1, 2]) {
      await database.queue("mail").add(null);
      await claim(database, { worker });
      const waiting = wait(database, { worker: 3 });

      await pause(3900);
      const early = waiting.state;
      await pause(200);

      expect([early, waiting.value]).toEqual(["pending", "running"]);
    }
  }));

test("a worker's wait ends when it waits again, or when a claim leaves it no room", () =>
  withLink(async ({ database, pause }) => {
    const first = wait(database);
    await pause(10);
    const second = wait(database);
    await claim(database);
    await pause(10);
    const withRoom = second.state;

    await claim(database, { count: 0 });
    await pause(10);

    expect([first.value, withRoom, second.value]).toEqual(["idle", "pending", "idle"]);
  }));

test("a canceled wait fails with its reason, and takes no other worker's turn", () =>
  withLink(async ({ database, pause }) => {
    const [source, reason] = [new CancelSource(), errorOf("CANCELED")];
    const during = wait(database, {}, source);
    const other = wait(database, { worker: 2 });
    await pause(10);

    source.cancel(reason);
    const before = wait(database, { worker: 3 }, source);
    await pause(10);
    const errors = [during.error, before.error];
    await database.queue("mail").add(null);
    await pause(10);

    expect([errors, other.value]).toEqual([[reason, reason], "due"]);
  }));

test("closing the database fails the waits", () =>
  withLink(async ({ database, pause }) => {
    await database.queue("mail").add(null, { delayMs: 60_000 });
    const waiting = wait(database);
    await pause(10);

    await database.close();
    await pause(10);

    expect(waiting.error).toMatchObject({ code: "TXN_CLOSED", outcome: "none" });
  }));

test("a waiter is woken for the first job after its queue was dropped", () =>
  withLink(async ({ database, pause }) => {
    await database.queue("mail").add(null, { delayMs: 60_000 });
    const waiting = wait(database);
    await pause(10);

    await database.collection(collection).drop();
    const absent = await claim(database, { worker: 2 });
    await database.queue("mail").add("new");
    await pause(10);

    expect(absent).toEqual({ hasWritten: false, held: [], jobs: [] });
    expect([waiting.value, dataOf(await claim(database))]).toEqual(["due", ["new"]]);
  }));

test("the jobs of a renamed queue go to the workers of its new name", () =>
  withLink(async ({ database, pause }) => {
    const renamed = { collection: "_kvs.queue.post" };
    await database.queue("mail").add(null, { delayMs: 60_000 });
    await claim(database);
    await database.renameCollection(collection, renamed.collection);
    const waiting = wait(database, renamed);
    await pause(10);
    await claim(database);

    await database.queue("post").add("letter");
    await pause(10);

    expect([waiting.value, dataOf(await claim(database, renamed))]).toEqual(["due", ["letter"]]);
  }));

test("the sweep of unused queues after five minutes does not end a wait", () =>
  withLink(async ({ database, pause }) => {
    await claim(database, { collection: "_kvs.queue.other" });
    await pause(295_000);
    const signal = watchedSignal();
    const waiting = wait(database, {}, { signal });
    await pause(6000);

    await database.queue("mail").add(null);
    await pause(10);

    expect([waiting.value, signal.listeners.size]).toEqual(["due", 0]);
  }));

test("the sweeps end once all queues are forgotten", () =>
  new InstantWorld(newStorage(), { answers: "in-turn", limitMs: 3_600_000 }).run(
    async (environment) => {
      const database = await openDatabase(environment, "data", SMALL);
      await database.queue("mail").add(null);
      const schedule = vi.spyOn(environment.clock, "schedule");
      await claim(database);

      for (let count = 0; count < 20; count++) await sleep(environment.clock, 60_000);

      const sweeps = schedule.mock.calls.filter(([delayMs]) => delayMs === 300_000);
      expect(sweeps.length).toBeOneOf([1, 2]);
    },
  ));

test("the first waiter of a queue is woken by a job whose commit was already under way", () => {
  const delays: DiskVerdict[] = [];
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "writeDurableAt" ? delays.shift() : undefined;
  return new InstantWorld(newStorage(), { answers: "in-turn", disk: { onCall } }).run(
    async (environment) => {
      const database = await openDatabase(environment, "data", SMALL);
      await database.queue("mail").add(null, { delayMs: 60_000 });
      delays.push({ type: "delay", micros: 100_000 });
      const adding = database.queue("mail").add(null);
      await sleep(environment.clock, 10);

      const waiting = wait(database);
      await adding;
      await sleep(environment.clock, 10);

      expect([delays, waiting.value]).toEqual([[], "due"]);
    },
  );
});

test("a database that was opened read-only counts its jobs, and refuses a worker", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const writable = await openDatabase(environment, "data", SMALL);
    await writable.queue("mail").add(null);
    await writable.close();

    const database = await openDatabase(environment, "data", { readOnly: true });

    expect(await database.queue("mail").stats()).toMatchObject({ ready: 1 });
    await expect(database.queue("mail").work(() => {}).closed).rejects.toThrow(
      "a worker needs a database that was opened for writing",
    );
  }));

test("a change feed reports a claim as the replacement of its job", () =>
  withLink(async ({ database }) => {
    await database.queue("mail").add(null, { key: "a" });
    await using feed = database.collection(collection).watch({ _id: "a" });
    await feed.token();

    await claim(database);

    const { value } = await feed[Symbol.asyncIterator]().next();
    expect(value).toMatchObject({ changes: [{ type: "replace", id: "a" }] });
  }));

test("claims that overlap get different jobs, and each gets its count", () =>
  withLink(async ({ database }) => {
    await database.queue("mail").addMany([1, 2, 3, 4, 5].map((data) => ({ data })));

    const answers = await Promise.all(
      [1, 2].map((worker) => claim(database, { worker, count: 2 })),
    );

    expect(answers.map(dataOf)).toEqual([
      [1, 2],
      [3, 4],
    ]);
    expect(new Set(answers.flatMap(({ held }) => held)).size).toBe(4);
  }));

test("a round reads about 2 MiB of jobs, and leaves the other jobs and results to the next", () =>
  withLink(async ({ database }) => {
    for (let count = 0; count < 4; count++) await database.queue("mail").add("x".repeat(800_000));

    const first = await claim(database, { count: 4 });
    const { held } = await claim(database, { count: 4 });
    const results = held.map((each) => ({ claim: each, outcome: "done" }) as const);
    const ended = await claim(database, { results });

    expect([first.held, ended.held]).toEqual([held.slice(0, 3), [held[3]]]);
  }));

test("a job that is given back keeps its place, its attempts and its last error", () =>
  withLink(async ({ database, pause }) => {
    const queue = database.queue("mail");
    const end = async (result: object): Promise<ClaimAnswer> => {
      const { held } = await claim(database);
      await pause(100);
      return claim(database, { count: 0, results: [{ claim: held[0], ...result } as never] });
    };
    await queue.add("first");
    await end({ outcome: "retry", error: "broken", delayMs: 0 });
    await pause(100);
    await queue.add("second");
    const before = await queue.jobs("ready");

    const answer = await end({ outcome: "unstarted" });

    expect(answer).toEqual({ hasWritten: true, held: [], jobs: [] });
    expect(before).toMatchObject([{ attempt: 1, error: "broken" }, { attempt: 0 }]);
    expect(before[0]!.runAt!.getTime() - before[0]!.addedAt.getTime()).toBeCloseTo(100, -1);
    expect(await queue.jobs("ready")).toEqual(before);
    expect(await database.collection(collection).count()).toBe(2);
  }));

test("each claim raises the version of its job", () =>
  withLink(async ({ database }) => {
    await database.queue("mail").add(null, { key: "a" });

    await claim(database);

    const jobs = database.collection(collection);
    expect(await jobs.update("a", { $set: { note: 1 } }, { ifVersion: 2 })).toBe(true);
  }));

test("jobs that were written by hand get their indexes and run, whatever their members are", () =>
  withLink(async ({ database }) => {
    const jobs = database.collection<object>(collection);
    await jobs.insertMany([
      { _id: "a", _kvs: "job", runAt: new Date(1) },
      { _id: "b", _kvs: "job", runAt: [new Date(2)], attempt: "none", data: "b" },
      { _id: "c", _kvs: "job", runAt: "now", data: "c" },
    ]);

    const answer = await claim(database, { count: 3 });

    expect(dataOf(answer)).toEqual([null, "b"]);
    expect(await jobs.count({ attempt: 1 })).toBe(2);
  }));

test("a result does not end a job that was made ready by hand", () =>
  withLink(async ({ database }) => {
    await database.queue("mail").add(null, { key: "a" });
    const { held } = await claim(database);
    await database.collection(collection).update("a", { $set: { runAt: new Date(0) } });

    await claim(database, { count: 0, results: [{ claim: held[0]!, outcome: "done" }] });

    expect(await database.queue("mail").jobs("ready")).toHaveLength(1);
  }));

test.for(["_kvs_runAt", "_kvs_failedAt"])("a queue builds its index %s again", (name) =>
  withLink(async ({ database }) => {
    const jobs = database.collection(collection);
    await database.queue("mail").add("a");
    await claim(database, { count: 0 });
    await jobs.dropIndex(name);

    const answer = await claim(database);

    expect(dataOf(answer)).toEqual(["a"]);
    expect(await jobs.indexes()).toContainEqual(expect.objectContaining({ name, sparse: true }));
  }),
);

test.for<[string, (database: HostedDatabase) => Promise<unknown>]>([
  ["options", (db) => db.createCollection(collection, { capped: true, size: 4096 })],
  [
    "an option that needs no index",
    async (db) => {
      const options = new Encoded(
        encodeDocument({ changeStreamPreAndPostImages: { enabled: true } }),
      );
      return hostedExecutor(db).execute({ type: "createCollection", collection, options }, {});
    },
  ],
  ["a schema", (db) => db.collection(collection).setSchema({ required: ["n"] })],
  ["an index", (db) => db.collection(collection).createIndex("runAt")],
  ["a time field", (db) => db.createCollection(collection, { timeseries: { timeField: "at" } })],
])("an empty collection with %s is left to its user", ([, create]) =>
  withLink(async ({ database }) => {
    await create(database);

    await expect(database.queue("mail").add(null)).rejects.toThrow("COLLECTION_EXISTS");
  }),
);

test("an empty collection becomes a queue with its first job, and not through a worker", () =>
  withLink(async ({ database }) => {
    await database.createCollection(collection);

    await claim(database);
    const indexes = await database.collection(collection).indexes();

    expect(indexes).toHaveLength(1);
    expect(await database.queue("mail").add(null)).toBe(true);
  }));

test("a worker's request is refused for a collection that is no queue's", () =>
  withLink(async ({ database }) => {
    await expect(claim(database, { collection: "mail" })).rejects.toThrow("QUERY_BAD_NAME");
  }));
