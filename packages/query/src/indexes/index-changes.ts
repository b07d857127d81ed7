import { type AnyDocument, type MemberNames, compareBytes } from "@kvs/codec";
import {
  KvsError,
  type Soon,
  type Steps,
  andThen,
  assert,
  awaited,
  finish,
} from "@kvs/env/internal";
import { type SecondaryWrites, type Mutation } from "@kvs/txn";
import { describeIdOf, keyDetails } from "../rows/document-id.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { keyOfRow, rowKey, spaceOfRow, storedDocument } from "../rows/rows.ts";
import type { DocumentChange, PartSize } from "../rows/write-parts.ts";
import { showValue } from "../language/show-value.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { hashOf } from "./changed-elements.ts";
import { DocumentDifference, type Narrowed } from "./document-difference.ts";
import type { Index } from "./index-kind.ts";
import { indexError } from "./index-error.ts";
import { IndexKeys, type KeyedEntry, type FoundFlags, PAUSE } from "./index-keys.ts";
import { EMPTY_ARRAY, multikeyFlag, cutKeyFlag, idKeyOfEntry, isEntryKey } from "./index-rows.ts";
import { indexedMembers, withIndexedMembers, namesOf } from "./indexed-members.ts";
import { nameOfKey } from "./packed/pending-rows.ts";

/** Entries between two looks at the clock. */
const SLICE_ENTRIES = 256;
/** Entries that one write changes: with their locks and names they take some 200 MB at most. */
const ENTRIES_MAX = 500_000;
const NOTHING = new Uint8Array(0);

/** An entry of a unique index that a document gives up, or wants. */
interface Claim {
  readonly index: Index;
  readonly entry: KeyedEntry;
  readonly change: DocumentChange;
}

/** The decoded members of two versions of a document. */
interface Compared {
  readonly before: AnyDocument | undefined;
  readonly after: AnyDocument | undefined;
  /** Present if the versions are narrowed. It takes the entries that the new version lacks, because dropped elements may have them. */
  readonly missing?: Map<string, KeyedEntry> | undefined;
}

/**
 * The rows of indexes that change with some documents.
 *
 * The key of an ordinary entry ends in the id, so whoever has locked the document may write it unseen. The key of a
 * unique entry is shared by all documents that want it: it is locked first, and then looked up.
 */
export class IndexChanges implements SecondaryWrites {
  readonly keys: Uint8Array[] = [];
  readonly #rows: RowAccess;
  readonly #indexes: readonly Index[];
  readonly #names: MemberNames | "all";
  readonly #entries: IndexKeys;
  readonly #flags: FoundFlags[];
  readonly #mutations: Mutation[] = [];
  readonly #released: Claim[] = [];
  readonly #claimed: Claim[] = [];

  /** @param names The members that the indexes read. */
  constructor(
    rows: RowAccess,
    indexes: readonly Index[],
    names: MemberNames | "all",
    entries: IndexKeys = new IndexKeys(),
  ) {
    this.#entries = entries;
    this.#rows = rows;
    this.#indexes = indexes;
    this.#names = names;
    this.#flags = indexes.map(() => ({ arrays: 0, isCut: false }));
  }

