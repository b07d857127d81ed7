import { expect, test, vi } from "vitest";
import { type Clock, TurnBudget } from "../src/index.ts";
import { SubjectTurns } from "../src/subjects.ts";

/** A clock that stands still, and turns that end when told. */
class ManualClock implements Clock {
  nowMs = 0;
  readonly #deferred: (() => void)[] = [];

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  schedule(): never {
    throw new Error("nothing is scheduled here");
  }

  defer(action: () => void): void {
    this.#deferred.push(action);
  }

  endTurn(): void {
    for (const action of this.#deferred.splice(0)) action();
  }

  endTurnBackwards(): void {
    for (const action of this.#deferred.splice(0).toReversed()) action();
  }

  /** The same, with what follows from each callback before the next. */
  async endTurnSlowly(): Promise<void> {
    for (const action of this.#deferred.splice(0)) {
      action();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

test("a turn's budget is spent when the turn has lasted so long, whoever worked", () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  expect(budget.isSpent()).toBe(false);

  clock.nowMs = 5;
  expect(budget.isSpent()).toBe(false);
  clock.nowMs = 6;
  expect(budget.isSpent()).toBe(true);
});

test("the next turn has a budget of its own", () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  budget.isSpent();
  clock.nowMs = 10;
  expect(budget.isSpent()).toBe(true);

  clock.endTurn();
  expect(budget.isSpent()).toBe(false);
});

test("who waits goes on in a turn with time left", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  expect(budget.wait()).toBeUndefined();
  clock.nowMs = 10;
  const waiting = budget.wait();
  expect(waiting).toBeInstanceOf(Promise);

  clock.endTurn();
  await waiting;
  expect(budget.isSpent()).toBe(false);
});

test("all who have one clock share one budget", () => {
  const clock = new ManualClock();
  expect(TurnBudget.of(clock).isSpent()).toBe(false);
  clock.nowMs = 10;

  expect(TurnBudget.of(clock).isSpent()).toBe(true);
  expect(TurnBudget.of(new ManualClock()).isSpent()).toBe(false);
});

/** Work that takes 10 ms whenever it has its turn, and notes that it had it. */
async function work(clock: ManualClock, name: string, done: string[]): Promise<void> {
  const budget = TurnBudget.of(clock);
  for (let slice = 0; slice < 3; slice++) {
    await budget.wait();
    done.push(name);
    clock.nowMs += 10;
  }
}

async function endTurns(clock: ManualClock, count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await clock.endTurnSlowly();
}

test("long pieces of work take turns", async () => {
  const clock = new ManualClock();
  const done: string[] = [];
  const all = Promise.all(["a", "b", "c"].map((name) => work(clock, name, done)));

  await endTurns(clock, 20);
  await all;
  expect(done.slice(1).join("")).toMatch(/^(abc|bca|cab|acb|bac|cba){2}/);
});

test("work that begins goes before work that goes on, which goes on all the same", async () => {
  const clock = new ManualClock();
  const done: string[] = [];
  const long = work(clock, "long", done);
  await endTurns(clock, 0);
  const budget = TurnBudget.of(clock);
  expect(budget.isSpent()).toBe(true);
  const begins = async (): Promise<void> => {
    await budget.begin();
    done.push("short");
    clock.nowMs += 10;
  };
  const short = Promise.all([begins(), begins(), begins()]);

  await endTurns(clock, 20);
  await Promise.all([long, short]);
  expect(done).toEqual(["long", "short", "short", "short", "long", "long"]);
});

test("work that waits to begin gets a slice of its own while other work fills every turn", async () => {
  const clock = new ManualClock();
  const budget = TurnBudget.of(clock);
  const flood = (): void => {
    budget.isSpent();
    clock.nowMs += 10;
    clock.defer(flood);
  };
  flood();
  let stepCount = 0;
  const applying = (async () => {
    for (; stepCount < 30; stepCount++, clock.nowMs++) await budget.begin();
  })();

  await endTurns(clock, 12);

  expect(stepCount).toBe(30);
  await applying;
});

test("resumed work gets a whole slice in every fourth turn while new work fills each turn", async () => {
  const clock = new ManualClock();
  const budget = TurnBudget.of(clock);
  const counts = { begin: 0, wait: 0 };
  const run = async (call: "begin" | "wait"): Promise<void> => {
    for (; counts[call] < 200; counts[call]++, clock.nowMs++) await budget[call]();
  };
  const all = Promise.all([run("begin"), run("begin"), run("wait"), run("wait")]);

  await endTurns(clock, 20);

  expect(counts.wait).toBeGreaterThan(counts.begin / 5);
  await Promise.all([all, endTurns(clock, 100)]);
});

test("the many short tasks of one owner do not wait for a turn each beside another's long work", async () => {
  const clock = new ManualClock();
  const budget = TurnBudget.of(clock);
  const long = work(clock, "long", []);
  await endTurns(clock, 0);
  let doneCount = 0;
  const owner = {};
  const short = Array.from({ length: 20 }, async () => {
    budget.owner = owner;
    await budget.wait();
    doneCount++;
  });

  await endTurns(clock, 2);

  expect(doneCount).toBe(20);
  await Promise.all([long, ...short, endTurns(clock, 5)]);
});

test("what others wait for is done before the next slice of long work, once, and in its order", async () => {
  const clock = new ManualClock();
  const done: string[] = [];
  const long = work(clock, "long", done);
  await endTurns(clock, 0);
  const budget = TurnBudget.of(clock);
  expect(budget.isSpent()).toBe(true);
  for (const name of ["answer", "message"]) budget.defer(() => void done.push(name));

  await endTurns(clock, 20);
  await long;
  expect(done).toEqual(["long", "answer", "message", "long", "long"]);

  for (const name of ["a", "b", "c"]) budget.defer(() => void done.push(name));
  clock.endTurnBackwards();
  expect(done.slice(5).toSorted()).toEqual(["a", "b", "c"]);
});

test("short work in every turn does not keep long work from its end", async () => {
  const clock = new ManualClock();
  const done: string[] = [];
  const long = work(clock, "long", done);

  for (let turn = 0; turn < 20; turn++) {
    TurnBudget.of(clock).defer(() => void done.push("short"));
    await endTurns(clock, 1);
  }

  await long;
  expect(done.filter((name) => name === "long")).toHaveLength(3);
  expect(done.join(" ")).not.toMatch(/( short){6} long/);
});

test("owners take turns, however many tasks each has", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  const [loud, quiet] = [{ slices: 0 }, { slices: 0 }];
  const workFor = async (owner: { slices: number }): Promise<void> => {
    budget.owner = owner;
    for (;;) {
      await budget.wait();
      owner.slices++;
      clock.nowMs += 6;
    }
  };
  budget.isSpent();
  clock.nowMs = 6;

  for (const owner of [loud, loud, loud, loud, loud, quiet]) void workFor(owner);
  while (loud.slices + quiet.slices < 20) await clock.endTurnSlowly();

  expect([loud.slices, quiet.slices]).toEqual([10, 10]);
});

test("subjects share the turns of their group equally, however many tasks each has", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  const slices = { ada: 0, bob: 0, app: 0 };
  const workFor = async (name: keyof typeof slices): Promise<void> => {
    budget.owner = name === "app" ? slices : new SubjectTurns(name, "the issuer");
    for (;;) {
      await budget.wait();
      slices[name]++;
      clock.nowMs += 6;
    }
  };
  budget.isSpent();
  clock.nowMs = 6;

  for (const name of ["bob", "bob", "bob", "bob", "ada", "app"] as const) void workFor(name);
  while (slices.ada + slices.bob + slices.app < 20) await clock.endTurnSlowly();

  expect(slices).toEqual({ ada: 5, bob: 5, app: 10 });
});

