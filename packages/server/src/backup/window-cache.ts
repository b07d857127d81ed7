/**
 * The restore window of a target, for monitors that ask every few seconds.
 *
 * Reading it lists every object of the target, which for a week of log takes hundreds of requests. So a listing serves
 * for minutes, unless the writer has changed what it would show. The newest range ends where the writer says that it does.
 * Other programs verify the target too, so the short list of proofs is read more often.
 */
import {
  type BackupStatus,
  type ReadOptions,
  readLastProofMs,
  readRestoreWindow,
} from "@kvs/archive/core/internal";
import {
  CancelSource,
  type Environment,
  type Timer,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { type BackupOverview } from "@kvs/protocol";
import { type Leads, dateOfVersion } from "@kvs/txn/internal";

const FRESH_MS = 300_000;
const PROOFS_FRESH_MS = 15_000;
const RETRY_MS = 10_000;
/** A caller waits this long for a listing. A later call gets the result. */
const WAIT_MS = 2000;

type Listed = Pick<BackupOverview, "window" | "windowError">;

export class WindowCache {
  /** When the target was last verified, by whichever program. */
  lastProofMs: number | undefined;
  readonly #environment: Environment;
  readonly #source: ReadOptions;
  readonly #closing = new CancelSource();
  #listed: Listed = {};
  #listing: Promise<void> | undefined;
  #staleAtMs = -Infinity;
  #proofsStaleAtMs = Infinity;
  /** The writer's timeline and newest full backup when the last listing began. */
  #listedFor = "";

  constructor(environment: Environment, { target, keyProvider }: ReadOptions) {
    this.#environment = environment;
    this.#source = { target, keyProvider, signal: this.#closing.signal };
  }

  async read(status: () => BackupStatus, leads: Leads): Promise<Listed> {
    const { clock } = this.#environment;
    const { timeline, lastFullBackupMs } = status();
    const wanted = `${timeline} ${lastFullBackupMs}`;
    const isStale = wanted !== this.#listedFor || clock.monotonicMs() >= this.#staleAtMs;
    const areProofsStale = clock.monotonicMs() >= this.#proofsStaleAtMs;
    if ((isStale || areProofsStale) && this.#listing === undefined) {
      this.#listedFor = wanted;
      const listing = (isStale ? this.#list() : this.#listProofs()).finally(
        () => (this.#listing = undefined),
      );
      this.#listing = listing;
      let timer: Timer | undefined;
      const waited = new Promise<void>((resolve) => (timer = clock.schedule(WAIT_MS, resolve)));
      await Promise.race([listing, waited]).finally(() => timer?.cancel());
    }
    return extended(this.#listed, status(), leads);
  }

  async close(): Promise<void> {
    this.#closing.cancel();
    await this.#listing;
  }

  async #listProofs(): Promise<void> {
    try {
      this.lastProofMs = await readLastProofMs(this.#environment, this.#source);
    } catch (error) {
      // The writer and the next full listing report a target that fails.
      if (!isKvsError(error)) throw error;
    }
    this.#proofsStaleAtMs = this.#environment.clock.monotonicMs() + PROOFS_FRESH_MS;
  }

  async #list(): Promise<void> {
    const { clock } = this.#environment;
    try {
      const { ranges, fullBackups, problems, lastProofMs } = await readRestoreWindow(
        this.#environment,
        this.#source,
      );
      const listedMs = Math.floor(clock.wallMs());
      // The versions of a range are left out, since `extended` moves its end.
      const spans = ranges.map(({ timeline, fromMs, toMs, isNewest }) => ({
        timeline,
        fromMs,
        toMs,
        isNewest,
      }));
      this.#listed = { window: { listedMs, ranges: spans, fullBackups, problems } };
      this.#staleAtMs = clock.monotonicMs() + FRESH_MS;
      this.lastProofMs = lastProofMs;
      this.#proofsStaleAtMs = clock.monotonicMs() + PROOFS_FRESH_MS;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const windowError = { code: error.code, message: withoutCode(error) };
      this.#listed = { window: this.#listed.window, windowError };
      this.#staleAtMs = clock.monotonicMs() + RETRY_MS;
    }
  }
}

function extended(listed: Listed, status: BackupStatus, leads: Leads): Listed {
  const { timeline, archivedVersion } = status;
  const { window } = listed;
  const newest = window?.ranges.at(-1);
  const isGrowing = newest?.isNewest === true && newest.timeline === timeline;
  if (!isGrowing || archivedVersion === undefined) return listed;
  const toMs = Math.max(newest.toMs, dateOfVersion(leads, archivedVersion));
  const ranges = [...window!.ranges.slice(0, -1), { ...newest, toMs }];
  return { ...listed, window: { ...window!, ranges } };
}