  /** Finds the rows. Call it once. @throws {KvsError} `INDEX_BAD_DOCUMENT`, `TXN_TOO_LARGE`, `MEMORY_LIMIT`. */
  async find(changes: readonly DocumentChange[], part?: PartSize): Promise<void> {
    for (let at = 0; at < changes.length; at++) {
      const change = changes[at]!;
      const entryCount = this.keys.length;
      part?.addDocument(change);
      const hasTime = at % 32 === 31 ? this.#rows.budget.wait() : undefined;
      if (hasTime !== undefined) await hasTime;
      let place = 0;
      while (place < this.#indexes.length && this.#compareEncoded(place, change)) place++;
      const comparing = place < this.#indexes.length ? this.#compareFrom(place, change) : undefined;
      if (comparing !== undefined) await comparing;
      part?.addEntries(this.keys.length - entryCount);
    }
    const settling = this.#settleFlags();
    if (settling !== undefined) await settling;
  }

  /** Compares a document for the indexes from this one on. Returns no promise if none of the steps does. */
  #compareFrom(first: number, change: DocumentChange): Soon<void> {
    const { key, before } = change;
    const after = change.type === "put" ? change.value : undefined;
    if (before !== undefined && after !== undefined) {
      const versions = [storedDocument(key, before), storedDocument(key, after)] as const;
      return finish(this.#compareUpdate(first, change, ...versions));
    }
    const compareAll = (from: number, compared: Compared): Promise<void> | undefined => {
      for (let place = from; place < this.#indexes.length; place++) {
        const comparing = this.#compare(place, change, compared);
        if (comparing !== undefined) return comparing.then(() => compareAll(place + 1, compared));
      }
      return undefined;
    };
    const row = before ?? after;
    if (row === undefined) return undefined;
    return this.#withMembers(storedDocument(key, row), this.#names, (members) =>
      compareAll(first, { before: before && members, after: after && members }),
    );
  }

