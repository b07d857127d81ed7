import { assert } from "@kvs/env/internal";

/** A committed transaction, as the engine's own records tell. */
export interface TimestampedCommit<Value> {
  readonly timestamp: number;
  /** At most one a key; `undefined` deletes. */
  readonly writes: readonly (readonly [key: string, value: Value | undefined])[];
  /** When a client asked for the commit; absent: it takes no part in the real-time check. */
  readonly invokedAt?: number;
  /** When the client learnt that it is committed; absent: it never did. */
  readonly acknowledgedAt?: number;
}

/** A read of one key at a snapshot: it sees the commits with timestamps up to its own. */
export interface TimestampedRead<Value> {
  readonly timestamp: number;
  readonly key: string;
  /** `undefined`: the key was absent. */
  readonly value: Value | undefined;
  /** Absent for reads of the past, which need not be fresh. */
  readonly invokedAt?: number;
  readonly acknowledgedAt?: number;
}

export interface ReplayViolation {
  /**
   * - `wrong-value`: a read saw something else than the commits before it left.
   * - `ambiguous-order`: two commits with one timestamp write the same key.
   * - `real-time`: something was invoked after something else was acknowledged, and yet has an
   *   earlier timestamp (or the same, if the later one is a commit).
   */
  readonly type: "wrong-value" | "ambiguous-order" | "real-time";
  readonly text: string;
}

export interface ReplayResult {
  readonly violationCount: number;
  /** The first `REPLAY_VIOLATIONS_MAX`. */
  readonly violations: readonly ReplayViolation[];
}

/** Violations that are described; the rest is counted. */
export const REPLAY_VIOLATIONS_MAX = 20;

/**
 * Replays commits in the order of their timestamps on a map, and compares every read with it.
 *
 * It trusts the timestamps, so it is fast and exact where a black-box check must guess: it sees a
 * wrong value that no later read repeats. Histories judged from outside find what it cannot: wrong
 * timestamps that agree with each other.
 *
 * @param commits All that ever committed, acknowledged or not, in any order, from an empty store.
 *
 * Cost: O(n log n), or O(n) if the input is nearly in timestamp order; 10^6 operations take about
 * one second in order, four in any order.
 * Source: the idea of CockroachDB's kvnemesis, and of Chronos, "Online Timestamp-based
 * Transactional Isolation Checking" (2025).
 */
export function replayTimestamps<Value>(
  commits: readonly TimestampedCommit<Value>[],
  reads: readonly TimestampedRead<Value>[],
): ReplayResult {
  const found = new ViolationList();
  replayValues(commits, reads, found);
  checkRealTime(commits, reads, found);
  return { violationCount: found.count, violations: found.violations };
}

class ViolationList {
  readonly violations: ReplayViolation[] = [];
  count = 0;

  /** `describe` is called only while there is room. */
  add(type: ReplayViolation["type"], describe: () => string): void {
    this.count++;
    if (this.violations.length < REPLAY_VIOLATIONS_MAX) {
      this.violations.push({ type, text: describe() });
    }
  }
}

interface Version<Value> {
  readonly value: Value | undefined;
  readonly timestamp: number;
}

function replayValues<Value>(
  commits: readonly TimestampedCommit<Value>[],
  reads: readonly TimestampedRead<Value>[],
  found: ViolationList,
): void {
  const store = new Map<string, Version<Value>>();
  const inOrder = commits.toSorted((a, b) => a.timestamp - b.timestamp);
  let next = 0;
  for (const read of reads.toSorted((a, b) => a.timestamp - b.timestamp)) {
    while (next < inOrder.length && inOrder[next]!.timestamp <= read.timestamp) {
      apply(store, inOrder[next++]!, found);
    }
    const current = store.get(read.key);
    if (!Object.is(current?.value, read.value)) {
      found.add("wrong-value", () => describeWrongValue(read, current));
    }
  }
  while (next < inOrder.length) apply(store, inOrder[next++]!, found);
}

function apply<Value>(
  store: Map<string, Version<Value>>,
  commit: TimestampedCommit<Value>,
  found: ViolationList,
): void {
  const { timestamp } = commit;
  for (const [key, value] of commit.writes) {
    if (store.get(key)?.timestamp === timestamp) {
      found.add(
        "ambiguous-order",
        () => `key ${JSON.stringify(key)} is written twice at timestamp ${timestamp}`,
      );
    }
    store.set(key, { value, timestamp });
  }
}

function describeWrongValue<Value>(
  read: TimestampedRead<Value>,
  current: Version<Value> | undefined,
): string {
  const left =
    current === undefined
      ? "it was never written before"
      : `the commit at ${current.timestamp} left ${show(current.value)}`;
  return `a read of key ${JSON.stringify(read.key)} at ${read.timestamp} saw ${show(read.value)}, but ${left}`;
}

function show(value: unknown): string {
  return value === undefined ? "nothing" : JSON.stringify(value);
}

type Timed = Pick<TimestampedCommit<unknown>, "timestamp" | "invokedAt" | "acknowledgedAt">;

/** Walks through real time with the greatest timestamp that was acknowledged so far. */
function checkRealTime(
  commits: readonly Timed[],
  reads: readonly Timed[],
  found: ViolationList,
): void {
  const all: readonly Timed[] = [...commits, ...reads];
  const isCommit = (position: number): boolean => position < commits.length;
  const invoked = positionsBy(all, "invokedAt");
  const acknowledged = positionsBy(all, "acknowledgedAt");
  let next = 0;
  let newest: Timed | undefined;
  for (const position of invoked) {
    const later = all[position]!;
    const from = later.invokedAt!;
    while (next < acknowledged.length && all[acknowledged[next]!]!.acknowledgedAt! < from) {
      const earlier = all[acknowledged[next++]!]!;
      if (newest === undefined || earlier.timestamp > newest.timestamp) newest = earlier;
    }
    if (newest === undefined || newest.timestamp < later.timestamp) continue;
    if (newest.timestamp === later.timestamp && !isCommit(position)) continue;
    const earlier = newest;
    found.add("real-time", () => {
      const what = isCommit(position) ? "commit" : "read";
      return (
        `a ${what} invoked at time ${from} has timestamp ${later.timestamp}, ` +
        `but timestamp ${earlier.timestamp} was acknowledged at time ${earlier.acknowledgedAt}`
      );
    });
  }
}

/** Positions of those that took part in real time with a client, in the order of `moment`. */
function positionsBy(all: readonly Timed[], moment: "invokedAt" | "acknowledgedAt"): number[] {
  const positions: number[] = [];
  for (const [position, timed] of all.entries()) {
    const { invokedAt, acknowledgedAt } = timed;
    if (invokedAt === undefined) continue;
    assert(acknowledgedAt === undefined || invokedAt <= acknowledgedAt, "answers follow questions");
    if (timed[moment] !== undefined) positions.push(position);
  }
  return positions.toSorted((a, b) => all[a]![moment]! - all[b]![moment]!);
}
