/**
 * The writes of a database, some of which expire. Each put that expires adds a row to a tree of its own, in the same batch:
 *
 *   key = time of expiry (8, big-endian) | random (8)        value = the key of the entry
 *
 * Both rows have the version of that batch. When the time has come, the entry is deleted if it still has that version, so
 * other writes need not look for the row. Releases that do not know the tree ignore it.
 */
import { compareBytes } from "@kvs/codec";
import { type Environment, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import { type Entry, type Mutation, type Store } from "@kvs/txn";

const TREE_NAME = "level-expiry";
/** Entries removed by one batch. */
const BATCH_ROWS = 256;
/** Removals are at least so far apart, unless there is a backlog: each costs a sync. Also the pause after a failure. */
const PAUSE_MS = 1000;

/** A put with `expiresAfterMs` is deleted soon after so many milliseconds. Until then readers still see it. */
export type ExpiringMutation = Mutation & { readonly expiresAfterMs?: unknown };

export class ExpiringWrites {
  readonly #environment: Environment;
  readonly #store: Store;
  #tree: number | undefined;
  /** While the tree is being made. All writes wait for it, so that they keep their order. */
  #making: Promise<unknown> | undefined;
  /** The keys that were written while a removal reads; `undefined` at other times. */
  #written: Uint8Array[] | undefined;
  #timer: Timer | undefined;
  #dueMs = Infinity;
  #removing: Promise<void> | undefined;
  #isStopped = false;

  constructor(environment: Environment, store: Store) {
    this.#environment = environment;
    this.#store = store;
    this.#tree = store.trees().get(TREE_NAME);
    if (this.#tree !== undefined) this.#noteDue(0);
  }

  /** As `Store.batch`. */
  write(mutations: readonly ExpiringMutation[]): Promise<unknown> {
    const hasExpiry = mutations.some(expires);
    if (hasExpiry && this.#tree === undefined) this.#making ??= this.#makeTree();
    if (this.#making !== undefined) return this.#making.then(() => this.write(mutations));
    if (this.#written !== undefined)
      for (const { key } of mutations) this.#written.push(key.slice());
    return this.#store.batch(hasExpiry ? [...mutations, ...this.#rowsOf(mutations)] : mutations);
  }

  /** Waits until all writes are in the store's queue, and for the removal that is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#making?.catch(() => undefined); // its writers are told
    await this.#removing;
  }

  #makeTree(): Promise<unknown> {
    const made = this.#store.openTree(TREE_NAME).then((tree) => (this.#tree = tree));
    // The first reaction of this promise, so the writes that wait go on directly behind it.
    const end = (): void => void (this.#making = undefined);
    made.then(end, end);
    return made;
  }

  #rowsOf(mutations: readonly ExpiringMutation[]): Mutation[] {
    const { clock, random } = this.#environment;
    // Of several mutations of one key the last one counts, also for its expiry.
    const lastOf = new Map(mutations.map((mutation) => [mutation.key.join(), mutation]));
    return [...lastOf.values()].filter(expires).map(({ key: value, expiresAfterMs }) => {
      const dueMs = Math.ceil(Math.max(0, clock.wallMs()) + expiresAfterMs);
      const key = random.fill(new Uint8Array(16));
      const view = new DataView(key.buffer);
      view.setUint32(0, Math.floor(dueMs / 2 ** 32));
      view.setUint32(4, dueMs >>> 0);
      this.#noteDue(dueMs);
      return { type: "put", tree: this.#tree!, key, value };
    });
  }

  #noteDue(dueMs: number): void {
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    if (this.#removing === undefined && this.#timer === undefined) this.#schedule(PAUSE_MS);
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped || this.#dueMs === Infinity) return;
    const { clock } = this.#environment;
    this.#timer = scheduleUpkeep(clock, delayMs, () => {
      this.#timer = undefined;
      if (clock.wallMs() <= this.#dueMs) this.#schedule(PAUSE_MS);
      else this.#removing = this.#removeDue();
    });
  }

  async #removeDue(): Promise<void> {
    this.#dueMs = Infinity;
    let isBehind = false;
    try {
      await this.#store.sync(); // the rows of all times that were noted so far are visible now
      const { due, nextMs } = await this.#listDue();
      if (due.length > 0) await this.#remove(due);
      this.#noteDue(nextMs);
      isBehind = due.length === BATCH_ROWS;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#noteDue(0);
    }
    this.#removing = undefined;
    this.#schedule(isBehind ? 1 : PAUSE_MS);
  }

  async #listDue(): Promise<{ readonly due: readonly Entry[]; readonly nextMs: number }> {
    const nowMs = this.#environment.clock.wallMs();
    const due: Entry[] = [];
    for await (const row of this.#store.scan({ tree: this.#tree!, limit: BATCH_ROWS + 1 })) {
      const view = new DataView(row.key.buffer, row.key.byteOffset);
      const dueMs = view.getUint32(0) * 2 ** 32 + view.getUint32(4);
      if (dueMs >= nowMs || due.length === BATCH_ROWS) return { due, nextMs: dueMs };
      due.push(row);
    }
    return { due, nextMs: Infinity };
  }

  /** A write that came before `sync` has changed the version, and a later one is in `written`. */
  async #remove(due: readonly Entry[]): Promise<void> {
    const store = this.#store;
    const written: Uint8Array[] = [];
    const expired: Uint8Array[] = [];
    this.#written = written;
    try {
      await store.sync();
      for (const { value: key, version } of due) {
        if ((await store.getEntry(key))?.version === version) expired.push(key);
      }
    } finally {
      this.#written = undefined;
    }
    const unchanged = expired.filter(
      (key) => !written.some((each) => compareBytes(each, key) === 0),
    );
    await store.batch([
      ...due.map(({ key }): Mutation => ({ type: "delete", tree: this.#tree!, key })),
      ...unchanged.map((key): Mutation => ({ type: "delete", key })),
    ]);
  }
}

/** Keyv takes 0 for no expiry. A time beyond the safe integers never comes. */
function expires(
  mutation: ExpiringMutation,
): mutation is Mutation & { readonly expiresAfterMs: number } {
  const { type, expiresAfterMs } = mutation;
  return (
    type === "put" &&
    typeof expiresAfterMs === "number" &&
    expiresAfterMs > 0 &&
    expiresAfterMs < 2 ** 52
  );
}
