import { type Environment, sleep } from "@kvs/env";
import { describe, expect, test } from "vitest";
import { MAIN_TREE, type RowFilter, type Store, Transactions } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { type Transaction } from "../../src/transactions/transaction.ts";
import { bytes, newStorage, put, text, withStore } from "../fixture.ts";

/** Rows lie in [r, s), and match if their value begins with "red". An index of them lies in [i, j). */
const ROWS = { gte: bytes("r"), lt: bytes("s") };
const INDEX = { gte: bytes("i"), lt: bytes("j") };
const RED: RowFilter = {
  range: ROWS,
  sizeBytes: 0,
  matches: (_key, value) => text(value).startsWith("red"),
};

interface Scene {
  readonly transactions: Transactions;
  readonly environment: Environment;
  readonly store: Store;
  /** Writes a row, or deletes it, outside of any transaction. */
  readonly write: (key: string, value?: string) => Promise<unknown>;
  /** Keeps the next batch under way until the result is called. */
  readonly holdNext: () => () => void;
}

function scene(body: (scene: Scene) => Promise<void>, windowKeysMax = 200_000): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    await store.batch([put("r1", "red"), put("r2", "blue"), put("x", "0")]);
    let held: Promise<void> | undefined;
    const log = simpleCommitLog(environment.clock, store, async ({ batch }) => {
      if (held !== undefined) await held;
      return store.propose(batch);
    });
    const preparedTree = await store.openTree("prepared");
    const transactions = await Transactions.open(environment, {
      source: store,
      log,
      preparedTree,
      windowKeysMax,
    });
    const write: Scene["write"] = (key, value) =>
      transactions.write([{ key: bytes(key) }], () => [
        value === undefined ? { type: "delete", key: bytes(key) } : put(key, value),
      ]);
    const holdNext = (): (() => void) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      held = promise;
      return resolve;
    };
    await body({ transactions, environment, store, write, holdNext });
    transactions.close();
  });
}

/** Begins a transaction that reads a range for the filter, and writes a key of its own. */
async function search(
  transactions: Transactions,
  range = ROWS,
  filter = RED,
): Promise<Transaction> {
  const tx = transactions.begin();
  for await (const _ of tx.scan({ ...range, query: tx.noteFilter(filter) }));
  await tx.put(bytes(`own ${tx.id}`), bytes(""));
  return tx;
}

const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "done",
    ({ code }: { code: string }) => code,
  );

const WRITES = [
  ["a change of a row that never matches", "r2", "green", "done"],
  ["a new row that does not match", "r3", "green", "done"],
  ["the removal of a row that does not match", "r2", undefined, "done"],
  ["a row that comes to match", "r2", "red", "TXN_CONFLICT"],
  ["a row that ceases to match", "r1", "blue", "TXN_CONFLICT"],
  ["a change of a row that keeps matching", "r1", "reddish", "TXN_CONFLICT"],
  ["a new row that matches", "r3", "red", "TXN_CONFLICT"],
  ["the removal of a row that matches", "r1", undefined, "TXN_CONFLICT"],
] as const;

test.each(WRITES)("a published write is judged by the filter: %s", (_what, key, value, outcome) =>
  scene(async ({ transactions, write }) => {
    const tx = await search(transactions);

    await write(key, value);

    expect(await outcomeOf(tx.commit())).toBe(outcome);
  }),
);

test.each(WRITES)("a write under way is judged by its batch: %s", (_what, key, value, outcome) =>
  scene(async ({ transactions, environment, write, holdNext }) => {
    const tx = await search(transactions);
    const release = holdNext();
    const written = write(key, value);
    await sleep(environment.clock, 1);

    const committed = outcomeOf(tx.commit());
    await sleep(environment.clock, 1);
    release();
    await written;

    expect(await committed).toBe(outcome);
  }),
);

test("a published row that matches counts although a write under way replaces it, which may fail", () =>
  scene(async ({ transactions, environment, write, holdNext }) => {
    const tx = await search(transactions);
    await write("r2", "red");
    const release = holdNext();
    const written = write("r2", "blue");
    await sleep(environment.clock, 1);

    const committed = outcomeOf(tx.commit());
    await sleep(environment.clock, 1);
    release();
    await written;

    expect(await committed).toBe("TXN_CONFLICT");
  }));

test("thousands of writes that do not match are no conflict, and one among them that matches is", () =>
  scene(async ({ transactions, write }) => {
    const [first, second] = [await search(transactions), await search(transactions)];
    const rows = Array.from({ length: 4200 }, (_, at) => put(`r${at + 10}`, "green"));
    await transactions.write(rows, () => rows);

    expect(await outcomeOf(first.commit())).toBe("done");
    await write("r4000", "red");
    expect(await outcomeOf(second.commit())).toBe("TXN_CONFLICT");
  }));

