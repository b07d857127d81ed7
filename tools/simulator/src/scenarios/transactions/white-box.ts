import { type TimestampedCommit, type TimestampedRead, replayTimestamps } from "@kvs/sim/internal";

/** Keys that a transaction wrote, as of whose moment, and when. */
interface KeptKeys {
  readonly keys: readonly string[];
  readonly from: number;
  readonly to: number;
}

/** A value that was read, and the version that it was said to have. */
interface SeenVersion {
  readonly text: string;
  readonly version: number;
}

/** Violations of one kind that are told. */
const TOLD_MAX = 3;

/**
 * All commits and reads of a store with their timestamps, as the engine tells them: judged by replaying
 * them in that order.
 */
export class WhiteBox {
  readonly #store: string;
  readonly #commits: TimestampedCommit<string>[] = [];
  readonly #reads: TimestampedRead<string>[] = [];
  readonly #kept: KeptKeys[] = [];
  readonly #seen: SeenVersion[] = [];

  constructor(store: string) {
    this.#store = store;
  }

  /** Reads and writes that were taken down. */
  get operations(): number {
    return this.#reads.length + this.#commits.reduce((sum, { writes }) => sum + writes.length, 0);
  }

  addCommit(commit: TimestampedCommit<string>): void {
    this.#commits.push(commit);
  }

  addRead(read: TimestampedRead<string>): void {
    this.#reads.push(read);
  }

  /** Nobody else wrote these keys after one timestamp and before the other. */
  addKept(keys: readonly string[], from: number, to: number): void {
    if (keys.length > 0) this.#kept.push({ keys, from, to });
  }

  /** The store said that this value was written at this timestamp. */
  addVersion(text: string, version: number): void {
    this.#seen.push({ text, version });
  }

  violations(): string[] {
    const { violations } = replayTimestamps(this.#commits, this.#reads);
    const replayed = violations.slice(0, TOLD_MAX).map(({ type, text }) => `${type}: ${text}`);
    const all = [...replayed, ...this.#overwritten(), ...this.#misdated()];
    return all.map((text) => `store ${this.#store}: ${text}`);
  }

  /** Writes that came between what a transaction saw and its commit. */
  #overwritten(): string[] {
    const times = new Map<string, number[]>();
    for (const { timestamp, writes } of this.#commits) {
      for (const [key] of writes) {
        const known = times.get(key);
        if (known === undefined) times.set(key, [timestamp]);
        else known.push(timestamp);
      }
    }
    for (const known of times.values()) known.sort((a, b) => a - b);
    const found: string[] = [];
    for (const { keys, from, to } of this.#kept) {
      const key = keys.find((one) => (firstAfter(times.get(one) ?? [], from) ?? to) < to);
      if (key === undefined || found.length === TOLD_MAX) continue;
      found.push(
        `first-committer: ${key} was written at ${firstAfter(times.get(key)!, from)} by another, ` +
          `between the moment ${from} of a transaction and its commit at ${to}`,
      );
    }
    return found;
  }

  /** Values that claim another version than their commit had. */
  #misdated(): string[] {
    const dates = new Map<string, number>();
    for (const { timestamp, writes } of this.#commits) {
      for (const [, text] of writes) if (text !== undefined) dates.set(text, timestamp);
    }
    const wrong = this.#seen.filter(({ text, version }) => {
      const date = dates.get(text);
      return date !== undefined && date !== version;
    });
    return wrong
      .slice(0, TOLD_MAX)
      .map(
        ({ text, version }) =>
          `version: ${text} was committed at ${dates.get(text)}, and read as of ${version}`,
      );
  }
}

/** The first of these numbers, in order, that is larger than this. */
function firstAfter(sorted: readonly number[], above: number): number | undefined {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! > above) high = middle;
    else low = middle + 1;
  }
  return sorted[low];
}
