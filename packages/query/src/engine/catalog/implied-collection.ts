import type { DataRequest } from "@kvs/protocol";
import { askedIndex } from "./index-service.ts";

/**
 * The collection that a request of a gateway creates if it is not there. `AggregateInto` asks for its own.
 *
 * @throws {KvsError} for the definition of an index, which creates nothing if it is refused.
 */
export function impliedCollection(request: DataRequest): string | undefined {
  if (request.type === "createIndex") askedIndex(request);
  const creates =
    request.type === "modify"
      ? request.operations.some(({ type, upsert }) => type === "insert" || upsert === true)
      : request.type === "insert" || request.type === "createIndex";
  return creates ? (request as { readonly collection: string }).collection : undefined;
}
