/**
 * The first matches of a query, in its order:
 *
 *   │ skipped │ what readers see │ spare │ matches that are not held …
 *                                       ▲ boundary
 *
 * 1. Every match up to the boundary is held. Without a boundary, every match is.
 * 2. A spare document moves up when another one leaves. When none is left, the query has to run again.
 */
import {
  ByteWriter,
  Decimal128,
  type DocumentValue,
  Double,
  Long,
  MemberNames,
  ObjectId,
  Timestamp,
  UUID,
  isDate,
  prependMember,
} from "@kvs/codec/internal";
import { type KvsError, andThen, isKvsError } from "@kvs/env/internal";
import { type LiveDocument } from "@kvs/protocol";
import { QueryExecution } from "../../execution/query-execution.ts";
import { projectStored } from "../../language/projection/project-in-turns.ts";
import { type SortKey, sortKeyOf, sortKeySoon } from "../../language/sort/sort-key.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { NO } from "../../language/stored/stored-comparison.ts";
import { type StoredTest, storedTestFor } from "../../language/stored/stored-filter.ts";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { type QueryPlan } from "../../plans/query-plan.ts";
import {
  type Place,
  type ResultOrder,
  comparePlaces,
  hasCutId,
  hasUnorderedTies,
  orderOf,
} from "./result-order.ts";
import { type Decoding, withMembers } from "../../language/stored-members.ts";

/** A query with a limit holds as many documents again, but no more than these. */
const SPARE_MAX = 256;
/** About what a held document takes beside its bytes: its objects, and its entries in two maps. */
const HELD_BYTES = 400;
/** A longer document is tested in a way that can pause. */
const BYTE_TEST_BYTES_MAX = 1024;
const NO_KEY: SortKey = [];
const FIXED_SIZE_CLASSES = [ObjectId, Long, Double, Decimal128, Timestamp, UUID] as const;

export interface HeldDocument extends LiveDocument, Place {
  readonly bytes: number;
  /** Of its projection. A fresh query fails only if the document is visible. */
  readonly failure: KvsError | undefined;
}

/** A document as a commit or a run of the query has it. */
export interface RowDocument {
  /** As `Place.key`. */
  readonly key: string;
  readonly sequence: number;
  readonly stored: StoredDocument;
}

/** Learns which documents a result holds. */
export interface HeldKeys {
  add(key: string): void;
  delete(key: string): void;
}

export class LiveResult {
  readonly plan: QueryPlan;
  readonly #execution: QueryExecution;
  readonly #decoding: Decoding;
  readonly #byteTest: StoredTest | undefined;
  readonly #keys: HeldKeys;
  readonly #bytesMax: number;
  readonly #held: HeldDocument[] = [];
  readonly #byKey = new Map<string, HeldDocument>();
  #order: ResultOrder | undefined;
  /** The members that the order reads. */
  readonly #names: MemberNames;
  readonly #capacity: number;
  #boundary: Place | undefined;
  #bytes = 0;

  /** How many matches a run has to find. */
  static capacityOf({ skip, limit }: QueryPlan, spareMin: number): number {
    return skip + limit + Math.min(Math.max(limit, spareMin), SPARE_MAX);
  }

