import { decodeDocument } from "@kvs/codec";
import { CancelSource } from "@kvs/env";
import {
  type Batches,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  type LiveAnswer,
  type FeedMessage,
  type FrameReader,
  type FrameWriter,
  type HostedReplica,
  type GatewayCursorContext,
  type ItemWriter,
  NOTHING,
  NUMBER,
  OpenBatches,
  REQUEST_FORMATS,
  type ReadConsistency,
  RequestCode,
  type RequestContext,
  type RequestFormat,
  type RequestKind,
  checkGlobalId,
  checkPrepareOptions,
  protocolError,
  readTransactionOptions,
  requestFormat,
  isLive,
} from "@kvs/protocol/internal";
import { type CursorTable, type StepBounds } from "./cursor-table.ts";
import { type ClientTransaction } from "./client-transaction.ts";
import { type BegunTransaction, type TransactionTable } from "./transaction-table.ts";

/** Writes the fields of an answer. */
export interface AnswerWriter<T> {
  /** The number of fields that `write` writes. */
  readonly fields: number;
  write(frame: FrameWriter, value: T): void;
  /** Of the step of a cursor: what writes its items. */
  itemsOf?(value: T): ItemWriter;
  /** Of a step for a follower: its message. */
  messageOf?(value: T): FeedMessage | undefined;
}

/** What a handler works with: one request of an open connection. */
export interface HandledRequest {
  readonly executor: DatabaseExecutor;
  /** The executor that answers it: the database, or the transaction that it entered. */
  readonly target: Executor;
  /** The context in which it is executed. */
  readonly context: RequestContext;
  /** Becomes the member of `context` with this name. */
  afterWrites: number | undefined;
  /** Of a BEGIN_AHEAD. */
  readonly serial: number | undefined;
  readonly replica: HostedReplica | undefined;
  readonly cursors: CursorTable;
  readonly transactions: TransactionTable;
  /** When the request is handled. */
  readonly nowMs: number;
  /** The most items in one step of a cursor. */
  readonly itemsMax: number;
  /** The bytes after which a step ends. */
  readonly stepBytes: number;
  /** The transaction that it entered. */
  readonly transaction: ClientTransaction | undefined;
  /** Makes this step of a cursor wait for the rates of the connection; absent if there are none. */
  readonly paceStep: StepBounds["pace"];
  /**
   * Makes a transaction the target of this request. If it is not answered in time, the transaction is
   * rolled back.
   *
   * @throws {KvsError} `TXN_ENDED` if there is none with this number.
   */
  enter(transaction: number): ClientTransaction;
  /** Allows the request to read stale data on a replica. */
  relax(consistency: ReadConsistency): void;
  /** Makes the request read as of a version. */
  readAt(version: number): void;
  /** Reads the fields of an AS, and makes the request obey the rules for its claims. @returns The kind of that request. */
  readAs(reader: FrameReader): RequestKind;
  /** Continues with this request in the next turn. Later requests of the connection wait for it. */
  pause(resume: () => void): void;
  /** Answers now. */
  answer<T>(value: T, writer: AnswerWriter<T>): void;
  /**
   * Answers when the promise settles; nothing of the reader is used after that.
   *
   * @param cancel Stops a long read once its answer is no longer awaited.
   */
  later<T>(promise: Promise<T>, writer: AnswerWriter<T>, cancel?: () => void): void;
  /** As `later`, for a read of one value that `again` can repeat. */
  laterOrAgain<T>(promise: Promise<T>, writer: AnswerWriter<T>, again: () => T | Promise<T>): void;
  /** As `later`, for the poll of a live query. */
  laterPoll(poll: Poll, writer: AnswerWriter<unknown>): void;
}

/** The request `live` or `liveAll`, under way. */
export interface Poll {
  readonly answer: Promise<LiveAnswer | readonly LiveAnswer[]>;
  readonly again: () => Poll["answer"];
  readonly cancel: () => void;
}

/**
 * Handles one kind of request: reads all of its fields, then answers, now or later. What it throws
 * becomes the answer; nothing has happened then.
 */
type Handler = (handled: HandledRequest, reader: FrameReader) => void;

/** Any request of the table: its format says how it is read and answered. */
function handleData(handled: HandledRequest, reader: FrameReader, format: RequestFormat): void {
  if (format.answer.type === "batches") {
    const [first, itemsMax] = [format.read(reader), reader.uint()];
    const request = format.afterItemsMax?.read(reader, first) ?? first;
    openCursor(handled, { itemsMax, request, format: format.answer });
  } else if (format.readInSteps === undefined) execute(handled, format.read(reader), format);
  else readStep(handled, format.readInSteps(reader), format);
}

function readStep(
  handled: HandledRequest,
  steps: Iterator<void, DataRequest>,
  format: RequestFormat,
): void {
  const step = steps.next();
  if (step.done === true) execute(handled, step.value, format);
  else handled.pause(() => readStep(handled, steps, format));
}

