/**
 * The documents that are pending in a packed index, in the form that its queries need, and the cache of these forms.
 *
 * A query starts from the sets that earlier queries have left, by three rules:
 *
 * 1. Views of the same moment have the same set.
 * 2. Within one generation no pending row is changed or deleted, and every change of a document's indexed members adds a
 *    row. So two sets of one generation differ only in the ids of the rows that one of them lacks.
 * 3. A derived form holds for as long as its document has the same version. A transaction's own write has no version yet;
 *    the key of its pending row stands for one.
 *
 * If most of a large backlog is hidden from a query, the query gets a set of its own, in which the
 * hidden documents count as deleted. One user's long texts would otherwise slow every user's search.
 */
import type { MemberNames, Turns } from "@kvs/codec";
import {
  type CacheEntry,
  type Clock,
  FairCache,
  KvsError,
  MemoryBudget,
  Mutex,
  type Reservation,
  type Timer,
  scheduleUpkeep,
} from "@kvs/env/internal";
import type { Timestamp } from "@kvs/txn";
import { showValue } from "../../language/show-value.ts";
import { keyOfRow, rowKey, storedDocument } from "../../rows/rows.ts";
import type { PackedIndex, PackedQuery } from "./packed-view.ts";
import type { Shared } from "./packing.ts";
import {
  type PendingRow,
  type ReadRows,
  decodeIdKeys,
  decodedNames,
  generationOf,
  heldDocument,
  nameOfKey,
  readPendingRows,
  stateKey,
} from "./pending-rows.ts";
import { type DatabaseOf, StepMemory } from "./step-memory.ts";

/** The derived forms of one query. Writers wait long before that, so only a transaction of tens of megabytes reaches it. */
const SET_BYTES_MAX: number = 192 << 20;
/** What a query derives from its transaction's writes without being counted, so that large transactions do not fail small ones. */
const FREE_BYTES: number = 1 << 20;
/**
 * Large sets are dropped when no query has needed one for so long. That must be longer than one search of the largest set takes, or
 * each search of such a transaction would derive all of it again.
 */
const IDLE_MS = 30_000;
/** On a server they are also dropped when requests wait for memory, or when this part of it is in use. The cache looks so often. */
const TIGHT_PART = 3 / 4;
const LOOK_MS = 100;
/** What a pending id or a row takes beside derived forms. */
const OVERHEAD_BYTES = 256;
/** What an empty set takes, with its maps and its entry in the cache. */
const EMPTY_SET_BYTES = 2048;
/** Ids or rows between two looks at the clock, where nothing is derived. */
const SLICE_IDS = 256;
/** Up to so many bytes of pending documents, sharing one set saves more than leaving hidden documents out. */
const SHARED_BYTES_MAX: number = 256 << 10;

/**
 * What is pending at one moment. Queries get the same object for as long as neither this nor the kind's rows change, so a
 * kind can keep what it has computed from both, for as long as it gets this object.
 */
export interface PendingDocuments<Derived> {
  /** As `PackedRows.generation`. */
  readonly generation: number;
  /** All pending ids in their order, also those of deleted documents. What is packed for them does not count. */
  readonly idKeys: readonly Uint8Array[];
  /** Those that have a derived form, in the same order. */
  readonly documents: readonly PendingDocument<Derived>[];
  has(idKey: Uint8Array): boolean;
  /** For the kind: what it has computed from this set. It is dropped with the set. */
  memo: unknown;
}

export interface PendingDocument<Derived> {
  readonly idKey: Uint8Array;
  readonly derived: Derived;
}

/** Where a query reads. */
interface PendingSource<Derived> {
  readonly rows: ReadRows;
  /** That of the collection. */
  readonly space: number;
  readonly index: PackedIndex<Derived>;
  readonly turns: Turns;
  /** `RowView.timestamp`, or else its `moment`. */
  readonly moment: () => Timestamp | string | undefined;
  readonly shared: Shared;
  /** As `PackedQuery.shareOwner`. */
  readonly shareOwner: string | undefined;
  readonly isHidden?: PackedQuery["isHidden"];
}

/**
 * The latest sets of the packed indexes of one engine. Small ones lie in the memory of the caches of indexes. One that would take
 * more than half of that is *large*: it counts as memory of requests, and stays only while requests do not need that.
 */
