import { expect, test } from "vitest";
import { toPageId, toPageLsn } from "../src/index.ts";
import { ReadAround } from "../src/read-around.ts";
import { makeWorld, openPager, readPageSync, writePage } from "./fixture.ts";

test("a block is read once, whatever becomes of it, and every page has its own content", async () => {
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

/** Reads a page of each of a hundred blocks, where the system keeps so many of them. Returns how many were read whole. */
async function blocksRead(keptBlocks: number): Promise<number> {
  const world = makeWorld();
  const file = await world.environment.disk.open("file", { create: true });
  const blocks: number[] = [];
  let nowMs = 0;
  world.onCall = ({ position = 0, bytes }) => {
    const block = Math.floor(position / BLOCK_BYTES);
    if (!blocks.slice(-keptBlocks).includes(block)) nowMs++;
    if (bytes === BLOCK_BYTES) blocks.push(block);
    return undefined;
  };
  const clock = { ...world.environment.clock, monotonicMs: () => nowMs };
  const around = new ReadAround({ ...world.environment, clock }, file, 4096);
  const page = new Uint8Array(4096);
  for (let block = 0; block <= 100; block++) around.readSync(toPageId(block * 512 + 3), page);
  return blocks.length;
}

test("blocks are read for as long as the system keeps them", async () => {
  expect(await blocksRead(100)).toBe(100);
  expect(await blocksRead(20)).toBeLessThan(40);
});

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
