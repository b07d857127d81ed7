import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { ConflictWindow, type WindowEntry } from "../../src/isolation/conflict-window.ts";
import { lockKeyOf } from "../../src/isolation/lock-key.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { txnError } from "../../src/base/txn-error.ts";
import { bytes, codeIs, newStorage, put, withStore } from "../fixture.ts";

test("a batch without effect leaves those before it in the window, whatever it had in common with them", () => {
  const window = new ConflictWindow();
  const first = window.note(["a", "b"]);
  const second = window.note(["b", "c"]);
  const third = window.note(["a", "b", "c"]);
  window.settle(first, 10);
  window.settle(second, 20);
  expect(window.isWrittenAfter("a", 30)).toBe(true); // it is being written

  window.remove(third);

  expect(window.size).toBe(4);
  const isWrittenAfter = (timestamp: number): boolean[] =>
    ["a", "b", "c", "d"].map((name) => window.isWrittenAfter(name, timestamp));
  expect(isWrittenAfter(9)).toEqual([true, true, true, false]);
  expect(isWrittenAfter(10)).toEqual([false, true, true, false]);
  expect(isWrittenAfter(20)).toEqual([false, false, false, false]);
});

test("a full window forgets the older half of what is decided, and nothing that is under way", () => {
  const window = new ConflictWindow(4);
  window.settle(window.note(["a", "b"]), 10);
  window.note(["c", "d"]);
  window.note(["e"]);
  expect([window.size, window.forgotten.latestTs]).toEqual([3, 10]);
  expect([window.isWrittenAfter("a", 9), window.isWrittenAfter("a", 10)]).toEqual([true, false]);

  window.note(["f", "g"]);

  expect([window.size, window.forgotten.latestTs]).toEqual([5, 10]);
  expect(["c", "d", "e", "f", "g"].every((name) => window.isWrittenAfter(name, 99))).toBe(true);
});

test("a window holds as many keys as its limit, and keeps the newer half beyond it", () => {
  const window = new ConflictWindow(5);
  for (let at = 1; at <= 5; at++) window.settle(window.note([`k${at}`]), at * 10);
  expect([window.size, window.forgotten.latestTs]).toEqual([5, 0]);

  window.note(["k6"]);

  expect([window.size, window.forgotten.latestTs]).toEqual([3, 30]);
});

test("a trim forgets the writes up to its timestamp, and keeps later writes of the same keys", () => {
  const window = new ConflictWindow();
  window.settle(window.note(["a", "b"]), 10);
  window.settle(window.note(["b"]), 20);

  window.trim(10);

  expect([window.size, window.floor]).toEqual([1, 10]);
  expect(["a", "b"].map((name) => window.isWrittenAfter(name, 0))).toEqual([false, true]);
});

test("a trim removes the forgotten keys from the index", () => {
  const window = new ConflictWindow();
  const first = window.note(["a", "b"]);
  const second = window.note(["b"]);
  window.settle(first, 10);
  window.settle(second, 20);
  const sequences = (): number[] => ["a", "b"].map((name) => window.latestSequenceOf(name));
  expect(sequences()).toEqual([first.sequence, second.sequence]);

  window.trim(10);

  expect(sequences()).toEqual([0, second.sequence]);
});

test("a key counts as being written until each that pinned it has unpinned it", () => {
  const window = new ConflictWindow();
  window.pin(["a", "b"]);
  window.pin(["b"]);

  window.unpin(["a", "b"]);
  expect(["a", "b"].map((name) => window.isWrittenAfter(name, 99))).toEqual([false, true]);
  window.unpin(["b"]);

  expect(window.isWrittenAfter("b", 99)).toBe(false);
});

