/**
 * What a write adds in a collection that has insertion order (indexes/natural/order-index.ts), and in a capped one.
 *
 * Every write of a capped collection changes its state row, and an insert deletes the oldest documents in its own batch.
 *
 * 1. So the writes of one collection take effect one after the other, in the order of their numbers. Without that, a
 *    tailable cursor could pass a number whose insert commits later.
 * 2. A write learns that its collection is capped only when it is evaluated. So it reads the state and the oldest
 *    documents without their locks, and locks them as secondary keys. If the state has changed by then, it is evaluated
 *    again, and holds the lock of the state this time.
 * 3. A transaction is never evaluated again. It locks the state first, or its commit conflicts.
 * 4. Only inserts evict, and the newest document always stays, as in MongoDB.
 */
import { protocolError } from "@kvs/protocol/internal";
import type { DependentWrite, Mutation, SecondaryWrites } from "@kvs/txn";
import { rowKeyOfEntry } from "../indexes/index-rows.ts";
import {
  type CappedState,
  cappedStateKey,
  cappedStateRow,
  decodeCappedState,
} from "../indexes/natural/capped-state.ts";
import {
  type Counter,
  type OrderIndex,
  findNumber,
  orderEntry,
  orderKey,
} from "../indexes/natural/order-index.ts";
import { documentBsonBytes } from "../language/bson-bytes.ts";
import type { RowAccess } from "../rows/row-access.ts";
import { sequenceOf, storedDocument, withSequence } from "../rows/rows.ts";
import type { DocumentChange } from "../rows/write-parts.ts";

/** An insert evicts at most this much more than it adds. After a cap was lowered, the collection shrinks to it in such steps. */
const EVICTED_DOCUMENTS_MAX = 10_000;
const EVICTED_BYTES_MAX: number = 4 << 20;
/**
 * The highest sequence number that a caller may set. It is half of what an entry can hold, so that the counter has room after it.
 * A higher number is replaced by the next one of the counter. A copy may meet such numbers if its original has counted on from
 * this limit, and it keeps their order because the original sends them in that order.
 */
const GIVEN_SEQUENCE_MAX: number = 2 ** 47;
/** Documents between two looks at the clock. */
const SLICE_DOCUMENTS = 64;

/** Returns the mutations of the documents and of all their indexes except the hidden one. */
type Derive = (changes: readonly DocumentChange[]) => DependentWrite | Promise<DependentWrite>;

export class OrderedWrite {
  readonly #rows: RowAccess;
  readonly #space: number;
  readonly #order: OrderIndex;
  /** The documents with their numbers, and the rows of the hidden index. */
  readonly #changes: DocumentChange[] = [];
  readonly #entries: Mutation[] = [];

  /** @param space The space of the collection. */
  constructor(rows: RowAccess, space: number, order: OrderIndex) {
    this.#rows = rows;
    this.#space = space;
    this.#order = order;
  }