export class PendingCache {
  readonly steps: StepMemory;
  readonly #clock: Clock;
  readonly #memory: OwnMemory | undefined;
  /** By the space of the index. */
  readonly #indexes = new Map<number, CachedSets>();
  readonly #large: FairCache;
  #timer: Timer | undefined;
  /** When a query last needed a large set. */
  #usedMs = 0;

  /** @param requests The memory of a server's requests. */
  constructor(clock: Clock, requests?: MemoryBudget, databaseOf: DatabaseOf = () => undefined) {
    this.#clock = clock;
    this.steps = new StepMemory(requests, databaseOf);
    this.#memory = requests && {
      requests,
      derived: new MemoryBudget("searchedWrites", requests),
      held: new MemoryBudget("pendingSets", requests),
    };
    this.#large = new FairCache(this.#memory?.derived.limitBytes ?? SET_BYTES_MAX);
  }

  /** @throws {KvsError} `MEMORY_LIMIT`; errors of reading. */
  async documentsAt<Derived>(source: PendingSource<Derived>): Promise<PendingDocuments<Derived>> {
    const { rows, index } = source;
    const moment = source.moment();
    // A view whose rows have changed under it may have a transaction's document without its pending row, against rule 2.
    const isSteady = (): boolean => moment !== undefined && source.moment() === moment;
    const cached = this.#setsOf(index.space);
    const seen = setSeenAt(cached, moment);
    if (seen !== undefined && (source.isHidden === undefined || seen.bytes <= FREE_BYTES))
      return this.#use(seen);
    const generation = generationOf(await rows.read(stateKey(index.space)));
    const pendingRows = await readPendingRows(rows, index.space, source.turns);
    const slot = pendingRows.some(({ version }) => version === 0) ? "own" : "committed";
    const hidden = source.isHidden && (await hiddenMajority(source, pendingRows));
    if (hidden !== undefined) {
      const maker = new SetMaker(source, generation, [cached[slot]], hidden);
      return this.#use(await maker.make(pendingRows, this.#memory));
    }
    const make = async (): Promise<PendingSet> => {
      if (cached[slot]?.isOf(generation, pendingRows) === true) return cached[slot];
      const earlier = [cached[slot], cached[slot === "own" ? "committed" : "own"]];
      const maker = new SetMaker(source, generation, earlier);
      const set = await maker.make(pendingRows, this.#memory);
      // A transaction with an old snapshot must not push out what all other queries need.
      const isWanted = slot === "own" || generation >= (cached.committed?.generation ?? 0);
      if (isWanted && isSteady()) this.#keep(source, cached, slot, set);
      return set;
    };
    // Queries that come together would each derive the same documents.
    const waits = slot === "committed" && cached.committed?.isOf(generation, pendingRows) !== true;
    const set = await (waits ? cached.making.run(make) : make());
    if (isSteady()) set.seenAt = moment;
    return this.#use(set);
  }

  /**
   * Counts a set for a query, which may keep it long after the cache has dropped it. However many queries have the set, it counts
   * once, for the owner of the first.
   *
   * @returns What to call when the query has ended.
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  hold<Derived>(documents: PendingDocuments<Derived>, source: PendingSource<Derived>): () => void {
    const set = documents as PendingSet;
    if (this.#memory === undefined || set.bytes <= FREE_BYTES) return () => undefined;
    const { held, requests } = this.#memory;
    const bytes = Math.ceil(set.bytes);
    if (set.holders === undefined) {
      const owner = source.shareOwner;
      const fits =
        owner === undefined ? held.usedBytes === 0 || held.fits(bytes) : held.fits(0, owner);
      if (!fits) throw tooMuchHeld(held, owner);
      set.holders = { reservation: held.charge(bytes, owner), count: 0 };
      set.recount(requests);
    }
    const { holders } = set;
    holders.count++;
    return () => {
      if (--holders.count > 0) return;
      set.holders = undefined;
      holders.reservation.release();
      set.recount(requests);
    };
  }

  /** As `PackedView.asStep`. */
  asStep<T>(
    documents: PendingDocuments<unknown>,
    space: number,
    work: () => Promise<T>,
  ): Promise<T> {
    return (documents as PendingSet).bytes <= FREE_BYTES ? work() : this.steps.run(space, work);
  }

  /** Queries of small sets must not keep the large one of a transaction that has ended. */
  #use<Derived>(set: PendingSet): PendingDocuments<Derived> {
    if (set.kept?.room === this.#large) this.#usedMs = this.#clock.monotonicMs();
    return set as PendingDocuments<Derived>;
  }

  #setsOf(space: number): CachedSets {
    let cached = this.#indexes.get(space);
    if (cached === undefined) {
      cached = { committed: undefined, own: undefined, making: new Mutex() };
      this.#indexes.set(space, cached);
    }
    return cached;
  }

  #keep<Derived>(
    { index: { space }, shared }: PendingSource<Derived>,
    cached: CachedSets,
    slot: "committed" | "own",
    set: PendingSet,
  ): void {
    drop(cached[slot]);
    if (cached.own !== undefined && cached.own.generation < set.generation) drop(cached.own);
    const small = shared.caches.of("pendingDocuments", (bytes) => new FairCache(bytes));
    const bytes = Math.ceil(set.bytes);
    const room = bytes > small.limitBytes / 2 ? this.#large : small;
    const requests = room === small ? undefined : this.#memory?.requests;
    const noteCached = (isCached: boolean): void => {
      if (requests === undefined) return;
      set.isCachedLarge = isCached;
      set.recount(requests);
    };
    noteCached(true);
    // The room outlives engines and moments of the past. An entry that referred to `this` would keep all of one, uncounted.
    const indexes = this.#indexes;
    const evict = (): void => {
      noteCached(false);
      cached[slot] = undefined;
      const isEmpty = cached.own === undefined && cached.committed === undefined;
      if (isEmpty && indexes.get(space) === cached) indexes.delete(space);
    };
    cached[slot] = set;
    this.#indexes.set(space, cached);
    set.kept = { room, entry: { bytes, owner: shared.owner, evictionGroup: shared.group, evict } };
    room.add(set.kept.entry);
    this.#watchLarge();
  }

  #watchLarge(): void {
    if (this.#large.usedBytes === 0 || this.#timer !== undefined) return;
    const requests = this.#memory?.requests;
    this.#timer = scheduleUpkeep(this.#clock, requests === undefined ? IDLE_MS : LOOK_MS, () => {
      this.#timer = undefined;
      const isIdle = this.#clock.monotonicMs() - this.#usedMs >= IDLE_MS;
      if (isIdle || (requests !== undefined && isTight(requests))) this.#large.clear();
      this.#watchLarge();
    });
  }
}

