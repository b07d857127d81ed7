/**
 * Updates and deletes the points of a time series, within a transaction.
 *
 * 1. An ordinary query finds the points. They have no keys, so each is then looked up by its bytes among the rows of its
 *    series and window. Points with the same bytes are interchangeable.
 * 2. A point that changes is taken out of its row, and its new form is appended. So it may get another time or series.
 * 3. The write locks and reads those rows again. If the packer or another write has changed one, the transaction is in
 *    conflict. At `read-committed` it looks the points up again instead.
 */
import {
  ByteWriter,
  type DocumentValue,
  compareBytes,
  firstValue,
  prependMember,
} from "@kvs/codec/internal";
import { throwIfCanceled } from "@kvs/env/internal";
import type { ModifyAnswer } from "@kvs/protocol";
import { Bucket, encodeBucket } from "@kvs/series";
import {
  BATCH_BYTES_MAX,
  type Entry,
  type Evaluation,
  type KeyInterval,
  type Mutation,
} from "@kvs/txn/internal";
import { type ReadRows, nameOfKey, pendingRange } from "../indexes/packed/pending-rows.ts";
import { PointPlacer, pointsOfBucket } from "../indexes/series/points.ts";
import { seriesError } from "../indexes/series/series-options.ts";
import {
  type Group,
  Kind,
  type Point,
  Records,
  type Series,
  groupRange,
  isBucketKey,
  readBucketKey,
  windowOf,
  withoutRecords,
} from "../indexes/series/series-rows.ts";
import { planForSeries } from "../indexes/series/sorted-meta.ts";
import { type StoredDocument, wholeBytes } from "../language/sort/sorted-runs.ts";
import type { UpdateContext } from "../language/update/compile-update.ts";
import type { DocumentSource } from "../plans/collection-view.ts";
import { splitChecked } from "../rows/document-input.ts";
import { rowRange } from "../rows/rows.ts";
import { LIST_BYTES, LIST_DOCUMENTS } from "../rows/write-parts.ts";
import { AppendedRows, seriesCatalog, untilRoom } from "./append-points.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import type { Modifier, ModifyCall, TransactionBody } from "./modify-call.ts";
import { Total } from "./modify-total.ts";
import type { CollectionRows } from "./mutations-for.ts";
import { QueryExecution } from "./query-execution.ts";
import type { WriteOperation } from "./write-operation.ts";

/** A write holds each point twice, as it was found and in its batch. More than this cannot be committed. */
const POINTS_BYTES_MAX: number = 2 * BATCH_BYTES_MAX;

/** Points have no keys that could be locked, so each of their writes takes a transaction. */
export class ModifyPoints implements Modifier {
  readonly collection: StoredCollection;
  readonly #call: ModifyCall;

  constructor(call: ModifyCall, collection: StoredCollection) {
    this.#call = call;
    this.collection = collection;
  }

  async atomically(isPart: boolean, body: TransactionBody): Promise<ModifyAnswer> {
    await untilRoom(this.#call.documents, this.collection.space);
    return this.#call.atomically(this.collection, isPart, body);
  }

  writeMatches(within: DocumentRows, operation: WriteOperation): Promise<ModifyAnswer> {
    return this.#writeOf(within, operation).writeAll();
  }

  locatorOf(document: StoredDocument): Uint8Array {
    return copyOfPoint(document);
  }

  writePart(operation: WriteOperation, points: readonly Uint8Array[]): Promise<ModifyAnswer> {
    return this.atomically(points.length > 1, (within) =>
      this.#writeOf(within, operation).write(points),
    );
  }

  async upserted(
    _within: DocumentRows,
    id: DocumentValue,
    bytes: Uint8Array,
  ): Promise<StoredDocument> {
    const writer = new ByteWriter();
    prependMember(writer, "_id", id, splitChecked(bytes).rest);
    return { id: undefined, data: writer.view() };
  }

  #writeOf(within: DocumentRows, operation: WriteOperation): PointWrite {
    const call = this.#call;
    return new PointWrite({
      call,
      operation,
      target: within.target(this.collection),
      source: call.source(within),
      updateContext: call.updateContext(),
    });
  }
}

