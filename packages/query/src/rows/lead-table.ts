/**
 * The store's table of leads, which gives its versions their dates. See leads.ts in `@kvs/txn`.
 *
 *   space 9, the empty key → { leads: [{ version, leadMs }, …] }
 *
 * 1. The engine that writes compares the wall clock with the commit time at its start, after each
 *    commit, and before each use of the table. All other engines read the row.
 * 2. An entry names its first version, so it is stored in the background, after that commit.
 * 3. A wall clock that jumps and then returns was wrong in between. The commits of that time get
 *    their true dates. Only the monotonic clock can show this, so it takes a running process.
 * 4. The row is absent while the store has never had a lead. Release 0.3.0 ignores it.
 */
import { decodeDocument, encodeDocument } from "@kvs/codec";
import { type Clock, type Soon, andThen } from "@kvs/env/internal";
import {
  CLOCK_TOLERANCE_MS,
  type CommitLog,
  type Lead,
  type Leads,
  type Store,
  type Timestamp,
  UNORDERED,
  type VersionedValue,
  leadAt,
  leadSince,
  timestampFromMs,
  withLead,
} from "@kvs/txn/internal";
import { BackgroundTask } from "./background-task.ts";
import type { RowSource, RowStore } from "./row-store.ts";
import { SPACE_LEADS, rowKey } from "./rows.ts";

const LEADS_ROW = rowKey(SPACE_LEADS, new Uint8Array(0));
/** The table may be wrong by so much before it gets another entry. */
const ERROR_MS_MAX = 50;
/** Covers the rounding of both clocks, so that a commit's date is never after its acknowledgement. */
const ROUNDING_MS = 2;

/** Reads the stored table. */
export function readLeads(store: Pick<Store, "read">): Soon<Leads> {
  return andThen(store.read(LEADS_ROW), decodeLeads);
}

function decodeLeads(row: VersionedValue | undefined): Leads {
  return row === undefined ? [] : (decodeDocument(row.value) as unknown as { leads: Leads }).leads;
}

/** One comparison of the clocks. */
interface Reading {
  /** The wall clock minus the monotonic clock. It changes when the wall clock is set. */
  readonly offsetMs: number;
  /** The first version that the wall clock has dated with this offset. */
  readonly version: Timestamp;
}

export class LeadTable {
  readonly #clock: Clock;
  readonly #source: RowSource;
  #leads: Leads = [];
  /** The `publishedTs` at the latest read of the row, or at the latest comparison. */
  #seenTs: Timestamp = -1;
  #seenMonotonicMs = 0;
  /** The remaining members are used only after `start`. */
  #versionMs: (() => number) | undefined;
  #reading: Reading = { offsetMs: NaN, version: 0 };
  /** The offset before the wall clock's latest jump, and the first version after that jump. */
  #beforeJump: Reading | undefined;
  #task: BackgroundTask | undefined;
  #stopObserving: (() => void) | undefined;

  constructor(clock: Clock, source: RowSource) {
    this.#clock = clock;
    this.#source = source;
  }

  /** Returns the table for all commits that readers see. */
  current(): Soon<Leads> {
    const { publishedTs } = this.#source;
    if (this.#versionMs !== undefined) this.#compare();
    if (publishedTs === this.#seenTs) return this.#leads;
    return andThen(readLeads(this.#source), (leads) => {
      if (publishedTs > this.#seenTs) [this.#leads, this.#seenTs] = [leads, publishedTs];
      return leads;
    });
  }

  /** As `current`, but returns the previous table while a page is loaded. Use it only for reports. */
  get known(): Leads {
    const leads = this.current();
    if (leads instanceof Promise) leads.catch(() => undefined); // the next read reports it
    return this.#leads;
  }

  /**
   * Begins rule 1, before the engine's first commit.
   *
   * @param rows Stores the table. Without it, new entries stay in memory.
   */
  async start(log: Pick<CommitLog, "nowMs" | "versionMs">, rows?: RowStore): Promise<void> {
    await this.current();
    this.#versionMs = () => log.versionMs?.() ?? log.nowMs();
    this.#seenMonotonicMs = this.#clock.monotonicMs();
    this.#task = rows && new BackgroundTask(this.#clock, () => this.#store(rows));
    const stored = this.#leads;
    this.#compare();
    if (this.#leads !== stored) this.#task?.wake(); // ahead of the callers' commits
    this.#stopObserving = this.#source.onPublished?.(() => this.#compare());
  }

  async stop(): Promise<void> {
    this.#stopObserving?.();
    await this.#task?.stop();
  }

  #compare(): void {
    const wallMs = this.#clock.wallMs();
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = wallMs - monotonicMs;
    if (!(Math.abs(offsetMs - this.#reading.offsetMs) <= ERROR_MS_MAX)) {
      const versionMs = this.#versionMs!();
      // If the commit time has jumped too, the commits before that keep their dates.
      const earliestMs = versionMs - (monotonicMs - this.#seenMonotonicMs) - ROUNDING_MS;
      const version = Math.max(this.#seenTs + 1, timestampFromMs(earliestMs));
      this.#noteOffset({ offsetMs, version }, versionMs, versionMs - wallMs);
    }
    this.#seenTs = this.#source.publishedTs;
    this.#seenMonotonicMs = monotonicMs;
  }

  #noteOffset(reading: Reading, versionMs: number, measuredMs: number): void {
    const isNear = (other: Reading | undefined): boolean =>
      other !== undefined && Math.abs(other.offsetMs - reading.offsetMs) <= CLOCK_TOLERANCE_MS;
    const hasJumped = !isNear(this.#reading);
    const hasReturned = hasJumped && isNear(this.#beforeJump); // rule 3
    const version = hasReturned ? this.#beforeJump!.version : reading.version;
    if (hasJumped) this.#beforeJump = { ...this.#reading, version: reading.version };
    if (hasReturned) this.#beforeJump = undefined;
    this.#reading = reading;

    const leadMs = Math.abs(measuredMs) > CLOCK_TOLERANCE_MS ? measuredMs + ROUNDING_MS : 0;
    const expectedMs = leadAt(this.#leads, timestampFromMs(versionMs));
    if (!hasReturned && Math.abs(leadMs - expectedMs) <= ERROR_MS_MAX && expectedMs >= leadMs)
      return;
    this.#add(leadSince(version, leadMs, versionMs));
  }

  #add(lead: Lead): void {
    const leads = withLead(this.#leads, lead);
    if (leads === this.#leads) return;
    this.#leads = leads;
    this.#task?.wake(1); // a listener of `onPublished` must not write
  }

  async #store(rows: RowStore): Promise<undefined> {
    const value = (): Uint8Array =>
      encodeDocument({ leads: this.#leads.map((lead) => ({ ...lead })) });
    const evaluate = () => [{ type: "put", key: LEADS_ROW, value: value() } as const];
    await rows.write([LEADS_ROW], evaluate, undefined, UNORDERED);
  }
}
