/**
 * What a record says of a request and its answer, beside its type and collection: what the member `audit` of the request's
 * row names, and nothing else.
 */
import {
  decodeDocument,
  decodeKey,
  entriesOf,
  isDate,
  isDocument,
  toHex,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import {
  type AuditMembers,
  type DataRequest,
  Encoded,
  EncodedKey,
  type RequestFormat,
} from "@kvs/protocol/internal";
import { member, quote, scalar } from "./audit-format.ts";

/** Of users' data in one record. With the escapes of its last text it stays far below the longest line. */
const DATA_CHARACTERS_MAX = 4096;
/** Longer encoded values are not decoded, which would take time from other requests. */
const DECODED_BYTES_MAX = 4096;
/** Parsers of JSON have limits, that of jq 1.6 is 256. */
const DEPTH_MAX = 20;
const OMITTED = '"..."';

/** How much of users' data records hold. */
export type AuditData = "none" | "keys" | "values";

type Audit = RequestFormat["audit"];

/** Whether the requests of a row differ in no member of their records, so that the text of one serves all. */
export function hasNoMembers(audit: Audit, data: AuditData): boolean {
  if (audit.facts !== undefined || audit.result !== undefined) return false;
  return data === "none" || (dataOf(audit, data) === undefined && audit.newIds === undefined);
}

/** Call it before the request is answered: its bytes may be reused then. */
export function requestMembers(audit: Audit, request: DataRequest, data: AuditData): string {
  const facts = membersText(audit.facts?.(request), audit.factCharactersMax);
  const held = data === "none" ? undefined : dataOf(audit, data)?.(request);
  return held === undefined ? facts : `${facts},"data":${new Excerpt().of(held, 0)}`;
}

export function answerMembers(audit: Audit, answer: unknown, data: AuditData): string {
  const facts = membersText(audit.result?.(answer as never), audit.factCharactersMax);
  const ids = data === "none" ? undefined : audit.newIds?.(answer as never);
  return ids === undefined ? facts : `${facts},"newIds":${new Excerpt().of(ids, 0)}`;
}

/** Any value as JSON, cut to about the length of a name. */
export function excerptOf(value: unknown): string {
  return new Excerpt(256).of(value, 0);
}

function dataOf({ keys, values = keys }: Audit, data: "keys" | "values"): Audit["keys"] {
  return data === "keys" ? keys : values;
}

function membersText(members: AuditMembers | undefined, charactersMax: number | undefined): string {
  let text = "";
  for (const name in members) {
    const value = members[name];
    if (typeof value !== "object") text += member(name, value);
    else text += `,"${name}":${new Excerpt(charactersMax).of(value, 0)}`;
  }
  return text;
}

/** Writes a value as JSON for people, with "..." for what does not fit. Types that JSON lacks become texts. */
class Excerpt {
  #left: number;

  constructor(charactersMax: number = DATA_CHARACTERS_MAX) {
    this.#left = charactersMax;
  }

  of(value: unknown, depth: number): string {
    if (this.#left <= 0 || depth > DEPTH_MAX) return this.#spend(OMITTED);
    if (value instanceof Encoded) return this.of(decoded(value), depth);
    if (typeof value !== "object" || value === null) return this.#spend(primitive(value));
    if (value instanceof Uint8Array) return this.#spend(quote(hexOf(value)));
    const isList = Array.isArray(value) || (Symbol.iterator in value && "next" in value);
    if (isList) return this.#items(value as Iterable<unknown>, depth + 1);
    if (isDocument(value)) return this.#members(entriesOf(value), depth + 1);
    return this.#spend(quote(textOf(value)));
  }

  #members(entries: Iterable<readonly [string, unknown]>, depth: number): string {
    const parts: string[] = [];
    for (const [name, value] of entries) {
      if (this.#left <= 0) {
        parts.push(`${OMITTED}:${OMITTED}`);
        break;
      }
      if (value !== undefined) parts.push(`${this.#spend(quote(name))}:${this.of(value, depth)}`);
    }
    this.#left -= 2;
    return `{${parts.join(",")}}`;
  }

  #items(items: Iterable<unknown>, depth: number): string {
    const parts: string[] = [];
    for (const item of items) {
      const isLast = this.#left <= 0;
      parts.push(this.of(item, depth));
      if (isLast) break;
    }
    this.#left -= 2;
    return `[${parts.join(",")}]`;
  }

  #spend(text: string): string {
    this.#left -= text.length + 1;
    return text;
  }
}

/** The database has not checked the bytes yet. */
function decoded(encoded: Encoded): unknown {
  const { bytes } = encoded;
  if (bytes.length > DECODED_BYTES_MAX) return `... ${bytes.length} bytes`;
  try {
    return encoded instanceof EncodedKey ? decodeKey(bytes) : decodeDocument(bytes);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return bytes;
  }
}

function primitive(value: unknown): string {
  if (value === null || value === undefined) return "null";
  const isJson = typeof value === "boolean" || Number.isFinite(value);
  return isJson ? scalar(value as number) : quote((value as string | number | bigint).toString());
}

function hexOf(bytes: Uint8Array): string {
  return `0x${toHex(bytes.subarray(0, 128))}`;
}

function textOf(value: object): string {
  if (isDate(value)) return value.toISOString();
  const typed = value as { _bsontype?: string; bytes?: unknown; toString(): string };
  if (typed.toString !== Object.prototype.toString) return typed.toString();
  return typed.bytes instanceof Uint8Array ? hexOf(typed.bytes) : (typed._bsontype ?? "");
}
