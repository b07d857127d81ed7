import { readdir } from "node:fs/promises";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import {
  MAIN_TREE,
  type Participant,
  TwoPhaseCommit,
  openStore,
  restoreCopy,
} from "../../src/txn.ts";
import {
  NOT_BOOLEANS,
  NOT_BYTES,
  NOT_COUNTS,
  NOT_FUNCTIONS,
  NOT_OPTIONS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  key,
  newFolder,
  value,
} from "./driver.ts";

const NOT_NUMBERS = ["1", -1, Number.NaN, null];
const NOT_TREES = [...NOT_COUNTS, "users", 2 ** 32 + 2];
const NOT_RANGES = [undefined, "a", null];
const OPTION_NAME = "the name of an option";
const range = { gte: key, lt: value };

test("openStore refuses wrong options before it creates anything", async () => {
  const path = await newFolder();
  const open = (options: object) => openStore(path, options);

  await expectRefused([
    ["path", NOT_PATHS, (x) => openStore(x)],
    ["options", NOT_OPTIONS, (x) => openStore(path, x)],
    [OPTION_NAME, ["readonly", "encrypt", "memory", "historyMS"], (x) => open({ [x]: true })],
    ["readOnly", NOT_BOOLEANS, (readOnly) => open({ readOnly })],
    ["memoryBytes", ["1MB", 100], (memoryBytes) => open({ memoryBytes })],
    ["segmentBytes", NOT_COUNTS, (segmentBytes) => open({ segmentBytes })],
    ["checkpointLogBytes", NOT_NUMBERS, (x) => open({ checkpointLogBytes: x })],
    ["checkpointIntervalMs", NOT_NUMBERS, (x) => open({ checkpointIntervalMs: x })],
    ["historyMs", [...NOT_COUNTS, 1e15], (historyMs) => open({ historyMs })],
    ["historyBytes", [...NOT_NUMBERS, 0], (historyBytes) => open({ historyBytes })],
    ["encryption", [true, "secret"], (encryption) => open({ encryption })],
    ["encryption.provider", [{}, { key }], (encryption) => open({ encryption })],
    ["archive.seal", [{}, { seal: 1 }], (archive) => open({ archive })],
    ["commitStream.holdBytes", [{}], (commitStream) => open({ commitStream })],
    ["compression", [true, "zstd"], (compression) => open({ compression })],
    ["compression.log", NOT_BOOLEANS, (log) => open({ compression: { log } })],
    ["startTimestamp", NOT_COUNTS, (startTimestamp) => open({ startTimestamp })],
    ["onFailure", NOT_FUNCTIONS, (onFailure) => open({ onFailure })],
    ["readOnly", [{ holdBytes: 1 }], (commitStream) => open({ readOnly: true, commitStream })],
  ]);

  expect(await readdir(path)).toEqual([]);
});

test("openStore ignores options that are undefined, and properties that are no options", async () => {
  const options: object = { memoryBytes: undefined, segmentBytes: undefined, name: "main" };

  await using store = await openStore(await newFolder(), options);

  await store.batch([{ type: "put", key, value }]);
  expect(await store.get(key)).toEqual(value);
});

test("a key provider whose result could not be unwrapped later is refused", async () => {
  const path = await newFolder();
  const open = (wrapped: never) => {
    const provider = { name: "test", wrap: async () => wrapped, unwrap: async () => key };
    return openStore(path, { encryption: { provider } });
  };

  await expectRefused([
    ["the result of wrap", [undefined, "c2VjcmV0"], open],
    ["masterKeyName", [undefined, 7], (x) => open({ masterKeyName: x, bytes: key } as never)],
    ["bytes", NOT_BYTES, (bytes) => open({ masterKeyName: "a", bytes } as never)],
    [
      "bytes.length",
      [0, 1025],
      (x) => open({ masterKeyName: "a", bytes: new Uint8Array(x) } as never),
    ],
  ]);
  await expect(open("secret" as never)).rejects.not.toThrow("secret");
});

