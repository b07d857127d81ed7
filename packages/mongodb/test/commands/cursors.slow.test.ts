import { type DocumentValue, encodeDocument } from "@kvs/codec";
import {
  CancelSource,
  type Environment,
  MemoryBudget,
  createRandom,
  noTestHooks,
} from "@kvs/env/internal";
import type { Batches, CursorCharge, FoundDocument } from "@kvs/protocol";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Command, Reply, Scope } from "../../src/command.ts";
import { Cursors, batchesOf } from "../../src/commands/cursors.ts";
import { errorReply } from "../../src/commands/errors.ts";

interface Page {
  readonly id: bigint;
  readonly firstBatch: unknown[];
  readonly nextBatch: unknown[];
}

/** Cursors on a clock whose timers the test fires. */
class Fixture {
  readonly timers = new Map<() => void, number>();
  readonly memory: MemoryBudget;
  readonly cursors: Cursors;
  nowMs = 0;
  /** Open answers of the database, and uses of it. */
  held = 0;

  constructor(memoryBytes = 64 << 20) {
    this.memory = new MemoryBudget(memoryBytes);
    const clock = {
      monotonicMs: () => this.nowMs,
      defer: (action: () => void) => queueMicrotask(action),
      schedule: (delayMs: number, action: () => void) => {
        this.timers.set(action, this.nowMs + delayMs);
        return { cancel: () => this.timers.delete(action) };
      },
    };
    const environment = { memory: this.memory, random: createRandom(1), clock, hooks: noTestHooks };
    this.cursors = new Cursors(environment as unknown as Environment);
  }

  /** Lets what has begun come to its next wait, then moves the clock and fires the timers that are due. */
  async advance(ms: number): Promise<void> {
    await setImmediate();
    this.nowMs += ms;
    for (const [action, dueMs] of this.timers) {
      if (dueMs <= this.nowMs && this.timers.delete(action)) action();
    }
  }

  async start(
    batches: Batches<FoundDocument>,
    given: Partial<Command & Scope> & { batchSize?: number; isSingleBatch?: boolean } = {},
  ): Promise<Page> {
    const close = async (): Promise<void> => void this.held--;
    const options = {
      namespace: "db.c",
      batchSize: given.batchSize,
      isSingleBatch: given.isSingleBatch,
    };
    this.held++;
    const reply = await this.cursors.start(
      {
        ...command({ find: "c" }),
        caller: { newCursorCharge: () => this.#charge() } as never,
        ...given,
      },
      this.#scope(given),
      options,
      () => ({ ...batches, close }),
    );
    return reply["cursor"] as Page;
  }

  /** The page, or the name of the error. */
  more(id: bigint, given: Partial<Command & Scope> = {}, collection = "c"): Promise<Page> {
    return this.cursors
      .getMore({ ...command({ getMore: id, collection }), ...given }, this.#scope(given))
      .then(({ cursor }) => cursor as Page, nameOf);
  }

  /** As a server's, for a caller without a share. */
  #charge(): CursorCharge {
    const held = this.memory.charge(0);
    const hold = (bytes: number): void => held.resize(bytes);
    return { hold, refusal: () => undefined, release: () => hold(0) };
  }

  #scope({ transactionEnd }: Partial<Scope>): Scope {
    const keep = (): (() => void) => {
      this.held++;
      return () => void this.held--;
    };
    return { context: {}, transactionEnd, keep } as Scope;
  }
}

function nameOf(error: unknown): never {
  return errorReply(error as never)["codeName"] as never;
}

function command(members: Record<string, DocumentValue>): Command {
  const names = Object.keys(members);
  const stored = (name: string): Uint8Array | undefined =>
    name in members ? encodeDocument(members[name]!) : undefined;
  const { signal } = new CancelSource();
  return {
    name: names[0],
    database: "db",
    owner: "ada",
    caller: {},
    signal,
    body: { names, stored },
  } as never;
}

function documents(count: number, text = ""): Batches<FoundDocument> {
  const data = encodeDocument({ text });
  return batchesOf(Array.from({ length: count }, () => ({ data })));
}

test("the first batch has 101 documents, and the last one says that it is the last", async () => {
  const fixture = new Fixture();

  const whole = await fixture.start(documents(101));
  const first = await fixture.start(documents(1500));
  const last = await fixture.more(first.id);

  expect([whole.firstBatch.length, whole.id]).toEqual([101, 0n]);
  expect([first.firstBatch.length, last.nextBatch.length, last.id]).toEqual([101, 1399, 0n]);
  expect([fixture.held, fixture.cursors.count, fixture.timers.size]).toEqual([0, 0, 0]);
});

