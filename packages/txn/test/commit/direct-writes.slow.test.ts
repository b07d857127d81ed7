import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ByteWriter } from "@kvs/codec";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, onTestFinished, test } from "vitest";
import { type Mutation } from "../../src/index.ts";
import { appendAndWait } from "../../src/store/commit-log.ts";
import { encodeBatch } from "../../src/base/batch-format.ts";
import { openWithTransactions } from "../../src/transactions/opened-store.ts";
import { type OpenedStore, openStore } from "../../wiring/index.ts";
import { newStorage } from "../fixture.ts";

const key = Uint8Array.of(1);
const otherKey = Uint8Array.of(2);

async function newStore(): Promise<{ store: OpenedStore; path: string; tree: number }> {
  const path = await mkdtemp(join(tmpdir(), "kvs-direct-"));
  const store = await openStore(path, { memoryBytes: 1 << 20 });
  onTestFinished(async () => {
    await store.close();
    await rm(path, { recursive: true });
  });
  return { store, path, tree: await store.openTree("numbers") };
}

function put(tree: number, number: number): Mutation[] {
  return [{ type: "put", tree, key, value: Uint8Array.of(number) }];
}

function encode(mutations: readonly Mutation[]): Uint8Array {
  const writer = new ByteWriter();
  encodeBatch(writer, mutations);
  return writer.toBytes();
}

/** Every way to write 100 without a transaction. */
const WRITES: [string, (store: OpenedStore, tree: number) => Promise<unknown>][] = [
  ["batch", (store, tree) => store.batch(put(tree, 100))],
  ["propose", (store, tree) => store.propose(encode(put(tree, 100)))],
  ["commitLog.append", (store, tree) => appendAndWait(store.commitLog, encode(put(tree, 100)))],
  ["load", (store, tree) => store.load([{ key, value: Uint8Array.of(100) }], tree)],
  [
    "transactions.write of a key that it has not listed",
    (store, tree) => store.transactions.write([{ key: otherKey }], () => put(tree, 100)),
  ],
];

test.for(WRITES)("%s conflicts with the transactions that have read its key", async ([, write]) => {
  const { store, tree } = await newStore();
  const reader = store.transactions.begin("serializable");
  const scanner = store.transactions.begin("serializable");
  const bystander = store.transactions.begin("serializable");
  await reader.get(key, tree);
  await scanner.scan({ tree }).next();
  await bystander.get(key);

  await write(store, tree);

  await expect(reader.put(key, key, tree)).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  await scanner.put(Uint8Array.of(3), key);
  await expect(scanner.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  await bystander.put(key, key);
  await bystander.commit();
  expect(await store.get(key, { tree })).toEqual(Uint8Array.of(100));
});

test.for(WRITES)("%s waits for a transaction that has locked its key", async ([, write]) => {
  const { store, tree } = await newStore();
  const holder = store.transactions.begin("read-committed");
  await holder.getForUpdate(key, tree);

  const writing = write(store, tree);
  await store.openTree("made after the write was called");
  const whileLocked = await store.get(key, { tree });
  await holder.rollback();
  await writing;

  expect(whileLocked).toBeUndefined();
  expect(await store.get(key, { tree })).toEqual(Uint8Array.of(100));
});

test.for(WRITES)("a lock on a key waits for %s, if that was called before", async ([, write]) => {
  const { store, tree } = await newStore();

  const writing = write(store, tree);

  const locked = await store.transactions.begin("serializable").getForUpdate(key, tree);

  expect(locked?.value).toEqual(Uint8Array.of(100));
  await writing;
});

test.for([false, true])(
  "batches of one key keep their order and share syncs (open transaction: %s)",
  async (hasTransaction) => {
    const { store, tree } = await newStore();
    if (hasTransaction) store.transactions.begin();
    const value = new Uint8Array(1);
    let publications = 0;
    store.onPublished(() => publications++);

    const results = await Promise.all(
      Array.from({ length: 200 }, (_, at) =>
        store.batch([{ type: "put", tree, key, value: value.fill(at) }]),
      ),
    );

    const versions = results.map(({ version }) => version);
    expect(versions).toEqual([...new Set(versions)].toSorted((a, b) => a - b));
    expect(await store.get(key, { tree })).toEqual(Uint8Array.of(199));
    expect(publications).toBeLessThan(100);
  },
);

test("a batch that is called during a load follows that load", async () => {
  const { store, tree } = await newStore();

  await Promise.all([store.load([{ key, value: key }], tree), store.batch(put(tree, 100))]);

  expect(await store.get(key, { tree })).toEqual(Uint8Array.of(100));
});

test("a load that fails causes no conflict, and leaves its tree writable", async () => {
  const { store, tree } = await newStore();
  const transaction = store.transactions.begin("serializable");
  await transaction.get(key, tree);
  const unsorted = [otherKey, key].map((each) => ({ key: each, value: each }));

  await expect(store.load(unsorted, tree)).rejects.toMatchObject({ code: "BTREE_NOT_SORTED" });

  await transaction.put(key, key, tree);
  await transaction.commit();
});

test("a load fails with TXN_LOCK_TIMEOUT and names the holder if a key of its tree stays locked", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    await using store = await openWithTransactions(environment, "store", {});
    const tree = await store.openTree("numbers");
    await using holder = store.transactions.begin();
    await holder.getForUpdate(key, tree);

    const loading = store.load([{ key, value: key }], tree);

    await expect(loading).rejects.toMatchObject({
      code: "TXN_LOCK_TIMEOUT",
      details: { holder: holder.id },
    });
  }));

test("sync waits for a batch that waits for a lock", async () => {
  const { store, tree } = await newStore();
  const holder = store.transactions.begin();
  await holder.put(key, key, tree);
  void store.batch(put(tree, 100));

  await Promise.all([store.sync(), holder.commit()]);

  expect(store.getSync(key, { tree })).toEqual(Uint8Array.of(100));
});

test("close commits a batch that waits for a lock, and refuses later batches", async () => {
  const { store, path, tree } = await newStore();
  await store.transactions.begin().put(key, key, tree);
  const waiting = store.batch(put(tree, 100));

  const closing = store.close();
  await expect(store.batch(put(tree, 7))).rejects.toMatchObject({ code: "TXN_CLOSED" });
  await Promise.all([waiting, closing]);

  await using reopened = await openStore(path);
  expect(await reopened.get(key, { tree })).toEqual(Uint8Array.of(100));
});
