import { FreshMap, type KvsError, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { Simulation } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { SEPARATE_LOCKS_MAX } from "../../src/isolation/lock-key.ts";
import { type LockOwner, LockTable } from "../../src/isolation/lock-table.ts";
import { WaitSearch } from "../../src/isolation/wait-graph.ts";

/** A transaction that gives up its locks when it is chosen. */
class TestOwner implements LockOwner {
  readonly id: string;
  readonly age: number;
  readonly #table: LockTable;
  rolledBackBy: KvsError | undefined;

  constructor(table: LockTable, age: number) {
    this.#table = table;
    this.age = age;
    this.id = `T${age}`;
  }

  onVictim(error: KvsError): void {
    this.rolledBackBy = error;
    this.#table.releaseAll(this, () => error);
  }

  lock(key: string, timeoutMs = 1000, retriesOnTimeout = false): Promise<string> {
    const waiting = this.#table.acquire({
      owner: this,
      key,
      timeoutMs,
      retriesOnTimeout,
      site: () => `${this.id}.ts:1`,
    });
    if (waiting === undefined) return Promise.resolve("held");
    return waiting.then(
      () => "held",
      (error: unknown) => (isKvsError(error) ? error.code : String(error)),
    );
  }

  async lockSet(keys: readonly string[]): Promise<void> {
    await this.#table.acquireSet({ owner: this, timeoutMs: 1000 }, new Set(keys));
  }

  end(): void {
    this.#table.releaseAll(this);
  }
}

function makeTable(): [LockTable, Simulation] {
  const simulation = new Simulation({ seed: 1 });
  const { environment } = simulation.addHost("host");
  return [new LockTable({ clock: environment.clock }), simulation];
}

