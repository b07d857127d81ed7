import { assert } from "@kvs/env/internal";
import { type Timestamp } from "@kvs/txn";
import { type CommitsAfter, type StreamedCommit } from "./commit-source.ts";

/** The memory of a commit beside its batch: two objects and a slot. */
const COMMIT_BYTES = 160;

/**
 * Keeps the newest commits of a stream reader in memory, so that it can pass them on to other readers. A commit is
 * dropped only when the commits after it exceed the limit. So even a batch that is longer than the limit stays for a
 * while.
 */
export class CommitTail {
  readonly #limitBytes: number;
  /** The slots before `#first` are empty, because their commits were dropped. */
  #commits: (StreamedCommit | undefined)[] = [];
  #first = 0;
  #bytes = 0;
  /** The timestamp of the commit that precedes the oldest one here. */
  #baseTs: Timestamp;

  constructor(limitBytes: number, baseTs: Timestamp) {
    this.#limitBytes = limitBytes;
    this.#baseTs = baseTs;
  }

  get lastTs(): Timestamp {
    return this.#commits.at(-1)?.timestamp ?? this.#baseTs;
  }

  add(commit: StreamedCommit): void {
    assert(commit.timestamp > this.lastTs, "a stream reader's timestamps only grow");
    this.#commits.push(commit);
    this.#bytes += sizeOf(commit);
    while (this.#bytes - sizeOf(this.#commits[this.#first]!) > this.#limitBytes) {
      const oldest = this.#commits[this.#first]!;
      this.#commits[this.#first++] = undefined;
      this.#bytes -= sizeOf(oldest);
      this.#baseTs = oldest.timestamp;
    }
    if (2 * this.#first <= this.#commits.length) return;
    this.#commits = this.#commits.slice(this.#first);
    this.#first = 0;
  }

  /** Returns about `bytes` of the commits that follow a timestamp, as a `CommitReader` does. */
  after(timestamp: Timestamp, bytes: number): CommitsAfter {
    if (timestamp < this.#baseTs) return { type: "gone" };
    let [from, to] = [this.#first, this.#commits.length];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.#commits[middle]!.timestamp <= timestamp) from = middle + 1;
      else to = middle;
    }
    const beforeTs = this.#commits[from - 1]?.timestamp ?? this.#baseTs;
    if (beforeTs !== timestamp) return { type: "diverged" };
    for (let left = bytes; left > 0 && to < this.#commits.length; to++)
      left -= this.#commits[to]!.batch.length;
    return { type: "commits", commits: this.#commits.slice(from, to) as StreamedCommit[] };
  }
}

function sizeOf({ batch }: StreamedCommit): number {
  return batch.length + COMMIT_BYTES;
}