test("a row that enters the index is watched from then on, also at a newer snapshot", () =>
  scene(async ({ transactions, write }) => {
    const tx = await search(transactions, INDEX);
    await write("i2", "");
    await write("x", "1");
    await tx.put(bytes("x"), bytes("2")); // moves to the snapshot that has the entry

    await write("r2", "red");

    expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
  }));

test("a prepared transaction guards the rows of such a query, whatever they match", () =>
  scene(async ({ transactions, write }) => {
    const tx = await search(transactions, INDEX);
    await write("i2", "");

    await transactions.prepared.prepare(tx, "p", "");

    expect(await outcomeOf(write("r2", "red"))).toBe("TXN_LOCK_TIMEOUT");
    expect(await outcomeOf(write("i3", ""))).toBe("TXN_LOCK_TIMEOUT");
  }));

test("a write of a prepared transaction counts as matching", () =>
  scene(async ({ transactions }) => {
    const tx = await search(transactions);
    const other = transactions.begin();
    await other.put(bytes("r3"), bytes("red"));

    await transactions.prepared.prepare(other, "p", "");

    expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
  }));

test("a query whose filter finds no memory is validated by its plain range", () =>
  scene(async ({ transactions, write }) => {
    const tx = await search(transactions, ROWS, { ...RED, sizeBytes: 2 << 20 });

    await write("r2", "green");

    expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
  }));

test.each([undefined, RED])(
  "a transaction does not move to a newer snapshot while its open scan would give it older rows",
  (filter) =>
    scene(async ({ transactions, write }) => {
      const tx = transactions.begin();
      const scan = tx.scan({ ...ROWS, query: filter && tx.noteFilter(filter) });
      await scan.next();
      await write("r2", "red");
      await write("x", "1");

      expect(await outcomeOf(tx.put(bytes("x"), bytes("2")))).toBe("TXN_CONFLICT");
      await scan.return();
    }),
);

test("what is read by a predicate is no conflict, and stays as it was when the transaction moves to a newer snapshot", () =>
  scene(async ({ transactions, write }) => {
    await write("i1", "old");
    const tx = transactions.begin();
    const reader = tx.readByPredicate(RED);
    expect(reader.readFirst(INDEX, 2)).toHaveLength(1);

    await Promise.all([write("i1", "new"), write("r2", "green"), write("x", "1")]);
    expect(text((await tx.getForUpdate(bytes("x")))!.value)).toBe("1");
    await tx.put(bytes("x"), bytes("2"));

    expect(text((await reader.read(bytes("i1")))!.value)).toBe("old");
    await expect(tx.commit()).resolves.toBeDefined();
  }));

