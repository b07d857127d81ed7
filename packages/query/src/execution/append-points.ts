/** Every write of a time series appends rows, which are made here. An insert reads nothing, and locks only its new rows. */
import {
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  checkDocument,
  checkDocumentSoon,
  encodeDocument,
  prependMember,
} from "@kvs/codec/internal";
import { type Steps, finish } from "@kvs/env/internal";
import { Encoded, type InsertRequest } from "@kvs/protocol";
import type { DependentWrite, Mutation } from "@kvs/txn";
import type { Catalog } from "../indexes/catalog.ts";
import { PointPlacer } from "../indexes/series/points.ts";
import { Kind, type Point, encodeRecords } from "../indexes/series/series-rows.ts";
import { collectionMoved } from "../indexes/named-writes.ts";
import { idAt, requireObject } from "../rows/document-input.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import type { HeldPlace, InsertCall } from "./insert-documents.ts";
import type { CollectionRows } from "./mutations-for.ts";

/** The limits of one appended row. An update or a delete of one point rewrites all of its row. */
const ROW_RECORDS_MAX = 1024;
const ROW_BYTES: number = 128 << 10;
/** Points between two looks at the clock. */
const SLICE_POINTS = 128;
/** Room for an `_id` that is a UUID, with its name. */
const ID_MEMBER_BYTES = 48;
const ID = new MemberNames(new Set(["_id"]));

/** Gathers the records of one write into new rows. */
export class AppendedRows {
  readonly #target: CollectionRows;
  readonly #mutations: Mutation[] = [];
  #records: [number, Point][] = [];
  #bytes = 0;

  constructor(target: CollectionRows) {
    this.#target = target;
  }

