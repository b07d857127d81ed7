/**
 * MongoDB's buckets, which a dump holds in place of the points of a time series. KVS stores buckets of another form, so
 * these exist only on their way in or out.
 *
 *   { _id, control: { version, min, max }, meta, data: { field: column, … } }
 *
 * A column is a BSONColumn, or under version 1 a document whose names are the positions of the points. MongoDB's queries
 * rely on three rules, which `BucketWriter` keeps:
 *
 * 1. `min` and `max` bound every field. For documents and arrays they do so member by member.
 * 2. A field has one type throughout a bucket, where all numbers count as one.
 * 3. The time in `min` is rounded down, and `_id` begins with it. No point is as much as the collection's span later.
 */
import {
  type AnyDocument,
  Binary,
  DOCUMENT_MAX_BYTES,
  type DocumentValue,
  ObjectId,
  type Turns,
  bsonTypeOf,
  compareValues,
  decodeExactAt,
  decodeExactInTurns,
  documentOf,
  encodeDocument,
  entriesIn,
  entriesOf,
  isDate,
  isDocument,
  joinMembers,
  memberOf,
  toDate,
  toHex,
  valueRank,
} from "@kvs/codec/internal";
import { type Random, quote } from "@kvs/env/internal";
import { QUERY_LIMITS, type TimeSeriesOptions } from "@kvs/protocol/internal";
import { type Charge, type ColumnValue, columnValues } from "../wire/bson-column.ts";
import { BsonConverter } from "../wire/bson-converter.ts";
import { mongoError } from "./errors.ts";

/** MongoDB puts as many points into a bucket, unless it is configured otherwise. */
const BUCKET_POINTS = 1000;
/** What one bucket may expand to. MongoDB's own have at most 12 MiB, before each point gets its copy of `meta`. */
const UNPACKED_POINTS_MAX = 65_536;
const UNPACKED_BYTES_MAX: number = 4 * DOCUMENT_MAX_BYTES;
/** A bucket is closed once its points have these bytes, and all are closed once they have four times as many together. */
const BUCKET_BYTES: number = 1 << 20;
const DECODED_LIMITS = { ...QUERY_LIMITS, maxBytes: 2 * DOCUMENT_MAX_BYTES, valuesMax: 1 << 22 };
const COLUMN_SUBTYPE = 7;
/** By granularity: what MongoDB rounds the start of a bucket to. */
const ROUNDING_SECONDS = { seconds: 60, minutes: 3600, hours: 86_400 } as const;

/** The cells of a column in the stored encoding; `undefined` where a point lacks the field. */
type Cells = Iterator<Uint8Array | undefined, void>;

/**
 * The points of a bucket. As in MongoDB, each begins with its time and its series.
 *
 * @throws {KvsError} if the bucket is malformed or expands beyond the limits.
 */
export async function pointsOf(
  encoded: Uint8Array,
  { timeField, metaField }: TimeSeriesOptions,
  turns: Turns,
): Promise<Uint8Array[]> {
  const bucket = await decode(encoded, turns);
  const [data, meta] = [memberOf(bucket, "data"), memberOf(bucket, "meta")];
  const times = isDocument(data) ? memberOf(data, timeField) : undefined;
  if (times === undefined) throw badBucket(`is missing the time column (data.${timeField})`);
  if (meta !== undefined && metaField === undefined)
    throw badBucket('has a "meta" field, but the collection has no metaField');
  let bytes = 0;
  const charge: Charge = (more) => {
    if ((bytes += more) > UNPACKED_BYTES_MAX) throw badBucket("expands to more than 64 MiB");
  };
  const positions = entriesIn(times).map(([position]) => position);
  const columns = entriesIn(data)
    .filter(([name]) => name !== timeField && name !== metaField)
    .map(([name, column]) => [name, cellsOf(column, positions, charge)] as const);
  const series = meta === undefined ? [] : [[metaField!, encodeDocument(meta)] as const];
  const points: Uint8Array[] = [];
  for (const time of cellsOf(times, positions, charge)) {
    if (time === undefined || !isDate(decodeExactAt(time, 0)))
      throw badBucket(`has a point without a date in ${quote(timeField)}`);
    if (points.length === UNPACKED_POINTS_MAX)
      throw badBucket(`has more than ${UNPACKED_POINTS_MAX} points`);
    const cells = columns.map(([name, column]) => {
      const cell = column.next().value ?? undefined;
      charge(name.length + 1 + (cell?.length ?? 0));
      return [name, cell] as const;
    });
    charge(series[0]?.[1].length ?? 0);
    points.push(joinMembers([[timeField, time], ...series, ...cells]));
    await turns.wait();
  }
  return points;
}

function* cellsOf(
  column: DocumentValue,
  positions: readonly string[],
  charge: Charge,
): Cells & Iterable<Uint8Array | undefined> {
  if (isDocument(column)) {
    for (const position of positions) {
      const value = memberOf(column, position);
      yield value === undefined ? undefined : encodeDocument(value);
    }
    return;
  }
  if (!(column instanceof Binary) || column.subtype !== COLUMN_SUBTYPE)
    throw badBucket(`has a column of the unsupported type ${quote(bsonTypeOf(column))}`);
  let last: { readonly value: ColumnValue; readonly cell: Uint8Array } | undefined;
  for (const value of columnValues(column.bytes, charge)) {
    if (value !== undefined && value !== last?.value) {
      const { type, bytes } = value;
      last = { value, cell: new BsonConverter(bytes).convert({ type, from: 0, to: bytes.length }) };
    }
    yield value && last!.cell;
  }
}

