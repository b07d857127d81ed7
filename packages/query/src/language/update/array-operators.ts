/**
 * The operators that work on arrays: `$push`, `$addToSet`, `$pop`, `$pull`, `$pullAll`. Elements that stay keep their
 * bytes, and are decoded only to be compared, one at a time.
 */
import {
  type DocumentValue,
  MemberWalk,
  compareValues,
  decodeExactAt,
  encodeDocument,
  isDocument,
  isEncodedArray,
  memberOf,
} from "@kvs/codec/internal";
import { type Steps, awaited } from "@kvs/env/internal";
import { type GivenMember, givenMembers } from "@kvs/protocol/internal";
import { type Collation, collate } from "../collation/collation.ts";
import { indexOfName, parsePath } from "../document-path.ts";
import { isNumber, toDouble } from "../expression/arithmetic.ts";
import { RUN_ITEMS, sortInTurns } from "../sort/sort-in-turns.ts";
import { parsePullCondition, refuseUndefined } from "./conditions.ts";
import { type Effort, STEP_WORK } from "./effort.ts";
import { type ElementTest } from "./element-test.ts";
import { type Operand, type Operation, type Place, describeGiven, wrongType } from "./operation.ts";
import { type Rewrite } from "./rewrite.ts";
import { Mongo, describeType, updateError } from "./update-error.ts";

/** Elements that are held in memory to be sorted or looked up; each takes about 150 bytes besides its value. */
const UPDATE_SORTED_MAX = 1_000_000;
/** Fields of a `$sort`: each is read from every element. */
const SORT_FIELDS_MAX = 32;

const EMPTY = encodeDocument([]);

/** An operation on the array at its path. One that writes takes a missing field for an empty array. */
function onArray(
  { operator, path }: Operand,
  effect: "write" | "edit",
  write: (rewrite: Rewrite, array: Uint8Array) => Steps,
): Operation {
  const mongoCode = operator === "$pop" ? Mongo.TYPE_MISMATCH : Mongo.BAD_VALUE;
  const checked = (rewrite: Rewrite, old: Uint8Array | undefined, place: Place): Steps => {
    if (old === undefined) rewrite.isModified = true;
    else if (!isEncodedArray(old))
      throw wrongType({ operator }, { place, value: old }, "an array", mongoCode);
    return write(rewrite, old ?? EMPTY);
  };
  return { operator, path, effect, write: checked };
}

/** The elements [from, to) of an encoded array. */
interface Section {
  readonly array: Uint8Array;
  readonly from: number;
  readonly to: number;
}

function whole(array: Uint8Array): Section {
  return { array, from: 0, to: new MemberWalk(array).count };
}

/** Writes the array that has the elements of all sections, or the part of it that a `$slice` keeps. */
function* writeSections(rewrite: Rewrite, sections: readonly Section[], slice = Infinity): Steps {
  const count = sections.reduce((sum, { from, to }) => sum + to - from, 0);
  const kept = Math.min(count, Math.abs(slice));
  if (kept < count) rewrite.isModified = true;
  const header = rewrite.position;
  rewrite.write(EMPTY);
  rewrite.recount(header, kept);
  let skipped = slice < 0 ? count - kept : 0;
  let left = kept;
  for (const section of sections) {
    const from = Math.min(section.to, section.from + skipped);
    const to = Math.min(section.to, from + left);
    skipped -= from - section.from;
    left -= to - from;
    if (from < to) yield* copySection(rewrite, { array: section.array, from, to });
  }
}

function* copySection(rewrite: Rewrite, { array, from, to }: Section): Steps {
  const walk = new MemberWalk(array);
  const isToEnd = to === walk.count;
  let offset = walk.to;
  for (let passed = 1; passed <= (isToEnd ? from : to); passed++) {
    if (rewrite.advance(walk) === undefined) yield* rewrite.advanceInTurns(walk);
    if (passed === from) offset = walk.to;
  }
  yield* rewrite.copy(array, offset, isToEnd ? array.length : walk.to);
}