test("a batch ends before 16 MB, and loses no document", async () => {
  const fixture = new Fixture();

  const first = await fixture.start(documents(4, "x".repeat(6 << 20)));
  const last = await fixture.more(first.id);

  expect([first.firstBatch.length, last.nextBatch.length, last.id]).toEqual([2, 2, 0n]);
});

test("a batch counts as memory while it grows, and ends early once there is none", async () => {
  const fixture = new Fixture();
  const others = fixture.memory.limitBytes - 1_500_000;
  fixture.memory.charge(others);

  const first = await fixture.start(documents(4, "x".repeat(600_000)));
  const last = await fixture.more(first.id);

  expect([first.firstBatch.length, last.nextBatch.length, last.id]).toEqual([3, 1, 0n]);
  expect(fixture.memory.usedBytes).toBe(others);
});

test("a long single batch is refused while others hold the memory", async () => {
  const fixture = new Fixture();
  const items = Array.from({ length: 4 }, () => ({
    data: encodeDocument({ text: "x".repeat(1 << 20) }),
  }));
  const alone = await fixture.start(batchesOf(items), { isSingleBatch: true });
  fixture.memory.charge(fixture.memory.limitBytes);

  const refused = await fixture.start(batchesOf(items), { isSingleBatch: true }).catch(nameOf);

  expect([alone.firstBatch.length, refused, fixture.held]).toEqual([
    4,
    "TemporarilyUnavailable",
    0,
  ]);
  expect(fixture.memory.usedBytes).toBe(fixture.memory.limitBytes);
});

test("no document is read ahead of a long one while others wait for memory", async () => {
  const fixture = new Fixture();
  const source = documents(3, "x".repeat(2 << 20));
  let stepCount = 0;
  const next: Batches<FoundDocument>["next"] = () => (stepCount++, source.next(1, 1));
  fixture.memory.charge(1);
  void fixture.memory.take(fixture.memory.limitBytes);

  const first = await fixture.start({ ...source, next });

  expect([first.firstBatch.length, stepCount]).toEqual([1, 1]);
});

test("what cursors have read ahead counts as request memory, and takes at most half of it", async () => {
  const fixture = new Fixture();
  const [short, long] = [{}, { text: "x".repeat(15 << 20) }].map((each) => ({
    data: encodeDocument(each),
  }));
  const start = (...items: FoundDocument[]): Promise<Page> =>
    fixture.start(batchesOf(items), { batchSize: 0 });
  const { id } = await start(short!, long!);
  for (let count = 0; count < 2; count++) await start(long!);
  const body = command({ getMore: id, collection: "c", batchSize: 1 }).body;

  const refusals = [await start(long!).catch(nameOf), await fixture.more(id, { body })];

  expect(refusals).toEqual(["ExceededMemoryLimit", "ExceededMemoryLimit"]);
  expect([fixture.cursors.count, fixture.held, fixture.memory.usedBytes >> 20]).toEqual([2, 4, 30]);
});

test("the account that holds the most memory loses a cursor to another at once", async () => {
  const fixture = new Fixture();
  const start = (owner: string, mebibytes: number): Promise<Page> =>
    fixture.start(documents(1, "x".repeat(mebibytes << 20)), { owner, batchSize: 0 });
  const pages = [await start("eve", 1), await start("ada", 15), await start("ada", 15)];

  pages.push(await start("bob", 10));

  const outcomes = [];
  for (const [at, owner] of ["eve", "ada", "ada", "bob"].entries())
    outcomes.push(await fixture.more(pages[at]!.id, { owner }));
  expect(outcomes).toMatchObject([{ id: 0n }, "CursorNotFound", { id: 0n }, { id: 0n }]);
});

test("the cursors that one account has waiting for room do not lock another account out", async () => {
  const fixture = new Fixture();
  const start = (owner: string, mebibytes: number): Promise<Page> =>
    fixture.start(documents(1, "x".repeat(mebibytes << 20)), { owner, batchSize: 0 });
  for (let count = 0; count < 2; count++) await start("ada", 15);
  for (let count = 0; count < 12; count++) void start("ada", 3);
  await fixture.advance(0);

  const outcomes = [await start("bob", 1).catch(nameOf), await start("bob", 15).catch(nameOf)];

  expect(outcomes).toMatchObject([{ id: expect.any(BigInt) }, "ExceededMemoryLimit"]);
});

test("a cursor that finds no room waits until the longest idle one counts as abandoned", async () => {
  const fixture = new Fixture();
  const start = (mebibytes: number): Promise<Page> =>
    fixture.start(documents(1, "x".repeat(mebibytes << 20)), { batchSize: 0 });
  const abandoned = await start(15);
  await fixture.advance(1000);
  const younger = await start(15);

  const starting = start(3);
  await fixture.advance(3999);
  const early = await Promise.race([starting, setImmediate("waiting")]);
  await fixture.advance(1);

  expect([early, await fixture.more((await starting).id)]).toMatchObject(["waiting", { id: 0n }]);
  expect(await fixture.more(abandoned.id)).toBe("CursorNotFound");
  expect(await fixture.more(younger.id)).toMatchObject({ id: 0n });
});

