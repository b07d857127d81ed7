import {
  type Compressors,
  type Environment,
  FlushingDisk,
  type MemoryBudget,
  type Network,
  type ProcessMemory,
  type TestHooks,
  type Trace,
  TurnBudget,
  noTestHooks,
  noTrace,
  sharedLastId,
} from "@kvs/env/internal";
import { readFileSync } from "node:fs";
import { nodeCiphers } from "./node-ciphers.ts";
import { NodeClock } from "./node-clock.ts";
import { nodeCompressors } from "./node-compressors.ts";
import { NodeDisk } from "./disk/node-disk.ts";
import { createNodeHashes } from "./node-hashes.ts";
import { NodeRandom } from "./node-random.ts";
import { NodeTimeZones } from "./node-time-zones.ts";
import { IS_WINDOWS } from "./disk/windows-files.ts";
import { WsNetwork } from "./network/ws-network.ts";

/** Options for `createNodeEnvironment`. */
export interface NodeEnvironmentOptions {
  /**
   * The directory against which relative paths are resolved. Default: the current directory at the
   * time of the call.
   */
  readonly root?: string;
  /** Receives trace events. By default, they are discarded. */
  readonly trace?: Trace;
  /** The hooks for tests. Default: `noTestHooks`. */
  readonly hooks?: TestHooks;
  /** The network, for example from `createThreadedNetwork`. Default: sockets on this thread. */
  readonly network?: Network | undefined;
  /**
   * The compressors, for example from `createThreadedCompressors`. By default, compression runs on
   * this thread.
   */
  readonly compressors?: Compressors | undefined;
  /** Limits the memory that requests may hold together. Default: no limit. */
  readonly memory?: MemoryBudget;
}

/**
 * Creates an environment that uses the host's clock, files, sockets and random number generator,
 * with OpenSSL and zlib.
 *
 * Create one per process, and pass it to every layer. The environment itself holds nothing open:
 * files, locks, listeners, connections and timers belong to the code that created them.
 *
 * @example
 * ```ts
 * const environment = createNodeEnvironment({ root: "./data" });
 * ```
 */
export function createNodeEnvironment(options: NodeEnvironmentOptions = {}): Environment {
  const trace = options.trace ?? noTrace;
  const disk = new NodeDisk(options.root ?? process.cwd(), trace);
  const clock = new NodeClock();
  return {
    clock,
    random: new NodeRandom(),
    disk: IS_WINDOWS ? new FlushingDisk(disk) : disk,
    network: options.network ?? new WsNetwork(trace, TurnBudget.of(clock)),
    ciphers: nodeCiphers,
    compressors: options.compressors ?? nodeCompressors,
    hashes: createNodeHashes(),
    timeZones: new NodeTimeZones(),
    lastId: sharedLastId(globalThis),
    processMemory,
    trace,
    hooks: options.hooks ?? noTestHooks,
    ...(options.memory !== undefined && { memory: options.memory }),
  };
}

function processMemory(): ProcessMemory {
  return { residentBytes: process.memoryUsage.rss(), virtualBytes: processStatusBytes("VmSize") };
}

/**
 * The virtual memory of this process, or the part of its resident memory that are files. Node.js has no call for either. Linux lists
 * them in a file that the kernel writes without touching a disk, and on other systems they are `undefined`.
 */
export function processStatusBytes(name: "VmSize" | "RssFile"): number | undefined {
  try {
    const status = readFileSync("/proc/self/status", "latin1");
    const kibibytes = new RegExp(String.raw`^${name}:\s*(\d+)`, "mu").exec(status)?.[1];
    return kibibytes === undefined ? undefined : 1024 * Number(kibibytes);
  } catch {
    return undefined;
  }
}