/** `$pop`: 1 removes the last element, -1 the first. */
export function parsePop(operand: Operand): Operation {
  const end = integerOf(operand.exact(operand.value));
  if (end !== 1 && end !== -1) {
    const problem = "$pop must be 1 (remove the last element) or -1 (remove the first)";
    throw operand.malformed(problem, Mongo.FAILED_TO_PARSE);
  }
  return onArray(operand, "edit", (rewrite, array) => {
    const all = whole(array);
    return writeSections(rewrite, [all], end * Math.max(0, all.to - 1));
  });
}

/** The value of a number of any type, if it is an integer of 64 bits. */
function integerOf(value: DocumentValue): number | undefined {
  if (typeof value === "bigint") return Number(value);
  const number = isNumber(value) ? toDouble(value) : Number.NaN;
  return Number.isInteger(number) && number >= -(2 ** 63) && number < 2 ** 63 ? number : undefined;
}

/** `$push`: inserts at `$position`, then sorts, then slices, in whatever order these are written. */
export function parsePush(operand: Operand): Operation {
  const hasEach = givenMembers(operand.value)?.some(([name]) => name === "$each") === true;
  const clauses = new Map<string, unknown>(
    hasEach ? operand.clauses() : [["$each", [operand.value]]],
  );
  for (const name of clauses.keys()) {
    if (PUSH_CLAUSES.includes(name)) continue;
    throw operand.malformed(
      `unknown $push modifier ${JSON.stringify(name.slice(0, 40))}; expected one of ${PUSH_CLAUSES.join(", ")}`,
    );
  }
  const added = whole(encodeEach(operand, clauses.get("$each"), Mongo.BAD_VALUE));
  const slice = integerClause(operand, "$slice", clauses.get("$slice"));
  const position = integerClause(operand, "$position", clauses.get("$position")) ?? Infinity;
  const order = clauses.has("$sort") ? parseOrder(operand, clauses.get("$sort")) : undefined;
  return onArray(operand, "write", (rewrite, array) => {
    const count = whole(array).to;
    const at = position < 0 ? Math.max(0, count + position) : Math.min(count, position);
    const sections = [{ array, from: 0, to: at }, added, { array, from: at, to: count }];
    if (added.to > 0) rewrite.isModified = true;
    const keepsAll = count + added.to <= Math.abs(slice ?? Infinity);
    if (count > 0 && position > count && keepsAll && order === undefined)
      rewrite.appendedFrom = count;
    if (order === undefined) return writeSections(rewrite, sections, slice);
    // MongoDB counts a sort as a change even if no element moves.
    if (count > 0) rewrite.isModified = true;
    return writeSorted(rewrite, { array, added: added.array, at, order, slice });
  });
}

const PUSH_CLAUSES: readonly string[] = ["$each", "$position", "$sort", "$slice"];

function encodeEach(operand: Operand, each: unknown, mongoCode: number): Uint8Array {
  if (Array.isArray(each)) return operand.encode(each);
  throw operand.malformed(`$each must be an array, but got ${describeGiven(each)}`, mongoCode);
}

function integerClause(operand: Operand, name: string, given: unknown): number | undefined {
  if (given === undefined) return undefined;
  const value = operand.exact(given);
  const integer = integerOf(value);
  if (integer !== undefined) return integer;
  throw operand.malformed(`${name} must be an integer, but got ${describeType(value)}`);
}

/** How `$sort` orders elements. */
interface Order {
  readonly keyOf: (element: DocumentValue) => DocumentValue;
  readonly compare: (left: DocumentValue, right: DocumentValue) => number;
}

