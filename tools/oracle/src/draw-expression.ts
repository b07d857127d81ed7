/**
 * Random aggregation expressions and reshaping stages over one document of edge values. Operands are mostly fields, for
 * MongoDB computes constant parts beforehand, and so raises their errors in branches that are not taken.
 */
import { type Random, pick } from "@kvs/env/internal";
import {
  BSONRegExp,
  Binary,
  Decimal128,
  type Document,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  Timestamp,
  UUID,
} from "bson";

/** Expressions and stages are plain JSON. */
export type Drawn =
  | null
  | boolean
  | number
  | string
  | readonly Drawn[]
  | { readonly [name: string]: Drawn };

const texts = (list: string): string[] => list.split("|");
const decimals = (list: string): Decimal128[] =>
  list.split(" ").map((text) => Decimal128.fromString(text));
const dates = (list: string): Date[] => list.split(" ").map((text) => new Date(text));

/** The values of the document by kind. The field `int3` holds the fourth of `int`. */
const VALUES = {
  small: [0, 1, 2, 3, 5, -1, -2, 2n, new Double(1), new Double(3), ...decimals("2.0")],
  int: [0, 1, -1, 7, 25, -35, 255, 1500, 46_341, 2_147_483_647, -2_147_483_648],
  long: [
    0n,
    1n,
    -3n,
    63n,
    2_147_483_648n,
    1_614_834_367_000n,
    2n ** 53n + 1n,
    2n ** 63n - 1n,
    -(2n ** 63n),
  ],
  double: [
    new Double(0),
    -0,
    new Double(10),
    0.1,
    0.5,
    -0.5,
    1.5,
    2.5,
    2.675,
    -7.25,
    1_234_567.5,
    1e-7,
    3e9,
    2 ** 63,
    1e21,
    1e300,
    5e-324,
    NaN,
    Infinity,
    -Infinity,
  ],
  decimal: decimals(
    "0 -0.00 1 1.50 -2.5 0.1 19.99 7 1E+3 0.3333333333333333333333333333333333 9223372036854775808 " +
      "9999999999999999999999999999999999 1E-30 1E+6000 1E-6176 NaN Infinity -Infinity",
  ),
  text: texts("|a|A|b|ab|abcabc| a b |a,b,,c|Ärger é|a😀b😀|😀|,|line\nTwo\n|\u00A0x\t|$a|a.b"),
  numeral: texts(
    "5|-17|+5| 5|2.50|.5|1e3|1e400|2147483648|9223372036854775808|ff|101|0x10|NaN|-inf|" +
      "AP8=|AP8|0123456789abcdef01234567|01234567-89ab-cdef-0123-456789abcdef",
  ),
  date: dates(
    "1970-01-01T00:00Z 1969-12-31T23:59:59.999Z 2000-02-29T12:00Z 2021-01-03T23:30Z 2021-01-31T10:20:30.456Z " +
      "2021-03-13T07:30Z 2021-03-14T07:00Z 2021-03-27T01:30Z 2021-03-28T01:00Z 2021-10-30T00:30Z 2021-10-31T00:30Z " +
      "2021-10-31T01:30Z 2021-11-07T05:30Z 2021-11-07T06:30Z 2024-12-30T00:00Z 1985-07-04T05:06:07Z",
  ),
  dateText: texts(
    "2021-03-04|2021-3-4|2021-03|20210304T050607|2021-03-28T02:30:00|2021-03-14 02:30|" +
      "2021-10-31T02:30:00|2021-11-07T01:30:00|2021-03-04T05:06:07.123456Z|" +
      "2021-03-04T05:06:07+01:30|2021-03-04 05:06:07 EST|03/04/2021|04.03.2021|4 March 2021|" +
      "Mar 4, 2021 5:06 pm|Thu, 04 Mar 2021 05:06:07 GMT|2021-W09-4|2021-02-30|" +
      "2021-03-04T24:00:00|2021 063|2021",
  ),
  format: texts(
    "%Y-%m-%d|%Y-%m-%dT%H:%M:%S|%Y-%m-%d %H:%M|%Y-%m-%dT%H:%M:%S%z|%m/%d/%Y|%d %B %Y|" +
      "%G-W%V-%u|%Y %j|%b %w %U %L %Z %%|%q|%",
  ),
  zone: texts(
    "UTC|+05:30|-0800|+02|Europe/Berlin|America/New_York|Asia/Kathmandu|" +
      "Australia/Lord_Howe|Mars/Olympus",
  ),
  stamp: [new Timestamp({ t: 0, i: 1 }), new Timestamp({ t: 4_294_967_295, i: 4_294_967_295 })],
  id: [
    "0123456789ABCDEF01234567",
    "01234567-89AB-cdef-0123-456789abcdef",
    "0123456789abcdef0123456789abcdef",
  ],
  unit: ["year", "quarter", "month", "week", "day", "hour", "minute", "second", "millisecond"],
  weekday: ["monday", "SUN", "Sat", "thursday"],
  pattern: [
    "a",
    "^a",
    "b$",
    "(a)(x)?",
    "[a-c]+",
    "",
    "x*",
    "\\s(\\w)",
    ".",
    "^t",
    "a b",
    "(",
    new BSONRegExp("A|😀", "i"),
    new BSONRegExp("(.),"),
  ],
  flags: ["", "i", "m", "s", "x", "im", "q"],
  array: [
    [],
    [1],
    [3, 1, 2],
    [1, 1n, new Double(1), 2.5],
    [2, 4, 4, 4, 5, 5, 7, 9],
    [0.1, 0.2, 0.3],
    [2n ** 63n - 1n, 1],
    [...decimals("1.10"), 2, 0.1],
    ["b", "a", "B", "a"],
    [null, 0, false, ""],
    [[1, 2], [1], []],
    [NaN, 1, Infinity],
    [true, "a", 1, null, { a: 1 }, [0], new MinKey()],
    [{ a: 2, b: 1 }, { a: 1, b: [3, 0] }, { b: 2 }, { a: null }, { a: { b: 1 } }],
    [{ a: [{ b: 1 }, { b: 2 }] }, [{ a: 3 }], 4],
  ],
  pairs: [
    [
      ["a", 1],
      ["b", null],
      ["a", 2],
    ],
    [
      { k: "x", v: 1 },
      { v: [2], k: "y" },
    ],
    [["a", 1], { k: "b", v: 2 }],
    [[1, 2]],
    [{ k: "a" }],
  ],
  object: [
    {},
    { a: 1 },
    { a: 1n },
    { b: 2, a: null },
    { a: { b: 1, c: [1, 2] }, "a.b": 5 },
    { a: [{ b: 1 }, { c: 2 }, 3, [{ b: 4 }]] },
  ],
  other: [
    null,
    null,
    true,
    false,
    new MinKey(),
    new MaxKey(),
    new Timestamp({ t: 1_600_000_000, i: 7 }),
    new ObjectId("5f5e10000000000000000001"),
    new Uint8Array(),
    Uint8Array.of(0, 255),
    Uint8Array.of(0, 0, 128, 63),
    new Binary(Uint8Array.of(97, 98, 99), 128),
    new UUID("01234567-89ab-cdef-0123-456789abcdef"),
  ],
} satisfies Record<string, readonly unknown[]>;

