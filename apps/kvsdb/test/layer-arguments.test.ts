/** The mistakes that plain JavaScript allows. Each must be refused by name, and must change nothing. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test, vi } from "vitest";
import { openBTree } from "../src/btree.ts";
import { openPager } from "../src/pager.ts";
import { InProcessHub, openReplica } from "../src/raft.ts";
import { openStore } from "../src/txn.ts";
import { openWal } from "../src/wal.ts";

/** The argument's name in the message, wrong values for it, and the call. */
type Row = readonly [string, readonly unknown[], (wrong: never) => unknown];

const NOT_BYTES = ["ab", 7, null, [1], {}, new ArrayBuffer(1), Uint16Array.of(300)];
const NOT_COUNTS = ["1", -1, 1.5, Number.NaN, {}];
const NOT_IDS = [...NOT_COUNTS, 0, undefined];
const NOT_PATHS = [undefined, "", 7, { path: "data" }];
const key = Uint8Array.of(1);
const value = Uint8Array.of(2);
const machine = { apply() {}, snapshot: () => [], restore() {} };

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-arguments-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function expectRefused(rows: readonly Row[]): Promise<void> {
  for (const [name, values, call] of rows) {
    for (const [at, wrong] of values.entries()) {
      await expect(
        Promise.resolve(wrong as never).then(call),
        `value ${at} in ${String(call)}`,
      ).rejects.toMatchObject({
        code: "BAD_ARGUMENT",
        outcome: "none",
        message: expect.stringContaining(`${name} must be`),
      });
    }
  }
}

test("a layer does not open with wrong options, and leaves its folder usable", async () => {
  const path = await newFolder();
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  const replicaWith = (changed: object) => openReplica(path, { ...options, ...changed });
  const network = { cluster: 1, host: "127.0.0.1", port: 0, addressOf: () => undefined };

  await expectRefused([
    ["path", NOT_PATHS, (x) => openWal(x)],
    ["path", NOT_PATHS, (x) => openPager(x)],
    ["path", NOT_PATHS, (x) => openBTree(x)],
    ["path", NOT_PATHS, (x) => openStore(x)],
    ["path", NOT_PATHS, (x) => openReplica(x, options)],
    ["segmentBytes", [...NOT_COUNTS, 1000], (x) => openWal(path, { segmentBytes: x })],
    ["memoryBytes", ["1MB", 100], (x) => openStore(path, { memoryBytes: x })],
    ["options", [undefined, 1], (x) => openReplica(path, x)],
    ["self", NOT_IDS, (self) => replicaWith({ self })],
    ["members", [undefined, "1,2", 3], (members) => replicaWith({ members })],
    ["each member", NOT_IDS, (x) => replicaWith({ members: [1, x] })],
    ["machine.apply", [{}, { ...machine, apply: 1 }], (x) => replicaWith({ machine: x })],
    ["network", [undefined, "localhost"], (x) => replicaWith({ network: x })],
    ["network.cluster", NOT_COUNTS, (cluster) => replicaWith({ network: { ...network, cluster } })],
    ["network.addressOf", [{}], (addressOf) => replicaWith({ network: { ...network, addressOf } })],
  ]);

  await using replica = await replicaWith({ self: 2, members: [2] });
  expect(replica.node.configuration.incoming).toEqual([2]);
});

test("the log refuses wrong arguments", async () => {
  await using wal = await openWal(await newFolder());
  const end = wal.append(1, value);
  await wal.sync();
  const batch = { count: 1, bytes: value, ends: Uint32Array.of(1), kinds: Uint8Array.of(1) };
  const bounds = ["1", Number.NaN, null, end + 1];
  const positions = [...NOT_COUNTS, end + 1];

  await expectRefused([
    ["kind", [...NOT_IDS, 256], (x) => wal.append(x, value)],
    ["payload", [...NOT_BYTES, undefined], (x) => wal.append(1, x)],
    ["length", [...NOT_COUNTS, 2], (x) => wal.append(1, value, x)],
    ["kind", NOT_IDS, (x) => wal.appendLent(x, key, value)],
    ["head", NOT_BYTES, (x) => wal.appendLent(1, x, value)],
    ["body", NOT_BYTES, (x) => wal.appendLent(1, key, x)],
    ["batch.bytes", NOT_BYTES, (bytes) => wal.appendBatch({ ...batch, bytes })],
    ["batch.count", [...NOT_COUNTS, undefined], (count) => wal.appendBatch({ ...batch, count })],
    ["lsn", bounds, (x) => wal.sync(x)],
    ["from", positions, (x) => wal.scan(x)],
    ["start", [...positions, end], (x) => wal.read(x)],
    ["position", bounds, (x) => wal.truncateBefore(x)],
    ["position", [...positions, undefined], (x) => wal.truncateAfter(x)],
    ["listener", [undefined, "f"], (x) => wal.onDurable(x)],
  ]);

  expect(wal.endLsn).toBe(end);
  await wal.sync(wal.append(1, value));
});

