import {
  type AnswerTo,
  type DataRequest,
  type DatabaseExecutor,
  type FrameReader,
  REQUEST_FORMATS,
  RequestCode,
  type RequestContext,
  type TransactionExecutor,
  type TransactionOptions,
  requestKind,
  transactionOptionsDocument,
} from "@kvs/protocol";
import { type Channel } from "./channel.ts";
import { type Dispatcher } from "./dispatcher.ts";
import { type BegunTransaction, RemoteTransaction } from "./remote-transaction.ts";
import { ask, pathWithin } from "./request.ts";
import { send } from "./send-request.ts";

const BEGIN = requestKind(RequestCode.BEGIN)!;

/** Answers requests by asking a server, or a cluster. */
export class RemoteExecutor implements DatabaseExecutor {
  readonly #dispatcher: Dispatcher;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
  }

  execute<R extends DataRequest>(
    request: R,
    { consistency, span }: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { scope, kind } = REQUEST_FORMATS[request.type];
    const isRead = scope === "data" && !kind.isWrite;
    const path = isRead ? this.#dispatcher.readsAs(consistency) : this.#dispatcher;
    return send(pathWithin(path, span), request);
  }

  /** Begins a transaction on any available connection. */
  async begin(options: TransactionOptions): Promise<TransactionExecutor> {
    const begun = await ask(this.#dispatcher, BEGIN, 1, readBegun, (frame) =>
      frame.document(transactionOptionsDocument(options)),
    );
    return new RemoteTransaction(this.#dispatcher, begun);
  }
}

function readBegun(reader: FrameReader, channel: Channel): BegunTransaction {
  return { number: reader.uint(), id: reader.text(), channel };
}
