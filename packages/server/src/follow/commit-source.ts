import { type CancelSignal, type KvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import { type StampedBatch, type Timestamp } from "@kvs/txn";
import { type History, type Position } from "../timelines/history.ts";

/**
 * The place from which a stream reader pulls commits: another node, or a backup target.
 *
 * 1. Any call and any step of a stream may throw a `KvsError`. The stream reader reports it, and tries its next source.
 * 2. No call waits for ever: a source notices a silent link by itself.
 * 3. The stream reader itself checks the timelines and the order of the pages, so a faulty source cannot make it mix
 *    data.
 */
export interface CommitSource {
  /** The name in logs and status, without credentials. Two sources with equal names count as the same source. */
  readonly name: string;
  /** Returns what the source has at present. That may be less than the source's own source has. */
  head(): Promise<SourceHead>;
  /**
   * The commits after a position.
   *
   * @param signal The caller always cancels it when it is done. That releases the stream, and makes a waiting step end
   *   or throw soon.
   */
  commitsAfter(position: Position, signal: CancelSignal): Promise<SourceAnswer>;
  /**
   * Returns a hot copy of the source's store. The source tries to keep the commits that follow the copy for a while.
   *
   * @param signal As for `commitsAfter`.
   */
  copy(signal: CancelSignal): Promise<SourceCopy>;
  /**
   * Waits until the source has every write that the primary acknowledged before the call, and returns the source's
   * head. A backup target cannot know that, so it lacks this method.
   *
   * @param isWatched Whether somebody reads the change log on the stream reader, so that the primary should keep it on.
   * @param newestFormat As `ReaderFormats.commonFormat`. Default: the newest format of this program.
   */
  confirm?(isWatched: boolean, newestFormat?: number): Promise<SourceHead>;
  /** Releases connections and timers. A later call may open them again. */
  close(): Promise<void>;
}

export interface SourceHead {
  readonly history: History;
  /** The timestamp of the source's newest commit. */
  readonly newestTs: Timestamp;
  /** Set only by a source that is itself a stream reader. See `TimelinesNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean | undefined;
}

export type SourceAnswer =
  /** The pages go on for as long as the source can continue. If they end, the stream reader asks again. */
  | (SourceHead & { readonly type: "commits"; readonly pages: AsyncIterable<CommitPage> })
  /**
   * The source cannot give the commits:
   * - `gone`: it has dropped some of the commits after the position.
   * - `behind`: it has not reached the position yet.
   * - `diverged`: the position is not an ancestor of its data.
   */
  | (SourceHead & { readonly type: "gone" | "behind" | "diverged" });

/** Some commits in order. A source without news sends an empty page every few seconds. */
export interface CommitPage {
  /**
   * The timestamp of the commit that precedes this page: the last one of the earlier pages, or else that of the
   * position.
   */
  readonly afterTs: Timestamp;
  /** The receiver owns the bytes of the batches, and may keep them. */
  readonly commits: readonly StreamedCommit[];
  /** The data format that a store needs in order to apply these commits. */
  readonly format: number;
  /** The timestamp of the newest commit that the source knows of. */
  readonly newestTs: Timestamp;
}

export interface StreamedCommit extends StampedBatch {
  /** Whether it is a long write of one client, which may be compressed on its way; see `isCompressibleCommand`. */
  readonly isCompressible?: boolean;
}

/**
 * The commits that a node's Raft log or `CommitTail` has after a timestamp. `gone` means that some of them were
 * dropped. `diverged` means that the log covers that time but has no commit with that timestamp.
 */
export type CommitsAfter =
  | { readonly type: "commits"; readonly commits: readonly StreamedCommit[] }
  | { readonly type: "gone" }
  | { readonly type: "diverged" };

export interface SourceCopy extends Pick<SourceHead, "isAheadOfSource"> {
  /** The source's timelines. Every commit of the copy belongs to them. */
  readonly history: History;
  /** As `Store.hotCopy` gives them. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The copy has at least the commits up to this one, if the source tells. */
  readonly newestTs?: Timestamp | undefined;
  /** An estimate of the total length of the chunks, if the source gives one. */
  readonly totalBytes?: number | undefined;
}

/** The source's data have a format that this program does not know. */
export function unknownFormat(format: number): KvsError {
  const message =
    `the source's data has format ${format}, which this version of KVS does not support; ` +
    "upgrade this node";
  return protocolError("CLUSTER_VERSION", message, { details: { format } });
}