test("a scan from headPosition skips the rest of a truncated record", async () => {
  await using wal = await openWal(await newFolder(), { segmentBytes: 4096 });
  const ends = Array.from({ length: 3 }, () => wal.append(1, new Uint8Array(3000)));
  await wal.sync();

  await wal.truncateBefore(ends[1]);

  expect(await wal.scan(wal.headPosition).next()).toMatchObject({ lsn: ends[2] });
});

test("the tree refuses wrong arguments", async () => {
  await using tree = await openBTree(await newFolder());

  await expectRefused([
    ["key", NOT_BYTES, (x) => tree.get(x)],
    ["key", NOT_BYTES, (x) => tree.delete(x)],
    ["key", NOT_BYTES, (x) => tree.put(x, value)],
    ["value", [...NOT_BYTES, undefined], (x) => tree.put(key, x)],
    ["key", NOT_BYTES, (x) => tree.load([{ key: x, value }])],
    ["value", NOT_BYTES, (x) => tree.load([{ key, value: x }])],
    ["gte", NOT_BYTES, (gte) => tree.scan({ gte }).next()],
    ["lt", NOT_BYTES, (lt) => tree.scan({ lt }).next()],
  ]);

  expect(await tree.scan().next()).toMatchObject({ done: true });
});

test("the store and its transactions refuse wrong arguments", async () => {
  await using store = await openStore(await newFolder());
  const { transactions } = store;
  await expectRefused([["value", NOT_BYTES, (x) => store.load([{ key, value: x }])]]);
  const { version } = await store.batch([{ type: "put", key, value }]);
  const tx = transactions.begin();
  const other = Uint8Array.of(3);

  await expectRefused([
    ["key", NOT_BYTES, (x) => store.get(x)],
    ["key", NOT_BYTES, (x) => store.getSync(x)],
    ["key", NOT_BYTES, (gt) => store.scan({ gt }).next()],
    ["key", NOT_BYTES, (lte) => store.scanBatches({ lte }).next()],
    ["mutations", [undefined, { type: "delete", key }], (x) => store.batch(x)],
    ["type", ["set", "PUT", undefined], (type) => store.batch([{ type, key, value }])],
    ["key", NOT_BYTES, (x) => store.batch([{ type: "delete", key: x }])],
    ["value", [...NOT_BYTES, undefined], (x) => store.batch([{ type: "put", key, value: x }])],
    ["isolation", ["serialisable", { isolation: "SERIALIZABLE" }], (x) => transactions.begin(x)],
    ["mode", ["locking"], (mode) => transactions.begin({ mode })],
    ["key", NOT_BYTES, (x) => transactions.write([{ key: x }], () => [])],
    ["type", ["set"], (type) => transactions.write([{ key }], () => [{ type, key, value }])],
    ["key", NOT_BYTES, (x) => tx.get(x)],
    ["key", NOT_BYTES, (x) => tx.getForUpdate(x)],
    ["key", NOT_BYTES, (x) => tx.delete(x)],
    ["key", NOT_BYTES, (x) => tx.put(x, value)],
    ["value", [...NOT_BYTES, undefined], (x) => tx.put(key, x)],
    ["value", NOT_BYTES, (x) => tx.write(key, x)],
    ["value", NOT_BYTES, (x) => tx.ensure(other, x)],
    ["key", NOT_BYTES, (gte) => tx.scan({ gte }).next()],
  ]);

  await tx.commit();
  expect(store.publishedTs).toBe(version);
});

test("a replica refuses wrong arguments, and keeps committing", async () => {
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  await using replica = await openReplica(await newFolder(), options);
  const { node } = replica;
  await vi.waitUntil(() => node.role === "leader", 60_000);
  await node.propose(value);
  const index = await node.changeMembership([{ type: "add-learner", node: 2 }]);

  await expectRefused([
    ["payload", [...NOT_BYTES, undefined], (x) => node.propose(x)],
    ["payload", NOT_BYTES, (x) => node.submit(x)],
    ["payload", NOT_BYTES, (x) => node.proposeBatch([value, x])],
    ["payloads", [value, "ab", undefined], (x) => node.proposeBatch(x)],
    ["operations", [undefined, { type: "remove", node: 2 }], (x) => node.changeMembership(x)],
    ["each operation", [null, 2], (x) => node.changeMembership([x])],
    ["type", ["addVoter", undefined], (type) => node.changeMembership([{ type, node: 2 }])],
    ["node", NOT_IDS, (x) => node.changeMembership([{ type: "add-learner", node: x }])],
    ["options", [null], (x) => node.changeMembership([{ type: "remove", node: 2 }], x)],
  ]);

  expect(await node.propose(value)).toBe(index + 1);
});

test("bytes from another realm are accepted, as under Jest", async () => {
  await using tree = await openBTree(await newFolder());

  await tree.put(key, runInNewContext("Uint8Array.of(2)"));

  expect(await tree.get(key)).toEqual(value);
});

test("the tree copies a Buffer, so that its caller can reuse it at once", async () => {
  await using tree = await openBTree(await newFolder());
  const buffer = Buffer.alloc(1);

  await Promise.all([1, 2].map((byte) => tree.put(buffer.fill(byte), buffer)));

  expect(await tree.get(key)).toEqual(Uint8Array.of(1));
});
