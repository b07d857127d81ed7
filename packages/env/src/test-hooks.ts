/**
 * Where a simulation reaches into running code. In production every answer is "no" and costs one
 * call; hot paths read their answers once, at construction.
 *
 * Source: FoundationDB's BUGGIFY and CODE_PROBE (Zhou et al., "FoundationDB", SIGMOD 2021, §4).
 */
export interface TestHooks {
  /**
   * Whether to take the rare branch here: a smaller batch, an early flush, a needless retry. The
   * branch must be correct; it only makes rare timing common. A site is switched on for a whole
   * run or not at all.
   *
   * @param site A fixed name, unique in the code base: `wal.rotate-early`.
   */
  buggify(site: string): boolean;
  /** Notes that a rare state was reached, so that tests can show they reach it. */
  probe(state: string): void;
  /**
   * Whether the deliberate bug of this name is on, which tests must notice. For components that build theirs in;
   * those of KVS do not, and nothing of it asks. Ask once, when the component is made.
   */
  hasMutant(mutant: string): boolean;
  /**
   * So many formats of data this program knows beside those that it has a use for: with them tests show how a
   * cluster comes to a feature that only they know. Default: 0.
   */
  readonly furtherFormats?: number;
  /**
   * The least time between two searches for the expired documents of a collection; `Infinity` keeps them all. A server for
   * the tests of applications sets it, and may change its answer at any time. Default: 0.
   */
  readonly expiryPauseMs?: () => number;
  /**
   * The value of a size at which a component goes another way to the same answer: a whole number from 1 to `usual`. Ask
   * once, when the component is made. Default: `usual`.
   */
  readonly threshold?: (name: string, usual: number) => number;
}

/** No rare branches, no probes, no deliberate bugs: production. */
export const noTestHooks: TestHooks = {
  buggify: () => false,
  probe: () => undefined,
  hasMutant: () => false,
};
