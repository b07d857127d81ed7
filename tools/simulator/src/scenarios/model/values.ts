/** The values of the model's documents: their order, paths, texts and sizes. None of it uses the code under test. */
import { Double } from "@kvs/codec";

/** An object of fields: a document, a filter or an update. The model never changes one. */
export type Fields = Readonly<Record<string, unknown>>;

export interface Doc extends Fields {
  readonly _id: string | number;
}

export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && value.constructor === Object;
}

/** The value of a number of any type; `undefined` for other values. */
export function numberOf(value: unknown): number | undefined {
  if (typeof value === "number") return value;
  if (typeof value === "bigint") return Number(value);
  return value instanceof Double ? value.value : undefined;
}

const [NULL, NUMBER, STRING, OBJECT, ARRAY, BOOLEAN, DATE] = [1, 2, 3, 4, 5, 6, 7];

/** The place of a value's type in a sort. A missing value counts as null. */
export function rankOf(value: unknown): number {
  if (value === undefined || value === null) return NULL;
  if (typeof value === "string") return STRING;
  if (typeof value === "boolean") return BOOLEAN;
  if (numberOf(value) !== undefined) return NUMBER;
  if (value instanceof Date) return DATE;
  return Array.isArray(value) ? ARRAY : OBJECT;
}

/** The order of a sort. */
export function compare(left: unknown, right: unknown, isCaseless = false): number {
  const rank = rankOf(left);
  if (rank !== rankOf(right) || rank === NULL) return rank - rankOf(right);
  if (rank === STRING) {
    const [one, other] = isCaseless
      ? [caselessKey(left as string), caselessKey(right as string)]
      : [left as string, right as string];
    return Number(one > other) - Number(one < other);
  }
  if (rank === ARRAY) return compareLists(left as unknown[], right as unknown[], isCaseless);
  if (rank === OBJECT) return compareLists(membersOf(left), membersOf(right), isCaseless);
  return (numberOf(left) ?? Number(left)) - (numberOf(right) ?? Number(right));
}

/** The model's strings have only ASCII. A caseless collation orders them by lower case, with `_` between a space and all else. */
function caselessKey(text: string): string {
  return text.toLowerCase().replaceAll("_", "!");
}

function membersOf(object: unknown): unknown[] {
  return Object.entries(object as Fields).flatMap(([name, value]) => [rankOf(value), name, value]);
}

function compareLists(left: unknown[], right: unknown[], isCaseless: boolean): number {
  for (let at = 0; at < left.length && at < right.length; at++) {
    const order = compare(left[at], right[at], isCaseless);
    if (order !== 0) return order;
  }
  return left.length - right.length;
}

/** What a dotted path leads to, through arrays of objects and by positions. An array at its end stays whole. */
export function valuesAt(value: unknown, path: string): unknown[] {
  let values = [value];
  for (const name of path.split(".")) {
    values = values.flatMap((each) => {
      if (!Array.isArray(each)) return [isFields(each) ? each[name] : undefined];
      return /^\d/u.test(name) ? [each[Number(name)]] : each.filter(isFields).map((it) => it[name]);
    });
  }
  return values;
}

/** As `valuesAt`, with the elements in place of each array, and without missing values. */
export function elementsAt(value: unknown, path: string): unknown[] {
  return valuesAt(value, path)
    .flat()
    .filter((each) => each !== undefined);
}

/** A text that two values share if a plain read cannot tell them apart. It has the order of their fields. */
export function textOf(value: unknown): string {
  return spell(value, false);
}

/** As `textOf`, for a read with `exact`, which also gives the types of numbers. */
export function exactTextOf(value: unknown): string {
  return spell(value, true);
}

function spell(value: unknown, isExact: boolean): string {
  if (typeof value === "string") return `"${value}"`;
  if (Array.isArray(value)) return `[${value.map((each) => spell(each, isExact)).join(", ")}]`;
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof Double) return isExact ? `Double(${value.value})` : `${value.value}`;
  if (typeof value === "bigint") return isExact ? `${value}n` : `${value}`;
  if (!isFields(value)) return String(value);
  const members: string[] = [];
  for (const name in value)
    if (value[name] !== undefined) members.push(`${name}: ${spell(value[name], isExact)}`);
  return `{${members.join(", ")}}`;
}

const SHOWN_CHARACTERS_MAX = 600;

/** For the report of a failure: long runs of one character, and long values, are cut. */
export function show(value: unknown): string {
  return shorten(exactTextOf(value));
}

export function shorten(text: string, charactersMax: number = SHOWN_CHARACTERS_MAX): string {
  const short = text.replaceAll(/(.)\1{30,}/gu, (run, first: string) => `(${first}×${run.length})`);
  return short.length > charactersMax ? `${short.slice(0, charactersMax)}…` : short;
}

/** Without the members that are `undefined`. */
export function present<T extends object>(members: T): T {
  return Object.fromEntries(Object.entries(members).filter(([, it]) => it !== undefined)) as T;
}

/** The length of a value in BSON, by which a capped collection counts. */
export function bsonBytes(value: unknown): number {
  const rank = rankOf(value);
  if (rank === STRING) return 5 + (value as string).length;
  if (rank === NULL || rank === BOOLEAN) return Number(rank === BOOLEAN);
  if (rank === NUMBER || rank === DATE) return Object.is(value, Number(value) | 0) ? 4 : 8;
  const members = Object.entries(value as object);
  return members.reduce((sum, [name, each]) => sum + 2 + name.length + bsonBytes(each), 5);
}
