import { expect, test } from "vitest";
import { splitMemory } from "../src/request-memory.ts";

const MIB = 1 << 20;

/** Sizes in MiB. Returns those of the page cache, the caches of indexes and the requests. */
function split(sizes: {
  readonly group?: number;
  readonly machine?: number;
  readonly heap?: number;
  readonly total?: number;
  readonly percent?: number;
  readonly cache?: number;
  readonly requests?: number;
}): number[] {
  const {
    group,
    machine = 16_384,
    heap = 4096,
    total = 0,
    percent = 40,
    cache = 0,
    requests = 0,
  } = sizes;
  const { cacheBytes, indexCachesBytes, requestBytes } = splitMemory(
    {
      totalMemory: total * MIB,
      cachePercent: percent,
      memory: cache * MIB,
      requestMemory: requests * MIB,
    },
    {
      groupBytes: group && group * MIB,
      machineBytes: machine * MIB,
      heapBytes: heap * MIB,
      cores: 2,
    },
  );
  return [cacheBytes / MIB, indexCachesBytes / MIB, requestBytes / MIB];
}

test.each([
  [{ group: 128 }, 16, 5, 16],
  [{ group: 256 }, 16, 5, 52],
  [{ group: 512, heap: 256 }, 48, 24, 192],
  [{ group: 4096 }, 1346, 160, 2356],
  [{ machine: 512 }, 57, 28, 129],
  [{ machine: 1024 }, 91, 45, 206],
  [{ machine: 16_384 }, 3048, 160, 3072],
  [{ machine: 262_144 }, 16_384, 160, 3072],
])("without settings the memory fits %j", (sizes, ...parts) => {
  expect(split(sizes)).toEqual(parts);
});

test.each([
  [{ total: 1170, percent: 90 }, 740, 160, 100],
  [{ total: 4096, group: 512 }, 48, 24, 206],
  [{ group: 512, cache: 256 }, 256, 24, 86],
  [{ group: 512, requests: 300 }, 16, 5, 300],
  [{ group: 512, cache: 1024, requests: 1024 }, 1024, 5, 1024],
])("settings split it, and what they leave open gets the rest: %j", (sizes, ...parts) => {
  expect(split(sizes)).toEqual(parts);
});

test.each([
  { networkThread: "auto", cores: 4, group: 1024, runs: true, cache: 245 },
  { networkThread: "auto", cores: 3, group: 1024, runs: false, cache: 277 },
  { networkThread: "auto", cores: 64, group: 512, runs: false, cache: 72 },
  { networkThread: "on", cores: 1, group: 512, runs: true, cache: 40 },
  { networkThread: "off", cores: 64, group: 1024, runs: false, cache: 277 },
] as const)("a network thread needs cores, and memory that the cache then lacks: %j", (given) => {
  const { networkThread, cores, group, runs, cache } = given;
  const limits = { groupBytes: group * MIB, machineBytes: 2 ** 36, heapBytes: 2 ** 32, cores };

  const settings = { memory: 0, requestMemory: 0, networkThread };
  const found = splitMemory(settings, limits);

  expect(found.hasNetworkThread).toBe(runs);
  expect(found.cacheBytes + found.indexCachesBytes).toBe(cache * MIB);
  const compressing = splitMemory({ ...settings, networkCompression: "fast" }, limits);
  expect(compressing.ownBytes - found.ownBytes).toBe(runs ? 60 * MIB : 0);
});
