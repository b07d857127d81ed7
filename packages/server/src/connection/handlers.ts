/**
 * The handlers of requests. Each reads its request's remaining fields, calls the executor, and
 * gives the result to the `Responder`. A put, like most requests, needs only `handleData` and
 * `execute`. The comments of the others show "CODE fields → fields of the response".
 *
 * A handler may throw only while its request has had no effect. No callback that outlasts a handler
 * refers to the `ClientRequest`, which would keep the whole frame in memory.
 */
import { type DocumentObject, decodeDocument } from "@kvs/codec";
import { CancelSource, KvsError } from "@kvs/env";
import {
  type Batches,
  type CallerContext,
  CURSOR_BATCH_BYTES,
  type DataRequest,
  type FrameReader,
  type GatewayCursorContext,
  type HostedReplica,
  type ItemWriter,
  NOTHING,
  NUMBER,
  OpenBatches,
  REQUEST_FORMATS,
  type ReadConsistency,
  RequestCode,
  type RequestFormat,
  checkGlobalId,
  checkPrepareOptions,
  isLive,
  protocolError,
  readTransactionOptions,
  requestFormat,
} from "@kvs/protocol/internal";
import { type CursorStep, type Pace } from "./cursor-table.ts";
import type { ClientRequest, Exchange } from "./exchange.ts";
import { readAs } from "./request-header.ts";
import { type Poll, type ResponseWriter } from "./responder.ts";
import { type BegunTransaction } from "./transaction-table.ts";

type Handler = (exchange: Exchange, request: ClientRequest, reader: FrameReader) => void;

/** Runs the handler of a request that the gate has admitted. */
export function handleRequest(exchange: Exchange, request: ClientRequest): void {
  HANDLERS[request.header.kind.code]!(exchange, request, request.frame.reader);
}

/** Handles a request of the request table, whose row says how to read it and how to respond. */
function handleData(exchange: Exchange, request: ClientRequest, format: RequestFormat): void {
  const { reader } = request.frame;
  if (format.answer.type === "batches") openCursor(exchange, request, format, format.answer);
  else if (format.readInSteps === undefined)
    execute(exchange, request, format.read(reader), format);
  else readStep(exchange, request, format.readInSteps(reader), format);
}

/** Reads the next part of a long request, and executes the request after its last part. */
function readStep(
  exchange: Exchange,
  request: ClientRequest,
  steps: Iterator<void, DataRequest>,
  format: RequestFormat,
): void {
  const step = steps.next();
  if (step.done === true) execute(exchange, request, step.value, format);
  else exchange.pause(request, () => readStep(exchange, request, steps, format));
}

function execute(
  { deps, responder }: Exchange,
  request: ClientRequest,
  data: DataRequest,
  format: RequestFormat,
): void {
  const { transaction, context } = request;
  const executor = transaction ?? deps.executor;
  const writer = format.answer as ResponseWriter<unknown>;
  if (format.isLong === true) {
    const canceled = new CancelSource();
    const cancel = (): void => canceled.cancel();
    const run = (): Promise<unknown> =>
      Promise.resolve(executor.execute(data, { ...context, signal: canceled.signal }));
    if (isLive(data)) responder.respondToPoll(request, run as Poll, writer, cancel);
    else responder.respondLater(request, run(), writer, cancel);
    return;
  }
  const result = executor.execute(data, context);
  if (!(result instanceof Promise)) responder.respond(request, result, writer);
  else if (transaction === undefined && format.isOneValue === true) {
    responder.respondToRead(request, result, writer, () => executor.execute(data, context));
  } else responder.respondLater(request, result, writer);
}

/** Opens a cursor, and responds with its first step. */
function openCursor(
  exchange: Exchange,
  request: ClientRequest,
  row: RequestFormat,
  format: ItemWriter,
): void {
  const { deps, cursors, gate, responder } = exchange;
  const { frame, context, transaction } = request;
  const fields = row.read(frame.reader);
  const itemsMax = frame.reader.uint();
  const data = row.afterItemsMax?.read(frame.reader, fields) ?? fields;
  cursors.makeRoom(gate.nowMs);
  const isFeed = data.type === "follow";
  const holdsLog = isFeed || data.type === "copy";
  // An owner's share must not end a backup, a stream reader or other administrative work.
  const isCharged = REQUEST_FORMATS[data.type].scope === "data";
  const charge = isCharged ? deps.idleCursors?.newCharge(deps.throttle?.owner?.name) : undefined;
  const own: GatewayCursorContext = { ...context, onCursorClosed: () => charge?.release() };
  const executor = transaction ?? deps.executor;
  const batches = executor.execute(data, own) as Batches<never> | Promise<Batches<never>>;
  const id = cursors.open(
    { batches: new OpenBatches(batches), format, transaction, holdsLog, isFeed, charge },
    gate.nowMs,
  );
  const step = stepCursor(exchange, id, itemsMax);
  responder.respondLater(request, step, STEP, () => cursors.close(id));
}

