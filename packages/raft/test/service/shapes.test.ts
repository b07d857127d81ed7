import { ByteReader, concatBytes } from "@kvs/codec/internal";
import { type TurnBudget } from "@kvs/env";
import { expect, test } from "vitest";

import { encodeSnapshot, SnapshotReader } from "../../src/service/snapshot-stream.ts";
import { copyOf, encodeValue, readValue } from "../../src/service/values.ts";

const NO_PAUSE = { wait: () => undefined } as unknown as TurnBudget;

async function snapshotOf(state: unknown): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of encodeSnapshot(encodeValue("table", 0), state, () => undefined))
    chunks.push(chunk.slice());
  return concatBytes(chunks);
}

async function read(snapshot: Uint8Array): Promise<unknown> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield snapshot;
  }
  return (await new SnapshotReader(chunks(), NO_PAUSE).open()).state;
}

async function restored<T>(state: T): Promise<T> {
  return (await read(await snapshotOf(state))) as T;
}

function dictionary(size: number): Record<string, number> {
  const entries = Array.from({ length: size }, (_, at) => [`word${at}`, at]);
  return Object.setPrototypeOf(Object.fromEntries(entries), null) as Record<string, number>;
}

function sparse(length: number): unknown[] {
  return Object.assign([], { 1: undefined, 2: 2, length });
}

test.for([3, 100])("a dictionary and a sparse array of size %i keep their shape", async (size) => {
  const value = { deep: [[dictionary(size)]], words: dictionary(size), list: sparse(size) };

  for (const copy of [await restored(value), copyOf("command", value) as typeof value]) {
    expect(copy).toStrictEqual(value);
    expect(["constructor" in copy.words, "constructor" in copy.deep[0]![0]!]).toEqual([
      false,
      false,
    ]);
    expect(Object.keys(copy.list)).toEqual(["1", "2"]);
  }
});

test("an object with an empty prototype comes back as a dictionary", () => {
  const copy = copyOf("command", Object.create(dictionary(0)));

  expect(Object.getPrototypeOf(copy)).toBeNull();
});

test("a snapshot keeps shared references, also across its frames", async () => {
  const accounts = Array.from({ length: 100 }, (_, id) => ({ id, opened: new Date(id) }));
  const byId = new Map(accounts.map((account) => [account.id, account]));

  const copy = await restored({ accounts, byId, again: byId, rich: new Set([accounts[7]!]) });

  expect(copy.accounts).toEqual(accounts);
  expect(copy.accounts.filter((account) => copy.byId.get(account.id) !== account)).toEqual([]);
  expect(copy.again).toBe(copy.byId);
  expect(copy.rich.has(copy.accounts[7]!)).toBe(true);
});

test("an item of a snapshot keeps the references within it", async () => {
  const shared = { count: 0 };
  const items = [
    [shared, shared],
    [{}, shared, shared],
  ];

  const copies: unknown[][] = [];
  for await (const item of (await restored<unknown>(items.values())) as AsyncIterable<unknown[]>)
    copies.push(item);

  expect(copies).toEqual(items);
  for (const copy of copies) expect(copy.at(-1)).toBe(copy.at(-2));
});

test("a snapshot keeps views of one buffer together, in either order", async () => {
  const [bytes, buffer] = [Uint8Array.of(1, 2, 3), Buffer.from("abc")];
  const state = { tail: bytes.subarray(1), bytes, buffer, head: buffer.subarray(0, 1) };

  const copy = await restored(state);
  expect(copy).toStrictEqual(state);
  copy.bytes[1] = 9;
  copy.head.write("x");

  expect([copy.tail[0], copy.buffer.toString()]).toEqual([9, "xbc"]);
});

test("a snapshot keeps objects frozen, sealed or not extensible", async () => {
  const locks = [Object.freeze, Object.seal, Object.preventExtensions, (value: object) => value];
  const state = locks.flatMap((lock) => [lock({ a: 1 }), lock([1]), lock(dictionary(100))]);
  const checks = [Object.isFrozen, Object.isSealed, Object.isExtensible];

  const copy = await restored(state);

  for (const check of checks) expect(copy.map(check)).toEqual(state.map(check));
});

test("a command is an unlocked tree, which apply may change", () => {
  const shared = Object.freeze({ a: 1 });

  const [first, second] = copyOf("command", [shared, shared]) as object[];

  expect(first).not.toBe(second);
  expect(Object.isFrozen(first)).toBe(false);
});

const circular = new Map<string, unknown>();
circular.set("self", circular);

test.for<[string, unknown]>([
  ["a getter", Object.defineProperty({}, "a", { get: () => 1, enumerable: true })],
  ["a hidden property", Object.defineProperty({ a: 1 }, "a", { enumerable: false })],
  ["a read-only property", Object.defineProperty({ a: 1 }, "a", { writable: false })],
  ["a symbol key", { [Symbol("a")]: 1 }],
  ["inherited properties", Object.create(dictionary(1))],
  ["an array with a property", Object.assign([1], { total: 1 })],
  ["a sparse array with a property", Object.assign(sparse(3), { total: 1 })],
  ["a Map with a property", Object.assign(new Map(), { total: 1 })],
  ["a Set with a property", Object.assign(new Set(), { total: 1 })],
  ["a Date with a property", Object.assign(new Date(0), { zone: "UTC" })],
  ["a subclass of Array", new (class List extends Array {})()],
  ["a subclass of Date", new (class Day extends Date {})(0)],
  ["a subclass of Uint8Array", new (class Hash extends Uint8Array {})(1)],
  ["a cycle", circular],
])("%s is refused in a command and in a snapshot", async ([, value]) => {
  expect(() => encodeValue("command", value)).toThrow("command must be made of");
  for (const state of [value, [[[value]]]])
    await expect(snapshotOf(state)).rejects.toThrow("the snapshot must be made of");
});

test("a reader that ignores the notes gets the plain value", () => {
  const shared = dictionary(1);

  const plain = readValue(new ByteReader(encodeValue("state", [shared, shared], "state")));

  expect(plain).toStrictEqual([{ word0: 0 }, { word0: 0 }]);
});

test("a snapshot of release 0.2.0 is read", async () => {
  const state = await read(
    Buffer.from(
      "020000000401040000000902040007000000070576616c75650c0000000c0207066f626a65637404020a0000000c010706636f756e7473090000000c0207036d61700401050000000c01070161100000000c010f0107016e050000000000000080080000000c0107046c6973740b0000000c02070561727261790402040000000c010401050000000c01090102",
      "hex",
    ),
  );

  expect(state).toStrictEqual({ counts: new Map([["a", { n: -0 }]]), list: [1, Uint8Array.of(2)] });
});
