/**
 * Leases, as a library over one collection. holding.ts explains how a silent holder loses its lease.
 *
 * 1. A held lease has two documents. Its transactions read the `holder`, and its renewals write only the `heartbeat`, so the
 *    two never conflict.
 * 2. One serializable transaction writes both to take a lease. It also raises a stored counter, which gives the token. The
 *    version of the commit would not do, since it can fall when the documents move to another store.
 * 3. That transaction is optimistic, so a process that freezes in it holds no lock.
 *
 * Format: docs/formats/queues.md.
 */
import { digestOf, encodeUtf8, utf8Length } from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  type KvsError,
  type Timer,
  eitherSignal,
  ignoreFailure,
  isKvsError,
  quote,
  scheduleUpkeep,
  sleep,
  throwIfCanceled,
  within,
  withoutCode,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { handleClosed, protocolError } from "../../base/protocol-error.ts";
import type { RetryOptions } from "../../data/transaction-options.ts";
import type { Collection } from "../collections/collection.ts";
import {
  type HolderContext,
  type PlatformSignal,
  type StoredHeartbeat,
  checkedTtlMs,
  collectionUntil,
  confirmLoss,
  heartbeatMs,
  isOutage,
  newController,
  retryMs,
  runFenced,
  silenceMs,
  storeSilence,
  storedSilenceMs,
} from "./holding.ts";
import { requireOwn } from "../own-collections.ts";
import { DEADLINE_MS_DEFAULT } from "../transactions/run-transaction.ts";
import type { Transaction } from "../transactions/transaction.ts";
import { UuidSource } from "../collections/uuid.ts";

/**
 * A named lock that has one holder at a time. It renews itself until it is released or lost. See
 * docs/leases.md.
 */
export interface Lease<Tx = Transaction> extends AsyncDisposable {
  /** The name of the lease. */
  readonly name: string;
  /**
   * A fencing token, which is greater than that of every earlier holder. Another system can use it
   * to refuse a stale holder.
   */
  readonly token: number;
  /** Aborts with `LEASE_LOST` when the lease is lost or released. */
  readonly signal: PlatformSignal;
  /**
   * Runs `body` in a transaction like `db.transaction`, but commits only if nobody has taken the
   * lease over.
   *
   * @throws {KvsError} `LEASE_LOST`, in which case nothing is written.
   */
  transaction<R>(body: (tx: Tx) => Promise<R>, options?: RetryOptions): Promise<R>;
  /**
   * Releases the lease. If the database cannot be reached, the call still resolves, and the lease
   * expires.
   */
  release(): Promise<void>;
}

/** The present holder of a lease. */
export interface LeaseHolder {
  /** The option `holder` with which the lease was acquired, if any. */
  readonly holder: string | undefined;
  /** The holder's fencing token. It is `undefined` if a release before 0.3.0 took the lease. */
  readonly token: number | undefined;
}

export interface LeaseOptions {
  /**
   * Tells `db.leaseHolder` who holds the lease, for example by an address of at most 500 bytes. It
   * need not be unique.
   */
  readonly holder?: string | undefined;
  /**
   * The longest outage that the lease survives, from 100 to 86,400,000 milliseconds. If the holder
   * dies, another can take over after 1.5 times this long. Default: 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Ends the wait when it is aborted, and makes the call throw the signal's reason. It has no
   * effect once the lease is acquired.
   */
  readonly signal?: CancelSignal | undefined;
}

const LEASES = "_kvs.leases";
const NAME_BYTES_MAX = 500;
const OPTIONS: KnownOptions<LeaseOptions> = new KnownOptions("lease", {
  holder: true,
  ttlMs: true,
  signal: true,
});
const HOLDER_OPTIONS: KnownOptions<Pick<LeaseOptions, "signal">> = new KnownOptions("leaseHolder", {
  signal: true,
});
/** The pause after another candidate was faster. */
const CONFLICT_MS = 5;
/** A waiter stores the silence after so many heartbeat intervals without news. */
const OVERDUE_HEARTBEATS = 1.2;
/** The names whose heartbeats a handle remembers. The wait for a forgotten one only begins anew. */
const SEEN_MAX = 1000;