  /** @throws {KvsError} `TXN_TOO_LARGE` if the write is a part, and that is full. */
  add(kind: number, point: Point): void {
    this.#records.push([kind, point]);
    this.#bytes += point.bytes.length;
    if (kind === Kind.PREVIOUS) return; // it stays with the next record
    this.#target.part?.addPoint(point.bytes.length);
    if (this.#records.length >= ROW_RECORDS_MAX || this.#bytes >= ROW_BYTES) this.#endRow();
  }

  /** The rows. Their write must lock their keys: that is how the packer learns of them. */
  end(): Mutation[] {
    if (this.#records.length > 0) this.#endRow();
    return this.#mutations;
  }

  #endRow(): void {
    const { catalogs, space } = this.#target;
    const value = encodeRecords(this.#records);
    const amount = { documents: this.#records.length, bytes: value.length };
    this.#mutations.push({ type: "put", key: catalogs.backlogs.newKey(space, amount), value });
    [this.#records, this.#bytes] = [[], 0];
  }
}

/**
 * Waits while the packer is too far behind. An implicit transaction does not wait, because it may be keeping the packer out.
 * Its request waits instead, before it begins that transaction.
 *
 * @throws {KvsError} as `Backlog.untilRoom`.
 */
export function untilRoom(
  { rows, catalogs }: Pick<CollectionRows, "rows" | "catalogs">,
  space: number,
): Promise<void> | undefined {
  if (rows.type === "transaction" && rows.isImplicit) return undefined;
  return catalogs.backlogs.of(space)?.untilRoom(false);
}

/** The catalog on which a write depends. @throws {KvsError} `COLLECTION_MOVED`. */
export async function seriesCatalog(target: CollectionRows, collection: string): Promise<Catalog> {
  const catalog = await target.catalogs.current(target.space);
  target.requireNamed?.();
  if (catalog.series === undefined) throw collectionMoved(collection);
  return catalog;
}

/**
 * The points of one insert, each with its `_id` as its first member. It has the members of `DocumentInsertion`: call `prepare`,
 * and then `write` once for each try.
 */
export class PointInsertion {
  readonly type = "series";
  /** A time series takes any `_id`, also twice. */
  readonly refusal: undefined = undefined;
  readonly ids: DocumentValue[] = [];
  readonly #call: InsertCall;
  readonly #request: InsertRequest;
  readonly #points: Uint8Array[] = [];
  /** Holds a point while it gets its `_id`. */
  #scratch: ByteWriter | undefined;

  /** Encodes the documents that are objects at once, because their caller may change them. @throws {KvsError} `CODEC_…`. */
  constructor(call: InsertCall, request: InsertRequest) {
    this.#call = call;
    this.#request = request;
    if (request.documents.every((document) => document instanceof Encoded)) return;
    for (const each of request.documents) {
      if (each instanceof Encoded) checkDocument(each.bytes);
      this.#add(each instanceof Encoded ? each.bytes : encodeDocument(each as DocumentObject));
    }
  }

  /** Whether `write` may pause before it asks for its locks. */
  get isLong(): boolean {
    return this.#points.length > SLICE_POINTS;
  }

  /** The same insert in a form that its caller cannot change. Call it after `prepare`. */
  get encodedRequest(): InsertRequest {
    return { ...this.#request, documents: this.#points.map((bytes) => new Encoded(bytes)) };
  }

  /** Checks the encoded documents. It returns a promise only if it has to pause. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
  prepare(): Promise<void> | undefined {
    const checking = finish(this.#check());
    return checking instanceof Promise ? checking : undefined;
  }

  *#check(): Steps {
    const { documents } = this.#request;
    const { budget } = this.#call.documents.rows;
    for (let at = this.#points.length; at < documents.length; at++) {
      if (at % SLICE_POINTS === SLICE_POINTS - 1) yield budget.wait();
      const { bytes } = documents[at] as Encoded;
      const checking = checkDocumentSoon(bytes, budget);
      if (checking !== undefined) yield checking;
      this.#add(bytes);
    }
  }

  #add(bytes: Uint8Array): void {
    requireObject(bytes);
    const walk = new MemberWalk(bytes, ID);
    const firstAt = walk.to;
    if (walk.find() === "found") {
      this.ids.push(idAt(walk));
      this.#points.push(walk.memberFrom === firstAt ? bytes : this.#moveId(bytes, walk, firstAt));
      return;
    }
    const { rows, memory } = this.#call.documents;
    const id = this.#request.ids?.[this.ids.length] ?? rows.uuids.next();
    const writer = (this.#scratch ??= new ByteWriter({
      initialBytes: bytes.length + ID_MEMBER_BYTES,
    }));
    writer.reset();
    prependMember(writer, "_id", id, bytes);
    this.ids.push(id);
    this.#points.push(memory.copy(writer.buffer, 0, writer.position));
  }

  /** Copies a point, and moves the member that `walk` has found to `firstAt`. Clients add `_id` as the last member. */
  #moveId(bytes: Uint8Array, { memberFrom, to }: MemberWalk, firstAt: number): Uint8Array {
    const copy = this.#call.documents.memory.take(bytes.length);
    copy.set(bytes);
    copy.copyWithin(firstAt + to - memberFrom, firstAt, memberFrom);
    for (let at = memberFrom; at < to; at++) copy[firstAt + at - memberFrom] = bytes[at]!;
    return copy;
  }

  /** Appends the points. @throws {KvsError} `BAD_OPTION`, `COLLECTION_MOVED`, `TXN_OVERLOADED`; as `RowAccess.write`. */
  async write(collection: StoredCollection, place: HeldPlace): Promise<unknown> {
    const { documents, context, keeper } = this.#call;
    const target = documents.target(collection);
    const catalog = await seriesCatalog(target, collection.name);
    const mutations = await appendInserted(target, catalog, this.#points);
    const keys = mutations.map(({ key }) => key);
    const evaluate = async (): Promise<DependentWrite> => {
      await untilRoom(target, target.space);
      return { catalog: await seriesCatalog(target, collection.name), mutations };
    };
    const written = documents.rows.write(
      keeper?.key === undefined ? keys : [...keys, keeper.key],
      keeper?.around(evaluate, () => ({ inserted: [...this.ids.entries()] })) ?? evaluate,
      context.write,
      place.call,
      context,
    );
    place.release?.();
    return await written;
  }
}

async function appendInserted(
  target: CollectionRows,
  { series }: Catalog,
  points: readonly Uint8Array[],
): Promise<Mutation[]> {
  const [placer, appended] = [new PointPlacer(series!), new AppendedRows(target)];
  for (let at = 0; at < points.length; at++) {
    if (at % SLICE_POINTS === SLICE_POINTS - 1) await target.rows.budget.wait();
    appended.add(Kind.INSERTED, placer.place(points[at]!));
  }
  return appended.end();
}
