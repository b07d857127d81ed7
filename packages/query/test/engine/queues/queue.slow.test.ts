/** The calls that add, list, retry and purge jobs, in virtual time. */
import { type Database, type JobState, type Queue } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type Linked, withLink } from "../link.ts";

const STATES: readonly JobState[] = ["ready", "delayed", "running", "failed"];

/** Makes two jobs in each state, a second apart. Their keys sort against that order. */
async function fill({ database, pause }: Linked): Promise<Queue> {
  const queue = database.queue("mail");
  queue.work({ attempts: 1, concurrency: 2 }, ({ key }) =>
    key.startsWith("failed") ? Promise.reject("broken") : new Promise(() => {}),
  );
  for (const state of ["failed", "running", "ready", "delayed"]) {
    for (const key of [`${state} z`, `${state} a`]) {
      await queue.add(key.length, { key, delayMs: state === "delayed" ? 60_000 : 0 });
      await pause(1000);
    }
  }
  return queue;
}

async function keysOf(queue: Queue, ...states: readonly JobState[]): Promise<string[]> {
  const lists = await Promise.all(states.map((state) => queue.jobs(state)));
  return lists.flat().map(({ key }) => key);
}

test("jobs lists each state in its order, with the times of that state", () =>
  withLink(async (linked) => {
    const startMs = linked.nowMs();
    const at = (second: number): Date => new Date(startMs + 1000 * second);
    const queue = await fill(linked);

    const firsts = await Promise.all(STATES.map((state) => queue.jobs(state, { limit: 1 })));

    const rounded = firsts
      .flat()
      .map((job) =>
        Object.fromEntries(
          Object.entries(job).map(([name, value]) => [
            name,
            value instanceof Date ? at(Math.round((value.getTime() - startMs) / 1000)) : value,
          ]),
        ),
      );
    expect(rounded).toEqual([
      { key: "ready z", data: 7, attempt: 0, addedAt: at(4), runAt: at(4) },
      { key: "delayed z", data: 9, attempt: 0, addedAt: at(6), runAt: at(66) },
      { key: "running z", data: 9, attempt: 1, addedAt: at(2), startedAt: at(2) },
      { key: "failed a", data: 8, attempt: 1, addedAt: at(1), failedAt: at(1), error: "broken" },
    ]);
  }));

test("stats tells how long the oldest ready job has been due, and 0 while none is due", () =>
  withLink(async ({ database, pause }) => {
    const queue = database.queue("mail");
    await queue.addMany([9000, 2000, 3000].map((delayMs) => ({ data: null, delayMs })));
    const before = await queue.stats();

    await pause(5000);

    expect(before).toEqual({ ready: 0, delayed: 3, running: 0, failed: 0, oldestMs: 0 });
    expect(await queue.stats()).toMatchObject({
      ready: 2,
      delayed: 1,
      oldestMs: expect.closeTo(3000, -2),
    });
  }));

test("a job that has replaced a running one does not count as running", () =>
  withLink(async (linked) => {
    const queue = await fill(linked);

    await linked.database.collection("_kvs.queue.mail").delete("running a");
    await queue.add(null, { key: "running a" });

    expect(await queue.stats()).toMatchObject({ ready: 3, delayed: 2, running: 1, failed: 2 });
    expect(await keysOf(queue, "running")).toEqual(["running z"]);
  }));

test.for<[object | undefined, RegExp]>([
  [undefined, /failed/],
  [{ state: "delayed" }, /delayed/],
  [{ state: "ready" }, /ready/],
  [{ state: "all" }, /ready|delayed|failed/],
  [{ key: "ready a" }, /ready a/],
  [{ key: "running a" }, /none/],
  [{ key: "ready a", state: "failed" }, /none/],
  [{ key: "failed a", state: "failed" }, /failed a/],
])("purge(%j) removes the jobs %s", ([selection, removed]) =>
  withLink(async (linked) => {
    const queue = await fill(linked);
    const keys = await keysOf(queue, ...STATES);

    const count = await queue.purge(selection);

    const kept = keys.filter((key) => !removed.test(key));
    expect([count, await keysOf(queue, ...STATES)]).toEqual([8 - kept.length, kept]);
  }),
);

test.for<[object | undefined, string[]]>([
  [undefined, ["failed a", "failed z"]],
  [{ state: "delayed" }, ["delayed a", "delayed z"]],
  [{ key: "failed z" }, ["failed z"]],
  [{ key: "ready z" }, []],
  [{ key: "running z" }, []],
])("retry(%j) puts %j behind the ready jobs", ([selection, retried]) =>
  withLink(async (linked) => {
    const queue = await fill(linked);

    const count = await queue.retry(selection);

    const ready = await keysOf(queue, "ready");
    expect([count, ready.splice(2).toSorted()]).toEqual([retried.length, retried]);
    expect(ready).toEqual(["ready z", "ready a"]);
    expect(await keysOf(queue, ...STATES)).toHaveLength(8);
  }),
);

test("wrong arguments are refused with their names, and an empty addMany sends nothing", () =>
  withLink(async ({ link }) => {
    const queue = link.database.queue("mail");
    const calls: [string, (database: Database) => unknown][] = [
      ["a queue name must be 1 to 200 bytes", (database) => database.queue("é".repeat(101))],
      ["a queue name must be", (database) => database.queue("")],
      ["a queue name must be", (database) => database.queue(7 as never)],
      ["the argument of addMany", () => queue.addMany({ data: 1 } as never)],
      ["the argument of addMany", () => queue.addMany([{ data: 1 }, {} as never])],
      ["the argument of addMany", () => queue.addMany([null as never])],
      ['add has no option "delay"', () => queue.add(1, { delay: 5 } as object)],
      ['"delayMs"', () => queue.add(1, { delayMs: -Infinity })],
      ['"delayMs"', () => queue.add(1, { delayMs: "5" as never })],
      ["the last argument of work", () => queue.work({} as never)],
      ["the last argument of work", () => queue.work({}, "run" as never)],
      ['"attempts"', () => queue.work({ attempts: 0 }, () => {})],
      ['"backoffMs"', () => queue.work({ backoffMs: -1 }, () => {})],
      ['"ttlMs"', () => queue.work({ ttlMs: 99 }, () => {})],
      ["onError must be", () => queue.work({ onError: "log" as never }, () => {})],
      ["one of ready, delayed, running, failed, but", () => queue.jobs("all" as never)],
      ['"limit"', () => queue.jobs("ready", { limit: 0 })],
      ['"limit"', () => queue.jobs("ready", { limit: 1001 })],
      ["one of failed, delayed, but", () => queue.retry({ state: "ready" as never })],
      ["one of failed, delayed, ready, all, but", () => queue.purge({ state: "running" as never })],
      ["a job key must be", () => queue.purge({ key: { $gt: "" } as never })],
    ];

    for (const [message, call] of calls)
      await expect((async () => call(link.database))()).rejects.toThrow(message);
    await queue.addMany([]);

    expect(link.requests).toEqual([]);
  }));

test("queues lists only the collections whose names a queue can have", () =>
  withLink(async ({ database }) => {
    const longest = "é".repeat(100);
    await database.queue(longest).add(1);

    for (const name of ["_kvs.queue.", `_kvs.queue.${longest}x`, "an-ordinary-collection"])
      await database.createCollection(name);

    expect(await database.queues()).toEqual([longest]);
  }));
