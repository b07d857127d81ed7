/**
 * Finds the points of a time series that an earlier import has stored. Ids have no index there, and may repeat.
 *
 * 1. A point with the id, the time and the series of a record is that record. It is looked for by its time, which is fast.
 * 2. Otherwise a point with its id is, as in every other collection: the file may have corrected the time. That takes a scan.
 * 3. An id that several points share says nothing about which one is meant, so only the first rule holds for it.
 */
import {
  type AnyDocument,
  type DocumentValue,
  bsonTypeOf,
  compareValues,
  encodeValueKey,
  memberOf,
  toHex,
  toPlain,
  withSortedNames,
} from "@kvs/codec/internal";
import { assert, isKvsError } from "@kvs/env/internal";
import { unixTypeOf } from "./field-dates.ts";
import { typeOption } from "./shell-word.ts";

/** Points that one scan may return for each id that it looks for. An id may be that of millions. */
const POINTS_PER_ID = 4;
/** Ids are compared by their bytes here, whatever the collation of the collection is. */
const BY_BYTES = { locale: "simple" } as const;

export interface SeriesFields {
  readonly timeField: string;
  readonly metaField?: string;
}

export interface SeriesTarget {
  /** The exact documents that a query finds. */
  find(query: {
    filter?: object;
    sort?: object;
    limit?: number;
    collation?: object;
  }): Promise<readonly object[]>;
  replaceOne(filter: object, document: object): Promise<unknown>;
}

/** A record as a point, and whether its id was made of the file's name. */
interface Sought {
  readonly document: object;
  readonly isMade: boolean;
}

/** The stored point that a record stands for. "shared": points have its id, but none is known to be this record. */
type PointMatch = object | "shared" | undefined;

export class StoredPoints {
  /** Whether the role may only write, so that every point is taken for a new one. */
  isUnreadable = false;
  /** Whether there was no point to be seen before the import, so that none is looked for. Known after the first `find`. */
  hasNone: boolean | undefined;
  readonly #target: SeriesTarget;
  readonly #fields: SeriesFields;
  /** The first and the last time before the import. Points outside are new, so a first import or an appended file looks for none. */
  #boundsMs: Promise<number[]> | undefined;

  /** The greatest made id, and the greatest of all. Ids above are new, so records that are appended take one scan in all. */
  readonly #lastIds = new Map<boolean, DocumentValue | undefined>();
  readonly #idPrefix: string;
  readonly #isByTime: (record: Sought) => boolean;

  /**
   * @param idPrefix What made ids have before their digits.
   * @param isByTime Whether only the first rule holds for a record.
   */
  constructor(
    target: SeriesTarget,
    fields: SeriesFields,
    idPrefix: string,
    isByTime: (record: Sought) => boolean,
  ) {
    this.#isByTime = isByTime;
    this.#idPrefix = idPrefix;
    this.#target = target;
    this.#fields = fields;
  }

  /** Why a document cannot be a point, if it cannot. */
  problemOf(document: object): string | undefined {
    const { timeField } = this.#fields;
    const time = memberOf(document as AnyDocument, timeField);
    if (time !== undefined && bsonTypeOf(time) === "date") return undefined;
    const advice = time === undefined ? "" : adviceOnTime(timeField, toPlain(time));
    return `a point in this time series must have a date in the field ${timeField}${advice}`;
  }

