/** Reads and writes one document or one key. A change names the version that it has seen, and happens once however often it is sent. */
import {
  type AnyDocument,
  type DocumentValue,
  isDocument,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import type { TimeSeriesOptions } from "@kvs/protocol";
import { ApiError, isApiError } from "../../api/api-error.ts";
import { type Answer, type Api, type CallOptions, ifUnchanged, path } from "../../api/api.ts";
import { type CollectionOptions } from "../../api/collection-options.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
  findPage,
  randomName,
} from "../../api/documents.ts";
import { areSame } from "../../values/changes.ts";

const ATTEMPTS_MAX = 3;
const RETRY_MS = 500;
/** So many points with one id and one time are compared with a row. */
const POINTS_COMPARED = 1000;

export interface Versioned {
  readonly value: DocumentValue;
  /** Absent if the server does not give it. */
  readonly version: number | undefined;
  /** Its `ETag`. Unlike the version, it differs for a document that was deleted and inserted again. */
  readonly tag?: string | undefined;
  /** Present for a key that expires. */
  readonly expiresAtMs?: number | undefined;
}

/** The writes fail with `VERSION_MISMATCH` if what is stored is not `base`. */
export interface Stored {
  /** `undefined` if there is none. */
  read(signal?: AbortSignal): Promise<Versioned | undefined>;
  /** @param base `undefined` if there must be none. */
  write(value: DocumentValue, base: Versioned | undefined): Promise<unknown>;
  remove(base: Versioned): Promise<unknown>;
}

/** Sends writes with an `Idempotency-Key`. While the outcome of a write is unknown, the same write keeps its key, also for a later click. */
export class Writer {
  readonly api: Api;
  #open: { readonly request: string; readonly key: string } | undefined;

  constructor(api: Api) {
    this.api = api;
  }

  /** Whether the outcome of the last write is unknown. */
  get isInDoubt(): boolean {
    return this.#open !== undefined;
  }

