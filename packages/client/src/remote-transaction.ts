import { type KvsError, type Span, isKvsError } from "@kvs/env";
import {
  type AnswerTo,
  type DataRequest,
  type FrameWriter,
  NUMBER,
  RequestCode,
  type RequestContext,
  type RequestKind,
  type TransactionExecutor,
  requestFormat,
  requestKind,
} from "@kvs/protocol";
import { type Channel } from "./channel.ts";
import { transactionEnded, transactionLost } from "./client-error.ts";
import { type Dispatcher } from "./dispatcher.ts";
import { type AnswerReader } from "./pending-request.ts";
import { ONCE_FIELDS } from "./request-frames.ts";
import { type ChannelPath, type RequestPath, ask, copyOf, pathWithin } from "./request.ts";
import { send } from "./send-request.ts";

const WITHIN = requestKind(RequestCode.WITHIN)!;
const AT_COMMIT = requestKind(RequestCode.AT_COMMIT)!;
const ROLLBACK = requestKind(RequestCode.ROLLBACK)!;
const COMMIT = requestKind(RequestCode.COMMIT)!;
const ONCE = requestKind(RequestCode.ONCE)!;
const OUTCOME = requestKind(RequestCode.OUTCOME)!;

/**
 * After these errors it is useless to ask for a commit's outcome: the deadline has passed, or the cluster has forgotten
 * it.
 */
const IS_FINAL: ReadonlySet<string> = new Set(["DEADLINE_EXCEEDED", "SESSION_EXPIRED"]);