function stepCursor(
  exchange: Exchange,
  id: number,
  wantedItems: number,
  pace?: Pace,
): Promise<CursorStep> {
  const itemsMax = Math.max(1, Math.min(wantedItems, exchange.itemsMax));
  const bytesMax = exchange.gate.throttle?.stepBytes ?? CURSOR_BATCH_BYTES;
  return exchange.cursors.step(id, { itemsMax, bytesMax, pace });
}

const STEP: ResponseWriter<CursorStep> = {
  fields: 2,
  itemsOf: ({ format }) => format,
  write(frame, { id, items, isEnd, format }) {
    frame.uint(isEnd ? 0 : id);
    frame.array(items.length * format.elements);
    for (const item of items) format.write(frame, item);
  },
};

/** CURSOR_NEXT cursor, itemsMax → cursor or 0 at the end, items. */
const handleCursorNext: Handler = (exchange, request, reader) => {
  const id = reader.uint();
  const step = stepCursor(exchange, id, reader.uint(), request.pace);
  exchange.responder.respondLater(request, step, STEP, () => exchange.cursors.close(id));
};

/** FOLLOW_NEXT cursor → as CURSOR_NEXT. Several may be in flight, and they end in their order. */
const handleFollowNext: Handler = ({ cursors, responder }, request, reader) => {
  const id = reader.uint();
  responder.respondLater(request, cursors.queueStep(id), FOLLOW_STEP, () => cursors.close(id));
};

const FOLLOW_STEP: typeof STEP = { ...STEP, messageOf: ({ items }) => items.at(-1) };

/** CURSOR_CLOSE cursor → nothing. It also succeeds if the cursor is not open. */
const handleCursorClose: Handler = ({ cursors, responder }, request, reader) => {
  cursors.close(reader.uint());
  responder.respond(request, undefined, NOTHING);
};

/** BEGIN options → the transaction's number, its id. It also handles BEGIN_AHEAD. */
const handleBegin: Handler = ({ deps, gate, transactions, responder }, request, reader) => {
  const given = readTransactionOptions(decodeDocument(reader.bytes()));
  const { claims, serial } = request.header;
  // A retry may wait for its turn, and its response must arrive before the request times out.
  const waitMsMax = (request.context.deadlineMs! - gate.nowMs) / 2;
  const timed = given.retryOf === undefined ? given : { ...given, waitMsMax };
  const options = claims === undefined ? timed : { ...timed, claims };
  const begun =
    serial === undefined
      ? transactions.begin(deps.executor, options)
      : transactions.beginAhead(deps.executor, options, serial);
  responder.respondLater(request, begun, BEGUN);
};

const BEGUN: ResponseWriter<BegunTransaction> = {
  fields: 2,
  write(frame, { number, id }) {
    frame.uint(number);
    frame.text(id);
  },
};

/**
 * Reads the number of a transaction, and returns the request as a part of that transaction.
 *
 * @throws {KvsError} `TXN_ENDED` if the connection has no transaction with this number.
 */
function joinTransaction({ transactions }: Exchange, request: ClientRequest): ClientRequest {
  const transaction = transactions.get(request.frame.reader.uint());
  void request.pace?.(transaction);
  return { ...request, transaction };
}

/** WITHIN transaction, code, fields … → as the request with this code. */
const handleWithin: Handler = (exchange, request, reader) => {
  const joined = joinTransaction(exchange, request);
  const code = reader.uint();
  const format = requestFormat(code);
  if (format?.scope !== "data") {
    throw reader.badField(`a request with code ${code} is not made within a transaction`);
  }
  handleData(exchange, joined, format);
};

/** AT_COMMIT transaction, afterWrites, code, fields … → as the write with this code. */
const handleAtCommit: Handler = (exchange, request, reader) => {
  const joined = joinTransaction(exchange, request);
  const context = { ...request.context, afterWrites: reader.uint() };
  const code = reader.uint();
  const format = requestFormat(code);
  if (format?.scope !== "data" || !format.kind.isWrite)
    throw reader.badField(`a request with code ${code} is no write`);
  handleData(exchange, { ...joined, context }, format);
};

/** RELAXED maxStalenessMs?, minVersion, code, fields … → as the read with this code. */
const handleRelaxed: Handler = (exchange, request, reader) => {
  const consistency = readConsistency(reader);
  let code = reader.uint();
  let claims: CallerContext["claims"];
  if (code === RequestCode.AS) ({ claims, code } = readAs(reader));
  const relaxed = { ...request, context: { ...request.context, consistency, claims } };
  if (code === RequestCode.AT) handleAt(exchange, relaxed, reader);
  else handleRead(exchange, relaxed, code);
};

function readConsistency(reader: FrameReader): ReadConsistency {
  const maxStalenessMs = reader.uintIfAny();
  const minVersion = reader.uint();
  if (maxStalenessMs === undefined) return { consistency: "local", minVersion };
  if (maxStalenessMs === 0) return { consistency: "linearizable" };
  return { consistency: "bounded", maxStalenessMs, minVersion };
}

/** AT version, code, fields … → as the read with this code. */
const handleAt: Handler = (exchange, request, reader) => {
  const context = { ...request.context, at: reader.uint() };
  handleRead(exchange, { ...request, context }, reader.uint());
};