test("a cursor of long documents ends another of its account only after an idle minute", async () => {
  const fixture = new Fixture();
  const long = { data: encodeDocument({ text: "x".repeat(15 << 20) }) };
  const start = (): Promise<Page> => fixture.start(batchesOf([long]), { batchSize: 0 });
  const [oldest] = [await start(), await start()];

  await fixture.advance(59_999);
  const early = await start().catch(nameOf);
  await fixture.advance(1);
  await start();

  expect([early, await fixture.more(oldest.id)]).toEqual(["ExceededMemoryLimit", "CursorNotFound"]);
});

test("the documents behind a projection count as read ahead", async () => {
  const fixture = new Fixture();
  const step = { ...(await documents(2).next(1, 1)), heldBytes: 15 << 20 };
  const start = (): Promise<Page> =>
    fixture.start({ ...documents(0), next: async () => step }, { batchSize: 0 });

  const ids = [(await start()).id, (await start()).id, await start().catch(nameOf)];

  expect(ids).toEqual([expect.any(BigInt), expect.any(BigInt), "ExceededMemoryLimit"]);
});

test("a cursor serves only its owner, its collection and its transaction", async () => {
  const fixture = new Fixture();
  const { id } = await fixture.start(documents(2), { batchSize: 1 });

  const killed: Reply = await fixture.cursors.kill({
    ...command({ killCursors: "c", cursors: [id] }),
    owner: "bob",
  });

  expect(killed).toMatchObject({ cursorsKilled: [], cursorsNotFound: [id] });
  expect(await fixture.more(id, { owner: "bob" })).toBe("CursorNotFound");
  expect(await fixture.more(id, {}, "other")).toBe("Unauthorized");
  expect(await fixture.more(id, { transactionEnd: new CancelSource().signal })).toBe(
    "IllegalOperation",
  );
  expect((await fixture.more(id)).nextBatch).toHaveLength(1);
});

test.each(["idle", "killed", "transaction", "closed"])(
  "a cursor gives back what it holds: %s",
  async (how) => {
    const fixture = new Fixture();
    const transaction = new CancelSource();
    const { id } = await fixture.start(documents(2), {
      batchSize: 0,
      transactionEnd: transaction.signal,
    });

    if (how === "idle") await fixture.advance(600_000);
    if (how === "killed") await fixture.cursors.kill(command({ killCursors: "c", cursors: [id] }));
    if (how === "transaction") transaction.cancel();
    if (how === "closed") await fixture.cursors.close();

    expect(await fixture.more(id, { transactionEnd: transaction.signal })).toBe("CursorNotFound");
    expect([fixture.held, fixture.timers.size, fixture.memory.usedBytes]).toEqual([0, 0, 0]);
  },
);

test("a cursor serves one command at a time, and fails if that one's connection closes", async () => {
  const fixture = new Fixture();
  const steps = [documents(3).next(2, Infinity)];
  const late = Promise.withResolvers<Awaited<(typeof steps)[0]>>();
  const batches = { ...documents(0), next: () => steps.pop() ?? late.promise };
  const { id } = await fixture.start(batches, { batchSize: 1 });
  const connection = new CancelSource();

  const reading = fixture.more(id, { signal: connection.signal });
  const second = await fixture.more(id);
  connection.cancel();
  late.resolve({ items: [], isEnd: true }); // as a closed query ends

  expect([second, await reading, fixture.held]).toEqual(["CursorInUse", "CursorKilled", 0]);
});

test("20,000 cursors stay open, and the next one takes the place of the longest idle", async () => {
  const fixture = new Fixture(1 << 30);
  const start = async (): Promise<bigint> =>
    (await fixture.start(documents(3), { batchSize: 0 })).id;
  const ids: bigint[] = [];
  for (let count = 0; count < 20_000; count++) ids.push(await start());
  const body = command({ getMore: ids[0]!, collection: "c", batchSize: 1 }).body;
  await fixture.advance(5000);
  await fixture.more(ids[0]!, { body });

  ids.push(await start());

  const outcomes = [];
  for (const id of [...ids.slice(0, 3), ids.at(-1)!]) outcomes.push(await fixture.more(id));
  expect(outcomes).toMatchObject([{ id: 0n }, "CursorNotFound", { id: 0n }, { id: 0n }]);
  expect(fixture.cursors.timedOutCount).toBe(1);
});