/** After these errors the client cannot know what the transaction has written. */
const LEAVES_DOUBT: ReadonlySet<string> = new Set([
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

/**
 * A transaction that a server holds for one connection. Its requests use that connection, in call order. An unanswered
 * request ends the transaction, which must not commit without it.
 */
export class RemoteTransaction implements TransactionExecutor, RequestPath {
  readonly id: string;
  readonly pinned: ChannelPath;
  /** The server generates the ids, since requests of a transaction are never resent. */
  readonly ids = undefined;
  readonly isRepeatable = false;
  readonly #number: number;
  readonly #channel: Channel;
  readonly #dispatcher: Dispatcher;
  /** Why the transaction accepts no more requests. */
  #ended: string | undefined;
  /** The id under which it was prepared. */
  #preparedAs: string | undefined;

  constructor(dispatcher: Dispatcher, begun: BegunTransaction) {
    this.id = begun.id;
    this.#number = begun.number;
    this.#channel = begun.channel;
    this.#dispatcher = dispatcher;
    this.pinned = dispatcher;
  }

  get isOpen(): boolean {
    return this.#ended === undefined;
  }

  /** The client cannot know whether other transactions wait for its locks. */
  get isAwaited(): boolean {
    return false;
  }

  get takesAtCommit(): boolean {
    return this.#channel.takesAtCommit;
  }

  /** Ignores the requested consistency: the transaction determines what a read sees. */
  execute<R extends DataRequest>(
    request: R,
    { span, afterWrites }: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (request.type === "commit") return this.#commit(span, afterWrites) as Promise<AnswerTo<R>>;
    const path = pathWithin(afterWrites === undefined ? this : this.#pathAfter(afterWrites), span);
    if (request.type === "prepare") return this.#prepare(path, request) as Promise<AnswerTo<R>>;
    if (request.type === "rollback") return this.#rollBack(path, request) as Promise<AnswerTo<R>>;
    return send(path, request);
  }

  begin(kind: RequestKind, fields: number): FrameWriter {
    this.#requireOpen();
    const isWithin = isData(kind);
    const frame = this.#dispatcher.beginOn(
      this.#channel,
      isWithin ? WITHIN : kind,
      fields + (isWithin ? 2 : 1),
    );
    frame.uint(this.#number);
    if (isWithin) frame.uint(kind.code);
    return frame;
  }

  /** The path for a write of `atCommit`. The first is admitted for all, or a client with a low limit could never commit. */
  #pathAfter(writes: number): RequestPath {
    const begin = ({ code }: RequestKind, fields: number): FrameWriter => {
      this.#requireOpen();
      if (writes === 0) this.#dispatcher.checkCapacity();
      const frame = this.#dispatcher.beginAdmittedOn(this.#channel, AT_COMMIT, fields + 3);
      frame.uint(this.#number);
      frame.uint(writes);
      frame.uint(code);
      return frame;
    };
    return { ...copyOf(this), begin };
  }

  abort(error: unknown): boolean {
    this.#dispatcher.abortOn(this.#channel);
    return isKvsError(error, "CODEC_TOO_LARGE") && this.#dispatcher.cutOn(this.#channel);
  }

  submit<T>(kind: RequestKind, read: AnswerReader<T>, span?: Span): Promise<T> {
    return this.#submit(isData(kind) ? WITHIN : kind, read, span);
  }

  async #prepare(
    path: RequestPath,
    request: DataRequest & { readonly type: "prepare" },
  ): Promise<undefined> {
    this.#admitEnd();
    const prepared = send(path, request);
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
  ): Promise<undefined> {
    if (!this.isOpen) return;
    const ended = send(path, request);
    this.#end("has ended");
    // If the request is lost, the server rolls the idle transaction back.
    await Promise.resolve(ended).catch(() => undefined);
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
    this.#ended = how;
  }

  /**
   * Sends the commit and refuses further requests. If the answer is lost and the cluster has sessions, asks it for the
   * outcome.
   */
  async #requestCommit(span: Span | undefined, afterWrites: number): Promise<number> {
    const dispatcher = this.#dispatcher;
    const { session, hasSessions } = dispatcher;
    if (afterWrites === 0) this.#admitEnd();
    else this.#requireOpen();
    this.#end("is being committed");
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
      this.#letGo();
      throw transactionLost(this.id, undefined);
    }
    const frame = dispatcher.beginAdmittedOn(this.#channel, ONCE, ONCE_FIELDS + fields.length);
    session.writeNext(frame, COMMIT.code);
    for (const field of fields) frame.uint(field);
    session.note(commit);
    try {
      return await this.#submit(COMMIT, NUMBER.read, span);
    } catch (error) {
      return await this.#askOutcome(id, commit.sequence, this.#requireDoubt(error));
    } finally {
      commit.isSettled = true;
    }
  }

  /** Returns the error of a numbered commit if it is worth asking for the outcome, and otherwise throws. */
  #requireDoubt(error: unknown): KvsError {
    if (isKvsError(error, "SESSION_EXPIRED") && error.outcome === "none") {
      // Other writes are sent again in a new session. A commit cannot be, so its transaction has to run again.
      throw transactionLost(this.id, error, `the session of transaction ${this.id} has ended`);
    }
    const isOpen = isKvsError(error) && error.outcome === "unknown" && !IS_FINAL.has(error.code);
    if (!isOpen) throw error;
    return error;
  }

  /** @throws {KvsError} `CONNECTION_LOST` (outcome none): it is rolled back. `cause`: the outcome stays unknown. */
  async #askOutcome(session: number, sequence: number, cause: KvsError): Promise<number> {
    let version: number;
    try {
      version = await ask(this.#dispatcher, OUTCOME, 2, NUMBER.read, (frame) => {
        frame.uint(session);
        frame.uint(sequence);
      });
    } catch {
      throw cause;
    }
    if (version === 0) throw transactionLost(this.id, cause);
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
      this.#letGo();
      throw error;
    }
  }

  #requireOpen(): void {
    if (this.#ended !== undefined) throw transactionEnded(this.id, this.#ended, this.#preparedAs);
  }

  #submit<T>(kind: RequestKind, read: AnswerReader<T>, span: Span | undefined): Promise<T> {
    if (span !== undefined) this.#dispatcher.traceOn(this.#channel, span);
    const answer = this.#dispatcher.submitOn(this.#channel, kind, read, this.id);
    answer.catch((error: unknown) => this.#failed(kind, error));
    return answer;
  }

  #failed(kind: RequestKind, error: unknown): void {
    if (!isKvsError(error) || !LEAVES_DOUBT.has(error.code) || !this.isOpen) return;
    this.#end(`was aborted, since the request "${kind.name}" was not answered`);
    this.#letGo();
  }

  /** Sends a rollback without waiting for its answer. */
  #letGo(): void {
    if (!this.#channel.isAlive) return;
    try {
      this.#dispatcher.beginOn(this.#channel, ROLLBACK, 1).uint(this.#number);
    } catch {
      return; // the client is closing, and the transaction ends with its connection
    }
    const rolledBack = this.#dispatcher.submitOn(this.#channel, ROLLBACK, () => undefined, this.id);
    rolledBack.catch(() => undefined);
  }
}

/** Whether a kind of request is made WITHIN a transaction; others are about it. */
function isData({ code }: RequestKind): boolean {
  return requestFormat(code)?.scope === "data";
}