/** Rule 1. */
function setSeenAt(
  { own, committed }: CachedSets,
  moment: Timestamp | string | undefined,
): PendingSet | undefined {
  if (moment === undefined) return undefined;
  if (own?.seenAt === moment) return own;
  return committed?.seenAt === moment ? committed : undefined;
}

/** The pending ids that are hidden from a query, by name, if they have most of the bytes of a large backlog. */
async function hiddenMajority<Derived>(
  { rows, space, turns, isHidden }: PendingSource<Derived>,
  pendingRows: readonly PendingRow[],
): Promise<Map<string, Uint8Array> | undefined> {
  const pendingBytes = pendingRows.reduce((sum, row) => sum + row.documentBytes, 0);
  if (pendingBytes <= SHARED_BYTES_MAX) return undefined;
  const hidden = new Map<string, Uint8Array>();
  let hiddenLeadBytes = 0;
  for (const { value } of pendingRows) {
    for (const idKey of decodeIdKeys(value)) {
      const key = rowKey(space, idKey);
      const row = await rows.read(key);
      if (row === undefined) continue;
      const hides = await isHidden!(storedDocument(key, row.value));
      if (hides) hidden.set(nameOfKey(idKey), keyOfRow(key));
      hiddenLeadBytes += hides ? row.value.length : -row.value.length;
    }
    await turns.wait();
  }
  return hiddenLeadBytes > 0 ? hidden : undefined;
}

/** Takes a set that is in its slot out of the cache. */
function drop(set: PendingSet | undefined): void {
  if (set === undefined) return;
  const { room, entry } = set.kept!;
  room.remove(entry);
  entry.evict();
}

function isTight({ waitingCount, usedBytes, limitBytes }: MemoryBudget): boolean {
  return waitingCount > 0 || usedBytes > TIGHT_PART * limitBytes;
}

