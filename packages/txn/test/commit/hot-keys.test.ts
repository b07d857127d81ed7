import { type Clock, KvsError, isKvsError, sleep } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { MAIN_TREE, type Transaction, Transactions } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { bytes, codeIs, newStorage, put, text, withStore } from "../fixture.ts";

const [HOT, OTHER] = [bytes("hot"), bytes("other")];

/** Transactions on a store in simulated time, and the parts that they play. */
class Shop {
  readonly transactions: Transactions;
  readonly clock: Clock;
  /** Once it is set, the replicated log fails each batch with it. */
  refusal: KvsError | undefined;
  #orders = 0;

  constructor(transactions: Transactions, clock: Clock) {
    this.transactions = transactions;
    this.clock = clock;
  }

  /** Has written a key of its own, and read the hot one. */
  async reader(): Promise<Transaction> {
    const reader = this.transactions.begin();
    await reader.put(bytes(`order ${this.#orders++}`), HOT);
    await reader.get(HOT);
    return reader;
  }

  /** As `reader`, and uses only one byte of the value. */
  async readerOf(at: number): Promise<Transaction> {
    const reader = this.transactions.begin();
    await reader.put(bytes(`order ${this.#orders++}`), HOT);
    await reader.read(HOT, MAIN_TREE, undefined, undefined, {
      sizeBytes: 0,
      matches: () => true,
      differs: (before, after) => before[at] !== after[at],
    });
    return reader;
  }

  /** Has written the hot key, and has been open for so long. */
  async writer(openMs: number): Promise<Transaction> {
    const writer = this.transactions.begin();
    await writer.put(HOT, HOT);
    await sleep(this.clock, openMs);
    return writer;
  }

  put(): Promise<unknown> {
    return this.transactions.write([{ key: HOT }], () => [put("hot", "new")]);
  }

  /** Fails so many readers. Each gets as far as its commit. */
  async conflict(count: number): Promise<void> {
    for (let made = 0; made < count; made++) {
      const reader = await this.reader();
      await this.put();
      await reader.get(OTHER);
      await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
    }
  }

  /** The simulated time from the call of a commit until the conflict window has its keys. */
  async delayOf(writer: Transaction): Promise<number> {
    const startMs = this.clock.monotonicMs();
    const committed = writer.commit();
    await until(this.clock, () => writer.link.decided !== undefined);
    const delayMs = this.clock.monotonicMs() - startMs;
    await committed;
    return delayMs;
  }
}

async function until(clock: Clock, holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(clock, 1);
}

function withShop(
  body: (shop: Shop) => Promise<void>,
  { conflicts = 4, isEmbedded = false, hasHotKeys = true } = {},
): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    const replicated = simpleCommitLog(environment.clock, store, ({ batch }) =>
      shop.refusal === undefined ? store.propose(batch) : Promise.reject(shop.refusal),
    );
    const preparedTree = await store.openTree("prepared");
    const options = { source: store, log: isEmbedded ? store.commitLog : replicated, preparedTree };
    const world = Object.assign(environment, { hasHotKeys });
    const shop: Shop = new Shop(await Transactions.open(world, options), environment.clock);
    await shop.conflict(conflicts);
    await body(shop);
    expect(shop.transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
  });
}

test.each([
  ["read", (reader: Transaction) => reader.get(OTHER)],
  ["write", (reader: Transaction) => reader.put(OTHER, OTHER)],
])("a reader of a hot key that has changed fails at its next %s", (_, call) =>
  withShop(async (shop) => {
    const reader = await shop.reader();
    await shop.put();

    await expect(call(reader)).rejects.toMatchObject({ code: "TXN_CONFLICT", retryable: true });
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }),
);

