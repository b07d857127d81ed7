/**
 * Cluster times: the `operationTime` of answers, and the reads that wait for one.
 *
 * 1. A time stands for a version of the data: docs/formats/changes.md. A command that has written answers with the time of
 *    its last commit, which is the `clusterTime` of its last event: applications wait until their stream has reached it.
 *    Any other answer has the time of the newest commit on its node, so all that the command has seen is no later.
 * 2. A read with `afterClusterTime` on a follower asks the leader how far the log goes, whatever the time is. So a forged
 *    time can do no harm.
 * 3. If no leader answers at once, data that have reached the time are new enough. Otherwise the read waits for one.
 */
import { ByteSlabs, type Timestamp, toDate } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Clock,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  FIRST_VERSION_MS,
  type GatewayCluster,
  type LocalReplica,
  VERSIONS_PER_MS,
  clusterTimeOfVersion,
} from "@kvs/protocol/internal";
import type { Reply } from "../command.ts";
import { mongoError } from "../commands/errors.ts";
import { BsonDocument, BsonWriter } from "../wire/bson-writer.ts";
import type { ReadConcern } from "./concerns.ts";

const FIRST_VERSION_SECONDS: number = FIRST_VERSION_MS / 1000;
const VERSIONS_PER_SECOND: number = 1000 * VERSIONS_PER_MS;
/** Where the time lies in a `$clusterTime`: after the length, the type, and the name with its end. */
const TIME_OFFSET: number = 4 + 1 + "clusterTime".length + 1;
/** How often a command that waits for a leader looks again. */
export const LEADER_LOOK_MS = 50;
/** As long as drivers look for a server by default. A node may be cut off for good, and then another one has to answer. */
const LEADER_WAIT_MS = 30_000;

export interface ClusterTimesDependencies {
  readonly clock: Clock;
  readonly cluster: () => GatewayCluster;
  /** `undefined` if the server's databases have no versions to show. Times are those of the wall clock then. */
  readonly replica: () => LocalReplica | undefined;
}

/**
 * Supplies the times that answers carry. Leaving out `$clusterTime` would make a driver's reads about a tenth faster, but
 * `advanceClusterTime(other.clusterTime)` of causally consistent sessions would then throw.
 */
export class ClusterTimes {
  readonly #deps: ClusterTimesDependencies;
  /** A `$clusterTime` in BSON. */
  readonly #template: Uint8Array;
  readonly #slabs = new ByteSlabs();
  #version = -1;
  #times: { readonly $clusterTime: BsonDocument; readonly operationTime: Timestamp } | undefined;

  constructor(deps: ClusterTimesDependencies) {
    this.#deps = deps;
    const writer = new BsonWriter(128);
    const signature = { hash: new Uint8Array(20), keyId: 0n };
    writer.object({ clusterTime: clusterTimeOfVersion(0), signature });
    this.#template = writer.output.toBytes();
  }

  get replica(): LocalReplica | undefined {
    return this.#deps.replica();
  }

  /** The times of an answer. They never go back. */
  now(): { readonly operationTime: Timestamp } & Reply {
    const { clock, replica } = this.#deps;
    const version = replica()?.version ?? versionAt(clock.wallMs());
    if (version <= this.#version) return this.#times!;
    this.#version = version;
    const operationTime = clusterTimeOfVersion(version);
    return (this.#times = { $clusterTime: this.#signed(operationTime), operationTime });
  }

  /** The `$clusterTime` of the answer to a write. A node that has forwarded the write may not have applied it yet. */
  clusterTimeAfter(written: Timestamp): unknown {
    const { $clusterTime } = this.now();
    return versionOf(written) > this.#version ? this.#signed(written) : $clusterTime;
  }

  /**
   * The times of `hello`. From `lastWriteDate` drivers compute how far a secondary is behind. MongoDB keeps it current by
   * empty writes; here it is the last moment at which the node knew that it had all writes.
   */
  ofHello(): Reply {
    const { clock, cluster, replica } = this.#deps;
    const times = this.now();
    const opTime = { ts: times.operationTime, t: BigInt(cluster().term) };
    const date = toDate(Math.floor(replica()?.currentAtMs ?? clock.wallMs()));
    return {
      lastWrite: { opTime, lastWriteDate: date, majorityOpTime: opTime, majorityWriteDate: date },
      ...times,
    };
  }

  /**
   * Waits until this node's data are new enough for the `afterClusterTime` of a read, if it has one: rules 2 and 3.
   *
   * @throws {KvsError} `NOT_LEADER` after `LEADER_WAIT_MS`; `CANCELED`, `ShutdownInProgress`.
   */
  async untilAfter(concern: ReadConcern | undefined, signal: CancelSignal): Promise<void> {
    const { clock, cluster } = this.#deps;
    const [time, replica] = [concern?.after, this.#deps.replica()];
    if (time === undefined || replica?.confirm === undefined) return;
    const endMs = clock.monotonicMs() + LEADER_WAIT_MS;
    for (let confirming = replica.confirm(); ;) {
      const outcome = await outcomeWithin(clock, confirming, LEADER_LOOK_MS);
      if (outcome === "fulfilled" || replica.version >= versionOf(time)) return;
      if (cluster().isClosing)
        throw mongoError("ShutdownInProgress", "the server is shutting down");
      throwIfCanceled(signal);
      if (outcome === "pending") continue;
      if (clock.monotonicMs() > endMs) return confirming;
      await sleep(clock, LEADER_LOOK_MS, signal);
      confirming = replica.confirm();
    }
  }

  /** A copy of the template with this time. Writing the document anew was most of the work for a short answer. */
  #signed({ t, i }: Timestamp): BsonDocument {
    const bytes = this.#slabs.take(this.#template.length);
    bytes.set(this.#template);
    for (let at = 0; at < 4; at++) {
      bytes[TIME_OFFSET + at] = i >>> (8 * at);
      bytes[TIME_OFFSET + 4 + at] = t >>> (8 * at);
    }
    return new BsonDocument(bytes);
  }
}

/** Waits for work, but no longer than a time. The work goes on, and only an error that is a bug is thrown. */
export function outcomeWithin(
  clock: Clock,
  work: Promise<unknown>,
  waitMs: number,
): Promise<"fulfilled" | "failed" | "pending"> {
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(waitMs, () => resolve("pending"));
    const failed = (error: unknown): void =>
      isKvsError(error) ? resolve("failed") : reject(error);
    void work.then(() => resolve("fulfilled"), failed).finally(() => timer.cancel());
  });
}

/** The version of a commit at a time, as `ClusterTimes` and the events of change streams give it. */
export function versionOf({ t, i }: Timestamp): number {
  const ticks = Math.min(Math.max(i - 1, 0), VERSIONS_PER_SECOND);
  return Math.max(0, (t - FIRST_VERSION_SECONDS) * VERSIONS_PER_SECOND + ticks);
}

export function versionAt(wallMs: number): number {
  return Math.max(0, Math.floor(wallMs) - FIRST_VERSION_MS) * VERSIONS_PER_MS;
}