/** Counts the forms of transactions' own writes in the sets that are being made. Unlike committed ones, no packer bounds them. */
interface OwnMemory {
  readonly derived: MemoryBudget;
  /** The finished sets of open queries, whoever wrote their documents. */
  readonly held: MemoryBudget;
  readonly requests: MemoryBudget;
}

interface CachedSets {
  /** The latest set of committed rows alone. */
  committed: PendingSet | undefined;
  /** The latest set with a transaction's own rows. */
  own: PendingSet | undefined;
  readonly making: Mutex;
}

interface PendingId extends PendingDocument<unknown> {
  /** By rule 3. `undefined` if nothing names this state of the document. */
  readonly version: Timestamp | string | undefined;
  readonly bytes: number;
}

class PendingSet implements PendingDocuments<unknown> {
  readonly generation: number;
  readonly idKeys: Uint8Array[] = [];
  readonly documents: PendingDocument<unknown>[] = [];
  memo: unknown = undefined;
  /** The names of the ids of each row, by the name of the row's key. */
  readonly rows = new Map<string, readonly string[]>();
  readonly ids = new Map<string, PendingId>();
  bytes = EMPTY_SET_BYTES;
  /** The moment at which a query last found it. */
  seenAt: Timestamp | string | undefined;
  /** Where it is cached, or was. */
  kept: { readonly room: FairCache; readonly entry: CacheEntry } | undefined;
  /** The open queries that keep it: see `PendingCache.hold`. */
  holders: { readonly reservation: Reservation; count: number } | undefined;
  /** Whether a server's cache has it as a large set. */
  isCachedLarge = false;
  #charged: Reservation | undefined;

  constructor(generation: number) {
    this.generation = generation;
  }

  /**
   * Counts it as memory of requests, once for the cache and its queries together. The cache gives way to requests, but an idle
   * cursor stays for minutes, and all long requests would wait for it. So queries alone are charged only until that memory is tight.
   */
  recount(requests: MemoryBudget): void {
    const charged = (this.#charged ??= requests.charge(0));
    const roomBytes =
      Math.floor(TIGHT_PART * requests.limitBytes) - requests.usedBytes + charged.bytes;
    const heldBytesMax = this.holders === undefined ? 0 : Math.max(0, roomBytes);
    charged.resize(Math.min(Math.ceil(this.bytes), this.isCachedLarge ? Infinity : heldBytesMax));
  }

  add(name: string, id: PendingId): void {
    this.ids.set(name, id);
    this.idKeys.push(id.idKey);
    if (id.derived !== undefined) this.documents.push(id);
    this.bytes += id.bytes;
  }

  has(idKey: Uint8Array): boolean {
    return this.ids.size > 0 && this.ids.has(nameOfKey(idKey));
  }

  isOf(generation: number, rows: readonly PendingRow[]): boolean {
    return (
      generation === this.generation &&
      rows.length === this.rows.size &&
      rows.every(({ name }) => this.rows.has(name))
    );
  }
}

/** Makes one set, with all that earlier sets can give. */
class SetMaker<Derived> {
  readonly #source: PendingSource<Derived>;
  readonly #set: PendingSet;
  readonly #earlier: readonly PendingSet[];
  /** The earlier set to which rule 2 applies. */
  readonly #base: PendingSet | undefined;
  readonly #names: MemberNames | "all";
  /** The ids that rule 2 does not cover, with their keys. */
  readonly #changed = new Map<string, Uint8Array>();
  /** The last of the transaction's own rows that lists an id. Their keys rise. */
  readonly #ownRows = new Map<string, string>();
  /** The ids that count as deleted, with their keys. A set that has any must not be cached. */
  readonly #hidden: ReadonlyMap<string, Uint8Array>;

  constructor(
    source: PendingSource<Derived>,
    generation: number,
    earlier: readonly (PendingSet | undefined)[],
    hidden: ReadonlyMap<string, Uint8Array> = new Map(),
  ) {
    this.#hidden = hidden;
    this.#source = source;
    this.#set = new PendingSet(generation);
    this.#earlier = earlier.filter((set) => set !== undefined);
    this.#base = this.#earlier.find((set) => set.generation === generation);
    this.#names = decodedNames(source.index);
  }

