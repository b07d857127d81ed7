import {
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  type Turns,
  decodeExact,
  decodeExactInTurns,
  decodeExactSoon,
  documentOf,
  entriesOf,
  hasValuesAtMost,
  isDate,
  isDocument,
  memberOf,
  toExact,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError, type Soon, andThen, describeValue, isKvsError } from "@kvs/env/internal";
import { QUERY_BYTES_MAX, QUERY_DEPTH_MAX, QUERY_VALUES_MAX } from "../base/limits.ts";
import { protocolError } from "../base/protocol-error.ts";
import {
  type GivenMember,
  givenMembers,
  plainLimit,
  sortPairs,
  type FindQuery,
  FIND_QUERY,
} from "../data/query-spelling.ts";

/** Regular expressions of one query: as many as a filter has conditions. */
const EXPRESSIONS_MAX = 10_000;

/** The limits of an encoded query. The database applies narrower limits to its content. */
export const QUERY_LIMITS: DocumentLimits = {
  depthMax: QUERY_DEPTH_MAX,
  maxBytes: 2 * QUERY_BYTES_MAX,
};

/**
 * Encodes a query as FIND and COUNT carry it, so that a server of the first release answers rightly or fails:
 *
 * - Each `RegExp` of the filter is replaced by null and listed in the member `expressions`, as
 *   `[path within the filter, source, flags]`.
 * - Sort and limit are spelt as that server knows them.
 * - That server ignores the member `collation`. So the filter then stands within `{ $collation: … }`, which it refuses.
 * - A server without paging ignores the member `after`. So all of that then stands within `{ $after: … }`.
 *
 * @throws {KvsError} `BAD_OPTION` for an unknown member. `QUERY_BAD_OPERAND` for what is `undefined` in a
 *   filter, sort or projection: a document leaves it out, and the query would find more than was asked for.
 *   `QUERY_TOO_DEEP`, also for a cycle; `QUERY_TOO_LARGE`.
 */
export function queryDocument(query: FindQuery): DocumentObject {
  const { filter, sort, skip, limit, projection, collation, hint, maxTimeMS, comment, after } =
    FIND_QUERY.read(query);
  const expressions: DocumentValue[] = [];
  const sent = new QueryWalk("filter", expressions).without(filter);
  const collated = collation === undefined ? sent : { $collation: sent ?? {} };
  const plain: DocumentObject = {
    filter: after === undefined ? collated : { $after: collated ?? {} },
    sort: spellSort(new QueryWalk("sort").without(sort)),
    skip,
    limit: plainLimit(limit),
    collation: new QueryWalk("collation").without(collation),
    projection: new QueryWalk("projection").without(projection),
    let: query.let === undefined ? undefined : new QueryWalk("let").without(query.let),
    hint: hint === undefined ? hint : new QueryWalk("hint").without(hint),
    maxTimeMS,
    comment: comment as DocumentValue | undefined,
    after: after === null ? "" : after,
  };
  return expressions.length === 0 ? plain : { ...plain, expressions };
}

/** Refuses `undefined` and what is no value within one member of a request, and what is too deep or too large. */
export function checkMember(name: string, member: unknown): void {
  new QueryWalk(name).without(member);
}

/** An object of 1 and -1 stays one; all else becomes pairs, which keep their order whatever their names. */
function spellSort(sort: DocumentValue | undefined): DocumentValue | undefined {
  if (sort === undefined || sort === null) return undefined;
  const pairs = sortPairs(sort);
  const isPlain =
    Object.getPrototypeOf(sort) === Object.prototype &&
    pairs.every(([name, direction]) => (sort as DocumentObject)[name] === direction);
  return isPlain ? sort : pairs;
}

/**
 * The query that a document stands for. Unknown members are ignored. Only the expressions are checked here; the
 * database checks the rest.
 *
 * @param document Freshly decoded; its filter is changed.
 * @throws {KvsError} `BAD_OPTION` if an expression is invalid, or has no place in the filter.
 */
export function readQueryDocument(document: DocumentObject): FindQuery {
  const { after, collation, expressions } = document;
  const holder = { filter: document["filter"] };
  if (after !== undefined) holder.filter = unwrapped(holder.filter, "$after", "after");
  if (collation !== undefined)
    holder.filter = unwrapped(holder.filter, "$collation", "a collation");
  if (expressions !== undefined) placeExpressions(holder, expressions);
  return withOptions(holder.filter === undefined ? {} : holder, document);
}

function unwrapped(
  filter: DocumentValue | undefined,
  wrapper: string,
  option: string,
): DocumentValue | undefined {
  if (isDocument(filter) && entriesOf(filter).every(([name]) => name === wrapper))
    return memberOf(filter, wrapper);
  throw protocolError(
    "BAD_OPTION",
    `the filter of a query with ${option} must be wrapped in ${wrapper}`,
  );
}

