import { type KvsError, type Span, isKvsError } from "@kvs/env";
import {
  type AnswerTo,
  type DataRequest,
  FRAME_TARGET_BYTES,
  type FrameWriter,
  NUMBER,
  RequestCode,
  type CallerContext,
  type RequestKind,
  type TransactionExecutor,
  requestFormat,
  requestKind,
} from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import { transactionEndedError, transactionLostError } from "./client-error.ts";
import { type Dispatcher } from "./dispatcher.ts";
import { type ResponseReader } from "./pending-request.ts";
import { ONCE_FIELDS } from "./request-frames.ts";
import {
  type ChannelPath,
  type RequestPath,
  copyPath,
  pathWithSpan,
  sendRaw,
} from "./request-path.ts";
import { sendRequest } from "./send-request.ts";
import { UnconfirmedBegin } from "./unconfirmed-begin.ts";

const WITHIN = requestKind(RequestCode.WITHIN)!;
const AT_COMMIT = requestKind(RequestCode.AT_COMMIT)!;
const ROLLBACK = requestKind(RequestCode.ROLLBACK)!;
const COMMIT = requestKind(RequestCode.COMMIT)!;
const ONCE = requestKind(RequestCode.ONCE)!;
const OUTCOME = requestKind(RequestCode.OUTCOME)!;

/**
 * With this many pending AT_COMMITs on a channel, each transaction sends only one at a time. Older
 * servers stop reading a connection at 4096 requests. If those all waited for a lock, the server
 * would never read the commit that releases the lock.
 */
const AT_COMMITS_MAX = 1024;

/** After these errors, a commit's outcome cannot be requested: it is too late, or forgotten. */
const FINAL_CODES: ReadonlySet<string> = new Set(["DEADLINE_EXCEEDED", "SESSION_EXPIRED"]);

/** After these errors the client cannot know what the transaction has written. */
const IN_DOUBT_CODES: ReadonlySet<string> = new Set([
  "CONNECTION_LOST",
  "DEADLINE_EXCEEDED",
  "PROTOCOL_MALFORMED",
]);

/** The server's identifiers of a new transaction, and its channel. */
export interface BegunTransaction {
  readonly number: number;
  readonly id: string;
  readonly channel: Channel;
}

/** A request whose own fields are being written, from this offset of the frame. */
interface WrittenRequest {
  readonly frame: FrameWriter;
  readonly from: number;
  readonly fields: number;
  readonly afterWrites: number | undefined;
}

/**
 * A transaction that a server holds for one connection. Its requests use that connection, in call
 * order (pinned-frames.ts). A lost response ends the transaction, because it must not commit
 * without that request.
 */
export class RemoteTransaction implements TransactionExecutor, RequestPath {
  /** The id, `#number` and `#channel` change if a failed BEGIN_AHEAD is retried. */
  id: string;
  readonly pinned: ChannelPath;
  /** The server generates document ids, since no request is executed twice in a transaction. */
  readonly ids = undefined;
  readonly isRepeatable = false;
  #number: number;
  #channel: Channel;
  readonly #dispatcher: Dispatcher;
  /** Why the transaction accepts no more requests. */
  #endReason: string | undefined;
  /** The id under which it was prepared. */
  #preparedAs: string | undefined;
  #unconfirmed: UnconfirmedBegin | undefined;
  #written: WrittenRequest | undefined;
  #beginError: unknown;
  /** See `BeginOptions.followsCommits`. Each ROLLBACK then asks the server to confirm the reads. */
  readonly #followsCommits: boolean;
  /** The response to the ROLLBACK, if the caller may have seen reads that need confirming. */
  #confirmation: Promise<unknown> | undefined;

  constructor(dispatcher: Dispatcher, begun: BegunTransaction, followsCommits = false) {
    this.#followsCommits = followsCommits;
    this.id = begun.id;
    this.#number = begun.number;
    this.#channel = begun.channel;
    this.#dispatcher = dispatcher;
    this.pinned = dispatcher;
  }