interface Holder {
  readonly _kvs: "holder" | "heartbeat";
  /** Differs for each call that asks for a lease. */
  readonly holder: string;
}

/** Its `beat` counts the renewals. */
interface Heartbeat extends Holder, StoredHeartbeat {
  /** By the holder's wall clock. It only spares `tryLease` the wait for the next heartbeat. */
  readonly renewedAtMs: number;
  /** `LeaseOptions.holder`. */
  readonly label?: string;
  /** Release 0.2.0 does not store it. */
  readonly token?: number;
}

/** One call that asks for a lease. */
interface Candidate {
  readonly name: string;
  readonly holder: string;
  readonly label: string | undefined;
  readonly ttlMs: number;
  readonly waits: boolean;
  readonly signal: CancelSignal;
}

/** Acquires the leases of one database handle. */
export class Leases {
  readonly #context: HolderContext;
  readonly #documents: Collection<Heartbeat>;
  readonly #ids: UuidSource;
  /** The waiters for each name, in order. Only the first competes, or each release would start a transaction for each. */
  readonly #lines = new Map<string, Set<() => void>>();
  /** Since when the latest heartbeat of each name is known. It outlives a call, or short waits would never see a holder die. */
  readonly #seen = new Map<string, { readonly heartbeat: Heartbeat; readonly sinceMs: number }>();
  #isChecked = false;

  constructor(context: HolderContext) {
    this.#context = context;
    this.#documents = context.database.collection<Heartbeat>(LEASES);
    this.#ids = new UuidSource(context.clock, context.random);
  }