function parseOrder(operand: Operand, given: unknown): Order {
  const { collation } = operand.scope;
  const clauses = operand.clauses(given);
  if (clauses === undefined) {
    const direction = directionOf(operand, given);
    return {
      keyOf: (element) => collate(element, collation),
      compare: (left, right) => direction * compareValues(left, right),
    };
  }
  if (clauses.length === 0 || clauses.length > SORT_FIELDS_MAX) {
    throw operand.malformed(`$sort must have 1 to ${SORT_FIELDS_MAX} fields, as in {score: -1}`);
  }
  const fields = clauses.map((clause) => parseSortField(operand, clause));
  return {
    keyOf: (element) => fields.map(({ names }) => collate(sortValueOf(element, names), collation)),
    compare: (left, right) => {
      for (const [at, { direction }] of fields.entries()) {
        const order = compareValues((left as DocumentValue[])[at], (right as DocumentValue[])[at]);
        if (order !== 0) return direction * order;
      }
      return 0;
    },
  };
}

function parseSortField(
  operand: Operand,
  [path, given]: GivenMember,
): { readonly names: readonly string[]; readonly direction: number } {
  if (path.split(".").includes("")) {
    throw operand.malformed(
      "a $sort path contains an empty field name; separate field names with single dots",
    );
  }
  return { names: parsePath(path, operand.at).names, direction: directionOf(operand, given) };
}

function directionOf(operand: Operand, given: unknown): number {
  const direction = integerOf(operand.exact(given));
  if (direction === 1 || direction === -1) return direction;
  throw operand.malformed(
    "a $sort direction must be 1 or -1, as in {$sort: 1} or {$sort: {field: 1}}",
  );
}

/** Unlike the sort of a query, this one compares arrays as wholes, and enters them only by a position. */
function sortValueOf(element: DocumentValue, names: readonly string[]): DocumentValue {
  let value = isDocument(element) ? element : (undefined as DocumentValue | undefined);
  for (const name of names) {
    if (Array.isArray(value)) value = (value as readonly DocumentValue[])[indexOfName(name)];
    else value = isDocument(value) ? memberOf(value, name) : undefined;
  }
  return value ?? null;
}

/** An element of an encoded array, with what it is compared by. */
interface Keyed {
  readonly array: Uint8Array;
  readonly from: number;
  readonly to: number;
  readonly key: DocumentValue;
  /** Decides between equal keys. */
  rank: number;
}

interface SortedPush {
  readonly array: Uint8Array;
  readonly added: Uint8Array;
  readonly at: number;
  readonly order: Order;
  readonly slice: number | undefined;
}

function* writeSorted(rewrite: Rewrite, push: SortedPush): Steps {
  const { array, added, at, order, slice = Infinity } = push;
  yield* checkSortable(rewrite, [array, added]);
  const old = yield* keyed(rewrite, array, order.keyOf);
  const all = old.slice(0, at).concat(yield* keyed(rewrite, added, order.keyOf), old.slice(at));
  const sorted = yield* sort(rewrite, all, order.compare);
  const kept = slice < 0 ? sorted.slice(slice) : sorted.slice(0, slice);
  const header = rewrite.position;
  rewrite.write(EMPTY);
  rewrite.recount(header, kept.length);
  yield* copyElements(rewrite, kept);
}

function* checkSortable(rewrite: Effort, arrays: readonly Uint8Array[]): Steps {
  const count = arrays.reduce((sum, array) => sum + whole(array).to, 0);
  if (count > UPDATE_SORTED_MAX) {
    throw updateError(
      "UPDATE_TOO_LARGE",
      Mongo.EXCEEDED_MEMORY_LIMIT,
      `the update would sort ${count} elements, but the limit is ${UPDATE_SORTED_MAX}; ` +
        "keep the array shorter, or split the update",
    );
  }
  yield* rewrite.checkDecodedSize(arrays);
}

