/**
 * Tracks the bytes of a snapshot that are in flight to one peer, and decides how many may be.
 *
 *   0 ────────── ackedBytes ────────── sentBytes ────────── sizeBytes
 *     at the peer           in flight            not sent
 *
 * A fixed window that fills a long link would queue for seconds on a slow one, in front of the
 * heartbeats and of other groups' entries. So the window holds what the link delivers within its
 * shortest round trip and `QUEUE_HEARTBEATS`, rounded up to the next chunk.
 *
 * 1. The window starts at one chunk, and at most doubles in each round trip.
 * 2. It stays within `inflightMessagesMax` and `inflightMaxBytes`, but always holds one chunk. That
 *    also bounds the chunks that the peer has received and not yet written.
 *
 * Source: Wei, Jin, Low & Hegde (2006), "FAST TCP".
 */
import { assert } from "@kvs/env/internal";

import { type RaftSettings } from "./raft-options.ts";

/** The queueing delay that a transfer aims at. An election timeout is at least this long. */
const QUEUE_HEARTBEATS = 2;

/** Chunks that were sent together. */
interface Flight {
  readonly endBytes: number;
  readonly sentTick: number;
  /** The number of chunks in flight once these were sent. */
  readonly inflightChunks: number;
}

export class SnapshotWindow {
  readonly #settings: RaftSettings;
  #ackedBytes = 0;
  #sentBytes = 0;
  #chunksMax = 1;
  #roundTripTicks = 0;
  /** The flights whose round trip has not been measured yet, oldest first. */
  #flights: Flight[] = [];

  constructor(settings: RaftSettings) {
    this.#settings = settings;
  }

  get ackedBytes(): number {
    return this.#ackedBytes;
  }

  /** The offset of the next chunk to send. */
  get sentBytes(): number {
    return this.#sentBytes;
  }

  /** The round trip of a chunk that waits in no queue, or 0 until it has been measured. */
  get roundTripTicks(): number {
    return this.#roundTripTicks;
  }

  /** The number of chunks that may be sent now. */
  get freeChunks(): number {
    return Math.max(0, this.#chunksMax - this.#inflightChunks);
  }

  get #inflightChunks(): number {
    return Math.ceil((this.#sentBytes - this.#ackedBytes) / this.#settings.snapshotChunkBytes);
  }

  /** Records that the next `bytes` were sent. */
  add(bytes: number, sentTick: number): void {
    this.#sentBytes += bytes;
    const inflightChunks = this.#inflightChunks;
    this.#flights.push({ endBytes: this.#sentBytes, sentTick, inflightChunks });
  }

  /** Records that the peer has `offset` bytes. It may have got them from an earlier attempt. */
  acknowledge(offset: number): void {
    assert(offset > this.#ackedBytes, "an acknowledgement moves the window forward");
    if (offset > this.#sentBytes) this.restartAt(offset);
    else this.#ackedBytes = offset;
  }

  /** Continues at `offset`, and treats all chunks in flight as lost. */
  restartAt(offset: number): void {
    this.#ackedBytes = offset;
    this.#sentBytes = offset;
    this.#chunksMax = 1;
    this.#flights = [];
  }

  /**
   * Resizes the window by the flights that were acknowledged since the last tick. They are not
   * timed on arrival, because the clock then does not include a stall that has just ended.
   */
  tick(nowTick: number): void {
    const { heartbeatTicks, inflightMessagesMax, inflightMaxBytes, snapshotChunkBytes } =
      this.#settings;
    const limit = Math.min(inflightMessagesMax, Math.floor(inflightMaxBytes / snapshotChunkBytes));
    while (this.#flights.length > 0 && this.#flights[0]!.endBytes <= this.#ackedBytes) {
      const { sentTick, inflightChunks } = this.#flights.shift()!;
      const ticks = Math.max(1, nowTick - sentTick);
      // A lone chunk has waited in no queue, so it also reveals a route that has become longer.
      if (inflightChunks === 1 || ticks < this.#roundTripTicks) this.#roundTripTicks = ticks;
      const targetTicks = this.#roundTripTicks + QUEUE_HEARTBEATS * heartbeatTicks;
      const chunks = Math.floor((inflightChunks * targetTicks) / ticks) + 1;
      this.#chunksMax = Math.max(1, Math.min(chunks, 2 * inflightChunks, limit));
    }
  }
}