type Kind = keyof typeof VALUES;

/** The document that drawn expressions are evaluated on. */
export const EXPRESSION_DOCUMENT: Document = Object.fromEntries(
  Object.entries(VALUES).flatMap(([kind, values]) =>
    values.map((value, at) => [`${kind}${at}`, value]),
  ),
);

/** The document that drawn stages are applied to. */
export const STAGE_DOCUMENT: Document = {
  _id: 1,
  a: { b: 1, c: { a: 2, b: 3 } },
  b: [{ a: 1, b: 2 }, 5, [{ a: 3 }, 6], { c: [{ a: 4 }] }],
  c: "text",
};

/**
 * Operators, what they give, and what they take: kinds of values, `?` after one that may be left out, `name:` before
 * one that is passed by name. `number` is any type of number, `any` any value, `bare` one number without brackets.
 */
const SIGNATURES: readonly (readonly [operators: string, result: string, parameters: string])[] = [
  ["add multiply sum avg min max stdDevPop stdDevSamp", "number", "number number? number?"],
  ["subtract divide mod", "number", "number number"],
  ["pow log atan2", "inexact", "number number"],
  ["add subtract", "date", "date number"],
  ["subtract", "number", "date date"],
  ["abs ceil floor sqrt degreesToRadians radiansToDegrees", "number", "number"],
  ["sigmoid", "inexact", "bare"],
  ["exp ln log10 sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh", "inexact", "number"],
  ["round trunc", "number", "number small?"],
  ["bitAnd bitOr bitXor", "number", "int long? int?"],
  ["bitNot", "number", "number"],
  ["sum avg min max stdDevPop stdDevSamp size", "number", "array"],
  ["median", "number", "input:array method:method"],
  ["percentile", "array", "input:array method:method p:fractions"],
  ["cmp eq ne gt gte lt lte", "any", "any any"],
  ["cmp eq lt", "any", "number number"],
  ["and or", "any", "any? any? any?"],
  ["min max ifNull", "any", "any any any?"],
  ["not isArray isNumber type toBool subtype binarySize tsSecond tsIncrement", "any", "any"],
  ["subtype binarySize tsSecond tsIncrement toDate toInt toDouble toString", "any", "other"],
  ["cond", "any", "any any any"],
  ["cond", "any", "if:any then:any else:any"],
  ["switch", "any", "branches:branches default:any?"],
  ["let", "any", "vars:variables in:body"],
  ["map", "array", "input:array in:body"],
  ["filter", "array", "input:array cond:body limit:small?"],
  ["reduce", "any", "input:array initialValue:any in:fold"],
  ["first last allElementsTrue anyElementTrue", "any", "array"],
  ["reverseArray", "array", "array"],
  ["arrayElemAt", "any", "array small"],
  ["concatArrays setUnion setIntersection", "array", "array? array? array?"],
  ["setDifference", "array", "array array"],
  ["setEquals setIsSubset", "any", "array array"],
  ["slice", "array", "array small small?"],
  ["range", "array", "small small small?"],
  ["in", "any", "small array"],
  ["indexOfArray", "number", "array small small? small?"],
  ["zip", "array", "inputs:two useLongestLength:flag? defaults:two?"],
  ["sortArray", "array", "input:array sortBy:order"],
  ["firstN lastN minN maxN", "array", "input:array n:small"],
  ["top bottom", "any", "input:array sortBy:direction"],
  ["topN bottomN", "array", "input:array sortBy:direction n:small"],
  [
    "similarityCosine similarityDotProduct similarityEuclidean",
    "inexact",
    "vectors:vectors score:flag?",
  ],
  ["mergeObjects", "object", "object? object? object?"],
  ["objectToArray", "pairs", "object"],
  ["arrayToObject", "object", "pairs"],
  ["bsonSize", "number", "object"],
  ["getField", "any", "field:name input:object"],
  ["setField", "object", "field:name input:object value:any"],
  ["unsetField", "object", "field:name input:object"],
  ["concat", "text", "text? text? text?"],
  ["toLower toUpper", "text", "text"],
  ["toLower toString", "text", "number"],
  ["strLenBytes strLenCP binarySize", "number", "text"],
  ["strcasecmp", "number", "text text"],
  ["substr substrBytes substrCP", "text", "text small small"],
  ["indexOfBytes indexOfCP", "number", "text text small? small?"],
  ["split", "array", "text text"],
  ["split", "array", "text regex"],
  ["replaceOne replaceAll", "text", "input:text find:regex replacement:text"],
  ["hash hexHash", "any", "input:text algorithm:algorithm"],
  ["toHashedIndexKey", "number", "any"],
  ["trim ltrim rtrim", "text", "input:text chars:text?"],
  ["replaceOne replaceAll", "text", "input:text find:text replacement:text"],
  ["regexMatch regexFind regexFindAll", "any", "input:text regex:pattern options:flags?"],
  [
    "year month dayOfMonth hour minute second millisecond dayOfWeek dayOfYear week isoWeek isoWeekYear isoDayOfWeek",
    "number",
    "date:date timezone:zone?",
  ],
  ["year week isoWeek hour", "number", "date"],
  ["dateToParts", "object", "date:date timezone:zone? iso8601:flag?"],
  [
    "dateFromParts",
    "date",
    "year:year month:small? day:int? hour:small? minute:int? millisecond:number? timezone:zone?",
  ],
  [
    "dateFromParts",
    "date",
    "isoWeekYear:year isoWeek:int? isoDayOfWeek:small? second:int? timezone:zone?",
  ],
  ["dateToString", "dateText", "date:date format:format? timezone:zone? onNull:any?"],
  ["dateFromString", "date", "dateString:dateText timezone:zone? onNull:any?"],
  ["dateFromString", "date", "dateString:dateText format:format timezone:zone? onError:any?"],
  ["dateAdd dateSubtract", "date", "startDate:date unit:unit amount:small timezone:zone?"],
  [
    "dateDiff",
    "number",
    "startDate:date endDate:date unit:unit timezone:zone? startOfWeek:weekday?",
  ],
  ["dateTrunc", "date", "date:date unit:unit binSize:small? timezone:zone? startOfWeek:weekday?"],
  ["toInt toLong toDouble toDecimal toDate toString", "any", "any"],
  ["toInt toLong toDouble toDecimal", "number", "number"],
  ["toInt toLong toDouble toDecimal toObjectId toUUID", "any", "numeral"],
  ["toArray toObject", "any", "json"],
  ["toString", "text", "extended"],
  ["deserializeEJSON", "any", "input:extended onError:any?"],
  ["toObjectId toUUID", "any", "id"],
  ["tsSecond tsIncrement year", "number", "stamp"],
  ["toDate", "date", "dateText"],
  ["convert", "any", "input:any to:target onError:any? onNull:any?"],
  ["convert", "any", "input:numeral to:target format:encoding? base:base?"],
  ["convert", "any", "input:other to:target format:encoding? byteOrder:byteOrder?"],
];

