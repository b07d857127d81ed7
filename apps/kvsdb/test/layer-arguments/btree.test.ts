import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { openBTree } from "../../src/btree.ts";
import {
  NOT_BOOLEANS,
  NOT_BYTES,
  NOT_OPTIONS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  key,
  newFolder,
  value,
} from "./driver.ts";

test("openBTree refuses wrong options", async () => {
  const path = await newFolder();

  await expectRefused([
    ["path", NOT_PATHS, (x) => openBTree(x)],
    ["options", NOT_OPTIONS, (x) => openBTree(path, x)],
    ["memoryBytes", ["1MB", Number.NaN], (memoryBytes) => openBTree(path, { memoryBytes })],
  ]);
});

test("the tree refuses wrong arguments", async () => {
  await using tree = await openBTree(await newFolder());
  const rows: Row[] = [
    ["key", NOT_BYTES, (x) => tree.get(x)],
    ["key", NOT_BYTES, (x) => tree.delete(x)],
    ["key", NOT_BYTES, (x) => tree.put(x, value)],
    ["value", [...NOT_BYTES, undefined], (x) => tree.put(key, x)],
    ["entries", [undefined, "ab", { key, value }], (x) => tree.load(x)],
    ["each entry", [null, 1], (x) => tree.load([x])],
    ["key", NOT_BYTES, (x) => tree.load([{ key: x, value }])],
    ["value", NOT_BYTES, (x) => tree.load([{ key, value: x }])],
    ["options", [...NOT_OPTIONS, key], (x) => tree.scan(x).next()],
    ["gte", NOT_BYTES, (gte) => tree.scan({ gte }).next()],
    ["lt", NOT_BYTES, (lt) => tree.scan({ lt }).next()],
    ["reverse", NOT_BOOLEANS, (reverse) => tree.scan({ reverse }).next()],
    ["limit", ["1", -1, Number.NaN, null], (limit) => tree.scan({ limit }).next()],
    [
      "the name of an option",
      ["gt", "lte", "start", "prefix"],
      (x) => tree.scan({ [x]: key }).next(),
    ],
  ];

  await expectRefused(rows);

  expect(await tree.scan().next()).toMatchObject({ done: true });
  expectEveryMethodTried({ tree }, rows, { withoutArguments: ["check", "flush", "close"] });
});

test("a change that is called during close is refused, and the tree opens again", async () => {
  const path = await newFolder();
  const tree = await openBTree(path);
  await tree.put(key, value);

  const [, late] = await Promise.allSettled([tree.close(), tree.put(value, key)]);

  await using reopened = await openBTree(path);
  expect(await reopened.get(key)).toEqual(value);
  expect(late).toMatchObject({ reason: { code: "PAGER_CLOSED" } });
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