test.each([
  ["has not begun", 0],
  ["is under way", 1],
])("a scan that %s reports the conflict that another call has met", (_, rowCount) =>
  withShop(async (shop) => {
    const reader = await shop.reader();
    const scan = reader.scan({ firstBatch: 1 });
    if (rowCount > 0) await scan.next();
    await shop.put();

    await expect(reader.get(OTHER)).rejects.toEqual(codeIs("TXN_CONFLICT"));

    await expect(scan.next()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }),
);

test("a key ceases to be hot two seconds after its latest conflict", () =>
  withShop(async (shop) => {
    await sleep(shop.clock, 2001);
    await shop.conflict(4);
  }));

test("a reader without writes goes on, and commits", () =>
  withShop(async (shop) => {
    const reader = shop.transactions.begin();
    const before = await reader.get(HOT);
    expect(await shop.delayOf(await shop.writer(30))).toBe(0);

    expect(await reader.get(HOT)).toEqual(before);
    await reader.commit();
  }));

test("the writer of a hot key lets its readers commit first, and waits no longer", () =>
  withShop(async (shop) => {
    const [first, second, writer] = [
      await shop.reader(),
      await shop.reader(),
      await shop.writer(40),
    ];
    const delay = shop.delayOf(writer);
    await sleep(shop.clock, 5);
    const committed = first.commit();
    await sleep(shop.clock, 5);
    await second.rollback();

    expect((await committed).version).toBeLessThan(await writer.link.decided!);
    expect(await delay).toBeLessThan(20);
  }));

test("the reader of a part of a hot row neither holds up a writer of the rest, nor fails by it", () =>
  withShop(async (shop) => {
    const reader = await shop.readerOf(5);

    expect(await shop.delayOf(await shop.writer(30))).toBe(0);

    await reader.get(OTHER);
    await reader.commit();
  }));

test("both rules apply to a write of the part of a hot row that was read", () =>
  withShop(async (shop) => {
    const reader = await shop.readerOf(0);

    expect(await shop.delayOf(await shop.writer(30))).toBeGreaterThan(0);

    await expect(reader.get(OTHER)).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }));

test("the writer of a key that is not hot does not wait", () =>
  withShop(
    async (shop) => {
      const reader = await shop.reader();

      expect(await shop.delayOf(await shop.writer(40))).toBe(0);
      await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
    },
    { conflicts: 3 },
  ));

test.each([
  [20, 20],
  [900, 50],
])("a writer that has been open for %d ms waits %d ms for a reader that stalls", (openMs, waitMs) =>
  withShop(async (shop) => {
    const reader = await shop.reader();

    const delayMs = await shop.delayOf(await shop.writer(openMs));

    expect(delayMs).toBeGreaterThanOrEqual(waitMs);
    expect(delayMs).toBeLessThan(waitMs + 10);
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }),
);

test("a writer that has waited for its lock waits four times as long as it has held that lock", () =>
  withShop(async (shop) => {
    const holder = await shop.writer(0);
    const queued = shop.writer(5);
    await sleep(shop.clock, 900);
    const reader = await shop.reader();
    await holder.rollback();

    const delayMs = await shop.delayOf(await queued);

    expect(delayMs).toBeGreaterThanOrEqual(20);
    expect(delayMs).toBeLessThan(30);
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }));

test("after a wait in vain, writers do not wait for nine times as long", () =>
  withShop(async (shop) => {
    const waits = async (): Promise<boolean> => {
      const reader = await shop.reader();
      const delayMs = await shop.delayOf(await shop.writer(60));
      await reader.rollback();
      return delayMs > 0;
    };

    expect([await waits(), await waits()]).toEqual([true, false]);
    await sleep(shop.clock, 450);
    expect(await waits()).toBe(true);
  }));

test("where the timer of a wait in vain comes late, the suspension follows the real length of the wait", () =>
  withShop(async (shop) => {
    const { clock } = shop;
    const [stalled, writer] = [await shop.reader(), await shop.writer(1)];
    const schedule = clock.schedule.bind(clock);
    using spy = vi.spyOn(clock, "schedule");
    spy.mockImplementationOnce((delayMs, action) => schedule(delayMs + 30, action));
    await writer.commit();
    await stalled.rollback();
    const reader = await shop.reader();

    expect(await shop.delayOf(await shop.writer(100))).toBe(0);
    await reader.rollback();
  }));

test("a writer waits neither for a reader that has lost already, nor for one that waits for a lock", () =>
  withShop(async (shop) => {
    const loser = await shop.reader();
    await shop.put();
    const [waiter, writer] = [await shop.reader(), await shop.writer(40)];
    const refused = waiter.put(HOT, OTHER).catch((error) => error);

    expect(await shop.delayOf(writer)).toBe(0);
    expect(await refused).toEqual(codeIs("TXN_CONFLICT"));
    await loser.rollback();
  }));

test.each([
  ["in an embedded store", true, "pessimistic"],
  ["of an optimistic transaction", false, "optimistic"],
] as const)("a write that is called later does not overtake a commit %s", (_, isEmbedded, mode) =>
  withShop(
    async (shop) => {
      const [reader, writer] = [await shop.reader(), shop.transactions.begin({ mode })];
      await writer.put(HOT, HOT);
      await sleep(shop.clock, 40);
      const key = isEmbedded ? "other" : "hot";

      const [{ version }, later] = await Promise.all([
        writer.commit(),
        shop.transactions.write([{ key: bytes(key) }], () => [put(key, "later")]),
      ]);

      expect(version).toBeLessThan(later!);
      await reader.rollback();
    },
    { isEmbedded },
  ),
);

test("a commit that waits for readers is still validated", () =>
  withShop(async (shop) => {
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    await writer.get(OTHER);
    const refused = writer.commit().catch((error) => error);

    await reader.put(OTHER, OTHER);
    await reader.commit();

    expect(await refused).toEqual(codeIs("TXN_CONFLICT"));
  }));

test("closing ends the readers, and the commit that has waited for them takes effect", () =>
  withShop(async (shop) => {
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    const committed = writer.commit();

    shop.transactions.close();

    await committed;
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_ENDED"));
  }));

test("a rollback does not stop a commit that waits for readers", () =>
  withShop(async (shop) => {
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    const committed = writer.commit();

    await writer.rollback();

    expect([writer.isCommitting, writer.link.decided]).toEqual([true, undefined]);
    await reader.rollback();
    await committed;
  }));

test("a commit that waits for readers fails with its log, and leaves no lock", () =>
  withShop(async (shop) => {
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    const refused = writer.commit().catch((error) => error);

    shop.refusal = new KvsError("NOT_LEADER", "leadership moved", { outcome: "none" });
    shop.transactions.close(shop.refusal);

    expect(await refused).toBe(shop.refusal);
    await expect(reader.commit()).rejects.toBe(shop.refusal);
  }));

test("a reader that is refused at its prepare ends the wait of the writer", () =>
  withShop(async (shop) => {
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    const delay = shop.delayOf(writer);

    const prepared = shop.transactions.prepared.prepare(reader, "order", "somebody");

    await expect(prepared).rejects.toEqual(codeIs("TXN_CONFLICT"));
    expect(await delay).toBeLessThan(40);
  }));

test("a writer is prepared without a wait, and the readers of its hot key fail at their next call", () =>
  withShop(async (shop) => {
    const { prepared } = shop.transactions;
    const [reader, writer] = [await shop.reader(), await shop.writer(40)];
    const startMs = shop.clock.monotonicMs();

    await prepared.prepare(writer, "payment", "somebody");

    expect(shop.clock.monotonicMs() - startMs).toBeLessThan(40);
    await expect(reader.get(OTHER)).rejects.toEqual(codeIs("TXN_CONFLICT"));
    await prepared.commit("payment");
  }));

test("beside steady writers most readers commit, and each has read what the last writer before it wrote", () =>
  withShop(async ({ transactions, clock }) => {
    const commits: { version: number; read?: string; wrote?: string }[] = [];
    const state = { failures: 0, isOver: false };
    const pay = async (): Promise<void> => {
      for (let count = 0; !state.isOver; count++) {
        const writer = transactions.begin();
        await writer.put(HOT, bytes(`${count}`));
        await sleep(clock, 12);
        commits.push({ ...(await writer.commit()), wrote: `${count}` });
      }
    };
    const order = async (key: Uint8Array): Promise<void> => {
      const reader = transactions.begin();
      await reader.put(key, key);
      const read = text((await reader.get(HOT))!);
      await sleep(clock, 10);
      commits.push({ ...(await reader.commit()), read });
    };
    const orderOften = async (terminal: number): Promise<void> => {
      for (let count = 0; count < 40; count++) {
        await sleep(clock, (7 * count + terminal) % 13);
        await order(bytes(`terminal ${terminal}`)).catch((error) => {
          if (!isKvsError(error, "TXN_CONFLICT")) throw error;
          state.failures++;
        });
      }
    };

    const paying = pay();
    await Promise.all([0, 1, 2].map(orderOften));
    state.isOver = true;
    await paying;

    let newest = "new";
    for (const { read, wrote } of commits.toSorted((a, b) => a.version - b.version)) {
      expect(read ?? newest).toBe(newest);
      newest = wrote ?? newest;
    }
    expect(state.failures).toBeLessThan(60);
  }));

test("with hot keys off, a reader whose key has changed fails only at its commit", () =>
  withShop(
    async (shop) => {
      const reader = await shop.reader();
      await shop.put();

      await reader.get(OTHER);

      await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
    },
    { hasHotKeys: false },
  ));
