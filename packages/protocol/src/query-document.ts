import {
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  type Turns,
  decodeDocument,
  decodeDocumentInTurns,
  hasValuesAtMost,
  isDate,
} from "@kvs/codec";
import { KvsError, describeValue } from "@kvs/env";
import type { FindQuery } from "./collection.ts";
import { FIND_QUERY } from "./known-options.ts";
import { QUERY_BYTES_MAX, QUERY_DEPTH_MAX, QUERY_VALUES_MAX } from "./limits.ts";
import { protocolError } from "./protocol-error.ts";

/** Regular expressions of one query: as many as a filter has conditions. */
const EXPRESSIONS_MAX = 10_000;

/** The limits of an encoded query. The database applies narrower limits to its content. */
export const QUERY_LIMITS: DocumentLimits = {
  depthMax: QUERY_DEPTH_MAX,
  maxBytes: 2 * QUERY_BYTES_MAX,
};

/**
 * Encodes a query as FIND and COUNT carry it. Documents cannot hold regular expressions, so each is replaced by null
 * and listed in the member `expressions`, as `[path within the filter, source, flags]`.
 *
 * @throws {KvsError} `BAD_OPTION` for an unknown member. `QUERY_BAD_OPERAND` for what is `undefined` in a
 *   filter, sort or projection: a document leaves it out, and the query would find more than was asked for.
 *   `QUERY_TOO_DEEP`, also for a cycle; `QUERY_TOO_LARGE`.
 */
export function queryDocument(query: FindQuery): DocumentObject {
  const { filter, sort, skip, limit, projection } = FIND_QUERY.read(query);
  const expressions: DocumentValue[] = [];
  const plain: DocumentObject = {
    filter: new QueryWalk("filter", expressions).without(filter),
    sort: new QueryWalk("sort").without(sort),
    skip,
    limit,
    projection: new QueryWalk("projection").without(projection),
  };
  return expressions.length === 0 ? plain : { ...plain, expressions };
}

/**
 * The query that a document stands for. Unknown members are ignored. Only the expressions are checked here; the
 * database checks the rest.
 *
 * @param document Freshly decoded; its filter is changed.
 * @throws {KvsError} `BAD_OPTION` if an expression is invalid, or has no place in the filter.
 */
export function readQueryDocument(document: DocumentObject): FindQuery {
  const { filter, sort, skip, limit, projection, expressions } = document;
  if (expressions !== undefined) placeExpressions(document, expressions);
  const members = Object.entries({ filter, sort, skip, limit, projection });
  return Object.fromEntries(members.filter(([, member]) => member !== undefined)) as FindQuery;
}

/** `QUERY_BAD_OPERAND` for a filter of the wrong type, such as a function, an array or a string. */
export function noFilter(at: string, value: unknown): KvsError {
  const what = describeValue(value);
  const advice =
    what === "a promise" ? "await it first" : "write an object of fields and conditions";
  return badOperand(`at ${at}: ${what} is no filter; ${advice}`);
}

/** `QUERY_BAD_OPERAND` for a value that documents can neither hold nor be compared with. */
export function noDocumentValue(at: string, value: unknown): KvsError {
  const what = describeValue(value);
  let advice = "write a JSON value, bytes or a date";
  if (what === "a promise") advice = "await it first";
  if (value instanceof Set) advice = "write [...it]";
  if (value instanceof RegExp) advice = "a regular expression goes beside the field itself";
  if (value === undefined) {
    advice = at.startsWith("filter")
      ? "for a field without a value write null or {$exists: false}"
      : "leave the name out";
  }
  return badOperand(`at ${at}: ${what} is no value of documents; ${advice}`);
}

function badOperand(message: string): KvsError {
  return new KvsError("QUERY_BAD_OPERAND", message, { outcome: "none" });
}

/** Types that documents cannot hold. */
const NO_VALUES: ReadonlySet<string> = new Set(["undefined", "function", "symbol"]);

/**
 * Decodes a received query. A query with too many values is refused before it is decoded.
 *
 * @throws {KvsError} `QUERY_TOO_LARGE`, `PROTOCOL_BAD_REQUEST`, `BAD_OPTION`, `CODEC_…`.
 */