interface PointWriteDependencies {
  readonly call: ModifyCall;
  readonly operation: WriteOperation;
  readonly target: CollectionRows;
  readonly source: DocumentSource;
  readonly updateContext: UpdateContext;
}

/**
 * A row that holds some of the points that are looked for. It keeps copies and no decoded bucket: a thousand points may lie in
 * a thousand buckets.
 */
interface Holder extends Entry {
  /** The points that were found here, by their index in the bucket or by the offset of their record. */
  readonly found: Map<number, Point>;
}

/** One operation, in one try of its transaction. */
class PointWrite {
  readonly #deps: PointWriteDependencies;

  constructor(deps: PointWriteDependencies) {
    this.#deps = deps;
  }

  /** As `Modifier.writeMatches`. */
  async writeAll(): Promise<ModifyAnswer> {
    const { operation } = this.#deps;
    const total = new Total();
    for (let isSettled = false; !isSettled;) {
      isSettled = true;
      for (const chunk of await this.#find()) {
        const answer = await this.write(chunk);
        // At `read-committed`, another transaction may have changed the one point meanwhile.
        isSettled = operation.given.isMany === true || answer.matched !== 0;
        total.add(answer, 0);
      }
    }
    return total.answer;
  }

  async #find(): Promise<Uint8Array[][]> {
    const { call, operation, source } = this.#deps;
    if (operation.given.ifVersion !== undefined)
      throw seriesError(
        '"ifVersion" cannot be used on a time series, because its points have no versions',
        72,
      );
    const chunks: Uint8Array[][] = [];
    let bytes = Infinity;
    for await (const some of new QueryExecution(operation.plan, source).found()) {
      for (const document of some) {
        const point = copyOfPoint(document);
        if (operation.given.isMany !== true) return [[point]];
        call.hold(2 * point.length, POINTS_BYTES_MAX);
        if (bytes >= LIST_BYTES || chunks.at(-1)!.length === LIST_DOCUMENTS) {
          chunks.push([]);
          bytes = 0;
        }
        chunks.at(-1)!.push(point);
        bytes += point.length;
      }
    }
    return chunks;
  }

  /** Writes those of these points that are still there, and still match. */
  async write(found: readonly Uint8Array[]): Promise<ModifyAnswer> {
    const { target, source } = this.#deps;
    const series = (await seriesCatalog(target, source.collection)).series!;
    const placer = new PointPlacer(series);
    const points = found.map((bytes) => placer.place(bytes));
    for (;;) {
      throwIfCanceled(source.kill);
      const holders = await this.#lookUp(series, points);
      const { answer, rewritten, appended } = await this.#evaluate(series, holders);
      if (appended.length === 0) return answer;
      const mutations = [...rewritten.values(), ...appended];
      const evaluate = async (): Promise<Evaluation> => {
        for (const { key, value } of rewritten.keys()) {
          const row = await target.rows.readForWrite(key);
          if (row === undefined || compareBytes(row.value, value) !== 0) return [];
        }
        return { catalog: await seriesCatalog(target, source.collection), mutations };
      };
      const keys = mutations.map(({ key }) => key);
      if ((await target.rows.write(keys, evaluate)) !== undefined) return answer;
    }
  }

  /** Rule 1. The transaction need not validate these reads, because it validates those of the query and of rule 3. */
  async #lookUp(series: Series, points: readonly Point[]): Promise<Holder[]> {
    const { call, target, source, operation } = this.#deps;
    const view = await target.rows.view();
    try {
      const { gte } = rowRange(series.space, undefined, undefined);
      const nothing = { range: { gte, lt: gte }, sizeBytes: 0, matches: () => false };
      const rows = view.readByPredicate?.(nothing) ?? view;
      const search = new PointSearch(rows, series, source, (row) => {
        if (operation.given.isMany === true) call.hold(row.length, POINTS_BYTES_MAX);
      });
      const missing = await search.find(points, (one, other) => compareBytes(one, other) === 0);
      if (missing.length === 0) return search.holders;
      // Another write has changed them since they were found. Each still counts if it has its `_id`, and matches.
      const execution = new QueryExecution(planForSeries(operation.plan, series), source);
      await search.find(
        missing,
        (wanted, data) =>
          compareBytes(firstValue(wanted), firstValue(data)) === 0 &&
          execution.matches({ id: undefined, data }),
      );
      return search.holders;
    } finally {
      view.close();
    }
  }

  /** Rule 2. */
  async #evaluate(
    series: Series,
    holders: readonly Holder[],
  ): Promise<{ answer: ModifyAnswer; rewritten: Map<Holder, Mutation>; appended: Mutation[] }> {
    const { call, target, operation } = this.#deps;
    const { returns } = call.request;
    const [placer, appended] = [new PointPlacer(series), new AppendedRows(target)];
    const rewritten = new Map<Holder, Mutation>();
    let [matched, changed] = [0, 0];
    let returned: Uint8Array | undefined;
    for (const holder of holders) {
      const taken = new Set<number>();
      for (const [at, point] of holder.found) {
        if (matched++ % 32 === 31) await target.rows.budget.wait();
        const after = await this.#change(point, placer, appended);
        returned = returns === "after" ? (after ?? point.bytes) : point.bytes;
        if (after !== point.bytes) taken.add(at);
      }
      changed += taken.size;
      if (taken.size > 0) rewritten.set(holder, without(series, holder, taken));
      await target.rows.budget.wait();
    }
    const document =
      returns && returned && (await call.project(operation, { id: undefined, data: returned }));
    const answer = { matched, [operation.counted]: changed, document };
    return { answer, rewritten, appended: appended.end() };
  }

  /** Appends what becomes of a point. @returns The new bytes, the same array if nothing changes, and `undefined` if it is deleted. */
  async #change(
    point: Point,
    placer: PointPlacer,
    appended: AppendedRows,
  ): Promise<Uint8Array | undefined> {
    const { operation, updateContext } = this.#deps;
    const update = await operation.update();
    if (update === undefined) {
      appended.add(Kind.DELETED, point);
      return undefined;
    }
    const after = await update.apply(point.bytes, updateContext);
    if (after === undefined) return point.bytes;
    const placed = placer.place(after);
    // The update may have done no more than to reorder the names in the meta value.
    if (placed.bytes !== after && compareBytes(placed.bytes, point.bytes) === 0) return point.bytes;
    appended.add(Kind.PREVIOUS, point);
    appended.add(operation.given.type === "replace" ? Kind.REPLACED : Kind.UPDATED, placed);
    return placed.bytes;
  }
}