test("the store refuses wrong arguments", async () => {
  await using store = await openStore(await newFolder());
  await using other = await openStore(await newFolder());
  const { publishedTs } = store;
  const put = { type: "put", key, value } as const;
  const notSnapshots = [1, {}, null, other.snapshot()];
  const rows: Row[] = [
    ["key", NOT_BYTES, (x) => store.get(x)],
    ["key", NOT_BYTES, (x) => store.getEntry(x)],
    ["key", NOT_BYTES, (x) => store.read(x)],
    ["key", NOT_BYTES, (x) => store.getSync(x)],
    ["key", NOT_BYTES, (x) => store.getView(x)],
    ["options", [...NOT_OPTIONS, store.snapshot()], (x) => store.get(key, x)],
    ["tree", NOT_TREES, (tree) => store.get(key, { tree })],
    ["snapshot", notSnapshots, (snapshot) => store.get(key, { snapshot })],
    [OPTION_NAME, ["snapshots", "Tree"], (x) => store.get(key, { [x]: 3 })],
    ["options", [...NOT_OPTIONS, key], (x) => store.scan(x)],
    ["gt", NOT_BYTES, (gt) => store.scan({ gt })],
    ["lte", NOT_BYTES, (lte) => store.scanBatches({ lte })],
    ["limit", NOT_NUMBERS, (limit) => store.scan({ limit })],
    ["reverse", NOT_BOOLEANS, (reverse) => store.scan({ reverse })],
    ["keeps", [...NOT_FUNCTIONS, async () => false], (keeps) => store.scan({ keeps })],
    [OPTION_NAME, ["start", "end", "ge"], (x) => store.scan({ [x]: key })],
    ["prefix", ["user:", [1]], (prefix) => store.scan({ prefix })],
    ["range", NOT_RANGES, (x) => store.readFirst(x, 1)],
    ["limit", [...NOT_NUMBERS, undefined], (x) => store.readFirst(range, x)],
    ["range.lt", NOT_BYTES, (lt) => store.estimateRows({ gte: key, lt })],
    ["prefix", [undefined, -1, "1"], (x) => store.rowCount(x)],
    ["snapshot", [1, {}], (x) => store.rowCount(1, x)],
    ["random", [undefined, Math.random], (x) => store.drawKey(range, x)],
    ["timestamp", [...NOT_NUMBERS, new Date(0)], (x) => store.snapshotAt(x)],
    ["mutations", [undefined, put], (x) => store.batch(x)],
    ["each mutation", [undefined, null, "put"], (x) => store.batch([put, x])],
    ["type", ["set", "PUT", undefined], (type) => store.batch([{ type, key, value }])],
    ["key", NOT_BYTES, (x) => store.batch([{ type: "delete", key: x }])],
    ["value", [...NOT_BYTES, undefined], (x) => store.batch([{ ...put, value: x }])],
    ["tree", NOT_TREES, (tree) => store.batch([{ ...put, tree }])],
    [OPTION_NAME, ["tre", "treeId"], (x) => store.batch([{ ...put, [x]: 3 }])],
    ["tree", [3], (tree) => store.batch(...([[put], { tree }] as unknown as [[]]))],
    ["batch", [...NOT_BYTES, [put]], (x) => store.propose(x)],
    ["entries", [undefined, "ab", put], (x) => store.load(x)],
    ["each entry", [null, 1], (x) => store.load([x])],
    ["value", NOT_BYTES, (x) => store.load([{ key, value: x }])],
    ["tree", NOT_TREES, (x) => store.load([], x)],
    ["name", [undefined, 1, "", "é".repeat(129), "\ud800"], (x) => store.openTree(x)],
    ["listener", NOT_FUNCTIONS, (x) => store.onPublished(x)],
    ["listener", NOT_FUNCTIONS, (x) => store.onBatch(x)],
    ["format", [...NOT_COUNTS, undefined, 9999], (x) => store.raiseFormat(x)],
    ["format", [...NOT_COUNTS, 9999], (x) => store.upgrade(x)],
    ["dropsSpares", NOT_BOOLEANS, (dropsSpares) => store.checkpoint({ dropsSpares })],
    ["fromPage", NOT_COUNTS, (x) => store.scrub(x, 1)],
    ["countMax", [...NOT_NUMBERS, 0], (x) => store.scrub(0, x)],
    ["bytesPerSecond", [...NOT_NUMBERS, 0], (x) => store.hotCopy({ bytesPerSecond: x })],
    ["path", NOT_PATHS, (x) => store.copyTo(x)],
    ["value", [...NOT_BYTES, undefined], (x) => store.put(key, x)],
    ["options", [3], (x) => store.put(key, value, x)],
    ["key", NOT_BYTES, (x) => store.delete(x)],
    ["body", NOT_FUNCTIONS, (x) => store.transaction(x)],
    ["attempts", [0, "1"], (attempts) => store.transaction(() => {}, { attempts })],
    ["isolation", ["strict"], (isolation) => store.transaction(() => {}, { isolation })],
  ];

  await expectRefused(rows);

  expect(store.publishedTs).toBe(publishedTs);
  expectEveryMethodTried({ store }, rows, {
    withoutArguments: [
      "nowMs",
      "snapshot",
      "trees",
      "sync",
      "compact",
      "check",
      "temporaryFile",
      "keys",
      "rotateKeys",
      "rewrapKeys",
      "stats",
      "close",
    ],
    internal: ["readAhead"],
  });
});

