import { type CancelSignal, type KvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol";
import { type StampedBatch, type Timestamp } from "@kvs/txn";
import { type History, type Position } from "../timelines/history.ts";

/**
 * What a follower pulls from: one other node, or a backup target.
 *
 * 1. Any call and any step of a stream may throw a `KvsError`. The follower reports it, and tries its next source.
 * 2. No call waits for ever: a source notices a silent link by itself.
 * 3. The follower checks the history and the order of the pages again, so a source cannot make it mix data.
 */
export interface CommitSource {
  /** For logs and status, without credentials. Sources with equal names count as the same. */
  readonly name: string;
  /** What the source has now, which may be behind its own source. */
  head(): Promise<SourceHead>;
  /**
   * The commits after a position.
   *
   * @param signal Always canceled in the end. It releases the stream, and makes a waiting step end or throw soon.
   */
  commitsAfter(position: Position, signal: CancelSignal): Promise<SourceAnswer>;
  /** A hot copy. The source tries to keep the commits after it for a while. @param signal As for `commitsAfter`. */
  copy(signal: CancelSignal): Promise<SourceCopy>;
  /**
   * The head of a source that has every write which the primary acknowledged before the call. A backup target cannot tell,
   * and lacks this method.
   *
   * @param isWatched Whether somebody reads the change log on the follower, so that the primary should keep it on.
   */
  confirm?(isWatched: boolean): Promise<SourceHead>;
  /** Releases connections and timers. A later call may open them again. */
  close(): Promise<void>;
}

export interface SourceHead {
  readonly history: History;
  /** Of the newest commit that the source has. */
  readonly newestTs: Timestamp;
  /** Of a source that is a follower: as `HistoryNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean | undefined;
}

export type SourceAnswer =
  /** The pages never end by themselves while the source can continue. After an end the follower asks again. */
  | (SourceHead & { readonly type: "commits"; readonly pages: AsyncIterable<CommitPage> })
  /**
   * `gone`: the source no longer has all commits after the position. `behind`: it has not reached the position. `diverged`:
   * the position is no ancestor of its data.
   */
  | (SourceHead & { readonly type: "gone" | "behind" | "diverged" });

/** Some commits in order. A source without news sends an empty page every few seconds. */
export interface CommitPage {
  /** The commit before the first of this page: the position's, or the last one of the pages so far. */
  readonly afterTs: Timestamp;
  /** The batches belong to the follower. */
  readonly commits: readonly FedCommit[];
  /** The data format that they may need. */
  readonly format: number;
  /** Of the newest commit that the source knows of. */
  readonly newestTs: Timestamp;
}

export interface FedCommit extends StampedBatch {
  /** Whether it is a long write of one client, which may be compressed on its way; see `isCompressibleCommand`. */
  readonly isCompressible?: boolean;
}

/** What a node's log or tail has after a timestamp. `diverged`: it covers that time, and has no such commit. */
export type CommitsAfter =
  | { readonly type: "commits"; readonly commits: readonly FedCommit[] }
  | { readonly type: "gone" }
  | { readonly type: "diverged" };

export interface SourceCopy extends Pick<SourceHead, "isAheadOfSource"> {
  /** The copy is an ancestor of it. */
  readonly history: History;
  /** As `Store.hotCopy` gives them. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** About how long the chunks are together, if the source tells. */
  readonly totalBytes?: number | undefined;
}

/** The source's data have a format that this program does not know. */
export function unknownFormat(format: number): KvsError {
  const message = `the source's data have format ${format}, which this program does not know; upgrade this node`;
  return protocolError("CLUSTER_VERSION", message, { details: { format } });
}
