import {
  Binary,
  Decimal128,
  type DocumentValue,
  Double,
  type Key,
  type KeyPart,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
} from "../src/index.ts";
import { documentOf } from "../src/value-type.ts";
import * as fc from "fast-check";

/** Texts with what is awkward: control characters, both ends of each UTF-8 length, a leading BOM. */
export const text: fc.Arbitrary<string> = fc
  .array(
    fc.oneof(
      fc.string({ maxLength: 6 }),
      fc.string({ unit: "binary", maxLength: 6 }),
      fc.constantFrom("\0", "\u0001", "\u0002", "\u007f", "\u0080", "\u07ff", "\u0800", "\uffff"),
      fc.constantFrom("\uFEFF", "\u{10000}", "\u{10ffff}", "\ud7ff", "\ue000", "x".repeat(70)),
    ),
    { maxLength: 4 },
  )
  .map((parts) => parts.join(""));

export const bytes: fc.Arbitrary<Uint8Array> = fc.oneof(
  fc.uint8Array({ maxLength: 12 }),
  fc.array(fc.constantFrom(0, 1, 2, 0xff), { maxLength: 6 }).map((list) => Uint8Array.from(list)),
);

export const keyNumber: fc.Arbitrary<number> = fc.oneof(
  fc.double({ noNaN: true }),
  fc.integer(),
  fc.maxSafeInteger(),
  fc.constantFrom(0, -0, 1, -1, Infinity, -Infinity, Number.MIN_VALUE, -Number.MIN_VALUE),
);

export const keyPart: fc.Arbitrary<KeyPart> = fc.oneof(
  fc.constantFrom(null, false, true),
  keyNumber,
  text,
  bytes,
);

export const key: fc.Arbitrary<Key> = fc.oneof(keyPart, fc.array(keyPart, { maxLength: 4 }));

const memberName = fc.oneof(
  fc.constantFrom(
    "a",
    "b",
    "__proto__",
    "constructor",
    "prototype",
    "toJSON",
    "hasOwnProperty",
    "",
  ),
  text,
);

const unsafeBigint = fc
  .oneof(
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
    fc.constantFrom(
      2n ** 53n,
      -(2n ** 53n),
      2n ** 63n - 1n,
      -(2n ** 63n),
      2n ** 63n,
      2n ** 64n - 1n,
    ),
  )
  .filter((value) => !Number.isSafeInteger(Number(value)));

const date = fc
  .oneof(
    fc.integer({ min: -8.64e15, max: 8.64e15 }),
    fc.constantFrom(0, -1, 999, 1000, 2 ** 32 * 1000, 2 ** 34 * 1000 - 1, 2 ** 34 * 1000, 8.64e15),
  )
  .map((ms) => new Date(ms));

const { document } = fc.letrec<{ document: DocumentValue }>((tie) => ({
  document: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    fc.constantFrom(null, false, true, NaN),
    keyNumber,
    unsafeBigint,
    text,
    bytes,
    date,
    fc.array(tie("document"), { maxLength: 20 }),
    fc
      .uniqueArray(fc.tuple(memberName, tie("document")), {
        maxLength: 20,
        selector: ([name]) => name,
      })
      .map(objectOf),
  ),
}));
export { document };

/** `Object.fromEntries` defines members, so `__proto__` is one like any other. */
function objectOf(members: readonly (readonly [string, DocumentValue])[]): DocumentValue {
  return Object.fromEntries(members);
}

/** Decimals of every length and exponent. */
export const decimal: fc.Arbitrary<Decimal128> = fc
  .record({
    kind: fc.constant("finite" as const),
    isNegative: fc.boolean(),
    coefficient: fc.nat(34).chain((digits) => fc.bigInt(0n, 10n ** BigInt(digits) - 1n)),
    exponent: fc.oneof(fc.integer({ min: -40, max: 5 }), fc.integer({ min: -6176, max: 6111 })),
  })
  .map((parts) => Decimal128.fromParts(parts));

const anyNumber = fc.oneof(
  keyNumber,
  fc.constant(NaN),
  fc
    .integer({ min: -3, max: 3 })
    .chain((n) => fc.constantFrom(n, BigInt(n), new Double(n), new Decimal128(`${n}.0`))),
  unsafeBigint,
  decimal,
  fc.constantFrom("NaN", "Infinity", "-Infinity", "-0").map((name) => new Decimal128(name)),
);

const counter = fc.constantFrom(0, 1, 255, 2 ** 31, 2 ** 32 - 1);

/** Exact values that hold no others. */
export const exactScalar: fc.Arbitrary<DocumentValue> = fc.oneof(
  { arbitrary: anyNumber, weight: 3 },
  fc.constantFrom(null, false, true, new MinKey(), new MaxKey()),
  text,
  bytes,
  date,
  fc.uint8Array({ minLength: 12, maxLength: 12 }).map((id) => new ObjectId(id)),
  fc.uint8Array({ minLength: 16, maxLength: 16 }).map((id) => new UUID(id)),
  fc
    .tuple(
      fc.oneof(bytes, fc.uint8Array({ minLength: 253, maxLength: 256 })),
      fc.constantFrom(1, 4, 0xff),
    )
    .map(([content, subtype]) => new Binary(content, subtype)),
  fc.tuple(counter, counter).map(([t, i]) => new Timestamp(t, i)),
  fc
    .tuple(text, fc.constantFrom("", "i", "im", "ilmsux"))
    .map(([pattern, options]) => new RegularExpression(pattern, options)),
);

/** Every value that `decodeExact` gives. */
export const exact: fc.Arbitrary<DocumentValue> = fc.letrec<{ value: DocumentValue }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    exactScalar,
    fc.array(tie("value"), { maxLength: 3 }),
    fc
      .array(
        fc.tuple(fc.oneof(memberName, fc.constantFrom("0", "1", "10", "4294967295")), tie("value")),
        { maxLength: 3 },
      )
      .map(documentOf),
  ),
})).value;

/** The sign of a comparison. */
export function sign(order: number): -1 | 0 | 1 {
  return order < 0 ? -1 : order > 0 ? 1 : 0;
}