  /** Accepts requests before BEGIN_AHEAD has its response. @param begin Retries a failed begin. */
  awaitBegin(begun: Promise<unknown>, begin: () => Promise<BegunTransaction>): void {
    const lose = (): Promise<never> => Promise.reject(transactionLostError(this.id, undefined));
    this.#unconfirmed = new UnconfirmedBegin({
      begun: this.#dispatcher.dropsBeginResponse() ? begun.then(lose) : begun,
      abandon: () => this.#sendRollback(),
      beginAgain: async () => {
        ({ id: this.id, number: this.#number, channel: this.#channel } = await begin());
      },
      settle: (failure) => {
        this.#unconfirmed = undefined;
        this.#beginError = failure;
        if (failure !== undefined) this.#end("could not begin");
      },
    });
  }

  get isOpen(): boolean {
    return this.#endReason === undefined;
  }

  /** The client cannot know whether other transactions wait for its locks. */
  get isAwaited(): boolean {
    return false;
  }

  get takesAtCommit(): boolean {
    return true;
  }

  get isCongested(): boolean {
    return this.#channel.atCommitCount >= AT_COMMITS_MAX;
  }

  get isBeginning(): boolean {
    return this.#unconfirmed !== undefined;
  }

  /** Ignores the requested consistency: the transaction determines what a read sees. */
  execute<R extends DataRequest>(
    request: R,
    { span, afterWrites, confirmsReads }: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (request.type === "commit") return this.#commit(span, afterWrites) as Promise<AnswerTo<R>>;
    const untraced = afterWrites === undefined ? this : this.#pathAfter(afterWrites);
    const path = pathWithSpan(untraced, span);
    if (request.type === "prepare") return this.#prepare(path, request) as Promise<AnswerTo<R>>;
    if (request.type === "rollback")
      return this.#rollBack(path, request, confirmsReads) as Promise<AnswerTo<R>>;
    const response = sendRequest(path, request);
    if (afterWrites !== undefined) {
      const channel = this.#channel;
      const release = (): number => channel.atCommitCount--;
      channel.atCommitCount++;
      Promise.resolve(response).then(release, release);
    }
    return response;
  }

