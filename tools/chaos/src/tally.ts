/** The result of a scenario while it grows. */
export interface Tally {
  rounds: number;
  /** Batches, or other things that clients asked for, whose answers were seen. */
  acknowledged: number;
  readonly violations: string[];
  /** What happened how often. */
  readonly counts: Record<string, number>;
}

export function emptyTally(): Tally {
  return { rounds: 0, acknowledged: 0, violations: [], counts: {} };
}

export function note({ counts }: Tally, name: string, count = 1): void {
  counts[name] = (counts[name] ?? 0) + count;
}

/** Keeps the highest of the values that the rounds report under a name. */
export function noteHighest({ counts }: Tally, name: string, value: number): void {
  counts[name] = Math.max(counts[name] ?? 0, value);
}