/** One line for each option: a loop over lists of names and values takes a twentieth of an indexed query's time. */
function withOptions(query: Record<string, unknown>, document: DocumentObject): FindQuery {
  const { sort, skip, limit, projection, collation, hint, maxTimeMS, comment } = document;
  if (sort !== undefined) query["sort"] = sort;
  if (skip !== undefined) query["skip"] = toPlain(skip);
  if (limit !== undefined) query["limit"] = toPlain(limit);
  if (projection !== undefined) query["projection"] = projection;
  if (collation !== undefined) query["collation"] = collation;
  if (document["let"] !== undefined) query["let"] = document["let"];
  if (hint !== undefined) query["hint"] = hint;
  if (maxTimeMS !== undefined) query["maxTimeMS"] = toPlain(maxTimeMS);
  if (comment !== undefined) query["comment"] = comment;
  if (document["after"] !== undefined) query["after"] = document["after"];
  return query;
}

/** `QUERY_BAD_OPERAND` for a filter of the wrong type, such as a function, an array or a string. */
export function noFilter(at: string, value: unknown): KvsError {
  const what = describeValue(value);
  const advice = what === "a promise" ? "await it first" : "use an object of fields and conditions";
  return badOperand(`at ${at}: ${what} is not a valid filter; ${advice}`);
}

/** `QUERY_BAD_OPERAND` for a value that documents can neither hold nor be compared with. */
export function noDocumentValue(at: string, value: unknown): KvsError {
  const what = describeValue(value);
  let advice = "use a JSON value, bytes or a Date";
  if (what === "a promise") advice = "await it first";
  if (value instanceof Set) advice = "convert it to an array with [...set]";
  if (value === undefined) {
    advice = at.startsWith("filter")
      ? "to match a field without a value, use null or {$exists: false}"
      : "omit the field";
  }
  return badOperand(`at ${at}: ${what} is not a valid document value; ${advice}`);
}

/** The exact value of an instance that is no document. @throws {KvsError} `QUERY_BAD_OPERAND` if no document can hold it. */
export function givenScalar(instance: object, at: string): DocumentValue {
  try {
    return toExact(instance);
  } catch (error) {
    throw isKvsError(error) ? noDocumentValue(at, instance) : error;
  }
}

function badOperand(message: string): KvsError {
  return new KvsError("QUERY_BAD_OPERAND", message, { outcome: "none" });
}

/** Types that documents cannot hold. */
const NO_VALUES: ReadonlySet<string> = new Set(["undefined", "function", "symbol"]);

/**
 * Decodes a received query, to exact values. A query with too many values is refused before it is decoded.
 *
 * @throws {KvsError} `QUERY_TOO_LARGE`, `PROTOCOL_BAD_REQUEST`, `BAD_OPTION`, `CODEC_…`.
 */
export function decodeQuery(bytes: Uint8Array): FindQuery {
  // Each value takes a byte at least.
  const isFar = bytes.length > QUERY_VALUES_MAX;
  if (isFar && !hasValuesAtMost(bytes, QUERY_VALUES_MAX, QUERY_LIMITS)) throw tooManyValues();
  return toQuery(decodeExact(bytes, QUERY_LIMITS));
}

/** As `decodeQuery`, over as many turns as it takes. */
export async function decodeQueryInTurns(bytes: Uint8Array, turns: Turns): Promise<FindQuery> {
  return toQuery(await decodeExactInTurns(bytes, COUNTED_LIMITS, turns));
}

/** As `decodeQuery`, for a query of any length. Returns a promise only for a long one. */
export function decodeQuerySoon(bytes: Uint8Array, turns: Turns): Soon<FindQuery> {
  return andThen(decodeExactSoon(bytes, COUNTED_LIMITS, turns), toQuery);
}

const COUNTED_LIMITS = { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX };

/** @param document `undefined` if it has too many values to be decoded. */
function toQuery(document: DocumentValue | undefined): FindQuery {
  if (document === undefined) throw tooManyValues();
  const isObject =
    typeof document === "object" &&
    document !== null &&
    Object.getPrototypeOf(document) === Object.prototype;
  if (!isObject) throw protocolError("PROTOCOL_BAD_REQUEST", "the query must be an object");
  return readQueryDocument(document as DocumentObject);
}

/** The error of a query with more values than any database accepts. */
function tooManyValues(): Error {
  const message = `a query can have at most ${QUERY_VALUES_MAX} values; split it into several queries`;
  return new KvsError("QUERY_TOO_LARGE", message, { outcome: "none" });
}

