/** The appended rows of a time series, as every write of it makes them. An insert reads nothing, and locks only its new rows. */
import {
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  checkDocument,
  checkDocumentInTurns,
  encodeDocument,
  isEncodedObject,
  prependMember,
} from "@kvs/codec";
import { Encoded, type InsertRequest, type RequestContext } from "@kvs/protocol";
import type { DependentWrite, Mutation } from "@kvs/txn";
import type { Catalog, Catalogs } from "../indexes/catalog.ts";
import { PointPlacer } from "../indexes/series/points.ts";
import { Kind, type Point, encodeRecords } from "../indexes/series/series-rows.ts";
import { collectionMoved } from "../indexes/space-list.ts";
import { wholeBytes } from "../language/sort/sorted-runs.ts";
import { splitChecked } from "../rows/document-input.ts";
import type { RowAccess } from "../rows/row-access.ts";
import { storedDocument } from "../rows/rows.ts";
import type { SessionRow } from "../rows/session-rows.ts";
import type { DocumentChange, PartSize } from "../rows/write-parts.ts";

/** Of one appended row, which an update or a delete of one point rewrites. */
const ROW_RECORDS_MAX = 1024;
const ROW_BYTES: number = 128 << 10;
/** Points between two looks at the clock. */
const SLICE_POINTS = 128;
/** Room for an `_id` that is a UUID, with its name. */
const ID_MEMBER_BYTES = 48;
const ID = new MemberNames(new Set(["_id"]));

/** A time series that is written: the part of `CollectionRows` that it needs. */
export interface SeriesRows {
  readonly space: number;
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  readonly requireNamed?: () => void;
  readonly part?: PartSize | undefined;
}

/** Gathers the records of one write into new rows. */
export class AppendedRows {
  readonly #target: SeriesRows;
  readonly #mutations: Mutation[] = [];
  #records: [number, Point][] = [];
  #bytes = 0;

