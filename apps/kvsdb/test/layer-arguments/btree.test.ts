import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { openBTree } from "../../src/btree.ts";
import { NOT_BYTES, NOT_PATHS, expectRefused, key, newFolder, value } from "./driver.ts";

test("openBTree refuses wrong options", async () => {
  await expectRefused([["path", NOT_PATHS, (x) => openBTree(x)]]);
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