/** Copies the bytes of a point that a query has found. A view would keep all of its bucket in memory. */
function copyOfPoint(document: StoredDocument): Uint8Array {
  return Uint8Array.from(wholeBytes(document));
}

function without({ timeField }: Series, holder: Holder, taken: Set<number>): Mutation {
  const { key, value } = holder;
  if (!isBucketKey(key)) return { type: "put", key, value: withoutRecords(holder, taken) };
  const bucket = new Bucket(value);
  if (taken.size === bucket.count) return { type: "delete", key };
  const left = bucket.points().filter((_, at) => !taken.has(at));
  return { type: "put", key, value: encodeBucket(left, timeField) };
}

type IsSame = (wanted: Uint8Array, stored: Uint8Array) => boolean | Promise<boolean>;

/** Finds the rows that hold some points, at one moment. No stored point is found twice. */
class PointSearch {
  readonly #rows: ReadRows;
  readonly #series: Series;
  readonly #source: DocumentSource;
  readonly #onHolder: (row: Uint8Array) => void;
  readonly #holders = new Map<string, Holder>();
  /** What is still looked for, by series and time. */
  readonly #wanted = new Map<number, Map<number, Point[]>>();
  #wantedCount = 0;

  /** @param onHolder Gets the value of each row that is kept, and may throw. */
  constructor(
    rows: ReadRows,
    series: Series,
    source: DocumentSource,
    onHolder: (row: Uint8Array) => void,
  ) {
    this.#onHolder = onHolder;
    this.#rows = rows;
    this.#series = series;
    this.#source = source;
  }