function* keyed(rewrite: Effort, array: Uint8Array, keyOf: Order["keyOf"]): Steps<Keyed[]> {
  const elements: Keyed[] = [];
  const walk = new MemberWalk(array);
  while (rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk))) {
    const { from, to } = walk;
    const key = keyOf(yield* rewrite.decode(array, from, to));
    elements.push({ array, from, to, key, rank: 0 });
  }
  return elements;
}

/** The most bytes of elements that are sorted without a pause: comparing two elements may read all of both. */
const RUN_BYTES: number = 32 << 10;

/** A stable sort. It sets the rank of each element to its old position. */
function* sort(
  rewrite: Effort,
  elements: readonly Keyed[],
  compare: Order["compare"],
): Steps<Keyed[]> {
  let bytes = 0;
  for (let rank = 0; rank < elements.length; rank++) {
    if (rewrite.isDue(STEP_WORK)) yield rewrite.pause();
    elements[rank]!.rank = rank;
    bytes += elements[rank]!.to - elements[rank]!.from;
  }
  const byKey = (left: Keyed, right: Keyed): number =>
    compare(left.key, right.key) || left.rank - right.rank;
  if (elements.length <= RUN_ITEMS && bytes <= RUN_BYTES) return elements.toSorted(byKey);
  const runItems = Math.ceil(Math.min(RUN_ITEMS, (RUN_BYTES * elements.length) / bytes));
  return yield* awaited(sortInTurns(elements, byKey, rewrite.context.turns, runItems));
}

function* copyElements(rewrite: Rewrite, elements: readonly Keyed[]): Steps {
  for (const { array, from, to } of elements) {
    if (rewrite.isDue(STEP_WORK)) yield rewrite.pause();
    yield* rewrite.copy(array, from, to);
  }
}

/** A longer element is looked up with pauses between its comparisons. */
const AT_ONCE_BYTES_MAX = 1024;

/** The values of an operand, for look-up by a binary search. They are sorted when a document first needs them. */
class ValueList implements ElementTest {
  /** Equal values count each. */
  readonly count: number;
  readonly #array: Uint8Array;
  readonly #collation: Collation | undefined;
  #distinct: readonly Keyed[] | undefined;

  constructor(array: Uint8Array, collation: Collation | undefined) {
    this.count = whole(array).to;
    this.#array = array;
    this.#collation = collation;
  }

