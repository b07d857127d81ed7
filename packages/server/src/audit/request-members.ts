/**
 * What a record says of a request and its answer, beside its type and collection. Only what is named here is recorded,
 * so a token or a verifier in a request stays out, also in a request that is added later.
 */
import {
  type DocumentValue,
  decodeDocument,
  decodeKey,
  entriesOf,
  isDate,
  isDocument,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import {
  type Answers,
  type DataRequest,
  Encoded,
  type Modification,
  type RequestOf,
  type RequestType,
} from "@kvs/protocol";
import { toHex } from "../hex.ts";
import { member, quote, scalar } from "./audit-format.ts";

/** Of users' data in one record. With the escapes of its last text it stays far below the longest line. */
const DATA_CHARACTERS_MAX = 4096;
/** Of a change of accounts: several hundred roles or grants. */
const CHANGE_CHARACTERS_MAX: number = 32 << 10;
/** The 64 collections that a pipeline may read, with every character escaped. None is left out, and the line still fits. */
const READS_CHARACTERS_MAX = 49_500;
/** Longer encoded values are not decoded, which would take time from other requests. */
const DECODED_BYTES_MAX = 4096;
/** Parsers of JSON have limits, that of jq 1.6 is 256. */
const DEPTH_MAX = 20;
const OMITTED = '"..."';

type Table<Given extends Record<RequestType, unknown>, Result> = {
  readonly [T in RequestType]?: (given: Given[T]) => Result;
};
type Requests = { readonly [T in RequestType]: RequestOf<T> };

/** Facts that are no data of users. */
const FACTS: Table<Requests, string> = {
  batch: ({ operations }) => member("items", operations.length),
  insert: ({ documents }) => member("items", documents.length),
  modify: ({ operations, bypassValidation }) =>
    member("items", operations.length) + member("bypassValidation", bypassValidation || undefined),
  renameCollection: ({ to, dropTarget }) =>
    member("to", to) + member("dropTarget", dropTarget || undefined),
  aggregate: readsMember,
  aggregateInto: (request) =>
    readsMember(request) +
    member("into", request.into) +
    member("bypassValidation", request.bypassValidation || undefined),
  dropIndex: ({ name }) => member("index", name),
  setSchema: ({ rules }) => member("removes", rules === undefined || undefined),
  setChangeRetention: ({ retention: { mode, maxAgeMs, maxBytes } }) =>
    member("mode", mode) + member("maxAgeMs", maxAgeMs) + member("maxBytes", maxBytes),
  rollbackTo: ({ mark }) => member("savepoint", mark),
  prepare: ({ globalId }) => member("globalId", globalId),
  decidePrepared: ({ globalId, isCommit }) =>
    member("globalId", globalId) + member("decision", isCommit ? "commit" : "rollback"),
  transferLeadership: ({ to }) => member("member", to),
  addNode: ({ name }) => member("member", name),
  joinCluster: ({ node }) => member("member", node.name) + member("memberAddress", node.address),
  leaveCluster: ({ name }) => member("member", name),
  accounts: ({ of }) => member("list", of),
  changeAccounts: ({ change }) => {
    const { action, name, grant, revoke, limits, isDisabled, grants, key, verifier } = change;
    const setsPassword = verifier !== undefined || undefined;
    const ofKey = { apiKeyId: key?.id, expiresAtMs: key?.expiresAtMs };
    const told = {
      action,
      name,
      setsPassword,
      isDisabled,
      ...ofKey,
      limits,
      grant,
      revoke,
      grants,
    };
    return `,"change":${new Excerpt(CHANGE_CHARACTERS_MAX).of(told, 0)}`;
  },
};

function readsMember({ reads }: { readonly reads: readonly string[] }): string {
  return reads.length === 0 ? "" : `,"reads":${new Excerpt(READS_CHARACTERS_MAX).of(reads, 0)}`;
}

const unchanged = (hasChanged: boolean): string => (hasChanged ? "" : ',"changed":false');

const RESULTS: Table<Answers, string> = {
  delete: unchanged,
  update: unchanged,
  remove: unchanged,
  drop: unchanged,
  dropIndex: unchanged,
  setSchema: unchanged,
  createCollection: (answer) => unchanged(answer === "created"),
  changeCollection: unchanged,
  dropDatabase: unchanged,
  aggregateInto: unchanged,
  modify: ({ matched, modified, deleted, inserted, upserted, errors }) =>
    member("matched", matched) +
    member("modified", modified) +
    member("deleted", deleted) +
    member("inserted", inserted?.length) +
    member("upserted", upserted?.length) +
    member("failed", errors?.length),
  createIndex: ({ name }) => member("index", name),
  savepoint: (mark) => member("savepoint", mark),
  commit: (version) => member("version", version),
};

/** An encoded key, which is decoded only if there is room for it. */
class EncodedKey extends Encoded {}

const keyOf = (key: unknown): unknown => (key instanceof Encoded ? new EncodedKey(key.bytes) : key);
const byKey = ({ key }: { readonly key: unknown }): object => ({ key: keyOf(key) });
const byId = ({ id }: { readonly id: DocumentValue }): object => ({ id });
const byQuery = ({ query }: { readonly query: unknown }): object => ({ query });

const KEYS: Table<Requests, object> = {
  get: byKey,
  getForUpdate: byKey,
  put: byKey,
  delete: byKey,
  batch: ({ operations }) => ({ keys: lazily(operations, ({ key }) => keyOf(key)) }),
  scan: ({ range: { from, to } }) => ({
    from: from && new EncodedKey(from),
    to: to && new EncodedKey(to),
  }),
  fetch: byId,
  fetchEnvelope: byId,
  update: byId,
  remove: byId,
};

const VALUES: Table<Requests, object> = {
  ...KEYS,
  put: ({ key, value }) => ({ key: keyOf(key), value }),
  batch: ({ operations }) => ({
    operations: lazily(operations, (each) => ({ ...each, key: keyOf(each.key) })),
  }),
  insert: ({ documents }) => ({ documents }),
  update: ({ id, replacement }) => ({ id, replacement }),
  find: byQuery,
  count: byQuery,
  explain: byQuery,
  distinct: ({ field, query }) => ({ field, query }),
  aggregate: ({ pipeline }) => ({ pipeline }),
  aggregateInto: ({ pipeline }) => ({ pipeline }),
  modify: ({ operations }) => ({ operations: lazily(operations, modificationOf) }),
  createIndex: ({ definition }) => ({ definition }),
  setSchema: ({ rules }) => ({ rules }),
  createCollection: ({ options }) => ({ options }),
  changeCollection: ({ changes }) => ({ changes }),
};

/** The ids of new documents, which only the answer knows. */
const NEW_IDS: Table<Answers, Iterable<unknown> | undefined> = {
  insert: (ids) => ids,
  modify: ({ inserted = [], upserted = [] }) =>
    inserted.length + upserted.length === 0
      ? undefined
      : lazily([...inserted, ...upserted], ([, id]) => id),
};

/** How much of users' data records hold. */
export type AuditData = "none" | "keys" | "values";

/** Whether requests of this type differ in no member of their records, so that the text of one serves all. */
export function hasNoMembers(type: RequestType, data: AuditData): boolean {
  if (type in FACTS || type in RESULTS) return false;
  return data === "none" || !(type in (data === "keys" ? KEYS : VALUES));
}

/** Call it before the request is answered: its bytes may be reused then. */
export function requestMembers(request: DataRequest, data: AuditData): string {
  const facts = FACTS[request.type]?.(request as never) ?? "";
  if (data === "none") return facts;
  const held = (data === "keys" ? KEYS : VALUES)[request.type]?.(request as never);
  return held === undefined ? facts : `${facts},"data":${new Excerpt().of(held, 0)}`;
}

export function answerMembers(type: RequestType, answer: unknown, data: AuditData): string {
  const facts = RESULTS[type]?.(answer as never) ?? "";
  const ids = data === "none" ? undefined : NEW_IDS[type]?.(answer as never);
  return ids === undefined ? facts : `${facts},"newIds":${new Excerpt().of(ids, 0)}`;
}

function modificationOf({ type, query, content, isMany, upsert }: Modification): object {
  return { type, query, content: content && new Encoded(content), isMany, upsert };
}

/** A list may have 100,000 items, of which few fit. */
function* lazily<T>(items: readonly T[], map: (item: T) => unknown): Generator {
  for (const item of items) yield map(item);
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