  get holders(): Holder[] {
    return [...this.#holders.values()];
  }

  /** @returns The points that were not found. */
  async find(points: readonly Point[], isSame: IsSame): Promise<Point[]> {
    const groups = new Map<string, Group & { readonly times: number[] }>();
    this.#wanted.clear();
    this.#wantedCount = points.length;
    for (const point of points) {
      const { series, timeMs } = point;
      const window = windowOf(this.#series, timeMs);
      const byTime = entryOf(this.#wanted, series, () => new Map<number, Point[]>());
      entryOf(byTime, timeMs, () => []).push(point);
      entryOf(groups, `${window} ${series}`, () => ({ window, series, times: [] })).times.push(
        timeMs,
      );
    }
    // Buckets come first: a long write appends many rows itself, and would read them all for each chunk.
    for (const group of groups.values()) await this.#searchBuckets(group, isSame);
    await this.#searchAppended(isSame);
    return [...this.#wanted.values()].flatMap((byTime) => [...byTime.values()].flat());
  }

  async #searchBuckets(group: Group & { readonly times: number[] }, isSame: IsSame): Promise<void> {
    for await (const row of this.#scan(groupRange(this.#series, group))) {
      const { earliestMs, latestMs } = readBucketKey(this.#series, row.key);
      if (!group.times.some((timeMs) => timeMs >= earliestMs && timeMs <= latestMs)) continue;
      for (const [at, point] of pointsOfBucket(row.value, group.series).entries())
        if (this.#isWanted(point)) await this.#offer(row, at, point, isSame);
    }
  }

  async #searchAppended(isSame: IsSame): Promise<void> {
    for await (const row of this.#scan(pendingRange(this.#series.space))) {
      for (const records = new Records(row.value); records.next();) {
        if (records.isLive && this.#isWanted(records))
          await this.#offer(row, records.at, records.point, isSame);
      }
    }
  }

  /** Ends as soon as all points are found. */
  async *#scan(range: KeyInterval): AsyncGenerator<Entry, void, undefined> {
    if (this.#wantedCount === 0) return;
    for await (const batch of this.#rows.scan(range)) {
      for (let at = 0; at < batch.count; at++) {
        yield { key: batch.key(at), value: batch.value(at), version: batch.version(at) };
        if (this.#wantedCount === 0) return;
        await this.#source.turns.wait();
      }
    }
  }

  #isWanted({ series, timeMs }: Omit<Point, "bytes">): boolean {
    return this.#wanted.get(series)?.has(timeMs) === true;
  }

  async #offer(row: Entry, at: number, point: Point, isSame: IsSame): Promise<void> {
    const name = nameOfKey(row.key);
    if (this.#holders.get(name)?.found.has(at) === true) return;
    const candidates = this.#wanted.get(point.series)!.get(point.timeMs)!;
    for (const [index, wanted] of candidates.entries()) {
      const testing = isSame(wanted.bytes, point.bytes);
      if (!(testing instanceof Promise ? await testing : testing)) continue;
      candidates.splice(index, 1);
      this.#wantedCount--;
      const { found } = entryOf(this.#holders, name, () => this.#holderOf(row));
      found.set(at, { ...point, bytes: new Uint8Array(point.bytes) });
      return;
    }
  }

  #holderOf({ key, value, version }: Entry): Holder {
    this.#onHolder(value);
    return { key: new Uint8Array(key), value: new Uint8Array(value), version, found: new Map() };
  }
}

function entryOf<K, V>(map: Map<K, V>, key: K, make: () => NoInfer<V>): V {
  if (!map.has(key)) map.set(key, make());
  return map.get(key)!;
}