  /** For each record, the stored point that it stands for. */
  async find(records: readonly Sought[]): Promise<PointMatch[]> {
    const boundsMs = await (this.#boundsMs ??= this.#readBounds());
    this.hasNone = boundsMs.length === 0;
    if (this.hasNone) return records.map(() => undefined);
    const points = records.map(({ document }) => document);
    const found = await this.#findByTime(points, boundsMs);
    const ids: DocumentValue[] = [];
    for (const [at, record] of records.entries()) {
      if (found[at] === undefined && !this.#isByTime(record) && (await this.#mayBeKnown(record)))
        ids.push(valueOf(record.document, "_id"));
    }
    const [stored, given] = [await this.#findByIds(ids), byId(points)];
    return points.map((point, at) => {
      const key = idKeyOf(point);
      const [first, second] = stored.get(key) ?? [];
      if (found[at] !== undefined || first === undefined) return found[at];
      return second === undefined && given.get(key)!.length === 1 ? first : "shared";
    });
  }

  async #mayBeKnown({ document, isMade }: Sought): Promise<boolean> {
    if (!this.#lastIds.has(isMade)) {
      const made = { _id: { $gte: `${this.#idPrefix}0`, $lt: `${this.#idPrefix}:` } }; // the colon follows the 9
      const query = { filter: isMade ? made : {}, sort: { _id: -1 }, collation: BY_BYTES };
      const [last] = await this.#target.find({ ...query, limit: 1 });
      this.#lastIds.set(isMade, last && valueOf(last, "_id"));
    }
    const lastId = this.#lastIds.get(isMade);
    return lastId !== undefined && compareValues(valueOf(document, "_id"), lastId) <= 0;
  }

  /** The points with these ids; of a shared id at least two. */
  async #findByIds(ids: readonly DocumentValue[]): Promise<Map<string, object[]>> {
    if (ids.length === 0) return new Map();
    const limit = POINTS_PER_ID * ids.length;
    const filter = { _id: { $in: ids } };
    const points = await this.#target.find({ filter, limit, collation: BY_BYTES });
    const found = byId(points);
    if (points.length < limit) return found;
    // Shared ids have filled the answer, and may have crowded out the others.
    const others = ids.filter((id) => (found.get(toHex(encodeValueKey(id)))?.length ?? 0) < 2);
    assert(others.length < ids.length, "a full answer has a shared id");
    return new Map([...found, ...(await this.#findByIds(others))]);
  }

  async #findByTime(
    points: readonly object[],
    [firstMs = Infinity, lastMs = -Infinity]: readonly number[],
  ): Promise<(object | undefined)[]> {
    const old = points.filter(
      (point) => this.#timeMs(point) >= firstMs && this.#timeMs(point) <= lastMs,
    );
    if (old.length === 0) return points.map(() => undefined);
    const { timeField } = this.#fields;
    const byTime = old.toSorted((one, other) => this.#timeMs(one) - this.#timeMs(other));
    const filter = {
      [timeField]: {
        $gte: valueOf(byTime[0]!, timeField),
        $lte: valueOf(byTime.at(-1)!, timeField),
      },
      _id: { $in: old.map((point) => valueOf(point, "_id")) },
    };
    const found = await this.#target.find({ filter });
    const stored = new Map(found.map((point) => [this.#keyOf(point), point]));
    return points.map((point) => stored.get(this.#keyOf(point)));
  }

  /** Replaces a point that `find` has given. */
  replace(stored: object, point: object): Promise<unknown> {
    const conditions = this.#identity().map((field) => [field, { $eq: valueOf(stored, field) }]);
    return this.#target.replaceOne(Object.fromEntries(conditions) as object, point);
  }

  async #readBounds(): Promise<number[]> {
    const end = (order: number): Promise<readonly object[]> =>
      this.#target.find({ sort: { [this.#fields.timeField]: order }, limit: 1 });
    try {
      return (await Promise.all([end(1), end(-1)])).flat().map((point) => this.#timeMs(point));
    } catch (error) {
      if (!isKvsError(error, "FORBIDDEN")) throw error;
      this.isUnreadable = true;
      return [];
    }
  }

  #identity(): string[] {
    const { timeField, metaField } = this.#fields;
    return metaField === undefined ? ["_id", timeField] : ["_id", timeField, metaField];
  }

  /** A time series sorts the names within a meta value, and the file may have them in another order. */
  #keyOf(point: object): string {
    const [id, ...place] = this.#identity().map((field) => valueOf(point, field));
    return toHex(encodeValueKey([id!, withSortedNames(place)]));
  }

  #timeMs(point: object): number {
    return Number(valueOf(point, this.#fields.timeField));
  }
}

function adviceOnTime(field: string, time: DocumentValue): string {
  const unix = typeof time === "object" ? undefined : unixTypeOf(String(time));
  return unix === undefined
    ? `; for CSV pass ${typeOption(field, "date")}, and in JSON write {"$date":"2026-03-01T10:00:00Z"}`
    : `; for this Unix timestamp, pass ${typeOption(field, unix)}`;
}

function byId(points: readonly object[]): Map<string, object[]> {
  const groups = new Map<string, object[]>();
  for (const point of points) {
    const key = idKeyOf(point);
    if (groups.get(key)?.push(point) === undefined) groups.set(key, [point]);
  }
  return groups;
}

function idKeyOf(point: object): string {
  return toHex(encodeValueKey(valueOf(point, "_id")));
}

function valueOf(point: object, field: string): DocumentValue {
  return memberOf(point as AnyDocument, field) ?? null;
}