  /** Implements `Database.lease`, and `tryLease` unless it `waits`. */
  async acquire(
    name: string,
    options: LeaseOptions | undefined,
    waits: boolean,
  ): Promise<Lease | undefined> {
    const given = OPTIONS.read(options);
    checkArguments(name, given);
    const ttlMs = checkedTtlMs(given.ttlMs);
    throwIfCanceled(given.signal);
    if (this.#context.isClosed) throw handleClosed();
    const closing = new CancelSource();
    const signal = eitherSignal(closing.signal, given.signal);
    const candidate = { name, holder: this.#ids.next(), label: given.holder, ttlMs, waits, signal };
    const competing = waits ? this.#competeInLine(candidate) : this.#compete(candidate);
    const { promise: canceled, reject } = Promise.withResolvers<never>();
    const cancel = (): void => reject(signal.reason);
    const abandon = (): Promise<void> =>
      competing.then(
        (late) => late?.release(),
        (error: unknown) => (error === signal.reason ? undefined : ignoreFailure(error)),
      );
    const close = (): Promise<void> => {
      closing.cancel(handleClosed());
      return abandon();
    };
    signal.addEventListener("abort", cancel);
    this.#context.closers.add(close);
    try {
      return await Promise.race([competing, canceled]);
    } catch (error) {
      void abandon();
      throw error;
    } finally {
      signal.removeEventListener("abort", cancel);
      this.#context.closers.delete(close);
    }
  }

  /** Implements `Database.leaseHolder`. It judges a silent holder as `tryLease` does. */
  async holderOf(
    name: string,
    options: Pick<LeaseOptions, "signal"> | undefined,
  ): Promise<LeaseHolder | undefined> {
    const given = HOLDER_OPTIONS.read(options);
    checkArguments(name, given);
    const { signal = new CancelSource().signal } = given;
    for (let isAlive = false; ;) {
      throwIfCanceled(signal);
      const found = await this.#documents.get(heartbeatId(name), { consistency: "linearizable" });
      if (found === undefined) return undefined;
      if (isAlive || this.#isRecent(found)) return { holder: found.label, token: found.token };
      const seen = await this.#watch({ name, waits: false, signal }, found);
      if (typeof seen === "object") return undefined;
      isAlive = seen === "alive";
    }
  }

  async #competeInLine(candidate: Candidate): Promise<Lease | undefined> {
    const { name, signal } = candidate;
    const { promise: turn, resolve: wake } = Promise.withResolvers<void>();
    const line = this.#lines.get(name) ?? new Set();
    this.#lines.set(name, line.add(wake));
    signal.addEventListener("abort", wake);
    try {
      if (line.size > 1) await turn;
      return await this.#compete(candidate);
    } finally {
      signal.removeEventListener("abort", wake);
      line.delete(wake);
      const [next] = line;
      if (next === undefined) this.#lines.delete(name);
      else next();
    }
  }

  async #compete(candidate: Candidate): Promise<Lease | undefined> {
    const [{ clock }, { ttlMs, waits, signal }] = [this.#context, candidate];
    throwIfCanceled(signal);
    if (!this.#isChecked) await requireOwn(this.#documents);
    this.#isChecked = true;
    const endMs = waits ? Infinity : clock.monotonicMs() + DEADLINE_MS_DEFAULT;
    for (let silent: Heartbeat | undefined; ;) {
      throwIfCanceled(signal);
      try {
        const found = await this.#take(candidate, silent);
        if (found instanceof HeldLease) return found;
        if (found === undefined) continue;
        const seen = await this.#watch(candidate, found);
        if (seen === "alive") return undefined;
        silent = seen;
      } catch (error) {
        if (!isOutage(error) || clock.monotonicMs() > endMs) throw error;
        await sleep(clock, error.code === "TXN_CONFLICT" ? CONFLICT_MS : retryMs(ttlMs), signal);
      }
    }
  }

  /**
   * Takes the lease if it is free or still has the silent heartbeat. It may also be the candidate's already, after a commit
   * whose answer was lost.
   *
   * @returns Otherwise its heartbeat; `undefined` if the commit took so long that the lease may have expired.
   */
  async #take(
    candidate: Candidate,
    silent: Heartbeat | undefined,
  ): Promise<HeldLease | Heartbeat | undefined> {
    const [{ clock, database }, { name, holder, label, ttlMs }] = [this.#context, candidate];
    const tx = await database.begin({ mode: "optimistic" });
    try {
      const found = await tx.collection<Heartbeat>(LEASES).get(heartbeatId(name));
      if (found !== undefined && found.holder !== holder && !isSame(found, silent)) return found;
      const documents = tx.collection<Holder | Heartbeat>(LEASES);
      const first = { holder, ttlMs, beat: (found?.beat ?? 0) + 1, renewedAtMs: clock.wallMs() };
      const counters = tx.collection<Counter>(LEASES);
      const counterId = counterIdOf(name);
      const token = nextToken(await counters.get(counterId), clock.wallMs());
      const shown = { token, ...(label !== undefined && { label }) };
      await Promise.all([
        counters.update(counterId, { _kvs: "counter", token }, { upsert: true }),
        documents.update(holderId(name), { _kvs: "holder", holder }, { upsert: true }),
        documents.update(
          heartbeatId(name),
          { _kvs: "heartbeat", ...first, ...shown },
          { upsert: true },
        ),
      ]);
      const sentMs = clock.monotonicMs();
      await tx.commit();
      if (clock.monotonicMs() - sentMs >= silenceMs(ttlMs)) return undefined;
      return new HeldLease(this.#context, candidate, token, sentMs);
    } finally {
      tx.rollback().catch(ignoreFailure);
    }
  }

  /**
   * Follows the heartbeats of a lease that another holds.
   *
   * @returns The heartbeat after which it fell silent; `undefined` once it is free; `alive` for a candidate that does not wait.
   */
  async #watch(
    { name, waits, signal }: Pick<Candidate, "name" | "waits" | "signal">,
    first: Heartbeat,
  ): Promise<Heartbeat | "alive" | undefined> {
    const { clock } = this.#context;
    if (!waits && this.#isRecent(first)) return "alive";
    const query = { filter: { _id: heartbeatId(name) } };
    const results = this.#documents.find(query, { consistency: "linearizable" }).live({ signal });
    const documents = collectionUntil(this.#context, LEASES, signal);
    let last = first;
    const silentMs = (): number => {
      const sinceMs = this.#seenSinceMs(name, last);
      return clock.monotonicMs() - sinceMs;
    };
    const store = (): void =>
      void storeSilence(documents, { ...query.filter, holder: last.holder }, last, silentMs());
    signal.addEventListener("abort", store);
    try {
      for (let asking = results.next(); ;) {
        const restMs = silenceMs(last.ttlMs) - silentMs();
        // A living holder renews within this time, so its waiters write nothing.
        const patienceMs = OVERDUE_HEARTBEATS * heartbeatMs(last.ttlMs);
        const next = await within(clock, Math.min(restMs, patienceMs), asking);
        if (next === undefined) {
          if (restMs <= patienceMs) return last;
          store(); // the process may be killed without notice
          continue;
        }
        const found = next.value?.documents[0];
        if (found === undefined) return undefined;
        if (!waits && !isSame(found, last)) return "alive";
        last = found;
        asking = results.next();
      }
    } finally {
      signal.removeEventListener("abort", store);
      await results.return();
    }
  }

  #isRecent({ renewedAtMs, ttlMs }: Heartbeat): boolean {
    return Math.abs(this.#context.clock.wallMs() - renewedAtMs) < 2 * heartbeatMs(ttlMs);
  }

  #seenSinceMs(name: string, heartbeat: Heartbeat): number {
    const seen = this.#seen;
    const known = seen.get(name);
    const sinceMs = Math.min(
      isSame(heartbeat, known?.heartbeat) ? known!.sinceMs : Infinity,
      this.#context.clock.monotonicMs() - storedSilenceMs(heartbeat),
    );
    seen.set(name, { heartbeat, sinceMs });
    if (seen.size > SEEN_MAX) seen.delete(seen.keys().next().value!);
    return sinceMs;
  }
}

export class HeldLease implements Lease {
  readonly name: string;
  readonly token: number;
  readonly signal: PlatformSignal;
  readonly holder: string;
  readonly #context: HolderContext;
  readonly #ttlMs: number;
  readonly #controller = newController();
  #renewal: Timer | undefined;
  #expiry: Timer | undefined;
  /** Why the last renewal has failed. */
  #failure: KvsError | undefined;
  #ending: Promise<void> | undefined;

  constructor(context: HolderContext, candidate: Candidate, token: number, sentMs: number) {
    this.name = candidate.name;
    this.token = token;
    this.signal = this.#controller.signal;
    this.#context = context;
    this.holder = candidate.holder;
    this.#ttlMs = candidate.ttlMs;
    context.closers.add(this.release);
    this.#extend(sentMs);
  }

  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R> {
    const fence = { ttlMs: this.#ttlMs, signal: this.signal, read: this.#read, enter: this.enter };
    return runFenced(this.#context, fence, body, options);
  }

  /** Makes a serializable transaction conflict with a takeover. @throws {KvsError} `LEASE_LOST`. */
  readonly enter = async (tx: Transaction): Promise<void> => {
    if ((await this.#read(tx))?.holder !== this.holder) {
      await confirmLoss(tx);
      void this.#end("was taken over");
    }
    throwIfCanceled(this.signal);
  };

  readonly #read = (tx: Transaction): Promise<Holder | undefined> =>
    tx.collection<Holder>(LEASES).get(holderId(this.name));

  readonly release = (): Promise<void> => this.#end("was released");

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** @param sentMs When the newest heartbeat that is known to be stored was sent. */
  #extend(sentMs: number): void {
    const { clock } = this.#context;
    const after = (delayMs: number, action: () => void): Timer =>
      scheduleUpkeep(clock, Math.max(0, sentMs + delayMs - clock.monotonicMs()), action);
    const limitMs = silenceMs(this.#ttlMs);
    this.#failure = undefined;
    this.#expiry?.cancel();
    this.#expiry = after(limitMs, () => {
      const cause = this.#failure
        ? withoutCode(this.#failure)
        : "the process was paused, or the database did not respond";
      void this.#end(`was not renewed for ${limitMs} ms (${cause})`);
    });
    this.#renewal = after(heartbeatMs(this.#ttlMs), () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const { clock, database } = this.#context;
    const sentMs = clock.monotonicMs();
    try {
      const { matchedCount } = await database
        .collection(LEASES)
        .updateOne(
          { _id: heartbeatId(this.name), holder: this.holder },
          { $inc: { beat: 1 }, $set: { renewedAtMs: clock.wallMs() } },
        );
      if (matchedCount === 0) void this.#end("was taken over");
      if (!this.signal.aborted) this.#extend(sentMs);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (this.signal.aborted) return;
      this.#failure = error;
      this.#renewal = scheduleUpkeep(clock, retryMs(this.#ttlMs), () => void this.#renew());
    }
  }

  /** An expired lease is removed too, so that the next candidate need not wait for its silence. */
  #end(how: string): Promise<void> {
    if (this.#ending !== undefined) return this.#ending;
    const { name } = this;
    const { database, closers } = this.#context;
    this.#renewal?.cancel();
    this.#expiry?.cancel();
    const own = { _id: { $in: [holderId(name), heartbeatId(name)] }, holder: this.holder };
    const forget = (): void => void closers.delete(this.release);
    this.#ending = database.collection(LEASES).deleteMany(own).catch(ignoreFailure).then(forget);
    const message = `the lease ${quote(name)} ${how}; stop the work that depends on it, or acquire it again`;
    this.#controller.abort(protocolError("LEASE_LOST", message, { details: { lease: name } }));
    return this.#ending;
  }
}

/**
 * Names share 256 counters, because one would make all candidates conflict, and one for each name would stay for ever. A counter
 * keeps up with the time in microseconds, so that it also rises after the restore of an older backup.
 */
interface Counter {
  readonly _kvs: "counter";
  readonly token: number;
}

function nextToken(last: Counter | undefined, wallMs: number): number {
  return Math.max((last?.token ?? 0) + 1, Math.min(Math.floor(wallMs) * 1000, 2 ** 52));
}

function counterIdOf(name: string): string {
  return `counter/${digestOf(encodeUtf8(name))[0]}`;
}

function holderId(name: string): string {
  return `holder/${name}`;
}

function heartbeatId(name: string): string {
  return `heartbeat/${name}`;
}

function isSame(found: Heartbeat, other: Heartbeat | undefined): boolean {
  return other !== undefined && found.holder === other.holder && found.beat === other.beat;
}

function checkArguments(name: string, { holder, signal }: LeaseOptions): void {
  if (typeof name !== "string" || name === "" || utf8Length(name) > NAME_BYTES_MAX) {
    const message = `a lease name must be a string of 1 to ${NAME_BYTES_MAX} bytes, but got ${describeGiven(name)}`;
    throw badArgument("name", message);
  }
  if (holder !== undefined && (typeof holder !== "string" || utf8Length(holder) > NAME_BYTES_MAX)) {
    const message = `"holder" must be a string of at most ${NAME_BYTES_MAX} bytes, but got ${describeGiven(holder)}`;
    throw badArgument("holder", message);
  }
  if (signal !== undefined && typeof signal?.addEventListener !== "function")
    throw badArgument(
      "signal",
      `"signal" must be an AbortSignal, but got ${describeGiven(signal)}`,
    );
}