/** Checks every value of one member of a query before it is encoded. */
class QueryWalk {
  readonly #member: string;
  /** Where regular expressions are listed; `undefined`: they are encoded as values. */
  readonly #expressions: DocumentValue[] | undefined;
  /** The path of the current value. */
  readonly #path: (string | number)[] = [];
  /** How many more values are allowed; shared ones count each time. */
  #left = QUERY_VALUES_MAX;

  constructor(member: string, expressions?: DocumentValue[]) {
    this.#member = member;
    this.#expressions = expressions;
  }

  /** The member, with null in the places of regular expressions; `undefined` if it is not given. */
  without(member: unknown): DocumentValue | undefined {
    if (typeof member === "function" && this.#member === "filter") throw noFilter("filter", member);
    return (member === undefined ? undefined : this.#without(member)) as DocumentValue | undefined;
  }

  /** The value itself if it holds no regular expression; else a copy. */
  #without(value: unknown): unknown {
    if (this.#left-- <= 0) throw tooManyValues();
    if (NO_VALUES.has(typeof value)) throw noDocumentValue(this.#place(), value);
    return typeof value === "object" && value !== null ? this.#withoutWithin(value) : value;
  }

  #withoutWithin(value: object): unknown {
    if (this.#path.length > QUERY_DEPTH_MAX - 2) throw this.#tooDeep();
    if (value instanceof RegExp && this.#expressions !== undefined) {
      this.#expressions.push([[...this.#path], value.source, value.flags]);
      return null;
    }
    if (Array.isArray(value)) return this.#withoutIn(value);
    if (value instanceof Uint8Array || isDate(value)) return value;
    const members = givenMembers(value);
    if (members !== undefined) return this.#withoutMembers(value, members);
    givenScalar(value, this.#place());
    return value;
  }

  #withoutIn(values: readonly unknown[]): unknown {
    let copy: unknown[] | undefined;
    for (let position = 0; position < values.length; position++) {
      const kept = this.#step(position, values[position]);
      if (kept !== values[position]) (copy ??= [...values])[position] = kept;
    }
    return copy ?? values;
  }

  #withoutMembers(object: object, members: readonly GivenMember[]): unknown {
    let copy: Map<string, unknown> | undefined;
    for (const [name, member] of members) {
      const kept = this.#step(name, member);
      if (kept !== member) (copy ??= new Map(members)).set(name, kept);
    }
    return copy === undefined ? object : documentOf(copy as Map<string, DocumentValue>);
  }

  #step(step: string | number, value: unknown): unknown {
    this.#path.push(step);
    const kept = this.#without(value);
    this.#path.pop();
    return kept;
  }

  #place(): string {
    const steps = this.#path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
    return `${this.#member}${steps.join("")}`;
  }

  #tooDeep(): Error {
    const message = `the ${this.#member} is nested too deeply, or contains a circular reference`;
    return new KvsError("QUERY_TOO_DEEP", message, { outcome: "none" });
  }
}

function placeExpressions(document: DocumentObject, expressions: DocumentValue): void {
  const list: readonly DocumentValue[] = Array.isArray(expressions) ? expressions : [];
  if (!Array.isArray(expressions) || list.length > EXPRESSIONS_MAX) throw misplaced();
  for (const each of list) {
    const [path, source, flags]: readonly DocumentValue[] = Array.isArray(each) ? each : [];
    if (!Array.isArray(path) || typeof source !== "string" || typeof flags !== "string") {
      throw misplaced();
    }
    place(document, ["filter", ...(path as DocumentValue[])], toExpression(source, flags));
  }
}

/** Follows own members only, so that no path leads to a prototype. */
function place(root: DocumentObject, path: readonly DocumentValue[], expression: RegExp): void {
  let holder: unknown = root;
  for (const [depth, step] of path.entries()) {
    if (holder instanceof Map && holder.has(step)) {
      holder = depth < path.length - 1 ? holder.get(step) : holder.set(step, expression);
      continue;
    }
    const isStep = typeof step === "string" || typeof step === "number";
    if (
      !isStep ||
      typeof holder !== "object" ||
      holder === null ||
      !Object.hasOwn(holder, step) ||
      !isContainer(holder)
    ) {
      throw misplaced();
    }
    if (depth < path.length - 1) {
      holder = (holder as Readonly<Record<string, unknown>>)[step];
    } else {
      const how = { value: expression, writable: true, enumerable: true, configurable: true };
      Object.defineProperty(holder, step, how);
    }
  }
}

function isContainer(value: object): boolean {
  return Array.isArray(value) || isDocument(value);
}

/** The expression never runs here: the database translates it into one that takes linear time. */
function toExpression(source: string, flags: string): RegExp {
  try {
    return new RegExp(source, flags);
  } catch (cause) {
    throw protocolError("BAD_OPTION", "the query contains an invalid regular expression", {
      cause,
    });
  }
}

function misplaced(): Error {
  return protocolError("BAD_OPTION", "the regular expressions in the query are malformed");
}
