import { toHex } from "@kvs/codec/internal";
import { type Clock, KvsError, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { describe, expect, test, vi } from "vitest";
import { Backlog, Backlogs } from "../../../src/indexes/packed/backlog.ts";
import { type Amount, NOTHING, pendingKey } from "../../../src/indexes/packed/pending-rows.ts";
import { newStorage, withRows } from "../../fixture.ts";

const SLICE = { documents: 80, bytes: 8000 };
const FULL = { documents: 160, bytes: 0 };
const documents = (count: number): Amount => ({ documents: count, bytes: 0 });
const failure = (code: string, retryable = false) =>
  new KvsError(code, "the step broke", { outcome: "none", retryable });

function withBacklog(
  indexName: string | undefined,
  body: (backlog: Backlog, clock: Clock) => Promise<void>,
): Promise<void> {
  return new InstantWorld(newStorage()).run(({ clock }) =>
    body(new Backlog(clock, indexName, SLICE, () => undefined), clock),
  );
}

/** How a wait ends, and after how many simulated milliseconds. */
async function endOf(clock: Clock, wait: Promise<void> | undefined): Promise<[unknown, number]> {
  const beganMs = clock.monotonicMs();
  const end = await Promise.resolve(wait).then(
    () => "admitted",
    (error: unknown) => error,
  );
  return [end, Math.round(clock.monotonicMs() - beganMs)];
}

/** Ends a step of the packer each second, with these errors. */
async function runSteps(backlog: Backlog, clock: Clock, errors: readonly unknown[]): Promise<void> {
  for (const error of errors) {
    await sleep(clock, 1000);
    const step = error === undefined ? Promise.resolve("done") : Promise.reject(error);
    expect(await backlog.during(step).catch((thrown: unknown) => thrown)).toBe(error ?? "done");
  }
}

test.each<[Amount, boolean]>([
  [{ documents: 159, bytes: 15_999 }, false],
  [{ documents: 160, bytes: 0 }, true],
  [{ documents: 1, bytes: 16_000 }, true],
])("with %j pending in slices of 80 and 8,000, a writer waits: %s", (amount, waits) =>
  withBacklog("text", async (backlog) => {
    backlog.add(amount);

    const wait = backlog.untilRoom(false);

    expect(wait !== undefined).toBe(waits);
    backlog.release();
    await wait;
  }),
);

test("the packer's count replaces the estimate, except for what was committed during its step", () =>
  withBacklog("text", async (backlog) => {
    backlog.add({ documents: 9, bytes: 90 });
    backlog.beginCount();
    backlog.add({ documents: 2, bytes: 20 });
    expect(backlog.amount).toEqual({ documents: 11, bytes: 110 });

    backlog.endCount({ documents: 1, bytes: 10 });

    expect(backlog.amount).toEqual({ documents: 3, bytes: 30 });
  }));

describe("a writer that waits for a full backlog", () => {
  test.each([
    ["text", 'the index "text"', { index: "text" }],
    [undefined, "the time series", {}],
  ])("of the index %s is refused after a minute", (indexName, subject, details) =>
    withBacklog(indexName, async (backlog, clock) => {
      backlog.add(FULL);

      const [error, waitedMs] = await endOf(clock, backlog.untilRoom(false));

      expect(waitedMs).toBe(60_000);
      expect(error).toMatchObject({
        code: "TXN_OVERLOADED",
        outcome: "none",
        retryable: true,
        message: expect.stringContaining(
          `${subject} has 160 pending documents, and the backlog has been full for 60 s;`,
        ),
      });
      expect((error as KvsError).details).toStrictEqual(details);
    }),
  );

  test.each([
    [failure("PAGER_CORRUPT_PAGE"), "TXN_OVERLOADED", true],
    [failure("DISK_FULL"), "DISK_FULL", false],
    [failure("WAL_DISK_FULL", true), "WAL_DISK_FULL", true],
  ])("is refused once the packer has failed for three seconds with %s", (cause, code, retryable) =>
    withBacklog("text", async (backlog, clock) => {
      backlog.add(FULL);
      const end = endOf(clock, backlog.untilRoom(false));

      // A step that succeeds starts the three seconds again.
      await runSteps(backlog, clock, [cause, cause, undefined, cause, cause, cause, cause]);

      const details = { index: "text" };
      expect(await end).toMatchObject([{ code, retryable, outcome: "none", details, cause }, 7000]);
    }),
  );

  test.each([
    ["the packer fails", [undefined, failure("DISK_FULL")], 2000],
    ["a minute has passed", [], 60_000],
  ])("goes on with a delete once %s", (_when, errors, waitedMs) =>
    withBacklog("text", async (backlog, clock) => {
      backlog.add(FULL);
      const waits = [backlog.untilRoom(true), backlog.admitSubject(begin("ada"), NOTHING, true)];
      const ends = Promise.all(waits.map((wait) => endOf(clock, wait)));

      await runSteps(backlog, clock, errors);

      expect(await ends).toEqual(waits.map(() => ["admitted", waitedMs]));
    }),
  );

  test("goes on when the packer stops, or when its own transaction ends", () =>
    withBacklog("text", async (backlog, clock) => {
      backlog.add(FULL);
      const [ada, bob] = [begin("ada"), begin("bob")];
      const waits = [ada, bob].map((writer) => backlog.admitSubject(writer, NOTHING, false));
      const ends = [...waits, backlog.untilRoom(false)].map((wait) => endOf(clock, wait));

      await sleep(clock, 250);
      ada.isOpen = false;
      await sleep(clock, 700);
      backlog.release();

      expect(await Promise.all(ends)).toEqual([300, 950, 950].map((ms) => ["admitted", ms]));
    }));
});

function begin(shareOwner: string): { shareOwner: string; isOpen: boolean; isDecided: boolean } {
  return { shareOwner, isOpen: true, isDecided: false };
}

/** Admits all writes first, and then commits them in their order. */
async function commit(backlog: Backlog, writes: readonly [string, Amount][]): Promise<void> {
  const writers = writes.map(([subject]) => begin(subject));
  for (const [at, writer] of writers.entries())
    await backlog.admitSubject(writer, writes[at]![1], false);
  for (const [at, writer] of writers.entries()) {
    backlog.add(writes[at]![1]);
    Object.assign(writer, { isOpen: false, isDecided: true });
  }
}

test.each([
  ["documents", documents],
  ["bytes", (count: number): Amount => ({ documents: 1, bytes: 100 * count })],
])("all %s of the subject with the most are left out when others ask for room", (_unit, amount) =>
  withBacklog("text", async (backlog) => {
    await commit(backlog, [
      ["bob", amount(9)],
      ["bob", amount(200)],
      ["ada", amount(159)],
    ]);
    expect(backlog.untilRoom(false)).toBeUndefined();

    backlog.add(amount(1));

    const wait = backlog.untilRoom(false);
    expect(wait).toBeDefined();
    backlog.release();
    await wait;
  }),
);

test("subjects go on in the order in which the packer passes their documents", () =>
  withBacklog("text", async (backlog, clock) => {
    for (const subject of ["ada", "bob"]) {
      await commit(backlog, [[subject, documents(10)]]);
      backlog.endStep();
    }
    const ends = ["ada", "bob"].map((subject) =>
      endOf(clock, backlog.admitSubject(begin(subject), documents(1), false)),
    );

    for (const left of [11, 10, 1, 0]) {
      await sleep(clock, 1000);
      backlog.beginCount();
      backlog.endCount(documents(left));
      backlog.endStep();
    }

    expect(await Promise.all(ends)).toEqual([2000, 4000].map((ms) => ["admitted", ms]));
  }));

test("the key of a pending row has the layout of docs/formats/pending-rows.md", () => {
  const stamp = { timeMs: 0x01_0203_0405_06, count: 0x0708_090a, origin: 0x0b0c_0d0e_0f10 };

  const key = pendingKey(0x21, stamp, { documents: 0x100, bytes: 0x1112_1314 });

  expect(toHex(key)).toBe(
    "00000021 0005 010203040506 0708090a 0b0c0d0e0f10 0100 11121314".replaceAll(" ", ""),
  );
});

test("the keys of pending rows rise, and count within a millisecond, also if the clock goes back", () =>
  withRows(newStorage(), async (rows, _store, { clock }) => {
    const backlogs = new Backlogs(rows);
    const wallMs = vi.spyOn(clock, "wallMs");

    const keys = [0x10, 0x10, 0x05, 0x11, 0x20].map((nowMs) => {
      wallMs.mockReturnValue(nowMs);
      return toHex(backlogs.newKey(1, NOTHING));
    });

    const numbers = keys.map((key) => [key.slice(12, 24), key.slice(24, 32)]);
    expect(numbers.map((parts) => parts.map((part) => Number.parseInt(part, 16)))).toEqual([
      [0x10, 0],
      [0x10, 1],
      [0x10, 2],
      [0x11, 0],
      [0x20, 0],
    ]);
    expect(new Set(keys.map((key) => key.slice(32, 44))).size).toBe(1);
    expect(toHex(new Backlogs(rows).newKey(1, NOTHING))).not.toBe(keys.at(-1));
  }));

test("a backlog counts each committed pending row of its index once, as others come and go", () =>
  withRows(newStorage(), async (rows) => {
    const backlogs = new Backlogs(rows);
    const add = (space: number): void =>
      backlogs.add(space, new Backlog(rows.clock, "text", SLICE, () => undefined));
    const countAfter = async (key: Uint8Array): Promise<number> => {
      await rows.transactions.write([{ key }], () => [{ type: "put", key, value: key }]);
      return backlogs.documentCount;
    };
    const newKey = (space: number) => backlogs.newKey(space, documents(space));
    for (const space of [20, 300]) add(space);

    expect([await countAfter(newKey(20)), await countAfter(newKey(300))]).toEqual([20, 320]);
    for (const at of [4, 5]) expect(await countAfter(newKey(20).with(at, 9))).toBe(320);
    backlogs.remove(300);
    backlogs.remove(300);
    expect([await countAfter(newKey(20)), await countAfter(newKey(300))]).toEqual([40, 40]);
    backlogs.remove(20);
    add(20);
    expect(await countAfter(newKey(20))).toBe(20);
  }));