  async make(rows: readonly PendingRow[], memory: OwnMemory | undefined): Promise<PendingSet> {
    const set = this.#set;
    const { turns, index, shareOwner } = this.#source;
    const names = await this.#listIds(rows);
    const held = memory?.derived.charge(0, shareOwner);
    let ownBytes = 0;
    const countOwn = (bytes: number): void => {
      ownBytes += bytes;
      if (ownBytes <= FREE_BYTES || held?.tryAdd(Math.ceil(bytes)) !== false) return;
      throw tooMuchPending(index.name, names.length, memory!.derived.shareOf(shareOwner));
    };
    try {
      for (const [at, name] of names.entries()) {
        const hiddenKey = this.#hidden.get(name);
        if (hiddenKey !== undefined) {
          set.add(name, {
            idKey: hiddenKey,
            derived: undefined,
            version: undefined,
            bytes: OVERHEAD_BYTES,
          });
          continue;
        }
        const idKey = this.#changed.get(name);
        const id = idKey === undefined ? this.#base!.ids.get(name)! : await this.#read(name, idKey);
        if (idKey !== undefined || at % SLICE_IDS === 0) await turns.wait();
        set.add(name, id);
        if (set.bytes > SET_BYTES_MAX)
          throw tooMuchPending(index.name, names.length, SET_BYTES_MAX);
        if (this.#ownRows.has(name)) countOwn(id.bytes);
      }
      return set;
    } finally {
      held?.release();
    }
  }

  /** @returns The names of all ids, in order. */
  async #listIds(rows: readonly PendingRow[]): Promise<string[]> {
    const [set, base] = [this.#set, this.#base];
    const all = new Set<string>();
    for (const [at, row] of rows.entries()) {
      const names = base?.rows.get(row.name) ?? this.#noteChanged(decodeIdKeys(row.value));
      set.rows.set(row.name, names);
      set.bytes += OVERHEAD_BYTES;
      for (const name of names) all.add(name);
      if (row.version === 0) for (const name of names) this.#ownRows.set(name, row.name);
      if (names.length > 1 || at % SLICE_IDS === 0) await this.#source.turns.wait();
    }
    if (base !== undefined) this.#noteLacking(base);
    return [...all].toSorted();
  }

  /** The base may be of a later moment, or have rows that a transaction has taken back. */
  #noteLacking({ rows, ids }: PendingSet): void {
    for (const [row, names] of rows) {
      if (this.#set.rows.has(row)) continue;
      for (const name of names) this.#changed.set(name, ids.get(name)!.idKey);
    }
  }

  #noteChanged(idKeys: readonly Uint8Array[]): string[] {
    return idKeys.map((idKey) => {
      const name = nameOfKey(idKey);
      this.#changed.set(name, idKey);
      return name;
    });
  }

  async #read(name: string, listed: Uint8Array): Promise<PendingId> {
    const { rows, space, index, turns, shared } = this.#source;
    const key = rowKey(space, listed);
    const row = await rows.read(key);
    const version = row?.version === 0 ? this.#ownRows.get(name) : row?.version;
    for (const { ids } of version === undefined ? [] : this.#earlier)
      if (ids.get(name)?.version === version) return ids.get(name)!;
    const idKey = keyOfRow(key); // a view of the listed key would keep a whole batch of rows
    const held = row && (await heldDocument(index, this.#names, { key, value: row.value }, turns));
    const derived = held && (await index.packed.derive(held, turns, shared));
    const bytes = OVERHEAD_BYTES + (derived === undefined ? 0 : index.packed.sizeOf(derived));
    return { idKey, derived, version, bytes };
  }
}

function tooMuchHeld(held: MemoryBudget, owner: string | undefined): KvsError<"MEMORY_LIMIT"> {
  const limitBytes = held.shareOf(owner);
  const subject = owner === undefined ? "this server" : owner;
  const message =
    `the open searches of ${subject} would hold more than ${limitBytes} bytes of documents that are waiting ` +
    "to be indexed; close their cursors, or run fewer searches at once";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { limitBytes } });
}

function tooMuchPending(
  index: string,
  count: number,
  limitBytes: number,
): KvsError<"MEMORY_LIMIT"> {
  const message =
    `the search must hold ${count} documents that are waiting to be added to the index ${showValue(index)}, ` +
    `which exceeds the memory limit of ${limitBytes} bytes; ` +
    "write fewer documents per transaction, or search again shortly after the commit";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { index } });
}
