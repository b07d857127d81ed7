import { expect, test } from "vitest";
import { openStore } from "../../src/txn.ts";
import { NOT_BYTES, NOT_PATHS, expectRefused, key, newFolder, value } from "./driver.ts";

test("openStore refuses wrong options", async () => {
  const path = await newFolder();

  await expectRefused([
    ["path", NOT_PATHS, (x) => openStore(x)],
    ["memoryBytes", ["1MB", 100], (x) => openStore(path, { memoryBytes: x })],
  ]);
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
