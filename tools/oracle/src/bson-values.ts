/** Between exact values and what the package `bson` writes and reads, keeping widths and the order of names. */
import * as kvs from "@kvs/codec/internal";
import { type DocumentValue } from "@kvs/codec";
import { BSON } from "bson";

/** A value as MongoDB's driver takes it. */
export function toBson(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toBson);
  if (!kvs.isDocument(value))
    return TO_BSON[kvs.bsonTypeOf(value as DocumentValue)]?.(value as never) ?? value;
  const members = kvs.entriesOf(value).map(([name, member]) => [name, toBson(member)] as const);
  return value instanceof Map ? new Map(members) : Object.fromEntries(members);
}

const TO_BSON: Partial<Record<kvs.BsonType, (value: never) => unknown>> = {
  double: ({ value }: kvs.Double) => new BSON.Double(value),
  decimal: ({ bytes }: kvs.Decimal128) => new BSON.Decimal128(bytes),
  objectId: ({ hex }: kvs.ObjectId) => new BSON.ObjectId(hex),
  timestamp: ({ t, i }: kvs.Timestamp) => new BSON.Timestamp({ t, i }),
  regex: ({ pattern, options }: kvs.RegularExpression) => new BSON.BSONRegExp(pattern, options),
  minKey: () => new BSON.MinKey(),
  maxKey: () => new BSON.MaxKey(),
  binData: (value: kvs.Binary | Uint8Array) =>
    value instanceof kvs.Binary ? new BSON.Binary(value.bytes, value.subtype) : value,
};

/** With these options `bson` leaves each embedded document as bytes, and each number in its class. */
export const RAW = { raw: true, promoteValues: false, bsonRegExp: true } as const;

/** The exact value of what was read with {@link RAW}. A date beyond JavaScript's range becomes `DISTANT_DATE`. */
export function fromBson(value: unknown): DocumentValue {
  if (typeof value !== "object" || value === null) return value as DocumentValue;
  if (Array.isArray(value)) return value.map(fromBson);
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? DISTANT_DATE : value;
  if (!(value instanceof Uint8Array)) return kvs.toExact(value);
  // An object lists integer names first, so their order is read from the bytes.
  const members = BSON.deserialize(value, { ...RAW, validation: { utf8: false } });
  const text = Buffer.from(value.buffer, value.byteOffset, value.length);
  return kvs.documentOf(
    Array.from(BSON.onDemand.parseToElements(value), ([, from, length]) => {
      const name = text.toString("utf8", from, from + length);
      return [name, fromBson(members[name])];
    }),
  );
}

export const DISTANT_DATE = "a date beyond 100,000,000 days";
