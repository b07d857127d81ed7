import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { createRandom, shuffle } from "@kvs/env/internal";
import { NO_PAGE } from "@kvs/pager/internal";
import { BTree, type ScanOptions } from "../src/btree.ts";
import { type MapEntry } from "../src/load-rows.ts";
import { PATH, createTree, makeWorld, openTree } from "./stand-alone.ts";
import { utf8 } from "./test-tree.ts";
import { code, entriesOf, expectNoLeak } from "./tree-expectations.ts";

test("a map keeps what was put, over a reopening", async () => {
  const world = makeWorld();
  const tree = await createTree(world);
  for (let at = 0; at < 2000; at++) await tree.put(utf8(`key_${at}`), utf8(`value ${at}`));
  await tree.put(utf8("long"), new Uint8Array(300_000).fill(7));
  expect(await tree.delete(utf8("key_1"))).toBe(true);
  expect(await tree.delete(utf8("key_1"))).toBe(false);
  await tree.put(utf8("key_2"), utf8("other"));
  await tree.flush();

  const again = await openTree(world);

  expect(await again.get(utf8("key_0"))).toEqual(utf8("value 0"));
  expect(await again.get(utf8("key_1"))).toBeUndefined();
  expect(await again.get(utf8("key_2"))).toEqual(utf8("other"));
  expect(await again.get(utf8("long"))).toEqual(new Uint8Array(300_000).fill(7));
  expect(await again.check()).toMatchObject({ findings: [], rows: 2000 });
});

test("a long value that is read while it is replaced or removed is one that was there, whole", async () => {
  const tree = await createTree(makeWorld(), 24);
  const key = utf8("long");
  const seen = new Set<number | undefined>();
  const random = createRandom(1);
  const writer = { isOver: false };
  const read = async (get: () => Promise<Uint8Array | undefined>): Promise<void> => {
    while (!writer.isOver) {
      for (let pause = random.below(200); pause > 0; pause--) await Promise.resolve();
      const value = await get();
      seen.add(value?.[0]);
      if (value === undefined) continue;
      expect(value).toHaveLength(100_000);
      expect(value.every((byte) => byte === value[0])).toBe(true);
    }
  };
  const get = (): Promise<Uint8Array | undefined> => tree.get(key);
  const scan = async (): Promise<Uint8Array | undefined> => (await entriesOf(tree))[0]?.value;
  const readers = [read(get), read(get), read(scan), read(scan)];
  for (let round = 1; round <= 30; round++) {
    if (round % 5 === 0) await tree.delete(key);
    else await tree.put(key, new Uint8Array(100_000).fill(round));
  }
  writer.isOver = true;
  await Promise.all(readers);
  expect(seen.size).toBeGreaterThan(5);
});

test("an attempt that missed gives back what it had picked", async () => {
  const { environment } = makeWorld();
  await BTree.createFile(environment, PATH);
  const pager = await BTree.openPager(environment, PATH, 4 * 4096);
  const tree = await BTree.create(pager);
  for (let at = 0; at < 400; at++) await tree.put(utf8(`${at}`), new Uint8Array(at * 7));

  const { pages, runs } = await tree.check();

  const owned = pages.length + runs.reduce((sum, run) => sum + run.count, 0);
  expect(pager.space.freePages).toBe(pager.pageCount - owned - 3); // two headers and a bitmap
  expect(pager.stats().evictions).toBeGreaterThan(100);
});

test("a scan respects its bounds, direction and limit", async () => {
  const tree = await createTree(makeWorld());
  for (let at = 0; at < 500; at++) await tree.put(utf8(String(at).padStart(3, "0")), utf8(`${at}`));
  const keys = async (options: ScanOptions): Promise<string[]> =>
    (await entriesOf(tree, options)).map(({ key }) => Buffer.from(key).toString());

  expect(await keys({ gte: utf8("100"), lt: utf8("103") })).toEqual(["100", "101", "102"]);
  expect(await keys({ gte: utf8("100"), lt: utf8("103"), reverse: true })).toEqual([
    "102",
    "101",
    "100",
  ]);
  expect(await keys({ gte: utf8("497x"), limit: 1 })).toEqual(["498"]);
  expect(await keys({ reverse: true, limit: 2 })).toEqual(["499", "498"]);
  expect(await keys({ gte: utf8("3"), lt: utf8("3") })).toEqual([]);
  expect(await keys({ gte: utf8("4"), lt: utf8("3") })).toEqual([]);
  expect(await keys({ limit: 0 })).toEqual([]);
});