  async send<T>(
    method: "PUT" | "POST" | "DELETE",
    to: string,
    options: CallOptions<T>,
  ): Promise<Answer<T>> {
    const request = JSON.stringify([method, to, options]);
    if (this.#open?.request !== request) this.#open = { request, key: randomName() };
    const headers = { ...options.headers, "idempotency-key": this.#open.key };
    for (let attempt = 1; ; attempt++) {
      try {
        const answer = await this.api.call(method, to, { ...options, headers });
        this.#open = undefined;
        return answer;
      } catch (error) {
        if (!isApiError(error)) throw error;
        if (!error.retryable && error.outcome === "none") this.#open = undefined;
        if (!error.retryable || attempt === ATTEMPTS_MAX) throw error;
        await new Promise((resolve) => setTimeout(resolve, attempt * RETRY_MS));
      }
    }
  }
}

/** What a write does to the expiry of a key. With neither member, the key never expires. */
export interface Expiry {
  readonly ttlMs?: number;
  readonly keepTtl?: true;
}

/** @param expiryOf Is called for each write. */
export function storedKey(
  writer: Writer,
  database: string,
  key: DocumentValue,
  expiryOf: () => Expiry,
): Stored {
  return storedAt(writer, path`/databases/${database}/keys/${exactBody(key)}`, expiryOf);
}

/** The document or the point that a row of a query shows. */
export function storedRow(
  writer: Writer,
  name: CollectionName,
  listed: AnyDocument,
  { timeseries }: CollectionOptions,
): Stored {
  return timeseries === undefined
    ? storedDocument(writer, name, memberOf(listed, "_id")!)
    : storedPoint(writer, name, listed, timeseries);
}

function storedDocument(writer: Writer, name: CollectionName, id: DocumentValue): Stored {
  const hasRoute = id !== null && id !== "" && !isDocument(id) && !Number.isNaN(toPlain(id));
  const stored = hasRoute
    ? storedAt(writer, collectionPath(name) + path`/documents/${exactBody(id)}`)
    : storedByFilter(writer, name, { _id: { $eq: id } });
  return checkingWrites(stored, { _id: { $eq: id } });
}

/** The ids of a time series may repeat and have no index. So a point is found by its id, its time and its series, and among several by its content. */
function storedPoint(
  writer: Writer,
  name: CollectionName,
  listed: AnyDocument,
  { timeField, metaField }: TimeSeriesOptions,
): Stored {
  const filter = {
    _id: { $eq: memberOf(listed, "_id")! },
    [timeField]: { $eq: memberOf(listed, timeField) },
  };
  const metaOf = (point: AnyDocument): DocumentValue | undefined =>
    metaField === undefined ? undefined : memberOf(point, metaField);
  const stored: Stored = {
    ...storedByFilter(writer, name, filter),
    async read(signal = new AbortController().signal) {
      const query = { filter, limit: POINTS_COMPARED };
      const { documents } = await findPage(writer.api, name, query, signal);
      const ofSeries = documents.filter((point) => areSame(metaOf(point), metaOf(listed)));
      const value =
        ofSeries.length > 1 ? ofSeries.find((point) => areSame(point, listed)) : ofSeries[0];
      if (value === undefined && ofSeries.length > 1)
        throw new Error(
          "several points have the same _id and time; use kvsctl update --filter to change one of them",
        );
      return value && { value, version: undefined };
    },
  };
  return checkingWrites(stored, filter);
}

/** Finds a document without a scan. */
interface IdFilter {
  readonly _id: { readonly $eq: DocumentValue };
}

function checkingWrites(stored: Stored, filter: IdFilter): Stored {
  return {
    ...stored,
    async write(value, base) {
      if (!isDocument(value))
        throw new Error('a document must be an object, such as {name: "Ada"}');
      if (!areSame(memberOf(value, "_id"), filter._id.$eq))
        throw new Error("the _id of a document cannot be changed; insert a copy with the new _id");
      return stored.write(value, base);
    },
  };
}

/** Narrows a filter to a document with exactly this content. */
export function filterOfWhole(document: DocumentValue, filter: object): object {
  return { ...filter, $expr: { $eq: ["$$ROOT", { $literal: document }] } };
}

function storedAt(writer: Writer, to: string, expiryOf?: () => Expiry): Stored {
  const query = { type: "json" };
  return {
    async read(signal) {
      const exact = exactAnswer();
      try {
        const { value, version, tag, headers } = await writer.api.call("GET", to, {
          ...exact,
          query: { ...exact.query, ...query },
          signal,
        });
        return {
          value,
          version,
          tag,
          expiresAtMs: Number(headers.get("kvs-expires-at-ms")) || undefined,
        };
      } catch (error) {
        if (isApiError(error, "HTTP_NOT_FOUND")) return undefined;
        throw error;
      }
    },
    write: (value, base) =>
      writer.send("PUT", to, {
        query: { ...query, ...expiryOf?.() },
        headers: conditionOf(base),
        body: exactBody(value),
      }),
    remove: (base) => writer.send("DELETE", to, { query, headers: conditionOf(base) }),
  };
}

function conditionOf(base: Versioned | undefined): Record<string, string> {
  return ifUnchanged(base && (base.tag ?? ""));
}

/** An id such as an object has no URL, and so its document no `ETag`. Its writes demand the whole old document instead. */
function storedByFilter(writer: Writer, name: CollectionName, filter: IdFilter): Stored {
  const change = async (
    route: string,
    base: Versioned,
    replacement?: DocumentValue,
  ): Promise<void> => {
    const body = exactBody({ filter: filterOfWhole(base.value, filter), replacement });
    const { value } = await writer.send<{ matchedCount?: number; deletedCount?: number }>(
      "POST",
      `${collectionPath(name)}/${route}`,
      { body },
    );
    if ((value.matchedCount ?? value.deletedCount) === 0)
      throw new ApiError(412, { code: "VERSION_MISMATCH", message: "the document has changed" });
  };
  return {
    async read(signal = new AbortController().signal) {
      const query = { filter, limit: 1 };
      const [value] = (await findPage(writer.api, name, query, signal)).documents;
      return value && { value, version: undefined };
    },
    write: (value, base) =>
      base === undefined
        ? writer.send("POST", `${collectionPath(name)}/documents`, { body: exactBody(value) })
        : change("replaceOne", base, value),
    remove: (base) => change("deleteOne", base),
  };
}
