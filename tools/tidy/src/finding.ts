/** One broken rule, at one place. */
export interface Finding {
  /** Relative to the root, with "/". */
  readonly file: string;
  /** 1-based; 1 where the whole file is meant. */
  readonly line: number;
  /** What is wrong and what to do. */
  readonly message: string;
}

/** Orders by code unit, the same on every machine. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