test("a resumed task that waits again does not pass its owner on to the next work", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  const owner = {};
  const seen: unknown[] = [];
  const workForOwner = async (): Promise<void> => {
    budget.owner = owner;
    for (;;) {
      await budget.wait();
      seen.push(budget.owner);
      clock.nowMs += 6;
    }
  };
  budget.isSpent();
  clock.nowMs = 6;

  void workForOwner();
  while (seen.length < 2) await clock.endTurnSlowly();

  expect(seen.every((each) => each === owner)).toBe(true);
  expect(budget.owner).toBeUndefined();
});

test("turns are shorter while several owners have work", () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  budget.isSpent();
  clock.nowMs = 1;
  expect(budget.isSpent()).toBe(false);

  budget.isShared = true;

  expect(budget.isSpent()).toBe(true);
});

test("a thousand waiting tasks cost a turn no thousand callbacks, and all resume in their order", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  const resumed: number[] = [];
  budget.isSpent();
  clock.nowMs = 6;
  const deferred = vi.spyOn(clock, "defer");
  const tasks = Array.from({ length: 1000 }, (_, task) => task);

  for (const task of tasks) void budget.wait()!.then(() => resumed.push(task));

  expect(deferred.mock.calls.length).toBeLessThan(200);
  for (let turn = 0; turn < 10; turn++) await clock.endTurnSlowly();
  expect(resumed).toEqual(tasks);
  deferred.mockClear();
  await clock.endTurnSlowly();
  expect(deferred).not.toHaveBeenCalled();
});

test("the new work of different owners takes turns, also with work that names none", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  budget.isShared = true;
  const [loud, quiet] = [{ name: "loud" }, { name: "quiet" }];
  const begun: unknown[] = [];
  budget.isSpent();
  clock.nowMs = 6;
  budget.owner = loud;

  for (const owner of [loud, loud, loud, quiet, undefined])
    void budget.begin(owner)!.then(() => begun.push(owner?.name));
  await clock.endTurnSlowly();

  expect(begun).toEqual(["loud", "quiet", undefined, "loud", "loud"]);
});

test("during a pause, no work begins or resumes, although the turns have time left", async () => {
  const clock = new ManualClock();
  const budget = new TurnBudget(clock, 5);
  const ran: string[] = [];

  const resume = budget.pause();
  void budget.wait()!.then(() => ran.push("long"));
  void budget.begin()!.then(() => ran.push("new"));
  for (let turn = 0; turn < 10; turn++) await clock.endTurnSlowly();

  expect(ran).toEqual([]);
  resume();
  for (let turn = 0; turn < 5; turn++) await clock.endTurnSlowly();
  expect(ran).toEqual(["new", "long"]);
});