test.each([
  ["a row that matches", RED, "red"],
  ["any row of its range, if there is no memory for it", { ...RED, sizeBytes: 2 << 20 }, "green"],
])("a predicate is in conflict with a write of %s", (_name, predicate, value) =>
  scene(async ({ transactions, write, store }) => {
    const tx = transactions.begin();
    tx.readByPredicate(predicate);
    await tx.put(bytes("x"), bytes("2"));

    await write("r3", value);

    await expect(tx.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
    expect(store.stats().openSnapshots).toBe(0);
  }),
);

/** Uses the first letter of each row. */
const INITIAL: RowFilter = {
  ...RED,
  matches: () => true,
  differs: (before, after) => before[0] !== after[0],
};

/** As `search`, for the row r1 alone. */
async function lookUp(transactions: Transactions, filter = INITIAL): Promise<Transaction> {
  const tx = transactions.begin();
  await tx.read(bytes("r1"), MAIN_TREE, undefined, undefined, filter);
  await tx.put(bytes(`own ${tx.id}`), bytes(""));
  return tx;
}

describe.each<[string, typeof lookUp]>([
  ["by key", lookUp],
  ["by a scan", (transactions, filter) => search(transactions, ROWS, filter ?? INITIAL)],
])("a part of a row that is read %s", (_how, begin) => {
  test.each([
    [["rose", "ruby"], "done"],
    [["blue", "rose"], "done"],
    [["rose", "blue"], "TXN_CONFLICT"],
    [[undefined], "TXN_CONFLICT"],
  ])("is compared with the newest of the published values %j", (values, outcome) =>
    scene(async ({ transactions, write }) => {
      const tx = await begin(transactions);

      for (const value of values) await write("r1", value);

      expect(await outcomeOf(tx.commit())).toBe(outcome);
    }),
  );

  test.each([
    ["rose", "ruby", "done"],
    ["rose", "blue", "TXN_CONFLICT"],
    ["rose", undefined, "TXN_CONFLICT"],
    ["blue", "red", "TXN_CONFLICT"],
  ])("is compared with both the published %s and the proposed %s", (published, proposed, outcome) =>
    scene(async ({ transactions, environment, write, holdNext }) => {
      const tx = await begin(transactions);
      await write("r1", published);
      const release = holdNext();
      const written = write("r1", proposed);
      await sleep(environment.clock, 1);

      const committed = outcomeOf(tx.commit());
      await sleep(environment.clock, 1);
      release();
      await written;

      expect(await committed).toBe(outcome);
    }),
  );

  test("is still watched after the transaction has moved to a newer snapshot", () =>
    scene(async ({ transactions, write }) => {
      const tx = await begin(transactions);
      await Promise.all([write("r1", "rose"), write("x", "1")]);
      await tx.put(bytes("x"), bytes("2"));

      await write("r1", "blue");

      expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
    }));

  test.each([
    ["is large", 200_000],
    ["the window has forgotten", 100],
  ])("is changed by a batch that %s", (_what, windowKeysMax) =>
    scene(async ({ transactions, write }) => {
      const tx = await begin(transactions);
      const rows = [
        put("r1", "blue"),
        ...Array.from({ length: 4200 }, (_, at) => put(`zzzz${at}`, "")),
      ];
      const other = transactions.begin();
      for (const { key } of rows) await other.put(key, bytes("blue"));

      await other.commit();
      for (let count = 0; count < 30; count++) await write("x", "1");

      expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
    }, windowKeysMax),
  );

  test("counts as changed by a prepared write", () =>
    scene(async ({ transactions }) => {
      const [tx, other] = [await begin(transactions), transactions.begin()];
      await other.put(bytes("r1"), bytes("blue"));

      await transactions.prepared.prepare(other, "p", "");

      expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
    }));

  test("is guarded once its transaction is prepared", () =>
    scene(async ({ transactions, write }) => {
      await transactions.prepared.prepare(await begin(transactions), "p", "");

      expect(await outcomeOf(write("r1", "blue"))).toBe("TXN_LOCK_TIMEOUT");
    }));

  test("is reserved for a retry only if it has changed", () =>
    scene(async ({ transactions, write }) => {
      const tx = await begin(transactions);
      const before = tx.dependencies();

      await write("r1", "rose");
      expect(tx.dependencies()).toEqual({ points: [expect.stringContaining("own")], ranges: [] });
      await write("r1", "blue");
      expect(tx.dependencies().points).toEqual([expect.stringMatching(/r1$/u), ...before.points]);
    }));

  test("counts as the whole row if there is no memory for its test", () =>
    scene(async ({ transactions, write }) => {
      const tx = await begin(transactions, { ...INITIAL, sizeBytes: 2 << 20 });

      await write("r1", "rose");

      expect(await outcomeOf(tx.commit())).toBe("TXN_CONFLICT");
    }));
});

test("a large batch under way that changes only unused parts of 300 rows read by key is no conflict", () =>
  scene(async ({ transactions, environment, holdNext }) => {
    const names = Array.from({ length: 2000 }, (_, at) => `r${at}`);
    const writeAll = (value: string): Promise<unknown> => {
      const rows = names.map((name) => put(name, value));
      return transactions.write(rows, () => rows);
    };
    await writeAll("red");
    const tx = transactions.begin();
    for (const name of names.slice(0, 300))
      await tx.read(bytes(name), MAIN_TREE, undefined, undefined, INITIAL);
    await tx.put(bytes("x"), bytes("1"));
    const release = holdNext();
    const written = writeAll("rose");
    await sleep(environment.clock, 1);

    const committed = outcomeOf(tx.commit());
    await sleep(environment.clock, 1000);
    release();
    await written;

    expect(await committed).toBe("done");
  }));

test("a row that was read by key is compared once however often it was written, and else not at all", () =>
  scene(async ({ transactions, write }) => {
    let count = 0;
    const counting = { ...INITIAL, differs: () => ++count < 0 };
    const [first, second] = [
      await lookUp(transactions, counting),
      await lookUp(transactions, counting),
    ];

    await write("r2", "green");
    await first.commit();
    expect(count).toBe(0);
    for (const value of ["rose", "ruby", "rust"]) await write("r1", value);
    await second.commit();
    expect(count).toBe(1);
  }));

test("a prepare fails after a write to another part of a row that a query has found, and so guards no other rows", () =>
  scene(async ({ transactions, write }) => {
    const tx = await search(transactions, { gte: bytes("r1"), lt: bytes("r2") }, INITIAL);
    await write("r1", "rose");
    tx.dependencies(); // the write has then passed a test by parts

    expect(await outcomeOf(transactions.prepared.prepare(tx, "p", ""))).toBe("TXN_CONFLICT");

    expect(await outcomeOf(write("r2", "green"))).toBe("done");
  }));