const CALLS = SIGNATURES.flatMap(([operators, result, parameters]) =>
  operators
    .split(" ")
    .map((operator) => ({ operator: `$${operator}`, result, parameters: parameters.split(" ") })),
);

/** The last digit of these differs between libraries of mathematics, so they are drawn only as the outermost call. */
const NESTED_CALLS = CALLS.filter(({ result }) => result !== "inexact");

/** Arguments that must be written out. */
const LITERALS: Readonly<Record<string, readonly Drawn[]>> = {
  method: ["approximate"],
  fractions: [[0.5], [0, 0.25, 0.9, 1], [2]],
  flag: [true, true, false],
  direction: [1, -1],
  order: [1, -1, { a: 1 }, { a: -1, b: 1 }, { "a.b": 1 }, { b: -1 }],
  name: ["a", "b", "a.b", "c", { $literal: "$a" }],
  year: [1970, 2000, 2021, 2021, 0, 10_000],
  target: [
    "int",
    "long",
    "double",
    "decimal",
    "string",
    "bool",
    "date",
    "objectId",
    "binData",
    "null",
    16,
    2,
    "float",
    { type: "binData", subtype: 4 },
    { type: "binData", subtype: 128 },
  ],
  encoding: texts("base64|base64url|hex|utf8|uuid|auto"),
  algorithm: ["md5", "sha256", "xxh64"],
  regex: ["$pattern12", "$pattern13"],
  vectors: [
    ["$array2", "$array5"],
    ["$array3", "$array3"],
    ["$array7", "$array2"],
    ["$array0", "$array1"],
  ],
  json: [
    '[1, 2.0, 3000000000, 1e2, "a\\n", null]',
    '{"b": {"a": [true]}, "c": -0.5, "b": 2}',
    "[",
    "7",
  ],
  base: [2, 8, 10, 16],
  byteOrder: ["big", "little"],
  body: [
    "$$this",
    "$$this.a",
    "$$this.a.b",
    { $gt: ["$$this", 1] },
    { $add: ["$$this", 1] },
    ["$$this", "$$REMOVE"],
    { x: "$$this.b" },
    { $let: { vars: { this: 1, that: "$$this" }, in: ["$$this", "$$that"] } },
  ],
  fold: [
    { $add: ["$$value", "$$this"] },
    ["$$value", "$$IDX"],
    { $max: ["$$value", "$$this"] },
    "$$this.a",
  ],
};

