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
} from "@kvs/env";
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

export interface NodeEnvironmentOptions {
  /** The directory that relative paths start from. Default: the current directory, now. */
  readonly root?: string;
  /** Where events go. Default: nowhere. */
  readonly trace?: Trace;
  /** Default: `noTestHooks`. */
  readonly hooks?: TestHooks;
  /** Such as that of `createThreadedNetwork`. Default: sockets on this thread. */
  readonly network?: Network | undefined;
  /** Such as those of `createThreadedCompressors`. Default: they work on this thread. */
  readonly compressors?: Compressors | undefined;
  /** What requests may hold together. Default: what they need. */
  readonly memory?: MemoryBudget;
}

/**
 * The real world: the host's clock, files, sockets and generator, OpenSSL and zlib.
 *
 * Make one for a process and pass it to everything. It holds nothing open by itself: files, locks,
 * listeners, connections and timers belong to whoever made them.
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