test("a store's transactions refuse wrong arguments and wrong results of evaluate", async () => {
  await using store = await openStore(await newFolder());
  const { transactions, publishedTs } = store;
  const put = { type: "put", key, value } as const;
  const result = "the result of evaluate";
  const rows: Row[] = [
    ["options", NOT_OPTIONS.slice(1), (x) => transactions.begin(x)],
    ["isolation", ["serialisable", { isolation: "SERIALIZABLE" }], (x) => transactions.begin(x)],
    ["mode", ["locking"], (mode) => transactions.begin({ mode })],
    ["readOnly", NOT_BOOLEANS, (readOnly) => transactions.begin({ readOnly })],
    ["timeoutMs", NOT_NUMBERS, (timeoutMs) => transactions.begin({ timeoutMs })],
    ["lockTimeoutMs", NOT_NUMBERS, (lockTimeoutMs) => transactions.begin({ lockTimeoutMs })],
    [OPTION_NAME, ["readonly", "timeout", "isolationLevel"], (x) => transactions.begin({ [x]: 1 })],
    ["keys", [undefined, key, { key }], (x) => transactions.write(x, () => [])],
    ["key", NOT_BYTES, (x) => transactions.write([{ key: x }], () => [])],
    ["tree", NOT_TREES, (tree) => transactions.write([{ key, tree }], () => [])],
    ["evaluate", [undefined, [put]], (x) => transactions.write([{ key }], x)],
    [result, [undefined, null, put, "ab"], (x) => transactions.write([{ key }], () => x)],
    [result, [undefined, put], (x) => transactions.write([{ key }], async () => x)],
    [
      "catalog",
      [{ mutations: [put] }, { basis: {}, mutations: [put] }],
      (x) => transactions.write([{ key }], () => x),
    ],
    ["type", ["set"], (type) => transactions.write([{ key }], () => [{ type, key, value }])],
    ["key", NOT_BYTES, (x) => transactions.isLocked(x)],
    ["reason", ["shutdown", null], (x) => transactions.close(x)],
  ];

  await expectRefused(rows);

  expect(store.publishedTs).toBe(publishedTs);
  expect(transactions.stats()).toMatchObject({ open: 0, locks: 0 });
  expectEveryMethodTried({ transactions }, rows, {
    withoutArguments: ["lockWaits", "stats"],
    internal: [
      "reserve",
      "draft",
      "readNewest",
      "firstNewest",
      "writeBlind",
      "beginCall",
      "withLockKeys",
      "endCall",
      "prioritize",
      "watch",
      "writeUnlocked",
      "writeWhileIdle",
      "observeWrites",
      "observeSpaces",
      "preparedIn",
      "lastPreparedIn",
      "failWaitsIn",
    ],
  });
});

