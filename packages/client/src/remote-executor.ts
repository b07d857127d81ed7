import { encodeDocument } from "@kvs/codec";
import { type CancelSignal, KvsError, isKvsError } from "@kvs/env";
import {
  type AnswerTo,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type FrameReader,
  AHEAD_NUMBERS_FROM,
  type LiveAllRequest,
  type LiveRequest,
  REQUEST_FORMATS,
  RequestCode,
  type CallerContext,
  type TransactionExecutor,
  type WatchRequest,
  requestKind,
  transactionOptionsDocument,
  isLive,
  isOutage,
  isWatch,
  polledQueries,
} from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import { type Dispatcher } from "./dispatcher.ts";
import { type BegunTransaction, RemoteTransaction } from "./remote-transaction.ts";
import {
  type RequestPath,
  copyPath,
  pathAtVersion,
  pathWithClaims,
  pathWithLease,
  pathWithSpan,
  sendRaw,
} from "./request-path.ts";
import { sendRequest } from "./send-request.ts";

const BEGIN = requestKind(RequestCode.BEGIN)!;
const BEGIN_AHEAD = { ...requestKind(RequestCode.BEGIN_AHEAD)!, name: BEGIN.name };

/**
 * Executes requests on a server or a cluster. `execute` chooses a path (request-path.ts), and
 * send-request.ts writes the request into it. The path of a plain put is the dispatcher itself, and
 * the header of dispatcher.ts follows the put from there to the socket and back.
 */
export class RemoteExecutor implements DatabaseExecutor {
  /** The dispatcher of the current login. `reauthenticate` replaces it. */
  dispatcher: Dispatcher;

  constructor(dispatcher: Dispatcher) {
    this.dispatcher = dispatcher;
  }

  execute<R extends DataRequest>(
    request: R,
    { consistency, span, at, claims, lease, shutdown }: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { scope, kind, isOfNode } = REQUEST_FORMATS[request.type];
    if (scope === "cluster" || isOfNode) this.dispatcher.noteLocalRequest();
    const isRead = scope === "data" && !kind.isWrite;
    const plain = isRead ? this.dispatcher.readPath(consistency) : this.dispatcher;
    const fenced = lease === undefined ? plain : pathWithLease(plain, lease);
    const ruled = claims === undefined ? fenced : pathWithClaims(fenced, claims);
    const path = shutdown === undefined ? ruled : this.#pathWithShutdown(ruled, shutdown);
    if (at !== undefined) return sendRequest(pathWithSpan(pathAtVersion(path, at), span), request);
    if (isLive(request)) return this.#poll(path, request) as Promise<AnswerTo<R>>;
    if (isWatch(request)) return this.#watch(path, request) as Promise<AnswerTo<R>>;
    if (request.type === "verify")
      return sendRequest<R>(path, {
        ...request,
        waitMs: Math.min(request.waitMs, this.dispatcher.pollMs),
      });
    return sendRequest(pathWithSpan(path, span), request);
  }

  #pathWithShutdown(path: RequestPath, shutdown: CancelSignal): RequestPath {
    const dispatcher = this.dispatcher;
    return {
      ...copyPath(path),
      submit: (...given) => dispatcher.expireOnShutdown(path.submit(...given), shutdown),
    };
  }

  /**
   * Polls live queries. If no node is available and every query already has a result, it pauses and
   * reports no change, so that the caller keeps its results and polls again.
   */
  async #poll(path: RequestPath, request: LiveRequest | LiveAllRequest): Promise<unknown> {
    const { dispatcher } = this;
    const waitMs = Math.min(request.waitMs, dispatcher.pollMs);
    try {
      return await sendRequest(path, { ...request, waitMs });
    } catch (error) {
      if (!isOutage(error) || polledQueries(request).some(({ since }) => since === undefined))
        throw error;
      await dispatcher.backOff();
      return request.type === "live" ? { ...request.since, isWhole: false, steps: [] } : [];
    }
  }

  /** Polls a feed, which would take the `TXN_CLOSED` of a node for the end of its own database. */
  async #watch(path: RequestPath, request: WatchRequest): Promise<unknown> {
    const waitMs = Math.min(request.waitMs, this.dispatcher.pollMs);
    try {
      return await sendRequest(path, { ...request, waitMs });
    } catch (cause) {
      if (!isKvsError(cause, "TXN_CLOSED")) throw cause;
      const message = "the node has closed its store";
      throw new KvsError("CONNECTION_LOST", message, { outcome: "none", cause });
    }
  }

  /** Begins a transaction. With `isAhead`, it does not wait for the server if it can avoid it. */
  async begin({ claims, ...options }: BeginOptions): Promise<TransactionExecutor> {
    const { dispatcher } = this;
    const path = claims === undefined ? dispatcher : pathWithClaims(dispatcher, claims);
    const document = transactionOptionsDocument(options);
    const begin = (): Promise<BegunTransaction> =>
      sendRaw(path, BEGIN, 1, readBegun, (frame) => frame.document(document));
    const channel = options.isAhead === true ? dispatcher.beginAheadChannel() : undefined;
    if (channel?.transactionPrefix === undefined)
      return new RemoteTransaction(dispatcher, await begin(), options.followsCommits);
    const serial = ++channel.lastBeginSerial;
    const id = `${channel.transactionPrefix}${serial}`;
    const encodedClaims = claims && encodeDocument(claims);
    const frame = dispatcher.beginOn(channel, BEGIN_AHEAD, 3);
    frame.uint(serial);
    frame.bytesIfAny(encodedClaims);
    frame.document(document);
    const begun = { id, number: AHEAD_NUMBERS_FROM + serial, channel };
    const transaction = new RemoteTransaction(dispatcher, begun, options.followsCommits);
    transaction.awaitBegin(
      dispatcher.submitOn(channel, BEGIN_AHEAD, () => undefined, id),
      begin,
    );
    return transaction;
  }
}

function readBegun(reader: FrameReader, channel: Channel): BegunTransaction {
  return { number: reader.uint(), id: reader.text(), channel };
}
