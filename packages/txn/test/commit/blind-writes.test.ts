import { ByteSlabs } from "@kvs/codec";
import { KvsError, yieldTurn } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { type Commit, type ReplicatedCommitLog, type Store } from "../../src/index.ts";
import { onePut } from "../../src/base/batch-format.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { bytes, newStorage, put, text, withStore } from "../fixture.ts";

const ALL = { gte: bytes("a"), lt: bytes("z") };

/** A replicated log whose commits wait, in order, until the test decides them. */
class HeldLog implements ReplicatedCommitLog {
  readonly appliesBeforeSync = false;
  readonly waitsForSpace = false;
  readonly held: Commit[] = [];
  readonly append = (commit: Commit): void => void this.held.push(commit);
  readonly appendBlind = this.append;
  readonly acceptsBlind = (): boolean => true;
  readonly sync = (): undefined => undefined;
  readonly requireNew = (): void => undefined;
  readonly nowMs = (): number => 0;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  async publishNext(): Promise<void> {
    const { batch, listener } = this.held.shift()!;
    listener.onPublished((await this.#store.propose(batch)).version);
  }
}

interface Parts {
  readonly transactions: Transactions;
  readonly log: HeldLog;
  readonly blind: (key: string, value: string) => Promise<number> | undefined;
  /** An autocommit write that reads a key, and adds a "+" to its value. */
  readonly extend: (key: string) => Promise<unknown>;
  readonly valueOf: (key: string) => Promise<string | undefined>;
  /** Lets all go on that can. */
  readonly settle: () => Promise<void>;
}

function withTransactions(body: (parts: Parts) => Promise<void>): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    const log = new HeldLog(store);
    const preparedTree = await store.openTree("prepared");
    const options = { source: store, log, preparedTree };
    const transactions = await Transactions.open(environment, options);
    const valueOf = async (key: string): Promise<string | undefined> => {
      const found = await store.get(bytes(key));
      return found && text(found);
    };
    await body({
      transactions,
      log,
      valueOf,
      blind: (key, value) => {
        const batch = onePut(new ByteSlabs(), bytes(key), value.length);
        batch.set(bytes(value), batch.length - value.length);
        return transactions.writeBlind(bytes(key), batch, {
          session: 1,
          sequence: 1,
          floor: 1,
          isRepeated: false,
        });
      },
      extend: (key) =>
        transactions.write([{ key: bytes(key) }], async () => [put(key, `${await valueOf(key)}+`)]),
      settle: () => yieldTurn(environment.clock),
    });
    expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
  });
}

test("blind writes of one key are proposed at once, in their order, and lock nothing", () =>
  withTransactions(async ({ transactions, log, blind, valueOf }) => {
    const written = [blind("k", "1")!, blind("k", "2")!];

    expect([log.held.length, transactions.stats().locks]).toEqual([2, 0]);
    await log.publishNext();
    await log.publishNext();

    const [first, second] = await Promise.all(written);
    expect(second).toBeGreaterThan(first!);
    expect(await valueOf("k")).toBe("2");
  }));

test("a write that reads a key waits for all its blind writes, also if the last one fails first", () =>
  withTransactions(async ({ log, blind, extend, valueOf, settle }) => {
    const written = Promise.allSettled([blind("k", "1"), blind("k", "2"), extend("k")]);

    log.held.pop()!.listener.onFailed(new KvsError("OVERLOADED", "refused", { outcome: "none" }));
    await settle();
    expect(log.held).toHaveLength(1);
    await log.publishNext();
    await settle();
    await log.publishNext();

    await written;
    expect(await valueOf("k")).toBe("1+");
  }));

test("a key that somebody holds takes no blind write, and other keys do", () =>
  withTransactions(async ({ log, blind, extend, settle }) => {
    const extended = extend("k");
    await settle();

    const [same, other] = [blind("k", "1"), blind("other", "1")];

    expect(same).toBeUndefined();
    await log.publishNext();
    await log.publishNext();
    await extended;
    expect(await other).toBeGreaterThan(0);
  }));

test("a transaction that begins while a blind write is under way conflicts with it", () =>
  withTransactions(async ({ transactions, log, blind }) => {
    const written = blind("k", "1");
    const transaction = transactions.begin();

    expect(await transaction.get(bytes("k"))).toBeUndefined();
    await log.publishNext();
    await written;
    await transaction.put(bytes("other"), bytes("k is absent"));
    const committed = transaction.commit();

    await expect(committed).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  }));

test("a watch reports a blind write that was under way when it began", () =>
  withTransactions(async ({ transactions, log, blind }) => {
    const written = blind("k", "1");

    const watch = transactions.watch();
    expect(blind("other", "1")).toBeUndefined();
    await log.publishNext();
    expect(watch.next(ALL)).toEqual([bytes("k")]);
    watch.close();

    await written;
  }));

test("no write is blind while a transaction is open or prepared", () =>
  withTransactions(async ({ transactions, log, blind, settle }) => {
    const transaction = transactions.begin();
    expect(blind("k", "1")).toBeUndefined();
    await transaction.put(bytes("other"), bytes("1"));
    const prepared = transactions.prepared.prepare(transaction, "id", "the test");
    while (log.held.length === 0) await settle();
    await log.publishNext();
    await prepared;

    expect(blind("k", "1")).toBeUndefined();

    const rolledBack = transactions.prepared.rollback("id");
    while (log.held.length === 0) await settle();
    await log.publishNext();
    await rolledBack;
  }));

test("a blind write comes before a later proposal in the window, though that had its lock first", () =>
  withTransactions(async ({ transactions, log, blind, settle }) => {
    const gate = Promise.withResolvers<void>();
    const slow = transactions.write([{ key: bytes("slow") }], async () => {
      await gate.promise;
      return [put("slow", "1")];
    });
    const written = blind("k", "1");
    gate.resolve();
    await settle();
    const open = transactions.begin();
    await log.publishNext();

    expect(transactions.watch().next(ALL)).toEqual([bytes("slow")]);

    await log.publishNext();
    await Promise.all([slow, written, open.rollback()]);
  }));
