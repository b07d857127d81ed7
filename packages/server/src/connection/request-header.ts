/**
 * The start of a request's message, up to the fields of the request itself:
 *
 *   id, code, timeoutMs, [ONCE's fields, code], [FENCED's fields, code], [AS's fields, code]
 *
 * ONCE, FENCED and AS are envelopes: each ends with the code of the request that it wraps. The
 * server needs that inner code to apply its limits. The other envelopes, such as WITHIN and
 * RELAXED, count as requests of their own, and handlers.ts reads them.
 */
import {
  type CallerContext,
  type Claims,
  type FrameReader,
  type NumberedWrite,
  RequestCode,
  type RequestKind,
  decodeClaims,
  protocolError,
  requestFormat,
  requestKind,
} from "@kvs/protocol/internal";

/** The name of a lease has at most 500 bytes, and its holder is a UUID. */
const LEASE_CHARACTERS_MAX = 500;

/** What the client has asked for. Nothing in it is checked against the client's rights yet. */
export interface RequestHeader extends Pick<CallerContext, "write" | "lease" | "claims"> {
  readonly id: number;
  /** The kind of the request inside the envelopes. A BEGIN_AHEAD has the kind of BEGIN. */
  readonly kind: RequestKind;
  /** How much longer the client waits for the response, from the arrival of the frame. */
  readonly timeoutMs: number;
  /** The number that the client has chosen for the transaction of a BEGIN_AHEAD. */
  readonly serial: number | undefined;
}

/**
 * Reads the header of the reader's current message.
 *
 * @param hasSessions Whether the server supports numbered writes.
 * @throws {KvsError} `PROTOCOL_UNKNOWN_CODE`; `PROTOCOL_BAD_REQUEST`.
 */
export function readRequestHeader(reader: FrameReader, hasSessions: boolean): RequestHeader {
  let { code } = reader;
  if (requestKind(code) === undefined) throw unknownCodeError(code);
  const timeoutMs = reader.uint();
  let write: NumberedWrite | undefined;
  let lease: CallerContext["lease"];
  let claims: Claims | undefined;
  let serial: number | undefined;
  if (code === RequestCode.BEGIN_AHEAD) {
    serial = reader.uint();
    const encoded = reader.bytesIfAny();
    claims = encoded && decodeClaims(encoded);
    code = RequestCode.BEGIN;
  }
  if (code === RequestCode.ONCE) {
    write = readWriteNumber(reader);
    if (!hasSessions) throw reader.badField("this server does not support numbered writes");
    code = reader.uint();
  }
  if (code === RequestCode.FENCED) {
    lease = readLease(reader);
    code = reader.uint();
  }
  if (code === RequestCode.AS) ({ claims, code } = readAs(reader));
  if (lease !== undefined) requireFenceable(reader, code);
  else if (write !== undefined) requireWrite(reader, code);
  return { id: reader.id, kind: requestKind(code)!, timeoutMs, write, lease, claims, serial };
}

/** Reads the fields of an AS: claims, code. A transaction keeps the claims of its BEGIN. */
export function readAs(reader: FrameReader): { readonly claims: Claims; readonly code: number } {
  const claims = decodeClaims(reader.bytes());
  const code = reader.uint();
  const isAboutData = code === RequestCode.AT || requestFormat(code)?.scope === "data";
  if (isAboutData || code === RequestCode.BEGIN) return { claims, code };
  throw reader.badField(`request code ${code} cannot be used with claims`);
}

function readWriteNumber(reader: FrameReader): NumberedWrite {
  const isRepeated = reader.uint() !== 0;
  const session = reader.uint();
  const sequence = reader.uint();
  const floor = reader.uint();
  if (session === 0 || sequence === 0 || floor > sequence) {
    throw reader.badField("the write has an invalid session or sequence number");
  }
  return { session, sequence, floor, isRepeated };
}

/** Opens the array that holds all fields of a FENCED, and reads the first two. */
function readLease(reader: FrameReader): CallerContext["lease"] {
  reader.array();
  const lease = { name: reader.text(), holder: reader.text() };
  if (Math.max(lease.name.length, lease.holder.length) <= LEASE_CHARACTERS_MAX) return lease;
  throw reader.badField(
    `a lease's name and holder must have at most ${LEASE_CHARACTERS_MAX} characters`,
  );
}

function requireWrite(reader: FrameReader, code: number): void {
  if (requestKind(code)?.isWrite === true && code !== RequestCode.ONCE) return;
  throw reader.badField(`a request with code ${code} is no write`);
}

/** Refuses a request that would ignore its lease. */
function requireFenceable(reader: FrameReader, code: number): void {
  const { kind, scope } = requestFormat(code) ?? {};
  if (kind?.isWrite === true && (scope === "data" || scope === "database")) return;
  throw reader.badField(`a fenced request must be a write of one database, but got code ${code}`);
}

function unknownCodeError(code: number): Error {
  const message = `the server does not support the request with code ${code}; upgrade the server`;
  return protocolError("PROTOCOL_UNKNOWN_CODE", message, { details: { code } });
}
