/** Requests as short texts for people: once with their values, and once as their shape. */
import {
  type AnyDocument,
  decodeDocument,
  entriesOf,
  isDocument,
  toJson,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { type DataRequest, Encoded, type FindQuery, type Modification } from "@kvs/protocol";

/** A longer query is not decoded. A list describes a thousand of them. */
const DECODED_BYTES_MAX: number = 16 << 10;
const CHARACTERS_MAX = 500;
/** The longest valid name of a collection; the database may not have checked this one yet. */
const NAME_CHARACTERS_MAX = 255;
/** Stands for a part that is too long to decode, or malformed. */
const LEFT_OUT = Symbol("left out");

export interface RequestText {
  readonly name: string;
  readonly collection?: string | undefined;
  readonly shape?: string | undefined;
  readonly query?: string | undefined;
  /** Whether the query is a pipeline, which may name other collections. */
  readonly isPipeline?: boolean;
}

/** Call it only while the bytes of the request are valid. The result holds none of them. */
export function textOfRequest(request: DataRequest): RequestText {
  const collection = "collection" in request ? request.collection : undefined;
  return textOf(request.type, collection, partsOf(request));
}

/** @param parts The filter, update or pipeline, each under its name. */
export function textOf(
  name: string,
  collection: string | undefined,
  parts: object | undefined,
): RequestText {
  const [shape, query] = [false, true].map((hasValues) => {
    const write = (value: object): string => new TextWriter(hasValues).write(value);
    const text = write(parts ?? {});
    // People and the console find their query by its comment, so that must not be cut off.
    if (text.endsWith("…")) return write({ comment: undefined, ...parts });
    return text === "{}" ? undefined : text;
  });
  const isPipeline = parts !== undefined && "pipeline" in parts;
  const named = { name: shortName(name), collection: collection && shortName(collection) };
  return { ...named, shape, query, isPipeline };
}

export function shortName(name: string): string {
  return name.slice(0, NAME_CHARACTERS_MAX).toWellFormed();
}

function partsOf(request: DataRequest): object | undefined {
  if ("query" in request && "collection" in request) return queryParts(request.query);
  if (request.type === "modify") return modificationParts(request.operations[0]);
  if (request.type === "search") return searchParts(request.search);
  if (request.type !== "aggregate" && request.type !== "aggregateInto") return undefined;
  const aggregation = decoded(request.pipeline.bytes);
  return { pipeline: aggregation?.["pipeline"] ?? LEFT_OUT, comment: aggregation?.["comment"] };
}

function queryParts(given: FindQuery | Encoded | undefined): object {
  const query = given instanceof Encoded ? (decoded(given.bytes) ?? { filter: LEFT_OUT }) : given;
  const { filter, sort, comment } = (query ?? {}) as FindQuery;
  return { filter, sort, comment };
}

function searchParts({ bytes }: Encoded): object {
  const { text, complete, vector, filter, sort, comment } = decoded(bytes) ?? { filter: LEFT_OUT };
  return { text: text ?? complete, vector: vector && LEFT_OUT, filter, sort, comment };
}

function modificationParts(first: Modification | undefined): object | undefined {
  if (first === undefined || first.type === "insert") return undefined;
  const { type, query, content } = first;
  const update =
    type === "update" && content ? (decoded(content)?.["change"] ?? LEFT_OUT) : undefined;
  return { ...queryParts(query), update };
}

/** What cannot be decoded fails its own request, and must not fail the list. */
function decoded(bytes: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  if (bytes.length > DECODED_BYTES_MAX) return undefined;
  try {
    const value = decodeDocument(bytes);
    return isDocument(value) ? Object.fromEntries(entriesOf(value)) : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

/** Writes a value as JSON with bare names, and stops when the text is long enough. */
class TextWriter {
  readonly #hasValues: boolean;
  #text = "";

  constructor(hasValues: boolean) {
    this.#hasValues = hasValues;
  }

  write(value: unknown): string {
    this.#add(value);
    const text = this.#text;
    return (this.#isFull ? `${text.slice(0, CHARACTERS_MAX - 1)}…` : text).toWellFormed();
  }

  get #isFull(): boolean {
    return this.#text.length > CHARACTERS_MAX;
  }

  #add(value: unknown): void {
    if (Array.isArray(value)) this.#addList(value);
    else if (hasMembers(value)) this.#addMembers(value);
    else if (value === LEFT_OUT) this.#text += "…";
    else this.#text += this.#hasValues ? valueText(value) : "?";
  }

  /** The lists of `$in` have one shape, whatever their length. */
  #addList(list: readonly unknown[]): void {
    const isOfValues = !list.some((item) => Array.isArray(item) || hasMembers(item));
    this.#text += "[";
    for (const [at, item] of list.entries()) {
      if (this.#isFull || (at > 0 && isOfValues && !this.#hasValues)) break;
      if (at > 0) this.#text += ", ";
      this.#add(item);
    }
    this.#text += "]";
  }

  #addMembers(document: AnyDocument): void {
    let separator = "";
    this.#text += "{";
    for (const [name, value] of entriesOf(document)) {
      if (this.#isFull) break;
      if ((value as unknown) === undefined) continue;
      this.#text += `${separator}${name.slice(0, CHARACTERS_MAX)}: `;
      this.#add(value);
      separator = ", ";
    }
    this.#text += "}";
  }
}

function hasMembers(value: unknown): value is AnyDocument {
  return !(value instanceof RegExp) && isDocument(value);
}

function valueText(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, CHARACTERS_MAX));
  if (value instanceof RegExp) return String(value);
  return toJson(value instanceof Uint8Array ? value.subarray(0, CHARACTERS_MAX) : value);
}