function handleRead(exchange: Exchange, request: ClientRequest, code: number): void {
  const format = requestFormat(code);
  if (format?.scope !== "data" || format.kind.isWrite)
    throw request.frame.reader.badField(`a request with code ${code} is not read-only`);
  handleData(exchange, request, format);
}

/** COMMIT transaction, afterWrites? → version. The transaction ends even if the commit fails. */
const handleCommit: Handler = ({ transactions, responder }, request, reader) => {
  const number = reader.uint();
  const context = { ...request.context, afterWrites: reader.uintIfAny() };
  const committed = transactions.get(number).execute({ type: "commit" }, context);
  responder.respondLater(request, transactions.removeAfter(number, committed), NUMBER);
};

/** PREPARE transaction, id, coordinator → nothing. The transaction ends unless a field is bad. */
const handlePrepare: Handler = ({ transactions, responder }, request, reader) => {
  const number = reader.uint();
  const data = REQUEST_FORMATS.prepare.read(reader);
  const transaction = transactions.get(number);
  checkGlobalId(data.globalId);
  checkPrepareOptions({ coordinator: data.coordinator });
  const prepared = transaction.execute(data, request.context);
  responder.respondLater(request, transactions.removeAfter(number, prepared), NOTHING);
};

/**
 * ROLLBACK transaction, confirmsReads? → nothing. It also succeeds if the transaction has ended,
 * unless it is to confirm the reads of a transaction that has been forgotten.
 */
const handleRollback: Handler = ({ transactions, responder }, request, reader) => {
  const number = reader.uint();
  const confirmsReads = reader.uintIfAny() === 1;
  const transaction = transactions.find(number);
  transactions.remove(number);
  if (transaction !== undefined)
    return responder.respondLater(request, transaction.rollback(confirmsReads), NOTHING);
  if (!confirmsReads) return responder.respond(request, undefined, NOTHING);
  const message = `transaction ${number} of this connection has ended, and its reads can no longer be confirmed; retry the transaction`;
  throw new KvsError("TXN_CONFLICT", message, { outcome: "none", retryable: true });
};

/** OPEN_SESSION → session. */
const handleOpenSession: Handler = (exchange, request) => {
  exchange.responder.respondLater(request, replicaOf(exchange).openSession(), NUMBER);
};

/** OUTCOME session, sequence → version, or 0 if the write had no effect and never will. */
const handleOutcome: Handler = (exchange, request, reader) => {
  const session = reader.uint();
  const write = { session, sequence: reader.uint(), floor: 0, isRepeated: true };
  exchange.responder.respondLater(request, replicaOf(exchange).outcomeOf(write), NUMBER);
};

function replicaOf({ deps }: Exchange): HostedReplica {
  if (deps.replica !== undefined) return deps.replica;
  const message =
    "this server does not support numbered writes; send writes without a session and sequence number";
  throw protocolError("PROTOCOL_BAD_REQUEST", message);
}

/** HELLO hello → welcome. On an open connection, a HELLO may only renew the login. */
const handleHello: Handler = ({ deps, responder }, request, reader) => {
  const welcome = deps.renew(reader.bytes());
  if (welcome === undefined) {
    const message = "HELLO must be sent only once, at the start of a connection";
    throw protocolError("PROTOCOL_BAD_REQUEST", message);
  }
  responder.respondLater(request, welcome, WELCOME);
};

const WELCOME: ResponseWriter<DocumentObject> = {
  fields: 1,
  write: (frame, welcome) => frame.message(welcome),
};

/** The requests that need more than their row of the request table, or have no row. */
const OWN_HANDLERS: ReadonlyMap<number, Handler> = new Map([
  [RequestCode.HELLO, handleHello],
  [RequestCode.PING, ({ responder }, request) => responder.respond(request, undefined, NOTHING)],
  [RequestCode.CURSOR_NEXT, handleCursorNext],
  [RequestCode.FOLLOW_NEXT, handleFollowNext],
  [RequestCode.CURSOR_CLOSE, handleCursorClose],
  [RequestCode.BEGIN, handleBegin],
  [RequestCode.WITHIN, handleWithin],
  [RequestCode.AT_COMMIT, handleAtCommit],
  [RequestCode.COMMIT, handleCommit],
  [RequestCode.ROLLBACK, handleRollback],
  [RequestCode.PREPARE, handlePrepare],
  [RequestCode.OPEN_SESSION, handleOpenSession],
  [RequestCode.OUTCOME, handleOutcome],
  [RequestCode.RELAXED, handleRelaxed],
  [RequestCode.AT, handleAt],
] as readonly [number, Handler][]);

/** The handlers by request code. Every kind that a `RequestHeader` can have has one. */
const HANDLERS: readonly (Handler | undefined)[] = Array.from({ length: 128 }, (_, code) => {
  const format = requestFormat(code);
  if (OWN_HANDLERS.has(code) || format === undefined) return OWN_HANDLERS.get(code);
  const isInTransaction = format.scope === "transaction";
  return (exchange: Exchange, request: ClientRequest): void =>
    handleData(exchange, isInTransaction ? joinTransaction(exchange, request) : request, format);
});
