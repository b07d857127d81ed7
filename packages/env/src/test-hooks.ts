/**
 * Hooks through which a simulation influences and observes running code. In production, each hook
 * does nothing or returns false, at the cost of one call. Hot paths call their hooks once, at
 * construction.
 *
 * Source: FoundationDB's BUGGIFY and CODE_PROBE (Zhou et al., "FoundationDB", SIGMOD 2021, §4).
 */
export interface TestHooks {
  /**
   * Returns whether to take a rare branch here, such as a smaller batch, an early flush or a
   * needless retry. The branch must be correct; it only makes rare timing common. A site is enabled
   * either for a whole run or not at all.
   *
   * @param site A fixed name that is unique in the code base, such as `wal.rotate-early`.
   */
  buggify(site: string): boolean;
  /** Records that a rare state was reached, so that tests can verify that they cover it. */
  probe(state: string): void;
  /**
   * Returns whether the deliberate bug (mutant) with this name is enabled. Such bugs check that the
   * tests detect faults. KVS's own components have none built in, and never call this method. Call
   * it once, when the component is created.
   */
  hasMutant(mutant: string): boolean;
  /**
   * The number of extra data formats that this program claims to support, beyond those that it
   * uses. Tests use them to simulate a cluster's upgrade to a future format. Default: 0.
   */
  readonly furtherFormats?: number;
  /**
   * The data format with which a new store begins. Tests use it to get the pages of an earlier
   * release. Default: the newest format, or the baseline for a replicated store.
   */
  readonly newStoreFormat?: number;
  /**
   * Returns the minimum time between two scans for a collection's expired documents. With
   * `Infinity`, no document is removed. A server for application tests sets this hook, and may
   * change its result at any time. Default: 0.
   */
  readonly expiryPauseMs?: () => number;
  /**
   * Overrides a size threshold at which a component switches to another algorithm with the same
   * result. It returns an integer from 1 to `usual`. Call it once, when the component is created.
   * Default: `usual`.
   */
  readonly threshold?: (name: string, usual: number) => number;
}

/** The hooks for production: no rare branches, probes or deliberate bugs. */
export const noTestHooks: TestHooks = {
  buggify: () => false,
  probe: () => undefined,
  hasMutant: () => false,
};