/** A call of an operator, with calls up to `depth` levels below it. One argument in twelve has any type. */
export function drawExpression(random: Random, depth = 2): Drawn {
  return drawCall(random, pick(random, CALLS), depth);
}

function drawCall(
  random: Random,
  { operator, parameters }: (typeof CALLS)[number],
  depth: number,
): Drawn {
  if (parameters[0] === "bare") return { [operator]: drawArgument(random, "number", depth) };
  const drawn = parameters
    .filter((parameter) => !parameter.endsWith("?") || random.chance(0.6))
    .map((parameter) => parameter.replace("?", "").split(":"))
    .map((parts) => [parts[0]!, drawArgument(random, parts.at(-1)!, depth)] as const);
  return {
    [operator]: parameters[0]!.includes(":")
      ? Object.fromEntries(drawn)
      : drawn.map(([, argument]) => argument),
  };
}

function drawArgument(random: Random, wanted: string, depth: number): Drawn {
  const draw = (kind: string): Drawn => drawArgument(random, kind, depth);
  if (wanted in LITERALS) return pick(random, LITERALS[wanted]!);
  if (wanted === "extended")
    return { $serializeEJSON: { input: draw("any"), relaxed: random.chance(0.5) } };
  if (wanted === "two") return [draw("array"), draw("array")];
  if (wanted === "variables") return { this: draw("any") };
  if (wanted === "branches")
    return [0, 1].map(() =>
      Object.fromEntries(["case", "then"].map((name) => [name, draw("any")])),
    );
  const calls = NESTED_CALLS.filter(({ result }) => wanted === "any" || result === wanted);
  if (depth > 0 && calls.length > 0 && random.chance(0.15))
    return drawCall(random, pick(random, calls), depth - 1);
  return drawField(random, random.chance(1 / 12) ? "any" : wanted);
}