  /**
   * @param afterWrites For a write of `atCommit`, the number of such writes before it. Only the
   *   first is checked against the client's limits, or a client with a low limit could never
   *   commit.
   */
  begin(kind: RequestKind, fields: number, afterWrites?: number): FrameWriter {
    this.#requireOpen();
    if (!afterWrites) this.#dispatcher.admit(kind);
    const frame = this.#writeHead(kind, fields, afterWrites);
    if (this.#unconfirmed !== undefined)
      this.#written = { frame, from: frame.sizeBytes, fields, afterWrites };
    return frame;
  }

  #writeHead(kind: RequestKind, fields: number, afterWrites: number | undefined): FrameWriter {
    this.#dispatcher.requireOpen();
    const head = [this.#number];
    let outer = isData(kind) ? WITHIN : kind;
    if (afterWrites !== undefined) {
      head.push(afterWrites);
      outer = AT_COMMIT;
    }
    if (outer !== kind) head.push(kind.code);
    else if (kind.code === ROLLBACK.code && this.#followsCommits) head.push(1);
    const frame = this.#dispatcher.beginAdmittedOn(this.#channel, outer, head.length + fields);
    for (const field of head) frame.uint(field);
    return frame;
  }

  #pathAfter(writes: number): RequestPath {
    return { ...copyPath(this), begin: (kind, fields) => this.begin(kind, fields, writes) };
  }

  abort(error: unknown): boolean {
    this.#dispatcher.abortOn(this.#channel);
    return isKvsError(error, "CODEC_TOO_LARGE") && this.#dispatcher.flushOn(this.#channel);
  }

  submit<T>(kind: RequestKind, read: ResponseReader<T>, span?: Span): Promise<T> {
    const outer = isData(kind) ? WITHIN : kind;
    const submit = (): Promise<T> => this.#submit(outer, read, span);
    const response =
      this.#unconfirmed === undefined
        ? submit()
        : this.#submitEarly(this.#unconfirmed, kind, submit);
    response.catch((error: unknown) => this.#abortIfInDoubt(outer, error));
    return response;
  }

  /** Submits behind an unconfirmed begin. Keeps the bytes, as the caller's objects may change. */
  #submitEarly<T>(
    unconfirmed: UnconfirmedBegin,
    kind: RequestKind,
    submit: () => Promise<T>,
  ): Promise<T> {
    const { frame, from, fields, afterWrites } = this.#written!;
    const bytes = frame.fieldsSince(from);
    unconfirmed.hasCallers ||= afterWrites === undefined;
    if (unconfirmed.hasFailed) this.#dispatcher.abortOn(this.#channel);
    return unconfirmed.add(unconfirmed.hasFailed ? undefined : submit(), async () => {
      if (bytes.length >= FRAME_TARGET_BYTES) this.#dispatcher.flushOn(this.#channel);
      try {
        this.#writeHead(kind, fields, afterWrites).copyFields(bytes);
      } catch (error) {
        this.#dispatcher.abortOn(this.#channel);
        throw error;
      }
      return submit();
    });
  }

  async #prepare(
    path: RequestPath,
    request: DataRequest & { readonly type: "prepare" },
  ): Promise<undefined> {
    this.#admitEnd();
    if (this.#unconfirmed !== undefined) {
      // A prepare outlives its connection, so it must not be sent twice.
      this.#end("is being prepared");
      await this.#unconfirmed.settled;
      if (this.#beginError === undefined) this.#endReason = undefined;
      this.#admitEnd();
    }
    const prepared = sendRequest(path, request);
    this.#end("is being prepared");
    try {
      await prepared;
      this.#end(`is prepared as ${JSON.stringify(request.globalId)}`);
      this.#preparedAs = request.globalId;
    } catch (error) {
      this.#end("has ended");
      throw error;
    }
  }

  async #rollBack(
    path: RequestPath,
    request: DataRequest & { readonly type: "rollback" },
    confirmsReads = false,
  ): Promise<undefined> {
    if (this.isOpen) {
      const mayHaveRead = this.#unconfirmed?.hasCallers ?? true;
      const ended = Promise.resolve(sendRequest(path, request));
      this.#end("has ended");
      this.#noteRollback(ended, mayHaveRead);
      // If the request is lost, the server rolls the idle transaction back.
      await ended.catch(() => undefined);
    }
    if (!confirmsReads) return;
    await this.#confirmation?.catch((error: unknown) => {
      throw isKvsError(error) && error.outcome === "none"
        ? error
        : transactionLostError(this.id, error);
    });
  }

  /** @param mayHaveRead Whether a caller has seen a response of this begin, or will see one. */
  #noteRollback(response: Promise<unknown>, mayHaveRead: boolean): void {
    response.catch(() => undefined);
    if (this.#followsCommits && mayHaveRead) this.#confirmation ??= response;
  }

  async #commit(span: Span | undefined, afterWrites = 0): Promise<number> {
    try {
      return await this.#requestCommit(span, afterWrites);
    } finally {
      this.#end("has ended");
    }
  }

  /** Refuses further requests. @param how Ends the sentence "transaction t-1 …". */
  #end(how: string): void {
    this.#endReason = how;
  }

  /** Sends the commit and refuses further requests. */
  #requestCommit(span: Span | undefined, afterWrites: number): Promise<number> {
    if (afterWrites === 0) this.#admitEnd();
    else this.#requireOpen();
    this.#end("is being committed");
    const commit = (): Promise<number> => this.#sendCommit(span, afterWrites);
    return this.#unconfirmed === undefined
      ? commit()
      : this.#commitEarly(this.#unconfirmed, commit);
  }

  /**
   * Sends the commit behind an unconfirmed begin only if its outcome can be requested later, and no
   * caller awaits an earlier request. Otherwise it waits for the begin.
   */
  async #commitEarly(
    unconfirmed: UnconfirmedBegin,
    commit: () => Promise<number>,
  ): Promise<number> {
    const { session, hasSessions } = this.#dispatcher;
    if (hasSessions && session.isOpen && !unconfirmed.hasFailed && !unconfirmed.hasCallers) {
      const committed = commit();
      if (!(await unconfirmed.hasStoppedCommit(committed))) return committed;
    }
    await unconfirmed.settled;
    if (this.#beginError !== undefined) throw this.#beginError;
    return commit();
  }

  /** Sends the commit. With a session, it is numbered, so that a lost outcome can be requested. */
  async #sendCommit(span: Span | undefined, afterWrites: number): Promise<number> {
    const dispatcher = this.#dispatcher;
    const { session, hasSessions } = dispatcher;
    dispatcher.requireOpen(); // or its connection could close before the response
    const fields = afterWrites === 0 ? [this.#number] : [this.#number, afterWrites];
    if (!hasSessions) {
      const frame = dispatcher.beginAdmittedOn(this.#channel, COMMIT, fields.length);
      for (const field of fields) frame.uint(field);
      return this.#submit(COMMIT, NUMBER.read, span);
    }
    if (!session.isOpen) await session.open(this.#channel);
    const commit = { sequence: 0, isSettled: false };
    const { id } = session;
    if (id === 0) {
      this.#sendRollback();
      throw transactionLostError(this.id, undefined);
    }
    const frame = dispatcher.beginAdmittedOn(this.#channel, ONCE, ONCE_FIELDS + fields.length);
    session.writeNumber(frame, COMMIT.code);
    for (const field of fields) frame.uint(field);
    session.track(commit);
    try {
      return await this.#submit(COMMIT, NUMBER.read, span);
    } catch (error) {
      return await this.#askOutcome(id, commit.sequence, this.#throwUnlessInDoubt(error));
    } finally {
      commit.isSettled = true;
    }
  }

  /** Returns the error of a numbered commit if it is worth asking for the outcome, and otherwise throws. */
  #throwUnlessInDoubt(error: unknown): KvsError {
    if (isKvsError(error, "SESSION_EXPIRED") && error.outcome === "none") {
      // Other writes are resent in a new session. A commit cannot be, so the transaction must
      // rerun.
      throw transactionLostError(this.id, error, `the session of transaction ${this.id} has ended`);
    }
    const isOpen = isKvsError(error) && error.outcome === "unknown" && !FINAL_CODES.has(error.code);
    if (!isOpen) throw error;
    return error;
  }

  /** @throws {KvsError} `CONNECTION_LOST` if it was rolled back; `cause` if that stays unknown. */
  async #askOutcome(session: number, sequence: number, cause: KvsError): Promise<number> {
    let version: number;
    try {
      version = await sendRaw(this.#dispatcher, OUTCOME, 2, NUMBER.read, (frame) => {
        frame.uint(session);
        frame.uint(sequence);
      });
    } catch {
      throw cause;
    }
    if (version === 0) throw transactionLostError(this.id, cause);
    return version;
  }

  /**
   * Checks that a commit or prepare can be sent, and rolls back if it cannot.
   *
   * @throws {KvsError} `TXN_ENDED`, `CLIENT_CLOSED`, `OVERLOADED`.
   */
  #admitEnd(): void {
    this.#requireOpen();
    try {
      this.#dispatcher.checkCapacity();
    } catch (error) {
      this.#end("has ended");
      this.#sendRollback();
      throw error;
    }
  }

  #requireOpen(): void {
    if (this.#beginError !== undefined) throw this.#beginError;
    if (this.#endReason !== undefined)
      throw transactionEndedError(this.id, this.#endReason, this.#preparedAs);
  }

  #submit<T>(kind: RequestKind, read: ResponseReader<T>, span: Span | undefined): Promise<T> {
    if (span !== undefined) this.#dispatcher.traceOn(this.#channel, span);
    return this.#dispatcher.submitOn(this.#channel, kind, read, this.id);
  }

  #abortIfInDoubt(kind: RequestKind, error: unknown): void {
    if (!isKvsError(error) || !IN_DOUBT_CODES.has(error.code) || !this.isOpen) return;
    this.#end(`was aborted, because the request "${kind.name}" got no response`);
    this.#sendRollback();
  }

  /** Sends a rollback without waiting for its response. */
  #sendRollback(): void {
    this.#noteRollback(this.#requestRollback(), this.#unconfirmed === undefined);
  }

  /** If this fails, the connection is lost or closing, and the transaction ends with it. */
  async #requestRollback(): Promise<unknown> {
    if (!this.#channel.isAlive) throw transactionLostError(this.id, undefined);
    const frame = this.#dispatcher.beginOn(this.#channel, ROLLBACK, this.#followsCommits ? 2 : 1);
    frame.uint(this.#number);
    if (this.#followsCommits) frame.uint(1);
    return this.#dispatcher.submitOn(this.#channel, ROLLBACK, () => undefined, this.id);
  }
}

/** Whether a request is wrapped in WITHIN. The others, such as ROLLBACK, are not about data. */
function isData({ code }: RequestKind): boolean {
  return requestFormat(code)?.scope === "data";
}