  constructor(target: SeriesRows) {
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

  /** The rows. Their write must lock their keys: that is how the packer hears of them. */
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
 * Waits while the packer is too far behind. An implicit transaction may be keeping the packer out, so its request waits
 * before it begins one.
 *
 * @throws {KvsError} as `Backlog.untilRoom`.
 */
export function untilRoom(
  { rows, catalogs }: Pick<SeriesRows, "rows" | "catalogs">,
  space: number,
): Promise<void> | undefined {
  if (rows.type === "transaction" && rows.isImplicit) return undefined;
  return catalogs.backlogs.of(space)?.untilRoom(false);
}

/** The catalog on which a write depends. @throws {KvsError} `COLLECTION_MOVED`. */
export async function seriesCatalog(target: SeriesRows, collection: string): Promise<Catalog> {
  const catalog = await target.catalogs.current(target.space);
  target.requireNamed?.();
  if (catalog.series === undefined) throw collectionMoved(collection);
  return catalog;
}

/** One request's points, each with its `_id` as its first member. */
export class PointInsertion {
  readonly #request: InsertRequest;
  readonly #rows: RowAccess;
  readonly #ids: DocumentValue[] = [];
  readonly #points: Uint8Array[] = [];
  #copies: ByteWriter | undefined;

  /** Encodes the documents that are objects at once, because their caller may change them. @throws {KvsError} `CODEC_…`. */
  constructor(request: InsertRequest, rows: RowAccess) {
    this.#request = request;
    this.#rows = rows;
    if (request.documents.every((document) => document instanceof Encoded)) return;
    for (const each of request.documents) {
      if (each instanceof Encoded) checkDocument(each.bytes);
      this.#add(each instanceof Encoded ? each.bytes : encodeDocument(each as DocumentObject));
    }
  }

  /** The documents for another kind of collection, once `write` has found that the time series is gone. */
  get request(): InsertRequest {
    return { ...this.#request, documents: this.#points.map((bytes) => new Encoded(bytes)) };
  }

  /**
   * Takes its place among the writes within the call.
   *
   * @returns The ids.
   * @throws {KvsError} `BAD_OPTION`, `CODEC_…`, `COLLECTION_MOVED`, `TXN_OVERLOADED`; as `RowAccess.write`.
   */
  async write(
    target: SeriesRows,
    context: RequestContext,
    session: SessionRow | undefined,
  ): Promise<DocumentValue[]> {
    const { collection, documents } = this.#request;
    const rows = this.#rows;
    const call = rows.begin();
    const release = documents.length > SLICE_POINTS ? context.hold?.() : undefined;
    try {
      await this.#check();
      const mutations = await appendInserted(
        target,
        await seriesCatalog(target, collection),
        this.#points,
      );
      const keys = mutations.map(({ key }) => key);
      const evaluate = async (): Promise<DependentWrite> => {
        await untilRoom(target, target.space);
        return { catalog: await seriesCatalog(target, collection), mutations };
      };
      const written = rows.write(
        session === undefined ? keys : [...keys, session.key],
        session?.around(evaluate, () => ({ inserted: [...this.#ids.entries()] })) ?? evaluate,
        context.write,
        call,
        context,
      );
      release?.();
      await written;
      return this.#ids;
    } finally {
      release?.();
      rows.end(call);
    }
  }

  async #check(): Promise<void> {
    const { documents } = this.#request;
    const { budget } = this.#rows;
    for (let at = this.#points.length; at < documents.length; at++) {
      if (at % SLICE_POINTS === SLICE_POINTS - 1) await budget.wait();
      const { bytes } = documents[at] as Encoded;
      if (bytes.length <= SHORT_DOCUMENT_BYTES) checkDocument(bytes);
      else await checkDocumentInTurns(bytes, budget);
      this.#add(bytes);
    }
  }

  #add(bytes: Uint8Array): void {
    const walk = isEncodedObject(bytes) ? new MemberWalk(bytes, ID) : undefined;
    const firstAt = walk?.to ?? 0;
    if (walk?.find() === "found" && walk.to - walk.from <= SHORT_DOCUMENT_BYTES) {
      this.#ids.push(walk.exactValue());
      this.#points.push(walk.memberFrom === firstAt ? bytes : this.#moveId(bytes, walk, firstAt));
      return;
    }
    const { rest } = splitChecked(bytes); // it refuses what is no object, and a long `_id`
    const id = this.#request.ids?.[this.#ids.length] ?? this.#rows.uuids.next();
    const writer = this.#roomFor(rest.length + ID_MEMBER_BYTES);
    const from = writer.position;
    prependMember(writer, "_id", id, rest);
    this.#ids.push(id);
    this.#points.push(writer.view(from));
  }

  /** A copy of a point with the member that `walk` has found at `firstAt`. Clients add `_id` as the last member. */
  #moveId(bytes: Uint8Array, { memberFrom, to }: MemberWalk, firstAt: number): Uint8Array {
    const writer = this.#roomFor(bytes.length);
    const from = writer.position;
    writer.bytes(bytes);
    const copy = writer.view(from);
    copy.copyWithin(firstAt + to - memberFrom, firstAt, memberFrom);
    for (let at = memberFrom; at < to; at++) copy[firstAt + at - memberFrom] = bytes[at]!;
    return copy;
  }

  /** Copies of points share their storage, because an allocation costs more than the copy does. */
  #roomFor(bytes: number): ByteWriter {
    const writer = this.#copies;
    if (writer !== undefined && writer.position + bytes <= writer.buffer.length) return writer;
    const left = this.#request.documents.length - this.#points.length;
    const initialBytes = Math.max(bytes, Math.min(left * bytes, ROW_BYTES));
    return (this.#copies = new ByteWriter({ initialBytes }));
  }
}

/** @param rest An encoded point without an `_id`. */
export function withId(id: DocumentValue, rest: Uint8Array): Uint8Array {
  const writer = new ByteWriter({ initialBytes: rest.length + ID_MEMBER_BYTES });
  prependMember(writer, "_id", id, rest);
  return writer.view();
}

/**
 * The write of documents that were prepared for an ordinary collection, because nobody knew yet that theirs is a time series.
 *
 * @param changes All are inserts: a time series has no rows of documents that could have been found.
 */
export async function asPoints(
  target: SeriesRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Promise<DependentWrite> {
  const points = changes.flatMap((change) =>
    change.type === "put" ? [wholeBytes(storedDocument(change.key, change.value))] : [],
  );
  const mutations = await appendInserted(target, catalog, points);
  await untilRoom(target, target.space);
  const keys = mutations.map(({ key }) => key);
  return { catalog, mutations, secondary: { keys, mutations: async () => [] } };
}

async function appendInserted(
  target: SeriesRows,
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