function execute(handled: HandledRequest, request: DataRequest, format: RequestFormat): void {
  const { target, context } = handled;
  const writer = format.answer as AnswerWriter<unknown>;
  if (format.isLong === true) {
    const canceled = new CancelSource();
    const cancel = (): void => canceled.cancel();
    const ask = (): Promise<unknown> =>
      Promise.resolve(target.execute(request, { ...context, signal: canceled.signal }));
    if (isLive(request)) {
      const again = ask as Poll["again"];
      handled.laterPoll({ answer: again(), again, cancel }, writer);
    } else handled.later(ask(), writer, cancel);
    return;
  }
  const answer = target.execute(request, context);
  if (answer instanceof Promise && target === handled.executor && format.isOneValue === true) {
    handled.laterOrAgain(answer, writer, () => target.execute(request, context));
    return;
  }
  if (answer instanceof Promise) handled.later(answer, writer);
  else handled.answer(answer, writer);
}

interface CursorRequest {
  readonly request: DataRequest;
  readonly format: ItemWriter;
  readonly itemsMax: number;
}

/** Opens a cursor and answers with its first step. */
function openCursor(handled: HandledRequest, { request, format, itemsMax }: CursorRequest): void {
  const { cursors, target, context, nowMs, transaction } = handled;
  cursors.makeRoom(nowMs);
  const isFeed = request.type === "follow";
  const holdsLog = isFeed || request.type === "copy";
  // A share must not end a backup, a follower or other work of an administrator.
  const charge = REQUEST_FORMATS[request.type].scope === "data" ? cursors.newCharge() : undefined;
  const own: GatewayCursorContext = { ...context, onCursorClosed: () => charge?.release() };
  const batches = target.execute(request, own) as Batches<never> | Promise<Batches<never>>;
  const id = cursors.open(
    { batches: new OpenBatches(batches), format, transaction, holdsLog, isFeed, charge },
    nowMs,
  );
  handled.later(stepOf(handled, id, itemsMax), STEP, () => cursors.close(id));
}

/** A step, and the cursor to go on with: 0 after the last. */
interface AnsweredStep {
  readonly cursor: number;
  readonly items: readonly never[];
  readonly format: ItemWriter;
}

async function stepOf(
  { cursors, itemsMax, stepBytes }: HandledRequest,
  id: number,
  asked: number,
  pace?: StepBounds["pace"],
): Promise<AnsweredStep> {
  const bounds = { itemsMax: Math.max(1, Math.min(asked, itemsMax)), bytesMax: stepBytes };
  const { items, isEnd, format } = await cursors.step(id, { ...bounds, pace });
  return { cursor: isEnd ? 0 : id, items, format };
}

const STEP: AnswerWriter<AnsweredStep> = {
  fields: 2,
  itemsOf: ({ format }) => format,
  write(frame, { cursor, items, format }) {
    frame.uint(cursor);
    frame.array(items.length * format.elements);
    for (const item of items) format.write(frame, item);
  },
};

/** CURSOR_NEXT cursor, itemsMax → cursor or 0 at the end, items. */
const handleCursorNext: Handler = (handled, reader) => {
  const id = reader.uint();
  const step = stepOf(handled, id, reader.uint(), handled.paceStep);
  handled.later(step, STEP, () => handled.cursors.close(id));
};

/** FOLLOW_NEXT cursor → as CURSOR_NEXT, for a cursor of FOLLOW. Several may be open, and are answered in order. */
const handleFollowNext: Handler = (handled, reader) => {
  const id = reader.uint();
  const step = handled.cursors.queueStep(id);
  const answer = step.then(({ items, isEnd, format }) => ({
    cursor: isEnd ? 0 : id,
    items,
    format,
  }));
  handled.later(answer, FOLLOW_STEP, () => handled.cursors.close(id));
};

const FOLLOW_STEP: AnswerWriter<AnsweredStep> = { ...STEP, messageOf: ({ items }) => items.at(-1) };

/** CURSOR_CLOSE cursor → nothing. Closing what is not open is fine. */
const handleCursorClose: Handler = (handled, reader) => {
  handled.cursors.close(reader.uint());
  handled.answer(undefined, NOTHING);
};

/** BEGIN options → transaction, its id. */
const handleBegin: Handler = (handled, reader) => {
  const given = readTransactionOptions(decodeDocument(reader.bytes()));
  const { claims } = handled.context;
  const options = claims === undefined ? given : { ...given, claims };
  const { transactions, executor, serial } = handled;
  if (serial === undefined) handled.later(transactions.begin(executor, options), BEGUN);
  else handled.later(transactions.beginAhead(executor, options, serial), BEGUN);
};

const BEGUN: AnswerWriter<BegunTransaction> = {
  fields: 2,
  write(frame, { number, id }) {
    frame.uint(number);
    frame.text(id);
  },
};

/** WITHIN transaction, code, fields … → as the request with this code. */
const handleWithin: Handler = (handled, reader) => {
  handled.enter(reader.uint());
  const code = reader.uint();
  const format = requestFormat(code);
  if (format?.scope !== "data") {
    throw reader.badField(`a request with code ${code} is not made within a transaction`);
  }
  handleData(handled, reader, format);
};

