import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { createRandom, shuffle } from "@kvs/env/internal";
import { type OpenStore, type Pair } from "../stores/embedded-store.ts";
import { openKvs } from "../stores/kvs-store.ts";
import { LOAD_BATCH, load } from "../stores/loaded-store.ts";
import { keyOf, pairsFrom, randomValues } from "../stores/sample-pairs.ts";
import { type Contender, type Measure } from "../suite.ts";
import { PEERS } from "./store-measure.ts";

const KEYS = 1_000_000;
const VALUE_BYTES = 100;
/** What `st_blocks` counts in: stat(2). */
const STAT_BLOCK_BYTES = 512;

/** Disk that a store takes after its keys came in random order, and a compaction, if it has one. */
export function space(peers: readonly string[]): Measure {
  return {
    id: "embedded.space",
    unit: "MB",
    better: "less",
    samples: 1,
    ...contender(openKvs),
    peers: peers.map((name) => ({ name, ...contender(PEERS[name]!) })),
  };
}

function contender(open: OpenStore): Contender {
  return {
    run: async (context) => {
      if (context.isWarmUp) return { value: 0 };
      const folder = mkdtempSync(join(context.folder, "space-"));
      const store = await open(folder);
      await load(store, shuffledBatches(context.operations(KEYS)));
      await store.compact?.();
      const bytes = diskBytesOf(folder);
      await store.close();
      rmSync(folder, { recursive: true, force: true });
      return { value: bytes / 1e6 };
    },
  };
}

/** Lengths of values on both sides of those at which their layout changes. 3,000 bytes is the worst case. */
export const SIZED_LENGTHS: readonly number[] = [200, 1000, 1400, 2100, 3000, 4100, 5500, 65_536];
const SIZED_DATA_BYTES: number = 64 << 20;
const SIZED_BATCH_BYTES: number = 128 << 10;

/**
 * For each length of values, the page file divided by the keys and values in it: the worse of after ascending inserts and
 * after a compaction. The spread has both.
 */
export function sizeRatios(): Measure[] {
  return SIZED_LENGTHS.map((valueBytes) => ({
    id: `embedded.size-${valueBytes}`,
    unit: "B/B",
    better: "less",
    samples: 1,
    run: async (context) => {
      if (context.isWarmUp) return { value: 0 };
      const count = context.operations(Math.ceil(SIZED_DATA_BYTES / valueBytes));
      const dataBytes = count * (keyOf(0).length + valueBytes);
      const folder = mkdtempSync(join(context.folder, "size-"));
      const ratio = (): number => statSync(join(folder, "kvs", "pages.kvs")).size / dataBytes;
      const store = await openKvs(folder);
      const values = randomValues(valueBytes);
      const batchRows = Math.ceil(SIZED_BATCH_BYTES / valueBytes);
      for (let from = 0; from < count; from += batchRows) {
        await store.putAll(pairsFrom(from, Math.min(batchRows, count - from), values));
      }
      const inserted = ratio();
      await store.compact!();
      const compacted = ratio();
      await store.close();
      rmSync(folder, { recursive: true, force: true });
      const worse = Math.max(inserted, compacted);
      return { value: worse, spread: [Math.min(inserted, compacted), worse] };
    },
  }));
}

function* shuffledBatches(count: number): Generator<Pair[]> {
  const values = randomValues(VALUE_BYTES);
  const numbers = shuffle(
    createRandom(1),
    Array.from({ length: count }, (_, number) => number),
  );
  for (let from = 0; from < count; from += LOAD_BATCH) {
    yield numbers
      .slice(from, from + LOAD_BATCH)
      .map((number) => ({ key: keyOf(number), value: values[number % values.length]! }));
  }
}

/** What the files below a folder take on the disk, holes left out. */
export function diskBytesOf(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    bytes += statSync(join(entry.parentPath, entry.name)).blocks * STAT_BLOCK_BYTES;
  }
  return bytes;
}