  /** Decodes for each index only what the update has changed of its members. */
  *#compareUpdate(
    first: number,
    change: DocumentChange,
    before: StoredDocument,
    after: StoredDocument,
  ): Steps {
    const difference = new DocumentDifference(before.data, after.data, this.#rows.budget);
    yield* difference.compare(this.#names);
    for (let place = first; place < this.#indexes.length; place++) {
      const index = this.#indexes[place]!;
      if (!difference.affects(index)) continue;
      if (place > first && this.#compareEncoded(place, change)) continue;
      const { id } = after;
      const narrowed = yield* difference.narrow(index, id === undefined);
      if (narrowed === undefined)
        yield* awaited(this.#compareStored(place, change, [before, after]));
      else yield* this.#compareNarrowed(place, change, narrowed, id);
    }
  }

  *#compareNarrowed(
    place: number,
    change: DocumentChange,
    { before, after, unabridged }: Narrowed,
    id: string | undefined,
  ): Steps {
    const missing = unabridged && new Map<string, KeyedEntry>();
    const versions = [
      { id, data: before },
      { id, data: after },
    ] as const;
    yield* awaited(this.#compareStored(place, change, versions, missing));
    if (missing === undefined || missing.size === 0) return;
    yield this.#removeMissing(this.#indexes[place]!, change, missing, { id, data: unabridged!() });
  }

  #compareStored(
    place: number,
    change: DocumentChange,
    [old, fresh]: readonly [StoredDocument, StoredDocument],
    missing?: Compared["missing"],
  ): Soon<void> {
    const names = namesOf([this.#indexes[place]!]);
    return andThen(
      this.#withMembers(old, names, (members) => members),
      (before) =>
        this.#withMembers(fresh, names, (after) =>
          this.#compare(place, change, { before, after, missing }),
        ),
    );
  }

  /** Removes those of the entries that the new version of a document does not have. */
  async #removeMissing(
    index: Index,
    change: DocumentChange,
    missing: Map<string, KeyedEntry>,
    document: StoredDocument,
  ): Promise<void> {
    // Naming an entry takes longer than deriving it, and few of them are among the missing ones.
    const hashes = new Set<number>();
    let count = 0;
    for (const entry of missing.values()) {
      if (++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
      hashes.add(hashOfKey(entry));
    }
    await this.#withMembers(document, namesOf([index]), async (members) => {
      const flags = { arrays: 0, isCut: false };
      for (const entry of this.#entries.entries(index, members, keyOfRow(change.key), flags)) {
        if (entry === PAUSE || ++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
        if (hashes.has(hashOfKey(entry))) missing.delete(nameOfKey(entry.key));
        if (missing.size === 0) return;
      }
    });
    for (const entry of missing.values()) {
      if (++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
      this.#remove({ index, entry, change });
    }
  }

  /** Returns no promise where the entries need no flag. */
  #settleFlags(): Promise<void> | undefined {
    const keys = this.#indexes.flatMap((index, at) => flagKeys(index, this.#flags[at]!));
    return keys.length > 0 ? this.#noteFlags(keys) : undefined;
  }

  async #noteFlags(keys: readonly Uint8Array[]): Promise<void> {
    for (const [at, key] of keys.entries()) {
      if (at % SLICE_ENTRIES === SLICE_ENTRIES - 1) await this.#rows.budget.wait();
      if (this.#rows.type === "transaction") {
        await this.#rows.ensureRow(key, NOTHING);
        continue;
      }
      // A flag is read without its lock, so one that is still on its way may fail while this write succeeds.
      const { publishedTs } = this.#rows; // before the wait, in which later writes may pass a refused one
      const flag = await this.#rows.readForWrite(key);
      if (flag === undefined || flag.version > publishedTs)
        this.#note({ type: "put", key, value: NOTHING });
    }
  }

  /** @throws {KvsError} `DUPLICATE_KEY`. */
  mutations(): readonly Mutation[] | Promise<readonly Mutation[]> {
    return this.#released.length + this.#claimed.length === 0
      ? this.#mutations
      : this.#settleClaims();
  }

  /** The members of a long document count as memory until `use` has ended, which takes many turns for a large shape. */
  #withMembers<T>(
    document: StoredDocument,
    names: MemberNames | "all",
    use: (members: AnyDocument) => Soon<T>,
  ): Soon<T> {
    const { budget: turns, sortSpace } = this.#rows;
    return withIndexedMembers(document, names, { turns, decoding: sortSpace.decoding }, use);
  }

  /** Returns no promise where the document has at most one entry, before and after. */
  #compare(
    place: number,
    change: DocumentChange,
    { before, after, missing }: Compared,
  ): Promise<void> | undefined {
    const index = this.#indexes[place]!;
    const idKey = keyOfRow(change.key);
    const old = before === undefined ? [] : this.#entriesBefore(index, before, idKey);
    const fresh =
      after === undefined ? [] : this.#entries.entries(index, after, idKey, this.#flags[place]!);
    if (missing !== undefined || !isAtMostOne(old) || !isAtMostOne(fresh))
      return this.#compareMany(index, change, { old, fresh }, missing);
    this.#replace(index, change, old[0], fresh[0]);
    return undefined;
  }

  #entriesBefore(index: Index, before: AnyDocument, idKey: Uint8Array): Iterable<KeyedEntry> {
    try {
      return this.#entries.entries(index, before, idKey, { arrays: 0, isCut: false });
    } catch (error) {
      if (isUnindexed(index, error)) return [];
      throw error;
    }
  }

  /** The fast path beside `#compare`, which decodes no document. False if the index cannot do without for this one. */
  #compareEncoded(place: number, change: DocumentChange): boolean {
    const shortcut = this.#rows.shortcuts["encoded-fields"];
    if (!shortcut.isOn) return false;
    const index = this.#indexes[place]!;
    const { key, before } = change;
    const after = change.type === "put" ? change.value : undefined;
    const was =
      before && this.#entries.encodedEntry(index, key, before, { arrays: 0, isCut: false });
    if (before !== undefined && was === undefined) return false;
    const is = after && this.#entries.encodedEntry(index, key, after, this.#flags[place]!);
    if (after !== undefined && is === undefined) return false;
    shortcut.noteTaken();
    this.#replace(index, change, was, is);
    return true;
  }

  #replace(
    index: Index,
    change: DocumentChange,
    was: KeyedEntry | undefined,
    is: KeyedEntry | undefined,
  ): void {
    const isSameKey = was !== undefined && is !== undefined && compareBytes(was.key, is.key) === 0;
    if (was !== undefined && !isSameKey) this.#remove({ index, entry: was, change });
    if (is !== undefined && !(isSameKey && haveSameValue(was, is)))
      this.#add({ index, entry: is, change });
  }

  async #compareMany(
    index: Index,
    change: DocumentChange,
    { old, fresh }: Record<"old" | "fresh", Iterable<KeyedEntry>>,
    missing: Compared["missing"],
  ): Promise<void> {
    const are = await this.#byName(fresh);
    const were = await this.#byName(old).catch((error: unknown) => {
      if (isUnindexed(index, error)) return new Map<string, KeyedEntry>();
      throw error;
    });
    let count = 0;
    for (const [name, entry] of were) {
      if (++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
      if (are.has(name)) continue;
      if (missing === undefined) this.#remove({ index, entry, change });
      else missing.set(name, entry);
    }
    for (const [name, entry] of are) {
      if (++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
      const was = were.get(name);
      if (was === undefined || !haveSameValue(was, entry)) this.#add({ index, entry, change });
    }
  }

  async #byName(entries: Iterable<KeyedEntry>): Promise<Map<string, KeyedEntry>> {
    const named = new Map<string, KeyedEntry>();
    let count = 0;
    for (const entry of entries) {
      if (entry === PAUSE || ++count % SLICE_ENTRIES === 0) await this.#rows.budget.wait();
      if (entry !== PAUSE) named.set(nameOfKey(entry.key), entry);
    }
    return named;
  }

  #remove(claim: Claim): void {
    const { key } = claim.entry;
    assert(isEntryKey(claim.index, key, 0), "a removed entry has an entry key of its index");
    if (claim.index.isUnique) this.#noteClaim(this.#released, claim);
    else this.#note({ type: "delete", key });
  }

  #add(claim: Claim): void {
    const { key, value } = claim.entry;
    assert(isEntryKey(claim.index, key, 0), "an added entry has an entry key of its index");
    assert(claim.change.type === "put", "a deleted document gets no index entry");
    if (claim.index.isUnique) this.#noteClaim(this.#claimed, claim);
    else this.#note({ type: "put", key, value });
  }

  #note(mutation: Mutation): void {
    this.#mutations.push(mutation);
    if (this.keys.push(mutation.key) > ENTRIES_MAX) throw tooManyEntries();
  }

  #noteClaim(claims: Claim[], claim: Claim): void {
    claims.push(claim);
    if (this.keys.push(claim.entry.key) > ENTRIES_MAX) throw tooManyEntries();
  }

  /**
   * All that are given up go first, so documents of one write may exchange their keys.
   *
   * During a build, a key that is given up may belong to a twin. Its entry is then written again.
   * Otherwise a transaction would not conflict with a build that indexes the old version of its
   * document once the twin is gone.
   */
  async #settleClaims(): Promise<readonly Mutation[]> {
    const freed = new Map<string, Uint8Array>();
    const taken = new Map<string, Claim>();
    const ofTwins = new Map<string, Mutation>();
    const claims = [...this.#released, ...this.#claimed];
    for (const [at, claim] of claims.entries()) {
      if (at % SLICE_ENTRIES === SLICE_ENTRIES - 1) await this.#rows.budget.wait();
      const { key, value } = claim.entry;
      const name = nameOfKey(key);
      const reading = freed.has(name)
        ? undefined
        : (taken.get(name)?.entry ?? this.#rows.readForWrite(key));
      if (reading instanceof Promise) this.#rows.readAhead(claimedKeys(claims, at + 1));
      const held = reading instanceof Promise ? await reading : reading;
      const other = held && otherHolder(claim, held.value);
      if (at >= this.#released.length) {
        if (other !== undefined) throw await this.#duplicate(claim, other, taken.get(name));
        taken.set(name, claim);
        freed.delete(name);
        this.#mutations.push({ type: "put", key, value });
      } else if (other === undefined) freed.set(name, key);
      else ofTwins.set(name, { type: "put", key, value: held!.value });
    }
    const rewritten = [...ofTwins].filter(([name]) => !freed.has(name) && !taken.has(name));
    return this.#mutations.concat(
      rewritten.map(([, put]) => put),
      Array.from(freed.values(), (key) => ({ type: "delete", key })),
    );
  }

  async #duplicate(
    { index, entry, change }: Claim,
    holder: Uint8Array,
    earlier: Claim | undefined,
  ): Promise<Error> {
    const key = rowKey(spaceOfRow(change.key), holder);
    const row =
      earlier?.change.type === "put" ? earlier.change : await this.#rows.readForWrite(key);
    const holderId = row && describeIdOf(storedDocument(key, row.value));
    const other = holderId === undefined ? "another document" : `the document ${holderId}`;
    const values = entry.values.length > 0 ? entry.values : this.#valuesOf(index, change);
    const fields = index.fields.map(({ path, order }, at) => {
      const value = values[at] ?? null;
      return [path.text, order, value === EMPTY_ARRAY ? [] : value] as const;
    });
    const shown = `{${fields.map(([path, , value]) => `${path}: ${showValue(value)}`).join(", ")}}`;
    const message = `${other} already has the key ${shown} in the unique index ${showValue(index.name)}`;
    return indexError("DUPLICATE_KEY", message, {
      index: index.name,
      key: shown,
      ...(holderId !== undefined && { document: holderId }),
      ...keyDetails(fields),
      ...(index.collation && { locale: index.collation.options["locale"] as string }),
      mongoCode: 11_000,
    });
  }

  /** The values of the new entry that `#compareEncoded` has found. */
  #valuesOf(index: Index, change: DocumentChange): KeyedEntry["values"] {
    assert(change.type === "put", "a document that claims a key is written");
    const members = indexedMembers(storedDocument(change.key, change.value), this.#names);
    const flags = { arrays: 0, isCut: false };
    const [entry] = this.#entries.entries(index, members, keyOfRow(change.key), flags);
    return entry!.values;
  }
}