function drawField(random: Random, wanted: string): string {
  if (wanted === "any" && random.chance(0.2))
    return pick(random, [
      "$absent",
      "$other0",
      "$array13.a",
      "$array14.a.b",
      "$object5.a.b",
      "$array2.0",
    ]);
  const kinds = {
    any: [...Object.keys(VALUES), "other", "other"],
    number: ["int", "long", "double", "decimal"],
  }[wanted] ?? [wanted];
  const kind = pick(random, kinds) as Kind;
  return `$${kind}${random.below(VALUES[kind].length)}`;
}

/** One of the stages that turn a document into another, for `STAGE_DOCUMENT`. */
export function drawStage(random: Random): Drawn {
  const path = (): string =>
    pick(random, [
      "_id",
      "a",
      "b",
      "c",
      "d",
      "a",
      "b",
      "a.b",
      "a.c.a",
      "b.a",
      "b.c.a",
      "c.a",
      "d.a",
      "_id.a",
    ]);
  const computed: Drawn[] = [
    "$c",
    "$a.c",
    "$b.a",
    "$absent",
    "$$REMOVE",
    "x",
    null,
    [1, "$c"],
    { $literal: 1 },
    {},
  ];
  const members = (leaves: readonly Drawn[], depth: number): Drawn =>
    Object.fromEntries(
      Array.from({ length: 1 + random.below(3) }, () => [
        path(),
        depth > 0 && random.chance(0.2) ? members(leaves, depth - 1) : pick(random, leaves),
      ]),
    );
  return pick(random, [
    (): Drawn => ({ [pick(random, ["$set", "$addFields"])]: members([...computed, 0, true], 1) }),
    (): Drawn => ({ $project: members([...computed, 1, 1, 1, 1, 1, true, 2.5, 0], 1) }),
    (): Drawn => ({ $project: members(pick(random, [[0, false], [1], [0, 1]]), 1) }),
    (): Drawn => ({ $unset: random.chance(0.5) ? path() : [path(), path()] }),
    (): Drawn =>
      random.chance(0.5)
        ? { $replaceWith: members(computed, 0) }
        : { $replaceRoot: { newRoot: pick(random, computed) } },
  ])();
}