export function decodeQuery(bytes: Uint8Array): FindQuery {
  // Each value takes a byte at least.
  const isFar = bytes.length > QUERY_VALUES_MAX;
  if (isFar && !hasValuesAtMost(bytes, QUERY_VALUES_MAX, QUERY_LIMITS)) throw tooManyValues();
  return toQuery(decodeDocument(bytes, QUERY_LIMITS));
}

/** As `decodeQuery`, over as many turns as it takes. */
export async function decodeQueryInTurns(bytes: Uint8Array, turns: Turns): Promise<FindQuery> {
  const limits = { ...QUERY_LIMITS, valuesMax: QUERY_VALUES_MAX };
  const document = await decodeDocumentInTurns(bytes, limits, turns);
  if (document === undefined) throw tooManyValues();
  return toQuery(document);
}

function toQuery(document: DocumentValue): FindQuery {
  const isObject =
    typeof document === "object" &&
    document !== null &&
    Object.getPrototypeOf(document) === Object.prototype;
  if (!isObject) throw protocolError("PROTOCOL_BAD_REQUEST", "a query is not an object");
  return readQueryDocument(document as DocumentObject);
}

/** The error of a query with more values than any database accepts. */
function tooManyValues(): Error {
  const message = `a query has more than the ${QUERY_VALUES_MAX} values allowed; split it into several queries`;
  return new KvsError("QUERY_TOO_LARGE", message, { outcome: "none" });
}

/** Checks every value of one member of a query before it is encoded. */
class QueryWalk {
  readonly #member: string;
  /** Where regular expressions are listed; `undefined`: they have no place in this member. */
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
    if (NO_VALUES.has(typeof value)) throw this.#noValue(value);
    return typeof value === "object" && value !== null ? this.#withoutWithin(value) : value;
  }

  #withoutWithin(value: object): unknown {
    if (this.#path.length > QUERY_DEPTH_MAX - 2) throw this.#tooDeep();
    if (value instanceof RegExp && this.#expressions !== undefined) {
      this.#expressions.push([[...this.#path], value.source, value.flags]);
      return null;
    }
    if (Array.isArray(value)) return this.#withoutIn(value);
    if (isPlainObject(value)) return this.#withoutMembers(value);
    if (value instanceof Uint8Array || isDate(value)) return value;
    throw this.#noValue(value);
  }

  #withoutIn(values: readonly unknown[]): unknown {
    let copy: unknown[] | undefined;
    for (let position = 0; position < values.length; position++) {
      const kept = this.#step(position, values[position]);
      if (kept !== values[position]) (copy ??= [...values])[position] = kept;
    }
    return copy ?? values;
  }

  #withoutMembers(object: Readonly<Record<string, unknown>>): unknown {
    let copy: Map<string, unknown> | undefined;
    for (const name of Object.keys(object)) {
      const kept = this.#step(name, object[name]);
      if (kept !== object[name]) (copy ??= new Map(Object.entries(object))).set(name, kept);
    }
    return copy === undefined ? object : Object.fromEntries(copy);
  }

  #step(step: string | number, value: unknown): unknown {
    this.#path.push(step);
    const kept = this.#without(value);
    this.#path.pop();
    return kept;
  }

  #noValue(value: unknown): Error {
    const steps = this.#path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
    return noDocumentValue(`${this.#member}${steps.join("")}`, value);
  }

  #tooDeep(): Error {
    const message = `the ${this.#member} nests deeper than any that is taken, or holds itself`;
    return new KvsError("QUERY_TOO_DEEP", message, { outcome: "none" });
  }
}

/** Accepts what the encoder does, including objects of another realm or without a prototype. */
function isPlainObject(value: object): value is Readonly<Record<string, unknown>> {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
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
    const isStep = typeof step === "string" || typeof step === "number";
    if (!isStep || typeof holder !== "object" || holder === null || !Object.hasOwn(holder, step)) {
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

/** The expression never runs here: the database translates it into one that takes linear time. */
function toExpression(source: string, flags: string): RegExp {
  try {
    return new RegExp(source, flags);
  } catch (cause) {
    throw protocolError("BAD_OPTION", "a regular expression of the query is none", { cause });
  }
}

function misplaced(): Error {
  return protocolError("BAD_OPTION", "the regular expressions of a query are not well-formed");
}
