/** Recognizes retries, purges and edits of jobs for the audit log. They are ordinary writes to the collection of a queue. */
import {
  type DocumentValue,
  decodeDocument,
  isDocument,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { Encoded } from "../data/encoded.ts";
import type { ModifyRequest } from "./modify.ts";
import { QUEUE_PREFIX } from "./queue-requests.ts";
import type { RequestType } from "./requests.ts";

/** The update with which `Queue.retry` makes jobs ready. */
export const RETRY_UPDATE: object[] = [
  { $set: { runAt: "$$NOW", attempt: 0 } },
  { $unset: "failedAt" },
];

/** The requests of producers and workers are not among these. */
const CHANGES: ReadonlySet<RequestType> = new Set(["modify", "update", "remove"]);
/** Room for the generated keys of a whole part. Decoding more would take time from other requests. */
const DECODED_BYTES_MAX: number = 64 << 10;

/** Whether requests of a type to a collection change jobs that are already in a queue. */
export function changesJobs(type: RequestType, collection: string | undefined): boolean {
  return CHANGES.has(type) && collection?.startsWith(QUEUE_PREFIX) === true;
}

/** `undefined` for a request that is neither a retry nor a purge. */
export function jobActionOf(request: ModifyRequest): "retry" | "purge" | undefined {
  const { collection, operations } = request;
  if (!changesJobs("modify", collection) || operations.length !== 1) return undefined;
  const { type, content } = operations[0]!;
  if (type === "delete") return "purge";
  const change = type === "update" && content ? memberIn(content, "change") : undefined;
  return change !== undefined && toJson(change) === toJson(RETRY_UPDATE) ? "retry" : undefined;
}

/** The keys of the jobs that a retry or a purge selects. `modifyInParts` lists them in the filter of each part. */
export function jobKeysOf(request: ModifyRequest): readonly unknown[] | undefined {
  if (jobActionOf(request) === undefined) return undefined;
  const { query } = request.operations[0]!;
  const filter = query instanceof Encoded ? memberIn(query.bytes, "filter") : query?.filter;
  const keys = (filter as PartFilter)?.$and?.[0]?._id?.$in;
  return Array.isArray(keys) ? keys : undefined;
}

type PartFilter =
  | { readonly $and?: readonly { readonly _id?: { readonly $in?: unknown } }[] }
  | undefined;

/** The database has not checked the bytes yet. */
function memberIn(bytes: Uint8Array, name: string): DocumentValue | undefined {
  if (bytes.length > DECODED_BYTES_MAX) return undefined;
  try {
    const value = decodeDocument(bytes);
    return isDocument(value) ? memberOf(value, name) : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
