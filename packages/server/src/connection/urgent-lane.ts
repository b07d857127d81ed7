import { isKvsError } from "@kvs/env";
import { type FrameReader, NO_REQUEST, RequestCode, requestFormat } from "@kvs/protocol/internal";

/** Urgent requests that keep their order: those of one transaction, by number, or the rest. */
export type Lane = number | "control";

/** The collection in which clients store leases. Clients rely on its name. */
const LEASES = "_kvs.leases";

/** Health checks, login renewals, workers' heartbeats, and a transaction's session and cursors. */
const CONTROL_CODES: ReadonlySet<number> = new Set([
  RequestCode.HELLO,
  RequestCode.PING,
  RequestCode.CLUSTER_STATUS,
  RequestCode.OPEN_SESSION,
  RequestCode.CURSOR_NEXT,
  RequestCode.CURSOR_CLOSE,
  RequestCode.CLAIM_JOBS,
]);

/** Every write of documents is urgent in `LEASES`, so that the writes there keep their order. */
const DOCUMENT_WRITES: ReadonlySet<number> = new Set([
  RequestCode.INSERT,
  RequestCode.UPDATE,
  RequestCode.REMOVE,
  RequestCode.MODIFY,
]);

/** The fields of a ONCE before the code of its request: isRepeated, session, sequence, floor. */
const NUMBER_FIELDS = 4;

/**
 * Returns the lane in which the reader's current request may overtake others on a full connection,
 * or `undefined` if it must wait. It consumes fields of the request.
 */
export function urgentLaneOf(reader: FrameReader): Lane | undefined {
  if (reader.id === NO_REQUEST) return undefined;
  try {
    const code = readInnerCode(reader);
    if (belongsToTransaction(code)) return reader.uint();
    const isLeaseWrite = DOCUMENT_WRITES.has(code) && reader.text() === LEASES;
    return isLeaseWrite || CONTROL_CODES.has(code) ? "control" : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined; // a malformed request is refused when the inbox reaches it
  }
}

function readInnerCode(reader: FrameReader): number {
  reader.skip(); // the timeout
  if (reader.code !== RequestCode.ONCE) return reader.code;
  for (let field = 0; field < NUMBER_FIELDS; field++) reader.skip();
  return reader.uint();
}

function belongsToTransaction(code: number): boolean {
  if (code === RequestCode.WITHIN || code === RequestCode.AT_COMMIT) return true;
  return requestFormat(code)?.scope === "transaction";
}