test("a transaction conflicts with a write before another that was refused", () =>
  withStore(newStorage(), async (store, environment) => {
    let isFull = false;
    const transactions = new Transactions(environment, {
      source: store,
      log: simpleCommitLog(environment.clock, store, ({ batch }) =>
        isFull
          ? Promise.reject(txnError("TXN_OVERLOADED", "no room now", { retryable: true }))
          : store.propose(batch),
      ),
    });
    const write = (value: string): Promise<number | undefined> =>
      transactions.write([{ key: bytes("a") }], () => [put("a", value)]);
    await write("1");
    const tx = transactions.begin();
    await tx.get(bytes("a"));
    await write("2");
    isFull = true;
    await expect(write("3")).rejects.toEqual(codeIs("TXN_OVERLOADED"));
    isFull = false;

    await tx.put(bytes("b"), bytes("seen 1"));
    await expect(tx.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }));

test("a batch that is noted as a set conflicts until it is removed or trimmed", () => {
  const window = new ConflictWindow();
  const writtenAfter = (timestamp: number): string[] =>
    ["a", "b", "c"].filter((name) => window.isWrittenAfter(name, timestamp));
  window.settle(window.note(["a"], new Set(["a"])), 10);
  const failed = window.note(["a", "b"], new Set(["a", "b"]));
  window.remove(window.note(["b", "c"]));
  expect(writtenAfter(10)).toEqual(["a", "b"]);

  window.remove(failed);
  expect([writtenAfter(9), writtenAfter(10)]).toEqual([["a"], []]);

  window.trim(10);
  expect([writtenAfter(9), window.size]).toEqual([[], 0]);
});

test.each(seeds(3))("the window knows its batches however rarely it is asked, seed %i", (seed) => {
  const random = createRandom(seed);
  const window = new ConflictWindow();
  let entries: WindowEntry[] = [];
  for (let timestamp = 1; timestamp <= 600; timestamp++) {
    const keys = new Set(Array.from({ length: random.below(4) }, () => `key ${random.below(20)}`));
    const entry = window.note([...keys], random.below(8) === 0 ? keys : undefined);
    if (random.below(12) === 0) window.remove(entry);
    else window.settle(entries[entries.push(entry) - 1]!, timestamp);
    if (random.below(5) === 0) window.trim(Math.max(window.floor, timestamp - random.below(6)));
    entries = entries.filter((each) => each.timestamp > window.floor);
    if (random.below(6) > 0) continue;

    const all = Array.from({ length: 20 }, (_, at) => `key ${at}`);
    expect(all.filter((key) => window.isWrittenAfter(key, window.floor))).toEqual(
      all.filter((key) => entries.some(({ lockKeys }) => lockKeys.includes(key))),
    );
  }
});

test("a full window forgets the writes of the database with most, and only its transactions fail", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, {
      source: store,
      log: store.commitLog,
      windowKeysMax: 20,
      // The first letter of a key names its database.
      keySpaces: { ownerOf: (space) => String(space >>> 24), groupBytesOf: () => 4 },
    });
    const write = (key: string) => transactions.write([{ key: bytes(key) }], () => [put(key, "1")]);
    const begin = async (read: string, filter?: string) => {
      const transaction = transactions.begin();
      await transaction.get(bytes(read));
      await transaction.put(bytes(`${read} was read`), bytes("1"));
      const range = { gte: bytes(`${filter}:`), lt: bytes(`${filter};`) };
      if (filter) transaction.readByPredicate({ range, sizeBytes: 0, matches: () => true });
      return transaction;
    };
    const [quiet, outdated] = [await begin("qui:a", "qux"), await begin("qui:b")];
    const [loud, searching] = [await begin("lou:a"), await begin("lov:a", "low")];

    for (const key of ["qui:b", "low:a"]) await write(key);
    for (let number = 0; number < 100; number++) await write(`lou:${number}`);

    await quiet.commit();
    await expect(outdated.commit()).rejects.toThrow(/TXN_CONFLICT.*qui:b/);
    for (const transaction of [loud, searching])
      await expect(transaction.commit()).rejects.toThrow("conflicts can no longer be detected");
  }));

test("a window that has forgotten too many groups of keys validates no transaction from before", () => {
  const window = new ConflictWindow(4);
  const keyOf = (space: number): string => lockKeyOf(1, Uint8Array.of(0, 0, space >> 8, space));

  for (let at = 1; at <= 5000; at++) window.settle(window.note([keyOf(at)]), at);

  expect(window.floor).toBe(2049);
  expect([2050, 2051].map((at) => window.isWrittenAfter(keyOf(at), 2050))).toEqual([false, true]);
});