  /** The first of each group of equal values, sorted. */
  *distinct(rewrite: Effort): Steps<readonly Keyed[]> {
    if (this.#distinct !== undefined) return this.#distinct;
    yield* checkSortable(rewrite, [this.#array]);
    const values = yield* keyed(rewrite, this.#array, (value) => collate(value, this.#collation));
    const distinct: Keyed[] = [];
    for (const value of yield* sort(rewrite, values, compareValues)) {
      if (rewrite.isDue(STEP_WORK + value.to - value.from)) yield rewrite.pause();
      const last = distinct.at(-1);
      if (last === undefined || compareValues(last.key, value.key) !== 0) distinct.push(value);
    }
    return (this.#distinct = distinct);
  }

  tryAt(effort: Effort, array: Uint8Array, from: number, to: number): boolean | undefined {
    const values = this.#distinct;
    if (values === undefined || this.#collation !== undefined || to - from > AT_ONCE_BYTES_MAX)
      return undefined;
    const key = decodeExactAt(array, from);
    effort.count(STEP_WORK + 4 * (to - from));
    for (let low = 0, high = values.length; low < high;) {
      effort.count(to - from);
      const middle = (low + high) >>> 1;
      const order = compareValues(values[middle]!.key, key);
      if (order === 0) return true;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return false;
  }

  *holds(rewrite: Effort, element: Uint8Array): Steps<boolean> {
    return (yield* this.find(rewrite, element)) !== undefined;
  }

  /** The value that equals an encoded element. */
  *find(rewrite: Effort, element: Uint8Array): Steps<Keyed | undefined> {
    const values = this.#distinct ?? (yield* this.distinct(rewrite));
    const key = collate(yield* rewrite.decode(element), this.#collation);
    for (let low = 0, high = values.length; low < high;) {
      if (rewrite.isDue(element.length)) yield rewrite.pause();
      const middle = (low + high) >>> 1;
      const order = compareValues(values[middle]!.key, key);
      if (order === 0) return values[middle];
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }
}

/** `$addToSet`: appends the values that the array lacks, each once, in the order given. */
export function parseAddToSet(operand: Operand): Operation {
  const hasEach = givenMembers(operand.value)?.[0]?.[0] === "$each";
  const clauses: readonly GivenMember[] = hasEach
    ? operand.clauses()!
    : [["$each", [operand.value]]];
  const each = encodeEach(operand, clauses[0]![1], Mongo.TYPE_MISMATCH);
  if (clauses.length > 1) {
    throw operand.malformed(
      "$addToSet accepts no modifier other than $each; use $push to sort or slice",
    );
  }
  const list = new ValueList(each, operand.scope.collation);
  return onArray(operand, "write", (rewrite, array) => addToSet(rewrite, array, list));
}

function* addToSet(rewrite: Rewrite, array: Uint8Array, list: ValueList): Steps {
  const values = yield* list.distinct(rewrite);
  const lacking = Array<Keyed | undefined>(list.count).fill(undefined);
  for (const value of values) {
    if (rewrite.isDue(STEP_WORK)) yield rewrite.pause();
    lacking[value.rank] = value;
  }
  rewrite.count(4 * list.count);
  let count = values.length;
  const walk = new MemberWalk(array);
  while (count > 0 && (rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk)))) {
    if (list.tryAt(rewrite, array, walk.from, walk.to) === false) continue;
    const found = yield* list.find(rewrite, array.subarray(walk.from, walk.to));
    if (found === undefined || lacking[found.rank] === undefined) continue;
    lacking[found.rank] = undefined;
    count--;
  }
  const header = rewrite.position;
  yield* rewrite.copy(array);
  if (count === 0) return;
  rewrite.isModified = true;
  rewrite.appendedFrom = walk.count;
  rewrite.recount(header, walk.count + count);
  yield* copyElements(
    rewrite,
    lacking.filter((value) => value !== undefined),
  );
}

/** `$pull`: removes the elements that equal a value or satisfy a condition. */
export function parsePull(operand: Operand): Operation {
  refuseUndefined(operand.value, operand.at);
  return removing(operand, parsePullCondition(operand) ?? amongValues(operand, [operand.value]));
}

/** `$pullAll`: removes the elements that equal one of the values. */
export function parsePullAll(operand: Operand): Operation {
  const { value } = operand;
  if (!Array.isArray(value)) {
    throw operand.malformed(
      `$pullAll requires an array, but got ${describeGiven(value)}; use $pull to remove a single value`,
    );
  }
  refuseUndefined(value, operand.at);
  return removing(operand, amongValues(operand, value));
}

function amongValues(operand: Operand, values: readonly unknown[]): ElementTest {
  return new ValueList(operand.encode(values), operand.scope.collation);
}

function removing(operand: Operand, isRemoved: ElementTest): Operation {
  return onArray(operand, "edit", (rewrite, array) => remove(rewrite, array, isRemoved));
}

function* remove(rewrite: Rewrite, array: Uint8Array, test: ElementTest): Steps {
  const header = rewrite.position;
  const walk = new MemberWalk(array);
  let { count } = walk;
  let copied = 0;
  while (rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk))) {
    const { from, to } = walk;
    const isRemoved =
      test.tryAt(rewrite, array, from, to) ??
      (yield* test.holds(rewrite, array.subarray(from, to)));
    if (!isRemoved) continue;
    yield* rewrite.copy(array, copied, walk.from);
    copied = walk.to;
    count--;
  }
  yield* rewrite.copy(array, copied);
  if (count === walk.count) return;
  rewrite.isModified = true;
  rewrite.recount(header, count);
}