function owners(table: LockTable, count: number): TestOwner[] {
  return Array.from({ length: count }, (_, age) => new TestOwner(table, age + 1));
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("a lock passes to whoever waits longest, and nobody overtakes", async () => {
  const [table] = makeTable();
  const [first, ...others] = owners(table, 5);
  await first!.lock("k");
  const order: string[] = [];
  for (const owner of others) void owner.lock("k").then(() => order.push(owner.id));
  for (const owner of [first!, ...others]) {
    expect(table.holds(owner, "k")).toBe(true);
    owner.end();
    await settled();
  }
  expect(order).toEqual(["T2", "T3", "T4", "T5"]);
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
});

test("who holds a lock gets it again at once, and who asked twice gets both answers", async () => {
  const [table] = makeTable();
  const [a, b] = owners(table, 2);
  expect(table.acquire({ owner: a!, key: "k", timeoutMs: 1 })).toBeUndefined();
  expect(table.acquire({ owner: a!, key: "k", timeoutMs: 1 })).toBeUndefined();
  const twice = Promise.all([b!.lock("k"), b!.lock("k")]);
  a!.end();
  expect(await twice).toEqual(["held", "held"]);
  b!.end();
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
});

test("who may follow gets the locks of one that is placed, and nobody else does", async () => {
  const [table] = makeTable();
  const [placed, stranger] = owners(table, 2);
  const nextWriter = new (class extends TestOwner {
    readonly mayFollow = (): boolean => true;
    readonly followed: string[] = [];
    follow(key: string, holder: TestOwner): void {
      this.followed.push(`${key} of ${holder.id}`);
    }
  })(table, 3);
  await placed!.lock("a");
  await placed!.lock("b");
  const waiting = [nextWriter.lock("a"), stranger!.lock("b")];

  table.passToNextWriters(Object.assign(placed!, { canBeFollowed: true }));

  expect(table.holds(nextWriter, "a")).toBe(true);
  expect(await waiting[0]).toBe("held");
  expect(nextWriter.followed).toEqual(["a of T1"]);
  expect(table.holds(stranger!, "b")).toBe(false);
  placed!.end();
  expect(await waiting[1]).toBe("held");
});

test("an owner that may follow does not overtake one that waits", async () => {
  const [table] = makeTable();
  const [placed, waiter, nextWriter] = owners(table, 3);
  await Object.assign(placed!, { canBeFollowed: true }).lock("k");
  void waiter!.lock("k");

  void Object.assign(nextWriter!, { mayFollow: () => true, follow: () => undefined }).lock("k");
  placed!.end();

  expect(table.holds(waiter!, "k")).toBe(true);
});

test("an owner is awaited while somebody waits for one of its locks", async () => {
  const [table] = makeTable();
  const [a, b, c] = owners(table, 3);
  await a!.lock("k");
  await c!.lock("other");
  expect(table.isAwaited(a!)).toBe(false);

  const waiting = b!.lock("k");
  expect([a, b, c].map((owner) => table.isAwaited(owner!))).toEqual([true, false, false]);
  a!.end();
  await waiting;

  expect([a, b, c].map((owner) => table.isAwaited(owner!))).toEqual([false, false, false]);
});

for (let size = 2; size <= 10; size++) {
  test(`a deadlock of ${size} is found in the call that closes it: one victim, the youngest`, async () => {
    const [table] = makeTable();
    const all = owners(table, size);
    for (const owner of all) await owner.lock(`key ${owner.id}`);
    const answers = all.map((owner, at) => owner.lock(`key ${all[(at + 1) % size]!.id}`));

    expect(all.filter(({ rolledBackBy }) => rolledBackBy !== undefined)).toEqual([all.at(-1)]);
    const { rolledBackBy } = all.at(-1)!;
    expect(rolledBackBy).toMatchObject({ code: "TXN_DEADLOCK", retryable: true, outcome: "none" });
    for (const { id } of all) expect(rolledBackBy!.message).toContain(`"key ${id}"`);
    expect(rolledBackBy!.message).toContain("requested at T1.ts:1");
    for (const owner of all.slice(0, -1).toReversed()) {
      expect(await answers[owner.age - 1]).toBe("held");
      owner.end();
    }
    expect(table.deadlockCount).toBe(1);
    expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
  });
}

test("a circle through a queue is one: who stands before me has to go first", () => {
  const [table] = makeTable();
  const [a, b, c] = owners(table, 3);
  void a!.lock("x");
  void b!.lock("y");
  void b!.lock("x"); // waits for a
  void c!.lock("x"); // waits for a, and for b before it
  void a!.lock("y"); // a waits for b: closes a circle
  expect([a, b, c].map((owner) => owner!.rolledBackBy !== undefined)).toEqual([false, true, false]);
  expect(table.holds(a!, "y")).toBe(true);
});

test("a wait ends when its time is over, with who has the key; the queue stays clean", async () => {
  const [table, simulation] = makeTable();
  const [a, b, c] = owners(table, 3);
  await a!.lock("k");
  const late = b!.lock("k", 50);
  const longer = c!.lock("k", 500);
  await simulation.run({ untilMs: 100 });
  expect(await late).toBe("TXN_LOCK_TIMEOUT");
  a!.end();
  expect(await longer).toBe("held");
  c!.end();
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
});

test("one who gives up while it waits leaves the queue, and the next in it is not forgotten", async () => {
  const [table] = makeTable();
  const [a, b, c] = owners(table, 3);
  await a!.lock("k");
  const gone = b!.lock("k");
  const next = c!.lock("k");
  table.releaseAll(b!, () => new Error("gone") as KvsError);
  expect(await gone).toBe("Error: gone");
  a!.end();
  expect(await next).toBe("held");
});

/** Guards keys one by one, and all that begin with `r`. */
const guarded = (points: readonly string[]) => ({
  points,
  covers: (key: string) => key.startsWith("r"),
});

test("nobody else gets a key that is guarded; who waits for it gets it, first come, when all guards are gone", async () => {
  const [table] = makeTable();
  const [a, b, c, d] = owners(table, 4);
  table.guard(a!, guarded(["k"]));
  table.guard(b!, guarded(["k"]));
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
  expect(await d!.lock("free")).toBe("held");
  const order: string[] = [];
  for (const [owner, key] of [
    [c, "k"],
    [d, "k"],
    [c, "r5"],
  ] as const) {
    void owner!.lock(key).then(() => order.push(`${owner!.id} ${key}`));
  }
  await settled();
  a!.end();
  await settled();
  expect(order).toEqual([]);
  b!.end();
  await settled();
  expect(order).toEqual(["T3 k", "T3 r5"]);
  c!.end();
  await settled();
  expect(order).toEqual(["T3 k", "T3 r5", "T4 k"]);
  d!.end();
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
});

test("a wait for a guarded key that ends leaves nothing; guards move with the locks", async () => {
  const [table, simulation] = makeTable();
  const [a, b, c] = owners(table, 3);
  table.guard(a!, guarded(["k"]));
  const late = b!.lock("k", 50);
  expect(table.heldCount).toBe(1); // a lock for those who wait
  expect(table.heldByOthers(b!, guarded(["k"]))).toBeUndefined(); // and which nobody holds
  table.transfer(a!, c!);
  await simulation.run({ untilMs: 100 });
  expect(await late).toBe("TXN_LOCK_TIMEOUT");
  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
  a!.end(); // has nothing any more
  const next = b!.lock("r1");
  expect(table.waitCount).toBe(1);
  c!.end();
  expect(await next).toBe("held");
  expect(table.heldByOthers(a!, guarded([]))).toBe("r1");
  expect(table.heldByOthers(b!, guarded(["r1"]))).toBeUndefined();
  expect(table.heldByOthers(a!, { points: ["r1"], covers: undefined })).toBe("r1");
});

test("a guardian that takes a key which others wait for holds it like any other", async () => {
  const [table] = makeTable();
  const [guardian, waiter, third] = owners(table, 3);
  table.guard(guardian!, guarded([]));
  const waiting = waiter!.lock("r1");

  expect(await guardian!.lock("r1")).toBe("held");

  expect(table.heldByOthers(third!, guarded([]))).toBe("r1");
  guardian!.end();
  expect(await waiting).toBe("held");
});

test.each([1, 2])("a guardian waits for a key that %i others guard, too", async (count) => {
  const [table] = makeTable();
  const [guardian, waiter, ...others] = owners(table, 2 + count);
  table.guard(guardian!, guarded([]));
  for (const other of others) table.guard(other, guarded([]));
  const order: string[] = [];

  for (const owner of [waiter!, guardian!]) void owner.lock("r1").then(() => order.push(owner.id));
  for (const other of others) {
    await settled();
    expect(order).toEqual([]);
    other.end();
  }

  await settled();
  guardian!.end();
  await settled();
  expect(order).toEqual(["T1", "T2"]);
});

test("a key is held by others only while another owner has its lock", async () => {
  const [table] = makeTable();
  const [a, b] = owners(table, 2);
  const keys = { points: ["free", "own", "taken"], covers: undefined };
  await a!.lock("own");
  await b!.lock("taken");
  void b!.lock("own");
  expect(table.heldByOthers(a!, keys)).toBe("taken");

  table.releaseAll(b!, () => new Error("gone") as KvsError);

  expect(table.heldByOthers(a!, keys)).toBeUndefined();
  expect(table.heldByOthers(b!, keys)).toBe("own");
});

test("a waiter gets a guarded key although the one before it has timed out", async () => {
  const [table, simulation] = makeTable();
  const [a, b, c] = owners(table, 3);
  table.guard(a!, guarded(["k"]));
  const answers = Promise.all([b!.lock("k", 50), c!.lock("k", 500)]);
  await simulation.run({ untilMs: 100 });

  a!.end();

  expect(table.holds(c!, "k")).toBe(true);
  expect(await answers).toEqual(["TXN_LOCK_TIMEOUT", "held"]);
});

test.each([
  { holder: { waitsForTurn: true }, retriesOnTimeout: true, answer: "held" },
  { holder: { isAutocommit: true }, retriesOnTimeout: true, answer: "held" },
  { holder: {}, retriesOnTimeout: true, answer: "TXN_LOCK_TIMEOUT" },
  {
    holder: { isAutocommit: true, waitsForTurn: true },
    retriesOnTimeout: false,
    answer: "TXN_LOCK_TIMEOUT",
  },
])(
  "only a wait that retries outlasts its timeout, and only for a holder that ends by itself: %j",
  async ({ holder, retriesOnTimeout, answer }) => {
    const [table, simulation] = makeTable();
    const [a, b] = owners(table, 2);
    await Object.assign(a!, holder).lock("k");
    const waiting = b!.lock("k", 50, retriesOnTimeout);

    await simulation.run({ untilMs: 500 });
    a!.end();

    expect(await waiting).toBe(answer);
  },
);

test("a deadlock is found if the owner that closes it holds a hundred keys", () => {
  const [table] = makeTable();
  const [a, b] = owners(table, 2);
  for (let key = 0; key < 100; key++) void a!.lock(`a${key}`);
  void b!.lock("b");
  void b!.lock("a99");

  void a!.lock("b");

  expect(b!.rolledBackBy?.code).toBe("TXN_DEADLOCK");
});

/** Random transactions that lock random keys; all of them must come to an end. */
async function crowd(seed: number): Promise<{ deadlocks: number; done: number }> {
  const { clock } = new Simulation({ seed: 1 }).addHost("host").environment;
  clock.defer = (action) => void setImmediate(action); // the workers use real turns
  const table = new LockTable({ clock });
  const random = createRandom(seed);
  const keys = Array.from({ length: 2 + random.below(6) }, (_, at) => `k${at}`);
  let done = 0;
  let age = 0;
  async function worker(): Promise<void> {
    for (let round = 0; round < 20; round++) {
      const owner = new TestOwner(table, ++age);
      for (let step = 0; step < 1 + random.below(4); step++) {
        const answer = await owner.lock(pick(random, keys), 1e9);
        if (answer === "held") await settled();
        else expect(owner.rolledBackBy?.code).toBe(answer);
        if (owner.rolledBackBy !== undefined) break;
      }
      owner.end();
      done++;
    }
  }
  await Promise.race([
    Promise.all(Array.from({ length: 8 }, worker)),
    settledTimes(4000), // a crowd that stands still is one that waits for ever
  ]);
  return { deadlocks: table.deadlockCount, done };
}

async function settledTimes(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await settled();
}

test("crowds of transactions all come to their end, whatever they lock", async () => {
  let deadlocks = 0;
  for (const seed of seeds(10)) {
    const result = await crowd(seed);
    expect(result.done).toBe(160);
    deadlocks += result.deadlocks;
  }
  expect(deadlocks).toBeGreaterThan(20);
});

test("each key of a locked set is held until all are released", async () => {
  const [table] = makeTable();
  const [one, two] = owners(table, 2) as [TestOwner, TestOwner];
  await one.lockSet(["a", "b", "c"]);

  const waiting = two.lock("a");

  expect([table.heldCount, table.waitCount, table.holds(one, "b")]).toEqual([3, 1, true]);
  expect(table.heldByOthers(two, { points: ["b"], covers: undefined })).toBe("b");
  expect(table.heldByOthers(two, { points: [], covers: (key) => key > "b" })).toBe("c");
  one.end();
  expect([await waiting, table.heldCount]).toEqual(["held", 1]);
});

test.each<[string, (table: LockTable, owner: TestOwner) => unknown]>([
  ["holds", (_, owner) => owner.lock("b")],
  ["has a set with", (_, owner) => owner.lockSet(["b"])],
  ["guards", (table, owner) => table.guard(owner, { points: ["b"], covers: undefined })],
])("a set waits while another %s one of its keys, and nobody overtakes it", async (_, take) => {
  const [table] = makeTable();
  const [one, two, three] = owners(table, 3) as [TestOwner, TestOwner, TestOwner];
  await take(table, one);
  const order: string[] = [];
  void two.lockSet(["a", "b", "c"]).then(() => order.push("set"));
  void three.lock("c").then(() => order.push("c"));

  for (const owner of [one, two, three]) {
    await settled();
    order.push(`${owner.id} ends`);
    owner.end();
  }

  expect(order).toEqual(["T1 ends", "set", "T2 ends", "c", "T3 ends"]);
});

test.each<[string, (owner: TestOwner, keys: string[]) => Promise<unknown>]>([
  ["as a set", (owner, keys) => owner.lockSet(keys)],
  ["one by one", (owner, keys) => Promise.all(keys.map((key) => owner.lock(key)))],
])("a later guard takes none of many keys that were locked %s", async (_, lockAll) => {
  const [table] = makeTable();
  const [holder, guardian, other] = owners(table, 3) as [TestOwner, TestOwner, TestOwner];
  const many = Array.from({ length: SEPARATE_LOCKS_MAX + 10 }, (_key, at) => `k${at}`);
  await lockAll(holder, [...many, "a", "b", "c"]);
  table.guard(guardian, { points: ["a", "b", "c"], covers: undefined });

  const waits = [guardian.lock("a"), other.lock("b"), holder.lock("c")];

  expect(["a", "b", "c"].map((key) => table.holderOf(key)?.id)).toEqual(["T1", "T1", "T1"]);
  expect([table.isWaiting(holder), table.waitCount]).toEqual([false, 2]);
  holder.end();
  expect([await waits[0], table.isWaiting(other)]).toEqual(["held", true]);
  guardian.end();
  expect(await Promise.all(waits)).toEqual(["held", "held", "held"]);
});

test("sets and single locks exclude each other, and every deadlock among them is found", async () => {
  const [table] = makeTable(); // its time stands still: no wait ends by a timeout
  const random = createRandom(1);
  const users = new Map<string, TestOwner>();
  const someKeys = (): string[] => Array.from({ length: 3 }, () => `k${random.below(12)}`);
  let age = 0;
  async function lockSome(owner: TestOwner, isSet: boolean): Promise<void> {
    const keys = someKeys();
    if (isSet)
      await owner.lockSet(keys).catch((error: unknown) => expect(error).toBe(owner.rolledBackBy));
    else await Promise.all(keys.map(async (key) => owner.rolledBackBy ?? owner.lock(key)));
    if (owner.rolledBackBy !== undefined) return;
    for (const key of keys) {
      const user = users.get(key) ?? owner;
      expect(user === owner || user.rolledBackBy !== undefined).toBe(true);
      users.set(key, owner);
    }
    for (let pauses = random.below(8); pauses > 0; pauses--) await Promise.resolve();
  }
  async function worker(): Promise<void> {
    for (let round = 0; round < 200; round++) {
      const owner = new TestOwner(table, ++age);
      if (random.chance(0.5)) await lockSome(owner, false);
      if (owner.rolledBackBy === undefined) await lockSome(owner, random.chance(0.6));
      for (const [key, user] of users) if (user === owner) users.delete(key);
      owner.end();
    }
  }

  await Promise.all(Array.from({ length: 6 }, worker));

  expect([table.heldCount, table.waitCount]).toEqual([0, 0]);
  expect(table.deadlockCount).toBeGreaterThan(20);
});

test("a circle is found that the last of several waits of one owner closes", async () => {
  const [table] = makeTable();
  const [one, two, three] = owners(table, 3) as [TestOwner, TestOwner, TestOwner];
  await Promise.all([one.lock("a"), one.lock("b"), two.lock("c"), three.lock("d")]);
  void two.lock("d");

  for (const key of ["a", "b", "c"]) void three.lock(key);

  expect(three.rolledBackBy?.code).toBe("TXN_DEADLOCK");
});

test.each([2, 200])(
  "the waits of a batch behind %i blockers are searched in linear time",
  (count) => {
    const [table] = makeTable();
    const [first, second, ...holders] = owners(table, 2 + count);
    const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
    for (const [at, key] of keys.entries()) void holders[at % count]!.lock(key);
    const has = vi.spyOn(Map.prototype, "has"); // once for each edge that a search follows

    for (const owner of [first!, second!]) for (const key of keys) void owner.lock(key);
    const edges = has.mock.calls.length;
    has.mockRestore();

    expect(edges).toBeLessThan(10 * keys.length);
  },
);

test("of many that wait for one key only the first few look for their call sites", () => {
  const [table] = makeTable();
  const site = vi.fn(() => "shop.ts:1");

  for (let age = 0; age < 100; age++)
    void table.acquire({ owner: new TestOwner(table, age), key: "hot", timeoutMs: 1000, site });

  expect(site).toHaveBeenCalledTimes(8);
});

test("whether the last of a long queue is stuck takes one look at each who stands before it", () => {
  const [table] = makeTable();
  const all = owners(table, 16);
  let looks = 0;
  for (const owner of all) {
    Object.defineProperty(owner, "endsByItself", { get: () => ++looks > 0 });
    void owner.lock("k");
  }

  expect(table.isStuck(all.at(-1)!)).toBe(false);

  expect(looks).toBeLessThan(all.length);
});

test("transactions that queue for the same two keys start no search for a deadlock", () => {
  const [table] = makeTable();
  const search = vi.spyOn(WaitSearch.prototype, "findCycle");

  for (const owner of owners(table, 50)) for (const key of ["a", "b"]) void owner.lock(key);
  const searchCount = search.mock.calls.length;
  search.mockRestore();

  expect(searchCount).toBe(0);
});

test("isAwaited does not visit all waits for an owner with few keys", () => {
  const [table] = makeTable();
  const all = owners(table, 50);
  for (const owner of all) for (const key of [owner.id, "hot"]) void owner.lock(key);
  const values = vi.spyOn(FreshMap.prototype, "values");

  const awaited = all.filter((owner) => table.isAwaited(owner));
  const scanCount = values.mock.calls.length;
  values.mockRestore();

  expect(awaited.map(({ id }) => id)).toEqual(["T1"]);
  expect(scanCount).toBe(0);
});

test("waiters that release a lock at once resume over several turns, in the order of their requests", async () => {
  const [table, simulation] = makeTable();
  const [first, ...others] = owners(table, 200);
  const order: string[] = [];
  await first!.lock("k");
  for (const owner of others) void owner.lock("k").then(() => (order.push(owner.id), owner.end()));

  first!.end();
  await settled();
  const firstTurnCount = order.length;
  void others[firstTurnCount]?.lock("k").then(() => order.push("second request"));
  await simulation.run({ untilMs: 500 });

  expect(firstTurnCount).toBe(63);
  expect(order).toEqual(others.map(({ id }) => id).toSpliced(64, 0, "second request"));
});
