/**
 * Where KVS answers otherwise than MongoDB on purpose. Each rule excuses as little as it can, and the page that it names
 * lists the difference for users.
 */
import {
  type AnyDocument,
  Decimal128,
  type DocumentValue,
  Double,
  ObjectId,
  compareValues,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import { DISTANT_DATE } from "./bson-values.ts";
import { type Comparison, type DifferenceKind, differenceOf } from "./difference.ts";
import { type Answer, type Call, type Options } from "./scenario.ts";
import { show } from "./show.ts";

export interface KnownDifference {
  readonly name: string;
  readonly reason: string;
  /** The page under docs/, and words of it that state the difference. */
  readonly documented: readonly [
    page: `${"query-language" | "updates" | "indexes" | "expressions" | "aggregation"}.md`,
    words: string,
  ];
  readonly explains: (comparison: Comparison, kind: DifferenceKind) => boolean;
}

/** The only number from 10,000 on that has a name and that drawn calls can cause. */
const DUPLICATE_KEY = 11_000;
const PARALLEL_ARRAYS = 171;

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    name: "upsert-order",
    reason: "MongoDB adds the fields of an upsert's filter in an order that varies",
    documented: ["updates.md", "in the order of their names. MongoDB's order varies"],
    explains: (comparison) => isUpsert(comparison.call) && isSameAs(comparison, withSortedNames),
  },
  {
    name: "generated-id",
    reason: "KVS generates a text as `_id`, MongoDB an ObjectId",
    documented: ["updates.md", "A generated `_id` is a UUIDv7 as text"],
    explains: (comparison) => isUpsert(comparison.call) && isSameWithoutGeneratedIds(comparison),
  },
  {
    name: "eviction-by-generated-id",
    reason: "a generated `_id` is longer than an ObjectId, so a capped collection may evict more",
    documented: ["updates.md", "A generated `_id` is a UUIDv7 as text"],
    explains: (comparison) => comparison.isCapped === true && evictsOneMore(comparison),
  },
  {
    name: "atomic-many",
    reason: "an updateMany that fails changes nothing; MongoDB keeps what it has changed so far",
    documented: ["updates.md", "An `updateMany` that fails changes no document"],
    explains: ({ call, ours, before }, kind) =>
      kind === "documents" &&
      call.method === "updateMany" &&
      ours.errors !== undefined &&
      show(ours.after) === show(before),
  },
  {
    name: "several-faults",
    reason:
      "an update of several paths or documents may have several faults, and each database reports the first that it meets",
    documented: ["updates.md", "If an update has several faults, another one may be reported"],
    explains: ({ call }, kind) =>
      kind === "error code" &&
      /update/i.test(call.method) &&
      (call.method === "updateMany" || pathsOf(call.operand!) > 1),
  },
  {
    name: "removed-and-set",
    reason: "MongoDB may keep the place of a field that an earlier stage has removed",
    documented: [
      "updates.md",
      "A field that one stage removes and a later one sets goes to the end",
    ],
    explains: (comparison) =>
      hasStages(comparison.call, 2) && isSameAs(comparison, withSortedNames),
  },
  {
    name: "stable-push",
    reason: "MongoDB's sort of more than 16 elements leaves equal ones in any order",
    documented: ["updates.md", "`$sort` keeps equal elements in their order"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "documents" &&
      show(call).includes("$sort:") &&
      show(mapDeep(ours.after!, unorderedIfLong)) === show(mapDeep(theirs.after!, unorderedIfLong)),
  },
  {
    name: "stable-push-sliced",
    reason: "after such a sort, a `$slice` keeps other elements",
    documented: ["updates.md", "MongoDB may reorder them in a longer array"],
    explains: ({ call, before }, kind) =>
      kind === "documents" &&
      ["$sort:", "$slice:"].every((clause) => show(call).includes(clause)) &&
      longestArray(before) + longestArray(call.operand) > 16,
  },
  {
    name: "covered-order",
    reason:
      "an index entry does not tell the order of the document's names; MongoDB's covered queries differ from its scans, too",
    documented: [
      "query-language.md",
      "A covered query gives `_id`, then the fields in the order of the index",
    ],
    explains: (comparison) =>
      comparison.call.method === "find" &&
      comparison.call.options?.["projection"] !== undefined &&
      comparison.indexes.length > 0 &&
      !isDocument(comparison.hint) &&
      isSameAs(comparison, withSortedNames),
  },
  {
    name: "error-site",
    reason:
      "both fail, and one number names only a place in MongoDB's source, which differs with the order of the checks",
    documented: ["query-language.md", "a place in MongoDB's source"],
    explains: ({ ours, theirs }, kind) =>
      kind === "error code" &&
      [ours, theirs].some(({ errors }) => errors!.some(({ code = 0 }) => code > DUPLICATE_KEY)),
  },
  {
    name: "removed-in-pipeline",
    reason:
      "MongoDB may keep a place for a field that an earlier stage has removed, or set to a missing value",
    documented: [
      "aggregation.md",
      "A field that one stage removes and a later one sets goes to the end",
    ],
    explains: (comparison) =>
      comparison.call.method === "aggregate" &&
      /\$(?:set|unset|project|unwind|replaceWith):.*(?:\$set|\$unwind|\$lookup|includeArrayIndex):/.test(
        show(comparison.call),
      ) &&
      isSameAs(comparison, withSortedNames),
  },
  {
    name: "window-deviation",
    reason:
      "MongoDB updates the deviation of a window as documents leave it, which rounds otherwise",
    documented: ["aggregation.md", "may differ in the last digits"],
    explains: (comparison) =>
      /w: \{\$stdDev/.test(show(comparison.call)) &&
      isSameAs(comparison, (value) => {
        const number = value instanceof Double ? value.value : value;
        return typeof number === "number" ? Number(number.toFixed(5)).toPrecision(6) : value;
      }),
  },
  {
    name: "deviation-after-outlier",
    reason: "MongoDB keeps the rounding error of a large value after that has left the window",
    documented: ["aggregation.md", "keeps the rounding error of a much larger value"],
    explains: (comparison, kind) =>
      kind === "result" &&
      /w: \{\$stdDev/.test(show(comparison.call)) &&
      hasSameVariances(comparison),
  },
  {
    name: "sum-after-outlier",
    reason: "MongoDB subtracts what leaves a window, so a much smaller decimal beside it is lost",
    documented: ["aggregation.md", "keeps the rounding error of a much larger value"],
    explains: (comparison) =>
      /w: \{\$(?:sum|avg):/.test(show(comparison.call)) &&
      show(comparison.before).includes("1E-400m") &&
      isSameAs(comparison, (value) =>
        value instanceof Decimal128 ? `decimal ${Number(value.toString())}` : value,
      ),
  },
  {
    name: "greatest-of-equals",
    reason: "MongoDB keeps the last of equal values in a moving window, and the first elsewhere",
    documented: ["aggregation.md", "`$max` keeps the first of equal values"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "result" &&
      show(call).includes("w: {$max:") &&
      areEqual(ours.value!, theirs.value!, call.options?.["collation"]),
  },
  {
    name: "deviation-of-decimals",
    reason:
      "MongoDB computes the deviation of a window in decimals, which reach further than doubles",
    documented: ["aggregation.md", "Deviations are computed in doubles"],
    explains: ({ call, before }, kind) =>
      kind === "result" && /w: \{\$stdDev/.test(show(call)) && show(before).includes("1E+400m"),
  },
  {
    name: "equals-in-pipeline",
    reason: "MongoDB's sort leaves equal documents, such as those with 1 and 1n, in any order",
    documented: ["aggregation.md", "Equal documents keep their order"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "result" &&
      /whole: 1|\$bucketAuto:/.test(show(call)) &&
      areEqual(ours.value!, theirs.value!, call.options?.["collation"]),
  },
  {
    name: "rank-before-sort",
    reason:
      "MongoDB moves a later sort that extends sortBy before the window, and then ranks by all of its fields",
    documented: ["aggregation.md", "A later `$sort` never changes a rank"],
    explains: ({ call }, kind) =>
      kind === "result" &&
      /sortBy: \{(\S+ -?1)\}, output: \{w: \{\$(?:rank|denseRank).*\$sort: \{\1,/.test(show(call)),
  },
  {
    name: "rank-after-window",
    reason:
      "MongoDB leaves out the sort of a window if that of an earlier one begins with it, and then ranks by all fields of the earlier one",
    documented: ["aggregation.md", "nor does an earlier window"],
    explains: ({ call }, kind) =>
      kind === "result" &&
      [
        /partitionBy: "\$g".*sortBy: \{g: -?1\}, output: \{w: \{\$(?:rank|denseRank)/,
        /sortBy: \{(\S+ -?1),.*sortBy: \{\1\}, output: \{w: \{\$(?:rank|denseRank)/,
      ].some(
        (form) =>
          /\$setWindowFields:.*\$setWindowFields:/.test(show(call)) && form.test(show(call)),
      ),
  },
  {
    name: "filter-before-join",
    reason:
      "MongoDB moves a filter on a.b before a $lookup into a.c, although that replaces an array at a by an object",
    documented: ["aggregation.md", "A filter after a `$lookup` sees the object"],
    explains: ({ call, before }, kind) => {
      const field = /as: "(\w+)\..*\$match: .*"\$?\1\./.exec(show(call))?.[1];
      const hasArray = (document: DocumentValue): boolean =>
        Array.isArray(memberOf(document as never, field!));
      return kind === "result" && field !== undefined && before.some(hasArray);
    },
  },
  {
    name: "failed-optimization",
    reason:
      "MongoDB cannot read back a filter with $all within $elemMatch that it has moved into $unionWith, past $lookup, or to the buckets of a time series",
    documented: ["aggregation.md", "MongoDB fails on some filters after a `$unionWith`"],
    explains: ({ call, theirs }, kind) =>
      kind === "only MongoDB fails" &&
      /\$unionWith:|\$elemMatch:.*\$all:/.test(show(call)) &&
      /unknown (?:top level )?operator/.test(theirs.errors![0]!.message),
  },
  {
    name: "null-in-graph",
    reason:
      "whether null finds an element that lacks the field depends on what MongoDB has cached of earlier searches",
    documented: [
      "aggregation.md",
      "`null` finds an array in which only some objects have the field",
    ],
    explains: ({ call, before }, kind) =>
      kind === "result" &&
      /connectToField: "\w+\./.test(show(call)) &&
      (/\[[^\]]*\w: null/.test(before.map(show).join()) ||
        repeatedStarts(call, before).includes(null)),
  },
  {
    name: "position-in-graph",
    reason:
      "with a number in the path, MongoDB answers the same start otherwise once it has cached the search",
    documented: ["aggregation.md", "a number in `connectToField` is a position or a name"],
    explains: ({ call, before }, kind) =>
      kind === "result" &&
      /connectToField: "[\w.]+\.\d+[."]/.test(show(call)) &&
      repeatedStarts(call, before).length > 0,
  },
  {
    name: "pattern-in-graph",
    reason:
      "MongoDB's $graphLookup takes a stored regular expression as a pattern, and its $lookup does not",
    documented: [
      "aggregation.md",
      "`$graphLookup` compares a stored regular expression as a value",
    ],
    explains: ({ call, before }, kind) =>
      kind === "result" &&
      show(call).includes("$graphLookup:") &&
      /[ [\]]\/\S+\//.test(show(before)),
  },
  {
    name: "hashed-fraction",
    reason:
      "MongoDB's hashed index rounds a decimal and cuts a double, so a join through it misses what its own scan finds",
    documented: ["indexes.md", "In a hashed index, a decimal finds the double that equals it"],
    explains: ({ call, before, indexes, ours, theirs }, kind) =>
      kind === "result" &&
      /\$(lookup|graphLookup):/.test(show(call)) &&
      indexes.some(({ operand }) => show(operand).includes('"hashed"')) &&
      show(ours.value).length > show(theirs.value).length &&
      [...show(before).matchAll(/(-?\d+\.[5-9]\d*?)0*m/g)].some(([, number]) =>
        show(before).includes(`${number}d`),
      ),
  },
  {
    name: "distinct-of-equals",
    reason: "of equal values, such as 1 and 1n, each database gives the first that it meets",
    documented: ["query-language.md", "`distinct` gives any one"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "result" &&
      call.method === "distinct" &&
      areEqual(ours.value!, theirs.value!, call.options?.["collation"]),
  },
  {
    name: "exists-operand",
    reason: 'MongoDB takes every text or object as true, also "false"',
    documented: ["query-language.md", "`$exists` takes only booleans, 0 and 1"],
    explains: refusesWith(/\$exists must be true or false/),
  },
  {
    name: "large-size",
    reason: "a size that no array has matches nothing; MongoDB refuses one beyond 32 bits",
    documented: ["query-language.md", "`$size` takes integers of 2^31 and more"],
    explains: ({ theirs }, kind) =>
      kind === "only MongoDB fails" && /Cannot represent \$size/.test(theirs.errors![0]!.message),
  },
  {
    name: "long-pattern",
    reason: "the size of a pattern bounds the time for each character",
    documented: ["query-language.md", "A regular expression may compile to 1,000 instructions"],
    explains: refusesWith(/^QUERY_BAD_REGEX: .* it compiles to/),
  },
  {
    name: "zero-in-pattern",
    reason: "MongoDB keeps patterns as texts of C; the first release took this character",
    documented: ["query-language.md", "A `$regex` may hold the character U+0000"],
    explains: ({ ours, theirs }) =>
      ours.errors === undefined &&
      theirs.errors?.some(({ message }) => message.includes("embedded null byte")) === true,
  },
  {
    name: "distant-date",
    reason: "dates have the range of JavaScript's",
    documented: ["expressions.md", "Dates lie within 100,000,000 days of 1970"],
    explains: (comparison) =>
      refusesWith(/100,000,000 days/)(comparison) ||
      show(comparison.theirs.value).includes(DISTANT_DATE),
  },
  {
    name: "extremes-of-equals",
    reason: "which of equal values `$minN` and `$maxN` keep follows from MongoDB's heap",
    documented: ["expressions.md", "`$top` and `$bottom` may keep a different one"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "result" &&
      /\$(minN|maxN):|\$(top|bottom)N?: \{input:/.test(show(call)) &&
      areEqual(ours.value!, theirs.value!, call.options?.["collation"]),
  },
  {
    name: "round-overflow",
    reason: "MongoDB rounds the least int to a positive number",
    documented: ["expressions.md", "MongoDB lets a negative one wrap around"],
    explains: ({ call, before }, kind) =>
      kind === "result" &&
      show(call).includes("$round:") &&
      valuesRead(call, before[0]).includes(-(2 ** 31)),
  },
  {
    name: "overlap-with-empty",
    reason: "one check refuses all paths that overlap",
    documented: ["expressions.md", "even if one is set to `{}`"],
    explains: (comparison) =>
      refusesWith(/overlaps another path/)(comparison) &&
      /: \{\}/.test(show(comparison.call.operand)),
  },
  {
    name: "empty-find",
    reason:
      "MongoDB inserts the replacement between the bytes of a character, which gives no valid text",
    documented: ["expressions.md", "An empty `find` matches between characters, not between bytes"],
    explains: ({ call, before }) => {
      const texts = valuesRead(call, before[0]).filter((each) => typeof each === "string");
      const hasLongCharacter = texts.some((text) => Buffer.byteLength(text) > text.length);
      return show(call).includes("$replaceAll:") && texts.includes("") && hasLongCharacter;
    },
  },
  {
    name: "sign-of-power",
    reason:
      "MongoDB loses the sign of a decimal zero, and takes an odd exponent beyond 2^53 as even",
    documented: ["expressions.md", "`$pow` of a negative decimal"],
    explains: ({ call, ours, theirs }, kind) =>
      kind === "result" &&
      show(call).includes("$pow:") &&
      show(ours.value).replace(/-(Infinity|0)\S*m/, "$1m") ===
        show(theirs.value).replace(/0E-\d+m/, "0m"),
  },
  {
    name: "large-angle",
    reason: "to reduce a decimal angle takes time that grows with its exponent",
    documented: ["expressions.md", "refuse a decimal from 1E+101 on"],
    explains: refusesWith(/angle below/),
  },
  {
    name: "null-beside-fault",
    reason:
      "of two arguments one is null and one is wrong, and the databases look at them in another order",
    documented: ["expressions.md", "If one argument is `null` and another is wrong"],
    explains: ({ call, before, ours, theirs }, kind) =>
      kind.endsWith("fails") &&
      show(ours.value ?? theirs.value) === "[{result: null}]" &&
      valuesRead(call, before[0]).includes(null),
  },
  {
    name: "two-failed-arguments",
    reason: "both arguments of an operator fail, and MongoDB computes the second one first",
    documented: ["expressions.md", "If several arguments fail, either error may be reported"],
    explains: (comparison, kind) =>
      kind === "error code" &&
      refusesWith(/ at projection\.result\.\$\w+\[0\]\.\$/)(comparison) &&
      /\}, \{\$\w+: /.test(show(comparison.call)),
  },
  {
    name: "constant-in-branch",
    reason: "MongoDB computes a constant branch beforehand, and fails although it is not taken",
    documented: ["expressions.md", "A branch that is not taken raises no error"],
    explains: ({ call }, kind) =>
      kind === "only MongoDB fails" && /\b(?:onError|onNull): \{\$\w+: \[?"(?!\$)/.test(show(call)),
  },
  {
    name: "partial-by-pattern",
    reason: "the planner could not tell which queries such an index serves",
    documented: [
      "indexes.md",
      "The filter of a partial index takes no regular expression in `$in`",
    ],
    explains: (comparison) =>
      refusesWith(/the filter of a partial index/)(comparison) &&
      /\$in: \[.*\//.test(show(comparison.call)),
  },
  {
    name: "several-indexes",
    reason:
      "a write repeats a unique key and has parallel arrays, and each database reports the first that it meets",
    documented: ["indexes.md", "If a write breaks the rules of several indexes"],
    explains: (comparison) => differsOnlyInCodes(comparison, [PARALLEL_ARRAYS, DUPLICATE_KEY]),
  },
  {
    name: "array-as-id",
    reason:
      "KVS numbers the error by its kind, a bad or a changed `_id`, and MongoDB by where it notices",
    documented: ["updates.md", "An update that makes `_id` an array"],
    explains: (comparison) =>
      /_id.* (array|a list|regex|regular expression)/.test(
        comparison.theirs.errors?.map(({ message }) => message).join() ?? "",
      ) && differsOnlyInCodes(comparison, [53, 54, 66]),
  },
  {
    name: "sort-by-position",
    reason:
      "KVS sorts by the element at a position where MongoDB finds the path ambiguous, or its arrays parallel",
    documented: ["query-language.md", "MongoDB reports an ambiguity"],
    explains: ({ call, theirs }) =>
      hasPosition(call.options?.["sort"]) &&
      /Ambiguous field name|sort with keys that are parallel/.test(
        theirs.errors?.[0]!.message ?? "",
      ),
  },
  {
    name: "projected-position",
    reason: "MongoDB projects first, which empties the array, and then sorts by a position in it",
    documented: ["query-language.md", "A sort sees the document before its projection"],
    explains: ({ call }, kind) =>
      kind === "result" &&
      hasPosition(call.options?.["sort"]) &&
      sharesPath(call.options!["sort"], call.options!["projection"]),
  },
  {
    name: "projected-elements",
    reason: "MongoDB projects first, which drops the elements that sort as null, and then sorts",
    documented: ["query-language.md", "A sort sees the document before its projection"],
    explains: ({ call: { options }, before }, kind) =>
      kind === "result" &&
      entriesIn(options?.["sort"]).some(
        ([path]) =>
          entriesIn(options!["projection"]).some(([projected]) => projected === path) &&
          before.some((document) => crossesMixedArray(document, path)),
      ),
  },
  {
    name: "sort-after-id",
    reason:
      "`_id` decides the order, or selects one document, so KVS does not look at the other fields of the sort",
    documented: ["query-language.md", "A sort that begins with `_id` ignores its other fields"],
    explains: ({ call, theirs }) =>
      (show(call.options?.["sort"]).startsWith("{_id: ") || show(call.filter).includes("_id: ")) &&
      /sort with keys that are parallel/.test(theirs.errors?.[0]!.message ?? ""),
  },
  {
    name: "index-by-position",
    reason: "an index with a position in a path holds documents that MongoDB's refuses",
    documented: ["indexes.md", "An index with a position in a path"],
    explains: ({ indexes, theirs }) =>
      indexes.some(({ operand }) => hasPosition(operand)) &&
      hasCode(theirs, [PARALLEL_ARRAYS, 16_746, 16_766]),
  },
  {
    name: "null-at-position",
    reason:
      "MongoDB also gives the key null to a document in which only some elements lack the position",
    documented: ["indexes.md", "only if no array along the path has that position"],
    explains: ({ indexes, theirs }) =>
      indexes.some(({ operand }) => hasPosition(operand)) &&
      (theirs.errors ?? []).some(({ message }) => /dup key: .*\.\d[^:]*: null/.test(message)),
  },
  {
    name: "decimal-as-zero",
    reason: "MongoDB's decimal library gives zero for these results, which are not",
    documented: ["expressions.md", "MongoDB gives 0 for"],
    explains: ({ call, ours, theirs }) =>
      (show(call).includes("$pow:") &&
        /: 0E-6176m/.test(show(theirs.value)) &&
        /: 1m/.test(show(ours.value))) ||
      (show(call).includes("$asinh:") &&
        /: -?0m/.test(show(theirs.value)) &&
        /: -?1E-6176m/.test(show(ours.value))),
  },
  {
    name: "hashed-beside-array",
    reason:
      "only the hashed field of a compound index must not meet an array; in MongoDB no field may",
    documented: ["indexes.md", "the fields that are not hashed can hold arrays"],
    explains: ({ indexes, theirs }) =>
      indexes.some(({ operand }) => /"hashed",|, .*"hashed"/.test(show(operand))) &&
      hasCode(theirs, [16_766]),
  },
  {
    name: "last-digits",
    reason: "libraries of mathematics round powers, logarithms and angles differently",
    documented: ["expressions.md", "Powers, logarithms and angles may differ in the last digits"],
    explains: (comparison) =>
      /\$(avg|pow|exp|sigmoid|similarity\w+|ln|log|log10|atan2|a?(sin|cos|tan)h?):/.test(
        show(comparison.call),
      ) && isSameAs(comparison, rounded),
  },
];

/** Whether two values are equal for a filter. Node's ICU stands in for the collation. */
function areEqual(
  one: DocumentValue,
  other: DocumentValue,
  collation: DocumentValue | undefined,
): boolean {
  const {
    locale = "simple",
    strength = 3,
    caseLevel,
    numericOrdering,
  } = (collation ?? {}) as Options;
  if (locale === "simple") return compareValues(one, other) === 0;
  const sensitivity =
    strength === 1 ? (caseLevel === true ? "case" : "base") : strength === 2 ? "accent" : "variant";
  const collator = new Intl.Collator(locale as string, {
    sensitivity,
    numeric: numericOrdering === true,
  });
  const texts: string[] = [];
  const first = (value: DocumentValue): DocumentValue => {
    if (typeof value !== "string") return value;
    texts.push(value);
    return texts.find((text) => collator.compare(text, value) === 0)!;
  };
  return compareValues(mapDeep(one, first), mapDeep(other, first)) === 0;
}

/** A rule for calls that KVS refuses with such a message, whatever MongoDB answers. */
function refusesWith(pattern: RegExp): (comparison: Comparison) => boolean {
  return ({ ours }) => ours.errors?.some(({ message }) => pattern.test(message)) === true;
}

/** Whether the answers are the same if these numbers count as one. */
function differsOnlyInCodes(
  { ours, theirs, ...rest }: Comparison,
  codes: readonly number[],
): boolean {
  const merged = ({ errors, ...answer }: Answer): Answer => ({
    ...answer,
    ...(errors && {
      errors: errors.map((each) =>
        codes.includes(each.code!) ? { ...each, code: codes[0] } : each,
      ),
    }),
  });
  return differenceOf({ ...rest, ours: merged(ours), theirs: merged(theirs) }) === undefined;
}

/** The values of the fields that an expression reads; null for a missing one. */
function valuesRead(call: Call, document: DocumentValue | undefined): DocumentValue[] {
  const paths = show(call).matchAll(/"\$([\w.]+)"/g);
  return Array.from(paths, ([, path]) =>
    isDocument(document) ? (memberOf(document, path!) ?? null) : null,
  );
}

function hasPosition(fields: DocumentValue | undefined): boolean {
  return isDocument(fields) && entriesOf(fields).some(([path]) => /\.\d/.test(path));
}

/** Whether a path goes on through an array that has both objects and other values. */
function crossesMixedArray(document: DocumentValue, path: string): boolean {
  const [name, next] = path.split(".");
  const member = isDocument(document) ? memberOf(document, name!) : undefined;
  if (next === undefined || !Array.isArray(member)) return false;
  return member.some(isDocument) && !member.every(isDocument);
}

/** Whether a projection names a path with a position that is a field of the sort, or leads to one. */
function sharesPath(
  sort: DocumentValue | undefined,
  projection: DocumentValue | undefined,
): boolean {
  if (!isDocument(sort) || !isDocument(projection)) return false;
  const paths = entriesOf(projection).filter(([path]) => /\.\d/.test(path));
  return paths.some(([path]) =>
    entriesOf(sort).some(([field]) => `${field}.`.startsWith(`${path}.`)),
  );
}

function hasCode({ errors = [] }: Answer, codes: readonly number[]): boolean {
  return errors.some(({ code = 0 }) => codes.includes(code));
}

/** A double with 12 digits, a decimal with 28 and without zeros at its end. */
function rounded(value: DocumentValue): DocumentValue {
  if (value instanceof Double || typeof value === "number")
    return (value instanceof Double ? value.value : value).toPrecision(12);
  if (!(value instanceof Decimal128)) return value;
  const { kind, isNegative, coefficient, exponent } = value.toParts();
  if (kind !== "finite" || coefficient === 0n) return [kind, isNegative];
  const { length } = String(coefficient);
  const digits = String((coefficient * 10n ** BigInt(34 - length) + 500_000n) / 1_000_000n);
  return [isNegative, digits.slice(0, 28), exponent + length + digits.length];
}

/** How many paths the operators or stages of an update name. */
function pathsOf(update: DocumentValue): number {
  const operands = [update].flat().flatMap((each) => (isDocument(each) ? entriesOf(each) : []));
  return operands.flatMap(([, paths]) => (isDocument(paths) ? entriesOf(paths) : [paths])).length;
}

function hasStages({ method, operand }: Call, least: number): boolean {
  return /update/i.test(method) && Array.isArray(operand) && operand.length >= least;
}

function isUpsert({ options, operations = [] }: Call): boolean {
  return options?.["upsert"] === true || operations.some(isUpsert);
}

/** Whether the answers are the same once `change` is applied to every value within them. */
function isSameAs(
  comparison: Comparison,
  change: (value: DocumentValue) => DocumentValue,
): boolean {
  return (
    differenceOf(comparison, (value) =>
      show(value === undefined ? value : mapDeep(value, change)),
    ) === undefined
  );
}

function mapDeep(
  value: DocumentValue,
  change: (value: DocumentValue) => DocumentValue,
): DocumentValue {
  if (Array.isArray(value)) return change(value.map((element) => mapDeep(element, change)));
  return change(
    isDocument(value)
      ? documentOf(entriesOf(value).map(([name, member]) => [name, mapDeep(member, change)]))
      : value,
  );
}

/** Of an array that MongoDB does not sort stably, only the elements and not their order. */
function unorderedIfLong(value: DocumentValue): DocumentValue {
  return Array.isArray(value) && value.length > 16 ? value.map(show).toSorted() : value;
}

function longestArray(value: DocumentValue | undefined): number {
  if (Array.isArray(value)) return Math.max(value.length, ...value.map(longestArray));
  return isDocument(value)
    ? Math.max(0, ...entriesOf(value).map(([, member]) => longestArray(member)))
    : 0;
}

function withSortedNames(value: DocumentValue): DocumentValue {
  return isDocument(value)
    ? documentOf(entriesOf(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value;
}

/** A generated id has another place among the others, too. */
function isSameWithoutGeneratedIds({ ours, theirs, ...rest }: Comparison): boolean {
  const mask = (value: DocumentValue): DocumentValue =>
    isGeneratedId(value) ? "generated" : withSortedNames(value);
  const [one, other] = [ours, theirs].map((answer) => ({
    ...answer,
    after: answer.after!.map((each) => show(mapDeep(each, mask))).toSorted(),
  }));
  return isSameAs({ ...rest, ours: one!, theirs: other! }, mask);
}

/** Whether an upsert has generated an `_id`, and KVS lacks only the oldest of MongoDB's documents. */
function evictsOneMore({ theirs, ...rest }: Comparison): boolean {
  const newest = rest.ours.after?.at(-1);
  if (!isUpsert(rest.call) || !isDocument(newest) || theirs.after === undefined) return false;
  const evicted = { ...theirs, after: theirs.after.slice(1) };
  return (
    isGeneratedId(memberOf(newest, "_id")!) &&
    isSameWithoutGeneratedIds({ ...rest, theirs: evicted })
  );
}

/** The ObjectIds that are drawn begin with zeros. */
function isGeneratedId(value: DocumentValue): boolean {
  if (value instanceof ObjectId) return !value.hex.startsWith("00");
  return typeof value === "string" && /^[\da-f]{8}-[\da-f]{4}-7[\da-f-]{21}$/.test(value);
}

/** The values with which a document begins a `$graphLookup` after another has, so that it meets what MongoDB has cached. */
function repeatedStarts(call: Call, documents: readonly DocumentValue[]): DocumentValue[] {
  const [, name = ""] = /startWith: "\$(\w+)"/.exec(show(call)) ?? [];
  const starts = documents
    .map((each) => (isDocument(each) ? memberOf(each, name) : undefined))
    .filter((start) => start !== undefined);
  return starts.filter((start, at) =>
    starts.slice(0, at).some((earlier) => compareValues(earlier, start) === 0),
  );
}

/** Whether the results are the same but for `w`, whose squares differ by a rounding of the greatest. */
function hasSameVariances(comparison: Comparison): boolean {
  const [ours = [], theirs = []] = [
    comparison.ours.value,
    comparison.theirs.value,
  ] as AnyDocument[][];
  const varianceOf = (document: AnyDocument): number =>
    Number(toPlain(memberOf(document, "w") ?? 0)) ** 2;
  const slack = 1e-14 * Math.max(...ours.map(varianceOf));
  const value = ours.map((document, at) => {
    const other = theirs[at] ?? {};
    const isNear = Math.abs(varianceOf(document) - varianceOf(other)) <= slack;
    return documentOf(
      entriesOf(document).map(([name, member]) => [
        name,
        name === "w" && isNear ? (memberOf(other, "w") ?? member) : member,
      ]),
    );
  });
  return differenceOf({ ...comparison, ours: { ...comparison.ours, value } }) === undefined;
}
