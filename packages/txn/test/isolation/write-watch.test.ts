import { expect, test } from "vitest";
import { Transactions } from "../../src/index.ts";
import { SLICE_KEYS } from "../../src/isolation/lock-key.ts";
import { type WriteWatch } from "../../src/isolation/write-watch.ts";
import { bytes, newStorage, put, text, withStore } from "../fixture.ts";

const RANGE = { gte: bytes("b"), lt: bytes("d") };

type Write = (...keys: string[]) => Promise<unknown>;

function withWrites(
  body: (transactions: Transactions, write: Write) => Promise<void>,
): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    const transactions = await Transactions.open(environment, {
      source: store,
      log: store.commitLog,
    });
    await body(transactions, (...keys) =>
      transactions.write(
        keys.map((key) => ({ key: bytes(key) })),
        () => keys.map((key) => put(key, "x")),
      ),
    );
  });
}

function told(watch: WriteWatch): unknown[] {
  const keys: Uint8Array[] = [];
  for (let some = watch.next(RANGE); some !== undefined; some = watch.next(RANGE))
    keys.push(...some);
  return keys.map((key) => text(key));
}

test("a watch tells once each key of its range that was written since it began", () =>
  withWrites(async (transactions, write) => {
    const many = Array.from({ length: SLICE_KEYS + 1 }, (_, n) => `c${n}`);
    await write("b before");

    const watch = transactions.watch();
    await write("a", "b", "d");
    await write(...many);

    expect([watch.isLost, told(watch), told(watch)]).toEqual([false, ["b", ...many], []]);
  }));

test("a watch tells of a write from its proposal on, and not again when it is published", () =>
  withWrites(async (transactions, write) => {
    const watch = transactions.watch();

    const writing = write("c");
    const early = told(watch);
    await writing;

    expect([early, told(watch)]).toEqual([["c"], []]);
  }));
