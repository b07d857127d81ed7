import {
  type AnyDocument,
  Binary,
  type BsonType,
  type DocumentValue,
  Double,
  type RegularExpression,
  type Timestamp,
  bsonTypeOf,
  entriesOf,
} from "@kvs/codec/internal";

/**
 * A value as text. Two exact values have the same text only if they have the same types, widths, digits and order of
 * names: `1` is an int, `1n` a long, `1d` a double and `1m` a decimal.
 */
export function show(value: DocumentValue | undefined): string {
  return value === undefined ? "undefined" : SHOW[bsonTypeOf(value)](value as never);
}

const SHOW: Readonly<Record<BsonType, (value: never) => string>> = {
  null: String,
  bool: String,
  int: String,
  string: (text: string) => JSON.stringify(text),
  long: (value: bigint) => `${value}n`,
  double: (given: number | Double) => {
    const value = given instanceof Double ? given.value : given;
    return Object.is(value, -0) ? "-0d" : `${value}d`;
  },
  decimal: (value: { toString(): string }) => `${value.toString()}m`,
  date: (date: Date) => `Date(${date.getTime()})`,
  objectId: ({ hex }: { hex: string }) => `ObjectId(${hex})`,
  timestamp: ({ t, i }: Timestamp) => `Timestamp(${t}, ${i})`,
  regex: ({ pattern, options }: RegularExpression) => `/${pattern}/${options}`,
  minKey: () => "MinKey",
  maxKey: () => "MaxKey",
  binData: (value: Binary | Uint8Array) => {
    const { subtype, bytes } = value instanceof Binary ? value : { subtype: 0, bytes: value };
    return `Binary(${subtype}, ${Buffer.from(bytes).toString("hex")})`;
  },
  array: (elements: readonly DocumentValue[]) => `[${elements.map(show).join(", ")}]`,
  object: (document: AnyDocument) => `{${entriesOf(document).map(showMember).join(", ")}}`,
};

function showMember([name, value]: readonly [string, DocumentValue]): string {
  return `${/^[\w$]+$/.test(name) ? name : JSON.stringify(name)}: ${show(value)}`;
}
