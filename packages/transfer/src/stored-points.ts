/**
 * Finds the points of a time series that an earlier import has stored. Ids may repeat there and have no index, so a point is
 * identified by its id, its time and its series together, and is looked for by its time.
 */
import {
  type AnyDocument,
  type DocumentValue,
  bsonTypeOf,
  encodeValueKey,
  memberOf,
  toHex,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";

export interface SeriesFields {
  readonly timeField: string;
  readonly metaField?: string;
}

export interface SeriesTarget {
  /** The exact documents that a query finds. */
  find(query: { filter?: object; sort?: object; limit?: number }): Promise<readonly object[]>;
  replaceOne(filter: object, document: object): Promise<unknown>;
}

export class StoredPoints {
  /** Whether the role may only write, so that every point is taken for a new one. */
  isUnreadable = false;
  readonly #target: SeriesTarget;
  readonly #fields: SeriesFields;
  /** The first and the last time before the import. Points outside are new, so a first import or an appended file looks for none. */
  #boundsMs: Promise<number[]> | undefined;

  constructor(target: SeriesTarget, fields: SeriesFields) {
    this.#target = target;
    this.#fields = fields;
  }

  /** Why a document cannot be a point, if it cannot. */
  problemOf(document: object): string | undefined {
    const { timeField } = this.#fields;
    const time = memberOf(document as AnyDocument, timeField);
    if (time !== undefined && bsonTypeOf(time) === "date") return undefined;
    const advice =
      time === undefined
        ? ""
        : `; for CSV say --type ${timeField}=date, and in JSON write {"$date":"2026-03-01T10:00:00Z"}`;
    return `a point of this time series needs a date in the field ${timeField}${advice}`;
  }

  /** For each point, the stored one with its identity. */
  async find(points: readonly object[]): Promise<(object | undefined)[]> {
    const [firstMs = Infinity, lastMs = -Infinity] = await (this.#boundsMs ??= this.#readBounds());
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

  /** Replaces the stored point that has the identity of this one. */
  replace(point: object): Promise<unknown> {
    const conditions = this.#identity().map((field) => [field, { $eq: valueOf(point, field) }]);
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

  #keyOf(point: object): string {
    return toHex(encodeValueKey(this.#identity().map((field) => valueOf(point, field))));
  }

  #timeMs(point: object): number {
    return Number(valueOf(point, this.#fields.timeField));
  }
}

function valueOf(point: object, field: string): DocumentValue {
  return memberOf(point as AnyDocument, field) ?? null;
}