test("changes of many callers at once happen in their order", async () => {
  const tree = await createTree(makeWorld(), 5);
  const puts: Promise<void>[] = [];
  for (let at = 0; at < 300; at++) puts.push(tree.put(utf8(`key ${at % 7}`), utf8(`${at}`)));
  await Promise.all(puts);

  const values = (await entriesOf(tree)).map(({ value }) => Number(Buffer.from(value)));

  expect(values.toSorted((a, b) => a - b)).toEqual([293, 294, 295, 296, 297, 298, 299]);
});

test("keys and values are copied before a change waits", async () => {
  const tree = await createTree(makeWorld());
  const key = utf8("key");
  const value = utf8("value");
  const done = tree.put(key, value);
  key.fill(0);
  value.fill(0);
  await done;

  expect(await tree.get(utf8("key"))).toEqual(utf8("value"));
});

test("what is too long is refused before anything happens", async () => {
  const tree = await createTree(makeWorld());
  const long = new Uint8Array(1101);

  await expect(tree.put(long, utf8(""))).rejects.toEqual(code("BTREE_KEY_TOO_LARGE"));
  await expect(tree.get(long)).rejects.toEqual(code("BTREE_KEY_TOO_LARGE"));
  await expect(tree.put(utf8("a"), new Uint8Array((64 << 20) + 1))).rejects.toEqual(
    code("BTREE_VALUE_TOO_LARGE"),
  );
  await tree.put(long.subarray(1), utf8("fits"));
  expect(await tree.get(long.subarray(1))).toEqual(utf8("fits"));
});

test("a file that a process left in the middle of changes is refused", async () => {
  const world = makeWorld();
  const tree = await createTree(world);
  await tree.put(utf8("a"), utf8("1"));

  await expect(openTree(world)).rejects.toEqual(code("BTREE_NOT_CLEAN"));
});

test.each([0, 1])("it is refused also if copy %i of its header is damaged", async (copy) => {
  const world = makeWorld();
  const tree = await createTree(world);
  await tree.flush();
  await tree.put(utf8("a"), utf8("1"));
  const bytes = world.storage.readFile(PATH);
  bytes[4096 * copy + 100]! ^= 1;
  world.storage.writeFile(PATH, bytes);

  await expect(openTree(world)).rejects.toEqual(code("BTREE_NOT_CLEAN"));
});

test("a file without a tree is told from one with a tree", async () => {
  const world = makeWorld();
  await BTree.createFile(world.environment, PATH);
  const pager = await BTree.openPager(world.environment, PATH);

  expect(pager.header.catalogRoot).toBe(NO_PAGE);
  await expect(BTree.open(pager)).rejects.toEqual(code("BTREE_NO_TREE"));
});

test("a full disk leaves the map as it was, and gives back the pages of the value", async () => {
  const world = makeWorld();
  const tree = await createTree(world, 64);
  await tree.put(utf8("a"), utf8("1"));
  world.onCall = ({ operation }) =>
    operation === "allocate" ? { type: "error", code: "DISK_FULL" } : undefined;

  await expect(tree.put(utf8("b"), new Uint8Array(2_000_000))).rejects.toEqual(code("DISK_FULL"));

  expect(await entriesOf(tree)).toHaveLength(1);
  world.onCall = undefined;
  await tree.put(utf8("b"), new Uint8Array(2_000_000));
  await tree.delete(utf8("b"));
  await tree.flush();
  await expectNoLeak(world);
});