function badBucket(problem: string): Error {
  return mongoError("BadValue", `the time series bucket ${problem}`);
}

async function decode(bytes: Uint8Array, turns: Turns): Promise<AnyDocument> {
  const value = await decodeExactInTurns(bytes, DECODED_LIMITS, turns);
  if (isDocument(value)) return value;
  throw badBucket(`must be a document with at most ${DECODED_LIMITS.valuesMax} values`);
}

/** Points that fit one bucket. */
interface Group {
  readonly points: AnyDocument[];
  bytes: number;
}

/** Sorts points into buckets of version 1, in bounded memory. The buckets are fullest if the points come series by series. */
export class BucketWriter {
  /** The buckets that are complete, in the stored encoding. The caller takes them. */
  readonly buckets: Uint8Array[] = [];
  /** Of the points that are in no complete bucket. */
  openBytes = 0;
  readonly #options: TimeSeriesOptions;
  readonly #isCollated: boolean;
  readonly #random: Random;
  readonly #groups = new Map<string, Group>();

  /** @param isCollated Texts are then ordered in a way that is not known here, so a bucket gets only equal ones. */
  constructor(random: Random, options: TimeSeriesOptions, isCollated: boolean) {
    this.#random = random;
    this.#options = options;
    this.#isCollated = isCollated;
  }

  async add(encoded: Uint8Array, turns: Turns): Promise<void> {
    const { metaField, bucketMaxSpanSeconds } = this.#options;
    const point = await decode(encoded, turns);
    const meta = metaField === undefined ? undefined : memberOf(point, metaField);
    const window = Math.floor(this.#secondsOf(point) / bucketMaxSpanSeconds!);
    const series = meta === undefined ? "" : toHex(encodeDocument(meta));
    const key = `${window} ${series} ${JSON.stringify(this.#shapeOf(point))}`;
    const group = this.#groups.get(key) ?? { points: [], bytes: 0 };
    this.#groups.set(key, group);
    group.points.push(point);
    group.bytes += encoded.length;
    this.openBytes += encoded.length;
    if (group.points.length === BUCKET_POINTS || group.bytes >= BUCKET_BYTES) this.#close(key);
    if (this.openBytes >= 4 * BUCKET_BYTES) await this.closeAll(turns);
  }

  async closeAll(turns: Turns): Promise<void> {
    for (const key of this.#groups.keys()) {
      this.#close(key);
      await turns.wait();
    }
  }

  #close(key: string): void {
    const { points, bytes } = this.#groups.get(key)!;
    this.#groups.delete(key);
    this.openBytes -= bytes;
    this.buckets.push(encodeDocument(this.#bucketOf(points)));
  }

  /** Points of one shape have the same names in the same order, and the same types (rule 2). */
  #shapeOf(value: DocumentValue): unknown {
    if (Array.isArray(value)) return value.map((each) => this.#shapeOf(each));
    if (isDocument(value))
      return { fields: entriesOf(value).map(([name, each]) => [name, this.#shapeOf(each)]) };
    return this.#isCollated && typeof value === "string" ? value : valueRank(value);
  }

  #bucketOf(points: readonly AnyDocument[]): DocumentValue {
    const { timeField, metaField, granularity, bucketRoundingSeconds } = this.#options;
    const rounding = bucketRoundingSeconds ?? ROUNDING_SECONDS[granularity!];
    const firstSeconds = Math.min(...points.map((point) => this.#secondsOf(point)));
    const startSeconds = Math.floor(firstSeconds / rounding) * rounding;
    const id = this.#random.fill(new Uint8Array(12));
    new DataView(id.buffer).setUint32(0, startSeconds);
    const columns = entriesOf(points[0]!)
      .filter(([name]) => name !== metaField)
      .map(([name]) => [name, points.map((point) => memberOf(point, name)!)] as const);
    const each = (of: (values: DocumentValue[], name: string) => DocumentValue): AnyDocument =>
      documentOf(columns.map(([name, values]) => [name, of(values, name)]));
    const start = toDate(startSeconds * 1000);
    const min = each((values, name) => (name === timeField ? start : boundOf(values, -1)));
    return {
      _id: new ObjectId(id),
      control: { version: 1, min, max: each((values) => boundOf(values, 1)) },
      meta: metaField === undefined ? undefined : memberOf(points[0]!, metaField),
      data: each((values) => documentOf(values.map((value, at) => [String(at), value]))),
    };
  }

  #secondsOf(point: AnyDocument): number {
    const time = memberOf(point, this.#options.timeField);
    return isDate(time) ? time.getTime() / 1000 : 0;
  }
}

/** Rule 1, for values of one shape. @param side -1 for the least, 1 for the greatest. */
function boundOf(values: readonly DocumentValue[], side: -1 | 1): DocumentValue {
  const first = values[0]!;
  const within = (part: (value: DocumentValue) => DocumentValue): DocumentValue =>
    boundOf(values.map(part), side);
  if (Array.isArray(first))
    return first.map((_, at) => within((value) => (value as DocumentValue[])[at]!));
  if (!isDocument(first))
    return values.reduce((bound, value) =>
      side * compareValues(value, bound) > 0 ? value : bound,
    );
  return documentOf(
    entriesOf(first).map(([name]) => [
      name,
      within((value) => memberOf(value as AnyDocument, name)!),
    ]),
  );
}