  /** @param run A run of the query that has chosen its plan. Give its documents to `append`. */
  constructor(
    { skip, limit }: QueryPlan,
    run: QueryExecution,
    deps: {
      readonly source: DocumentSource;
      readonly keys: HeldKeys;
      readonly bytesMax: number;
      readonly spareMin: number;
    },
  ) {
    this.plan = { ...run.plan, skip, limit, maxTimeMS: 0 };
    this.#execution = new QueryExecution(this.plan, deps.source);
    this.#decoding = { turns: this.#execution, decoding: deps.source.sortSpace.decoding };
    // Each commit may run this test for thousands of queries, so it gets no lists and no expressions.
    const { filter, collation } = this.plan;
    const { shortcuts, sortSpace } = deps.source;
    this.#byteTest = storedTestFor({ filter, collation }, shortcuts, sortSpace.budget);
    this.#keys = deps.keys;
    this.#capacity = LiveResult.capacityOf(this.plan, deps.spareMin);
    this.#bytesMax = deps.bytesMax;
    this.#order = orderOf(this.plan, run.plans);
    const paths = [...this.plan.sort, ...(this.#order?.ties ?? [])].map(({ path }) => path.names);
    this.#names = new MemberNames(
      new Set(paths.map((names) => names[0]!)),
      new Set(paths.flatMap((names) => names.slice(1))),
    );
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** `undefined` if it cannot place a document, so that each change of it takes a run of the query. */
  get order(): ResultOrder | undefined {
    return this.#order;
  }

  /** Whether matches may lie behind those that it holds. */
  get isCut(): boolean {
    return this.#boundary !== undefined;
  }

  /** Whether it holds all that readers see. */
  get isSufficient(): boolean {
    return !this.isCut || this.#held.length >= this.plan.skip + this.plan.limit;
  }

  /** What readers see, as a list that never changes. @throws {KvsError} the errors of projections. */
  visible(): readonly HeldDocument[] {
    const documents = this.#held.slice(this.plan.skip, this.plan.skip + this.plan.limit);
    for (const { failure } of documents) if (failure !== undefined) throw failure;
    return documents;
  }

  /** Takes the next document of a run, unless it `isCut`. */
  async append(document: RowDocument): Promise<void> {
    const place = this.#order && (await this.#placeOf(document, this.#order));
    const last = this.#held.at(-1);
    // The plan reads in an order that `orderOf` does not foresee.
    if (
      place === undefined ||
      (last !== undefined && comparePlaces(last, place, this.#order!) >= 0)
    )
      this.#order = undefined;
    const unplaced = { sortKey: NO_KEY, tieKey: NO_KEY, sequence: 0, key: document.key };
    this.#insert(this.#held.length, await this.#heldOf(document, place ?? unplaced));
  }

  /** False if the document is not held, and its bytes show that it does not match. It takes no decoding. */
  mayChange(key: string, stored: StoredDocument | undefined): boolean {
    if (this.#byKey.has(key)) return true;
    if (stored === undefined) return false;
    const { data } = stored;
    return data.length > BYTE_TEST_BYTES_MAX || this.#byteTest?.(data, 0, data.length) !== NO;
  }

  /**
   * Takes one row of a commit.
   *
   * @param document `undefined` if it is deleted.
   * @throws {KvsError} what a query throws for this document.
   */
  async apply(
    key: string,
    document: RowDocument | undefined,
  ): Promise<"unchanged" | "changed" | "needs-run"> {
    const isMatch =
      document !== undefined && (await this.#execution.matching([document.stored])).length > 0;
    const old = this.#byKey.get(key);
    if (!isMatch && old === undefined) return "unchanged";
    const order = this.#order;
    if (order === undefined) return "needs-run";
    if (old !== undefined) this.#remove(this.#indexOf(old, order));
    if (!isMatch) return "changed";
    const place = await this.#placeOf(document, order);
    if (place === undefined) return "needs-run";
    if (this.#boundary !== undefined && comparePlaces(place, this.#boundary, order) > 0)
      return old === undefined ? "unchanged" : "changed";
    this.#insert(this.#indexOf(place, order), await this.#heldOf(document, place));
    return "changed";
  }

  /** Work that is under way fails with `CANCELED`. */
  close(): void {
    this.#execution.cancel();
    for (const { key } of this.#held.splice(0)) this.#keys.delete(key);
    this.#byKey.clear();
    this.#bytes = 0;
  }

  #insert(index: number, document: HeldDocument): void {
    const held = this.#held;
    held.splice(index, 0, document);
    this.#byKey.set(document.key, document);
    this.#keys.add(document.key);
    this.#bytes += document.bytes;
    if (held.length === this.#capacity) this.#boundary = held.at(-1);
    const wanted = Math.max(1, this.plan.skip + this.plan.limit);
    while (held.length > this.#capacity || (held.length > wanted && this.#bytes > this.#bytesMax)) {
      this.#remove(held.length - 1);
      this.#boundary = held.at(-1);
    }
  }

  #remove(index: number): void {
    const [{ key, bytes }] = this.#held.splice(index, 1) as [HeldDocument];
    this.#byKey.delete(key);
    this.#keys.delete(key);
    this.#bytes -= bytes;
  }

  /** The index of the first held document that does not come before this place. */
  #indexOf(place: Place, order: ResultOrder): number {
    let low = 0;
    for (let high = this.#held.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (comparePlaces(this.#held[middle]!, place, order) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  async #placeOf(document: RowDocument, order: ResultOrder): Promise<Place | undefined> {
    const { key, stored } = document;
    if (hasCutId(key, order)) return undefined;
    const sequence = order.isByInsertion ? document.sequence : 0;
    if (this.#names.count === 0) return { sortKey: NO_KEY, tieKey: NO_KEY, sequence, key };
    return withMembers(stored, this.#names, this.#decoding, (members) => {
      if (hasUnorderedTies(members, order)) return undefined;
      const tieKey = order.ties.length === 0 ? NO_KEY : sortKeyOf(members, order.ties);
      const sorting = sortKeySoon(members, order.sort, this.#execution);
      return andThen(sorting, (sortKey) => ({ sortKey, tieKey, sequence, key }));
    });
  }

  async #heldOf({ stored }: RowDocument, place: Place): Promise<HeldDocument> {
    const { projection } = this.plan;
    let data: Uint8Array = new Uint8Array(0);
    let failure: KvsError | undefined;
    try {
      data =
        projection === undefined
          ? withId(stored)
          : await projectStored(projection, stored, this.#execution);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      failure = error;
    }
    await this.#execution.wait(); // a closed result takes no document
    const { sortKey, tieKey, sequence, key } = place;
    const keyBytes = sizeOfKey(sortKey, stored) + sizeOfKey(tieKey, stored) + key.length;
    const bytes = HELD_BYTES + data.length + keyBytes;
    return { key, data, sortKey, tieKey, sequence, bytes, failure };
  }
}

/** A copy, since a stored document shares its memory with many others. */
function withId({ id, data }: StoredDocument): Uint8Array {
  if (id === undefined) return data.slice();
  const writer = new ByteWriter({ initialBytes: data.length + 3 * id.length + 16 });
  prependMember(writer, "_id", id, data);
  return writer.toBytes();
}

function sizeOfKey(key: SortKey, { data }: StoredDocument): number {
  let bytes = 0;
  for (const value of key) bytes += sizeOfValue(value, data.length);
  return bytes;
}

/** Other objects than those of a fixed size may be as long as their document. */
function sizeOfValue(value: DocumentValue | undefined, documentBytes: number): number {
  if (typeof value === "string") return 2 * value.length;
  if (typeof value !== "object" || value === null || isDate(value)) return 0;
  return FIXED_SIZE_CLASSES.some((each) => value instanceof each) ? 0 : documentBytes;
}