function* claimedKeys(claims: readonly Claim[], from: number): Iterable<Uint8Array> {
  for (let at = from; at < claims.length; at++) yield claims[at]!.entry.key;
}

function isAtMostOne(entries: Iterable<KeyedEntry>): entries is readonly KeyedEntry[] {
  return Array.isArray(entries) && entries.length <= 1;
}

/** Most entries share one of a few arrays as their value. */
function haveSameValue({ value: left }: KeyedEntry, { value: right }: KeyedEntry): boolean {
  return left === right || compareBytes(left, right) === 0;
}

/** The id key of the document that has the key of a claim, unless that is the claim's own. */
function otherHolder({ entry, change }: Claim, value: Uint8Array): Uint8Array | undefined {
  const holder = idKeyOfEntry({ key: entry.key, value });
  return compareBytes(holder, keyOfRow(change.key)) === 0 ? undefined : holder;
}

/** The rows that these flags are. */
export function flagKeys(index: Index, { arrays, isCut, others }: FoundFlags): Uint8Array[] {
  if (arrays === 0 && !isCut && others === undefined) return [];
  const keys = index.fields.flatMap((_, field) =>
    (arrays >>> field) & 1 ? [multikeyFlag(index, field)] : [],
  );
  if (isCut) keys.push(cutKeyFlag(index));
  return others === undefined ? keys : [...keys, ...others.values()];
}

function hashOfKey({ key }: KeyedEntry): number {
  return hashOf(key, 0, key.length, key.length);
}

function tooManyEntries(): Error {
  const message = `the write would change more than ${ENTRIES_MAX} index entries; write fewer documents at once`;
  return new KvsError("TXN_TOO_LARGE", message, { outcome: "none" });
}

/**
 * Whether a stored document has no entries because the index refuses it. The build has not come to this document, or it would
 * have failed. Changing or deleting the document is the remedy, and must succeed.
 */
function isUnindexed({ state }: Index, error: unknown): boolean {
  return state === "building" && error instanceof KvsError && error.code === "INDEX_BAD_DOCUMENT";
}
