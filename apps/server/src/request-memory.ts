import { availableParallelism, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { INDEX_CACHES_BYTES, MemoryBudget, type Trace } from "@kvs/env/internal";
import { groupMemoryBytes } from "@kvs/node/control-group/internal";
import { watchedBudget } from "./garbage-watch.ts";
import { SETTINGS, type ServerConfig } from "./settings/settings.ts";

/** What the process takes besides the page cache and requests: code, buffers, and garbage that waits to be collected. */
const OWN_BYTES: number = 170 << 20;
/**
 * What the caches leave free where the system would end the process. Under the heaviest loads the process takes so much more: the
 * allocator's free blocks between small ones, the buffers of the log, and a heap with thousands of connections. Meanwhile the system
 * caches files there.
 */
const RESERVE_BYTES: number = 64 << 20;
/** What the network thread adds to that. */
const THREAD_BYTES: number = 80 << 20;
/** What the compression thread adds beside it. */
const COMPRESSION_THREAD_BYTES: number = 60 << 20;
/** With less memory the page cache needs it more; with fewer cores the thread takes one from the disk, V8 or a client. */
const THREAD_TOTAL_BYTES_MIN: number = 1 << 30;
const THREAD_CORES_MIN = 4;
/** Without a limit of its own the process leaves half of the machine to others, */
const MACHINE_SHARE = 1 / 2;
/** and a machine below 1 GB only what its system needs. */
const SYSTEM_BYTES: number = 128 << 20;
const SMALL_PROCESS_BYTES: number = 512 << 20;
/** Of the pager. */
const CACHE_BYTES_MAX: number = 2 ** 34;
/** Of the memory for caches. The page cache has the rest. */
const INDEX_CACHES_SHARE = 1 / 3;
const MIB: number = 1 << 20;
/** Decoded documents lie on V8's heap; the rest of it is for everything else. */
const HEAP_SHARE = 3 / 4;
/** Open transactions have as much again as this leaves. */
const REQUESTS_SHARE = 3 / 4;
/** With less a server could hardly answer anything. */
const BYTES_MIN: number = 16 << 20;

/** What the process may have: of a control group, of the machine, and of V8. */
export interface ProcessLimits {
  /** Of the control group; `undefined`: there is none. */
  readonly groupBytes: number | undefined;
  readonly machineBytes: number;
  readonly heapBytes: number;
  readonly cores: number;
}

type MemorySettings = Pick<
  ServerConfig,
  "totalMemory" | "cachePercent" | "memory" | "requestMemory" | "networkThread"
> &
  Partial<Pick<ServerConfig, "networkCompression">>;

export interface MemorySplit {
  readonly totalBytes: number;
  /** Of the page cache. */
  readonly cacheBytes: number;
  readonly indexCachesBytes: number;
  readonly requestBytes: number;
  /** What the process takes for itself. */
  readonly ownBytes: number;
  readonly hasNetworkThread: boolean;
}

/** Splits what the process may have between caches and requests, as far as the settings leave that open. */
export function splitMemory(
  settings: MemorySettings,
  limits: ProcessLimits = readLimits(),
): MemorySplit {
  const {
    totalMemory = 0,
    cachePercent = SETTINGS.cachePercent.fallback!,
    memory,
    requestMemory,
  } = settings;
  const { groupBytes, machineBytes, heapBytes } = limits;
  const smallBytes = Math.min(machineBytes - SYSTEM_BYTES, SMALL_PROCESS_BYTES);
  const fittingBytes = groupBytes ?? Math.max(machineBytes * MACHINE_SHARE, smallBytes);
  const totalBytes = Math.floor(Math.min(totalMemory || fittingBytes, groupBytes ?? Infinity));
  const hasNetworkThread = wantsThread(settings, totalBytes, limits.cores);
  const isCompressing = (settings.networkCompression ?? "none") !== "none";
  const threadsBytes = THREAD_BYTES + (isCompressing ? COMPRESSION_THREAD_BYTES : 0);
  const ownBytes = OWN_BYTES + (hasNetworkThread ? threadsBytes : 0);
  const restBytes = totalBytes - ownBytes;
  const shareBytes = Math.min((restBytes * cachePercent) / 100, restBytes - requestMemory);
  const { cacheBytes, indexCachesBytes, takenBytes } = splitCaches(
    shareBytes,
    memory,
    groupBytes === undefined ? 0 : RESERVE_BYTES,
  );
  const leftBytes = Math.floor(Math.min(restBytes - takenBytes, heapBytes * HEAP_SHARE));
  const requestBytes = requestMemory || Math.max(BYTES_MIN, leftBytes);
  return { totalBytes, cacheBytes, indexCachesBytes, requestBytes, ownBytes, hasNetworkThread };
}

/**
 * @param pageCacheBytes As a setting gives it, or 0. Such a page cache is not cut, so the caches of indexes come on top of it.
 * @param reserveBytes Of their share, but left free.
 * @returns The sizes, and how much less memory is left for requests.
 */
function splitCaches(
  shareBytes: number,
  pageCacheBytes: number,
  reserveBytes: number,
): Pick<MemorySplit, "cacheBytes" | "indexCachesBytes"> & { readonly takenBytes: number } {
  const allBytes = Math.max(BYTES_MIN, wholeMibs(shareBytes));
  const usedBytes = Math.max(BYTES_MIN, allBytes - reserveBytes);
  const indexCachesBytes = Math.min(INDEX_CACHES_BYTES, wholeMibs(usedBytes * INDEX_CACHES_SHARE));
  const cacheBytes =
    pageCacheBytes || Math.min(Math.max(BYTES_MIN, usedBytes - indexCachesBytes), CACHE_BYTES_MAX);
  const takenBytes =
    pageCacheBytes || Math.min(allBytes, cacheBytes + indexCachesBytes + reserveBytes);
  return { cacheBytes, indexCachesBytes, takenBytes };
}

function wholeMibs(bytes: number): number {
  return Math.floor(bytes / MIB) * MIB;
}

function wantsThread(
  { networkThread }: MemorySettings,
  totalBytes: number,
  cores: number,
): boolean {
  if (networkThread !== "auto") return networkThread === "on";
  return totalBytes >= THREAD_TOTAL_BYTES_MIN && cores >= THREAD_CORES_MIN;
}

/** The budget of memory that all requests share. The log is told how the memory is split. */
export function makeMemoryBudget(config: ServerConfig, trace: Trace): MemoryBudget {
  const limits = readLimits();
  const { totalBytes, cacheBytes, indexCachesBytes, requestBytes, ownBytes, hasNetworkThread } =
    splitMemory(config, limits);
  trace.event("info", "server.memory", "memory limits for the page cache and requests", {
    page_cache_bytes: cacheBytes,
    index_caches_bytes: indexCachesBytes,
    request_bytes: requestBytes,
    total_bytes: totalBytes,
    group_bytes: limits.groupBytes,
    machine_bytes: limits.machineBytes,
    heap_bytes: limits.heapBytes,
    network_thread: hasNetworkThread,
  });
  const neededBytes = ownBytes + cacheBytes + indexCachesBytes + requestBytes;
  const hasBytes = limits.groupBytes ?? limits.machineBytes;
  if (neededBytes > hasBytes) {
    const message =
      "the server may run out of memory under load; give it more memory, or lower its memory settings";
    trace.event("warn", "server.memory", message, {
      needed_bytes: neededBytes,
      limit_bytes: hasBytes,
    });
  }
  const limitBytes = Math.floor(requestBytes * REQUESTS_SHARE);
  const isLimited = limits.groupBytes !== undefined || Boolean(config.totalMemory);
  return isLimited
    ? watchedBudget(limitBytes, totalBytes, limits.groupBytes)
    : new MemoryBudget(limitBytes);
}

function readLimits(): ProcessLimits {
  return {
    groupBytes: groupMemoryBytes(),
    machineBytes: totalmem(),
    heapBytes: getHeapStatistics().heap_size_limit,
    cores: availableParallelism(),
  };
}