test("a transaction refuses wrong arguments, and stays open", async () => {
  await using store = await openStore(await newFolder());
  const { publishedTs } = store;
  const tx = store.transactions.begin();
  const rows: Row[] = [
    ["key", NOT_BYTES, (x) => tx.get(x)],
    ["key", NOT_BYTES, (x) => tx.getEntry(x)],
    ["key", NOT_BYTES, (x) => tx.read(x)],
    ["key", NOT_BYTES, (x) => tx.getForUpdate(x)],
    ["key", NOT_BYTES, (x) => tx.lock(x)],
    ["key", NOT_BYTES, (x) => tx.delete(x)],
    ["key", NOT_BYTES, (x) => tx.put(x, value)],
    ["value", [...NOT_BYTES, undefined], (x) => tx.put(key, x)],
    ["value", NOT_BYTES, (x) => tx.write(key, x)],
    ["value", NOT_BYTES, (x) => tx.ensure(key, x)],
    ["tree", NOT_TREES, (x) => tx.get(key, x)],
    ["tree", NOT_TREES, (x) => tx.getForUpdate(key, x)],
    ["tree", NOT_TREES, (x) => tx.put(key, value, x)],
    ["tree", NOT_TREES, (x) => tx.delete(key, x)],
    ["options", NOT_OPTIONS, (x) => tx.scan(x)],
    ["gte", NOT_BYTES, (gte) => tx.scan({ gte })],
    ["limit", NOT_NUMBERS, (limit) => tx.scanBatches({ limit })],
    [OPTION_NAME, ["from", "to", "reversed"], (x) => tx.scan({ [x]: key })],
    ["range", NOT_RANGES, (x) => tx.readFirst(x, 1)],
    ["savepoint", [undefined, "first"], (x) => tx.rollbackTo(x)],
    ["savepoint.mark", NOT_COUNTS, (mark) => tx.rollbackTo({ transaction: tx.id, mark })],
    ["number", [true, null], (x) => tx.commit(x)],
    ["number.session", [{ propose: () => undefined }], (x) => tx.commit(x)],
    ["error", [undefined, "cancelled"], (x) => tx.abort(x)],
  ];

  await expectRefused(rows);

  await tx.commit();
  expect(store.publishedTs).toBe(publishedTs);
  expectEveryMethodTried({ tx }, rows, {
    withoutArguments: [
      "savepoint",
      "rollback",
      "join",
      "checkCatalog",
      "dependencies",
      "beginCommit",
      "unlockedRows",
    ],
    internal: [
      "hasWritten",
      "noteFilter",
      "readByPredicate",
      "claim",
      "dependOn",
      "annotate",
      "endCommit",
      "onVictim",
      "handOver",
      "startFollowing",
      "stopFollowing",
      "throwWhenDurable",
      "mayFollow",
      "follow",
      "followedOn",
      "noteOrdered",
      "putUnlocked",
    ],
  });
});

test("restoreCopy refuses wrong arguments before it creates anything", async () => {
  const environment = createNodeEnvironment();
  const path = await newFolder();
  const source = (async function* () {})();

  await expectRefused([
    ["source", [undefined, "copy.kvs", key], (x) => restoreCopy(environment, x, path)],
    ["path", NOT_PATHS, (x) => restoreCopy(environment, source, x)],
  ]);

  expect(await readdir(path)).toEqual([]);
});

test("a coordinator refuses wrong arguments before a participant prepares", async () => {
  await using store = await openStore(await newFolder());
  const calls: string[] = [];
  const note = async (id: string) => void calls.push(id);
  const part: Participant = {
    name: "a",
    prepare: note,
    commit: note,
    rollback: note,
    forget: note,
  };
  const { clock, random } = createNodeEnvironment();
  const place = { source: store, log: store.commitLog, tree: MAIN_TREE };
  const deps = { clock, random, ...place, name: "c", participant: () => part };
  const coordinator = new TwoPhaseCommit(deps);
  await expectRefused([["log", [undefined], (log) => new TwoPhaseCommit({ ...deps, log })]]);
  const rows: Row[] = [
    ["globalId", [undefined, 7], (x) => coordinator.run(x, [part])],
    ["participants", [undefined, part], (x) => coordinator.run("id", x)],
    [
      "participant.name",
      [undefined, 7],
      (name) => coordinator.run("id", [part, { ...part, name }]),
    ],
    ["participant.commit", NOT_FUNCTIONS, (commit) => coordinator.run("id", [{ ...part, commit }])],
    ["globalId", [undefined, 7], (x) => coordinator.decision(x)],
  ];

  await expectRefused(rows);

  expect(calls).toEqual([]);
  expectEveryMethodTried({ coordinator }, rows, {
    withoutArguments: ["resume", "settled", "stop"],
  });
});

test("a closed store refuses reads, writes and new transactions with TXN_CLOSED", async () => {
  const store = await openStore(await newFolder());

  await store.close();

  for (const call of [
    () => store.get(key),
    () => store.batch([]),
    () => store.load([]),
    () => store.openTree("late"),
    () => store.transactions.begin(),
    () => store.transactions.write([{ key }], () => []),
  ]) {
    await expect(Promise.resolve().then<unknown>(call)).rejects.toMatchObject({
      code: "TXN_CLOSED",
    });
  }
});