  /** The write of a collection that is not capped. @param sequences The numbers of its inserts, if the caller sets them. */
  async uncapped(
    changes: readonly DocumentChange[],
    counter: Counter,
    derive: Derive,
    sequences?: readonly number[],
  ): Promise<DependentWrite> {
    await this.#addAll(changes, counter, sequences);
    const derived = await derive(this.#changes);
    if (this.#entries.length === 0) return derived;
    return { ...derived, secondary: joined(this.#entries, derived.secondary) };
  }

  async capped(changes: readonly DocumentChange[], derive: Derive): Promise<DependentWrite> {
    const [rows, key] = [this.#rows, cappedStateKey(this.#order)];
    if (rows.type === "transaction") await rows.write([key], () => []); // rule 3
    const before = decodeCappedState(await rows.readForWrite(key));
    const state = { ...before, stamp: rows.random.nextUint32() };
    await this.#addAll(await this.#makeRoom(changes, state), state);
    const { catalog, mutations, secondary } = await derive(this.#changes);
    const all = joined([cappedStateRow(this.#order, state), ...this.#entries], secondary);
    let isStale = false;
    const checked: SecondaryWrites = {
      keys: [...all.keys, ...this.#changes.map((change) => change.key)],
      mutations: async () => {
        const now = decodeCappedState(await rows.readForWrite(key));
        isStale = now.stamp !== before.stamp || now.last !== before.last;
        return isStale ? [] : all.mutations();
      },
    };
    if (rows.type === "transaction")
      return { catalog, mutations, secondary: { ...all, keys: checked.keys } };
    const dependency = {
      key: catalog.key,
      version: catalog.version,
      get isCurrent() {
        return catalog.isCurrent && !isStale;
      },
    };
    return { catalog: dependency, mutations, secondary: checked };
  }

  async #addAll(
    changes: readonly DocumentChange[],
    counter: Counter,
    sequences?: readonly number[],
  ): Promise<void> {
    for (const [at, change] of changes.entries()) {
      if (at % SLICE_DOCUMENTS === SLICE_DOCUMENTS - 1) await this.#rows.budget.wait();
      const given = sequences?.[at];
      this.#add(
        change,
        counter,
        given === undefined || given > GIVEN_SEQUENCE_MAX ? undefined : given,
      );
    }
  }

  #add(change: DocumentChange, counter: Counter, given: number | undefined): void {
    const { key, before } = change;
    const number = before === undefined ? (given ?? ++counter.last) : sequenceOf(before);
    if (given !== undefined) counter.last = Math.max(counter.last, given);
    if (change.type === "delete") {
      this.#changes.push(change);
      this.#entries.push({ type: "delete", key: orderEntry(this.#order, number, key).key });
      return;
    }
    this.#changes.push({ ...change, value: withSequence(change.value, number) });
    if (before === undefined)
      this.#entries.push({ type: "put", ...orderEntry(this.#order, number, key) });
  }

  /**
   * Counts the changes in the state, and evicts what no longer fits.
   *
   * @returns What is to be written. A write that inserts changes no other document, so none comes twice.
   */
  async #makeRoom(
    changes: readonly DocumentChange[],
    state: CappedState,
  ): Promise<readonly DocumentChange[]> {
    const { count: oldCount, bytes: oldBytes } = state;
    for (const change of changes) {
      if (change.before !== undefined) await this.#count(state, change.key, change.before, -1);
      if (change.type === "put") await this.#count(state, change.key, change.value, 1);
    }
    if (state.count <= oldCount) return changes;
    const evictions: DocumentChange[] = [];
    const countMax = Math.min(oldCount, changes.length + EVICTED_DOCUMENTS_MAX);
    const bytesMin = oldBytes - EVICTED_BYTES_MAX;
    while (this.#isOverfull(state) && evictions.length < countMax && state.bytes > bytesMin) {
      const oldest = await this.#takeOldest(state);
      if (oldest === undefined) break; // the state is stale, so by rule 2 the write is evaluated again
      evictions.push(oldest);
    }
    // The first documents of a long insert may not fit beside its last. They use up their numbers, and are never stored.
    let skipped = 0;
    while (evictions.length === oldCount && this.#isOverfull(state)) {
      const first = changes[skipped++] as DocumentChange & { readonly type: "put" };
      await this.#count(state, first.key, first.value, -1);
      state.evicted = ++state.last;
    }
    return [...changes.slice(skipped), ...evictions];
  }

  #isOverfull({ count, bytes }: CappedState): boolean {
    const { countMax, bytesMax } = this.#order.cap!;
    return count > 1 && (count > countMax || bytes > bytesMax);
  }

  async #count(state: CappedState, key: Uint8Array, row: Uint8Array, sign: 1 | -1): Promise<void> {
    const bytes = await documentBsonBytes(storedDocument(key, row), this.#rows.budget);
    state.count = Math.max(0, state.count + sign); // a stale state may lack the document
    state.bytes = Math.max(0, state.bytes + sign * bytes);
  }

  /** Takes the oldest document out of the state. Only reads of single rows see the writes that are not published yet. */
  async #takeOldest(state: CappedState): Promise<DocumentChange | undefined> {
    const rows = this.#rows;
    for (let number = state.evicted + 1; number <= state.last; number = await this.#next(number)) {
      const entryKey = orderKey(this.#order, number);
      const entry = await rows.readForWrite(entryKey);
      const key = entry && rowKeyOfEntry(this.#space, { key: entryKey, value: entry.value });
      const before = key && (await rows.readForWrite(key))?.value.slice();
      if (before === undefined) continue;
      state.evicted = number;
      await this.#count(state, key!, before, -1);
      return { type: "delete", key: key!, before };
    }
    return undefined;
  }

  /** The next number that may have a document, after a number whose document was deleted. */
  async #next(number: number): Promise<number> {
    const stateKey = cappedStateKey(this.#order);
    // Without its state, the collection has been dropped, and the write is evaluated again.
    if ((await this.#rows.readForWrite(stateKey)) === undefined) return Infinity;
    const published = decodeCappedState(await this.#rows.read(stateKey));
    const unpublished = Math.max(published.last, number) + 1;
    return Math.min(unpublished, (await findNumber(this.#rows, this.#order, number)) ?? Infinity);
  }
}

/** @throws {KvsError} `BAD_OPTION` unless each of so many documents has a number. */
export function checkSequences(sequences: readonly number[], count: number): void {
  const areValid = sequences.every((number) => Number.isSafeInteger(number) && number >= 1);
  if (sequences.length === count && areValid) return;
  const message = "an insert with sequence numbers needs a positive integer for each document";
  throw protocolError("BAD_OPTION", message);
}

/** Puts rows that need no read in front of the secondary writes of the other indexes. */
function joined(own: readonly Mutation[], others: SecondaryWrites | undefined): SecondaryWrites {
  const keys = own.map(({ key }) => key);
  if (others === undefined) return { keys, mutations: () => own };
  return {
    keys: keys.concat(others.keys),
    mutations: async () => own.concat(await others.mutations()),
  };
}