/** AT_COMMIT transaction, writes before it, code, fields … → as the write with this code. */
const handleAtCommit: Handler = (handled, reader) => {
  handled.enter(reader.uint());
  handled.afterWrites = reader.uint();
  const code = reader.uint();
  const format = requestFormat(code);
  if (format?.scope !== "data" || !format.kind.isWrite)
    throw reader.badField(`a request with code ${code} is no write`);
  handleData(handled, reader, format);
};

/** RELAXED maxStalenessMs?, minVersion, code, field … → as the request with this code, which only reads. */
const handleRelaxed: Handler = (handled, reader) => {
  const maxStalenessMs = reader.uintIfAny();
  const minVersion = reader.uint();
  if (maxStalenessMs === undefined) handled.relax({ consistency: "local", minVersion });
  else if (maxStalenessMs === 0) handled.relax({ consistency: "linearizable" });
  else handled.relax({ consistency: "bounded", maxStalenessMs, minVersion });
  let code = reader.uint();
  if (code === RequestCode.AS) ({ code } = handled.readAs(reader));
  if (code === RequestCode.AT) handleAt(handled, reader);
  else handleRead(handled, reader, code);
};

/** AT version, code, field … → as the request with this code, which only reads. */
const handleAt: Handler = (handled, reader) => {
  handled.readAt(reader.uint());
  handleRead(handled, reader, reader.uint());
};

function handleRead(handled: HandledRequest, reader: FrameReader, code: number): void {
  const format = requestFormat(code);
  if (format?.scope !== "data" || format.kind.isWrite)
    throw reader.badField(`a request with code ${code} is not read-only`);
  handleData(handled, reader, format);
}

/** COMMIT transaction, writes before it? → version. It has ended in any case. */
const handleCommit: Handler = (handled, reader) => {
  const number = reader.uint();
  handled.afterWrites = reader.uintIfAny();
  const { transactions, context } = handled;
  const committed = transactions.get(number).execute({ type: "commit" }, context);
  end(handled, number, Promise.resolve(committed), NUMBER);
};

/** PREPARE transaction, id, coordinator → nothing. It has ended in any case, but for a bad id. */
const handlePrepare: Handler = (handled, reader) => {
  const number = reader.uint();
  const request = REQUEST_FORMATS.prepare.read(reader);
  const transaction = handled.transactions.get(number);
  checkGlobalId(request.globalId);
  checkPrepareOptions({ coordinator: request.coordinator });
  const prepared = transaction.execute(request, handled.context);
  end(handled, number, Promise.resolve(prepared), NOTHING);
};

/** The transaction is forgotten when it has ended. */
function end<T>(
  handled: HandledRequest,
  number: number,
  ended: Promise<T>,
  writer: AnswerWriter<T>,
): void {
  const forget = (): void => handled.transactions.remove(number);
  ended.then(forget, forget);
  handled.later(ended, writer);
}

/** ROLLBACK transaction → nothing. Rolling back what has ended is fine. */
const handleRollback: Handler = (handled, reader) => {
  const number = reader.uint();
  const { transactions } = handled;
  const transaction = transactions.find(number);
  transactions.remove(number);
  if (transaction === undefined) handled.answer(undefined, NOTHING);
  else handled.later(transaction.rollback(), NOTHING);
};

/** OPEN_SESSION → session. */
const handleOpenSession: Handler = (handled) => {
  handled.later(replicaOf(handled).openSession(), NUMBER);
};

/** OUTCOME session, sequence → version, or 0 if the write had no effect and never will. */
const handleOutcome: Handler = (handled, reader) => {
  const session = reader.uint();
  const write = { session, sequence: reader.uint(), floor: 0, isRepeated: true };
  handled.later(replicaOf(handled).outcomeOf(write), NUMBER);
};

function replicaOf({ replica }: HandledRequest): HostedReplica {
  if (replica !== undefined) return replica;
  const message =
    "this server does not support numbered writes; send writes without a session and sequence number";
  throw protocolError("PROTOCOL_BAD_REQUEST", message);
}

/** Requests about the connection and its transactions. All others go by their row of the table. */
const OWN_HANDLERS: ReadonlyMap<number, Handler> = new Map([
  [RequestCode.PING, (handled) => handled.answer(undefined, NOTHING)],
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

const HANDLERS: readonly (Handler | undefined)[] = Array.from({ length: 128 }, (_, code) => {
  const format = requestFormat(code);
  if (OWN_HANDLERS.has(code) || format === undefined) return OWN_HANDLERS.get(code);
  return (handled: HandledRequest, reader: FrameReader): void => {
    if (format.scope === "transaction") handled.enter(reader.uint());
    handleData(handled, reader, format);
  };
});

/** The handler of a request code; `undefined` for HELLO and unknown codes. */
export function handlerOf(code: number): Handler | undefined {
  return HANDLERS[code];
}