test("a damaged page is an error for what lies in it, and a finding", async () => {
  const world = makeWorld();
  const tree = await createTree(world, 64);
  for (let at = 0; at < 3000; at++) await tree.put(utf8(String(at).padStart(5, "0")), utf8("x"));
  await tree.flush();
  const { pages } = await tree.check();
  world.storage.flipBit(PATH, (pages[3]! * 4096 + 500) * 8);
  const again = await openTree(world, 4);

  const { findings } = await again.check();

  expect(findings.map(({ type, page }) => [type, page])).toContainEqual(["unreadable", pages[3]]);
  await expect(entriesOf(again)).rejects.toEqual(code("PAGER_CORRUPT_PAGE"));
  expect(await again.get(utf8("02999"))).toEqual(utf8("x"));
});

const numbered = (at: number): MapEntry => ({
  key: utf8(String(at).padStart(6, "0")),
  value: at % 100 === 7 ? new Uint8Array(20_000 + at).fill(at) : utf8(`value ${at}`),
});

test("a map is loaded in order, from an iterable or an async one, and goes on as any other", async () => {
  const entries = Array.from({ length: 3000 }, (_, at) => numbered(at));
  async function* slowly(): AsyncGenerator<MapEntry> {
    for (const entry of entries) yield entry;
  }
  for (const source of [entries, slowly()]) {
    const world = makeWorld();
    const tree = await createTree(world, 16);
    expect(await tree.load(source)).toBe(3000);
    await tree.put(utf8("001000x"), utf8("between"));
    expect(await tree.delete(utf8("002000"))).toBe(true);
    await tree.flush();

    const again = await openTree(world, 16);

    expect(await again.check()).toMatchObject({ findings: [], rows: 3000 });
    expect(await again.get(utf8("000107"))).toEqual(numbered(107).value);
    const found = await entriesOf(again, { gte: utf8("000999"), lt: utf8("001002") });
    expect(found.map(({ value }) => new TextDecoder().decode(value))).toEqual([
      "value 999",
      "value 1000",
      "between",
      "value 1001",
    ]);
  }
});

test("a load that fails leaves the map empty, and no page in use", async () => {
  const world = makeWorld();
  const tree = await createTree(world, 16);
  const bad: [string, MapEntry[], string][] = [
    ["out of order", [numbered(2500), numbered(2500)], "BTREE_NOT_SORTED"],
    [
      "a key too long",
      [{ key: new Uint8Array(1101).fill(255), value: utf8("") }],
      "BTREE_KEY_TOO_LARGE",
    ],
    [
      "a value too long",
      [{ key: utf8("z"), value: new Uint8Array((64 << 20) + 1) }],
      "BTREE_VALUE_TOO_LARGE",
    ],
  ];
  for (const [, last, expected] of bad) {
    const entries = [...Array.from({ length: 2000 }, (_, at) => numbered(at)), ...last];
    await expect(tree.load(entries)).rejects.toMatchObject({ code: expected, outcome: "none" });
    expect(await entriesOf(tree)).toEqual([]);
    await tree.flush();
    await expectNoLeak(world);
  }
  await tree.load([numbered(1)]);
  await expect(tree.load([numbered(2)])).rejects.toMatchObject({ code: "BTREE_NOT_EMPTY" });
  expect(await entriesOf(tree)).toHaveLength(1);
});

test("a map that was emptied is loaded without a leak", async () => {
  for (const seed of seeds(3)) {
    const world = makeWorld(seed);
    const tree = await createTree(world);
    const random = createRandom(seed);
    const keys = new Map<string, Uint8Array>();
    while (keys.size < 600) {
      const key = random.fill(new Uint8Array(1 + random.below(Math.min(80 * seed, 1100))));
      keys.set(Buffer.from(key).toString("hex"), key);
      await tree.put(key, new Uint8Array(random.below(300)));
    }
    for (const key of shuffle(random, [...keys.values()])) await tree.delete(key);
    expect(await tree.load([{ key: utf8("a"), value: utf8("b") }])).toBe(1);
    expect((await tree.check()).findings).toEqual([]);
    await tree.flush();
    await expectNoLeak(world);
  }
});
