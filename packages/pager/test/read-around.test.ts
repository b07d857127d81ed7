import { expect, test } from "vitest";
import { toPageId, toPageLsn } from "../src/index.ts";
import { ReadAround } from "../src/read-around.ts";
import { makeWorld, openPager, readPageSync, writePage } from "./fixture.ts";

test("a block whose read fails is not tried again, and every page has its own content", async () => {
  const world = makeWorld({ buggify: ["pager.read-around"] });
  const first = await openPager(world, { frames: 8 });
  await first.grow(20);
  for (let id = 3; id < 20; id++) await writePage(first, toPageId(id), id);
  await first.flushBefore(toPageLsn(1));
  await first.close();
  const lengths: number[] = [];
  const pager = await openPager(world);
  world.onCall = ({ operation, bytes = 0 }) => {
    if (operation !== "readAtSync") return undefined;
    lengths.push(bytes);
    return bytes > 4096 ? { type: "error", code: "DISK_IO" } : undefined;
  };

  for (let id = 3; id < 20; id++) expect(readPageSync(pager, toPageId(id))).toBe(id);

  expect(lengths.filter((bytes) => bytes > 4096)).toEqual([2 << 20]);
  expect(lengths.filter((bytes) => bytes === 4096)).toHaveLength(17);
  await pager.close();
});

const BLOCK_BYTES = 2 << 20;

test("among slow and fast reads, all blocks are read into the same memory", async () => {
  const { environment } = makeWorld();
  const file = await environment.disk.open("file", { create: true });
  const memories = new Set<ArrayBufferLike>();
  let nowMs = 0;
  let isSlow = false;
  file.readAtSync = (target) => {
    if (target.length === BLOCK_BYTES) memories.add(target.buffer);
    if (isSlow) nowMs++;
    return target.length;
  };
  file.tryReadAt = (target, position) => file.readAtSync(target, position);
  const clock = { ...environment.clock, monotonicMs: () => nowMs };
  const around = new ReadAround({ ...environment, clock }, file, 4096);

  for (let block = 0; block < 20; block += 2) {
    isSlow = true;
    around.tryRead(toPageId(block * 512), new Uint8Array(4096));
    isSlow = false;
    around.readSync(toPageId(block * 512), new Uint8Array(4096));
    around.readSync(toPageId((block + 1) * 512), new Uint8Array(4096));
    for (let fast = 0; fast < 500; fast++)
      around.tryRead(toPageId(100 * 512), new Uint8Array(4096));
  }

  expect(memories.size).toBe(1);
});

/** A file of a hundred blocks, in a system that keeps so many whole blocks until it is told to drop them. */
async function systemKeeping(keptBlocks: number) {
  const { environment } = makeWorld();
  const file = await environment.disk.open("file", { create: true });
  const system = {
    nowMs: 0,
    kept: [] as number[],
    blockReads: 0,
    stalls: (_read: number): boolean => false,
    pass,
  };
  let reads = 0;
  file.readAtSync = (target, position) => {
    const block = Math.floor(position / BLOCK_BYTES);
    if (!system.kept.includes(block) || system.stalls(++reads)) system.nowMs++;
    if (target.length === BLOCK_BYTES) {
      system.kept = [...system.kept, block].slice(-keptBlocks);
      system.blockReads++;
    }
    return target.length;
  };
  const clock = { ...environment.clock, monotonicMs: () => system.nowMs };
  const around = new ReadAround({ ...environment, clock }, file, 4096);
  const page = new Uint8Array(4096);
  /** Reads 2,000 pages, of each block in turn or of only one, and returns how many blocks were read whole. */
  function pass(only?: number): number {
    system.blockReads = 0;
    for (let read = 0; read < 2000; read++)
      around.readSync(toPageId((only ?? read % 100) * 512 + 3), page);
    return system.blockReads;
  }
  return system;
}

const HOUR_MS = 3_600_000;

test("blocks are read again after the system has dropped them, but not twice in a row", async () => {
  const system = await systemKeeping(100);
  expect([system.pass(), system.pass()]).toEqual([100, 0]);

  system.kept = [];
  expect([system.pass(), system.pass()]).toEqual([100, 0]);

  system.kept = [];
  expect(system.pass()).toBe(0);
  system.nowMs += HOUR_MS;
  expect(system.pass()).toBe(100);
});

test("no more blocks are read if the system does not keep them, also much later", async () => {
  const system = await systemKeeping(20);
  expect(system.pass()).toBeLessThan(40);

  system.nowMs += HOUR_MS;
  expect(system.pass()).toBe(0);
});

test("blocks are not read again because some reads lose the processor", async () => {
  const system = await systemKeeping(100);
  system.pass();

  system.stalls = (read) => read % 10 === 0;
  expect(system.pass()).toBe(0);
});

test("a few samples in a row that lose the processor do not end the reading of blocks", async () => {
  const system = await systemKeeping(100);
  system.stalls = () => system.blockReads >= 20 && system.blockReads < 25;

  expect(system.pass()).toBe(100);
});

test("a load that changes between hot and cold pages of a large file has blocks read twice a day", async () => {
  const system = await systemKeeping(20);
  system.pass();

  const hours = Array.from({ length: 48 }, () => {
    system.nowMs += HOUR_MS;
    return system.pass(system.kept.at(-1)) + system.pass();
  });

  expect(hours.slice(24).filter((blocks) => blocks > 0)).toHaveLength(2);
  expect(Math.max(...hours)).toBeLessThan(40);
});

test("after a day without an eviction, the pause is short again", async () => {
  const system = await systemKeeping(100);
  const evictAfter = (hours: number) => {
    system.pass();
    system.nowMs += hours * HOUR_MS;
    system.kept = [];
    return system.pass();
  };
  for (let round = 0; round < 10; round++) evictAfter(13);

  expect([evictAfter(25), evictAfter(1)]).toEqual([100, 100]);
});
