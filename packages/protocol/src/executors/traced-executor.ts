/**
 * Gives each sampled request a span, with the names of OpenTelemetry's conventions for databases. A client, an embedded
 * database and a server all use it. The layers below find the span in `RequestContext.span`.
 */
import { type Span, type SpanKind, type SpanParent, type Tracer, endWith } from "@kvs/env/internal";
import { type DataRequest, REQUEST_FORMATS } from "../requests/requests.ts";
import {
  type Batches,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  type RequestContext,
  type TransactionExecutor,
} from "./executor.ts";
import type { BeginOptions } from "../data/transaction-options.ts";
import { PassedTransaction } from "./passed-transaction.ts";

/** These wait for other callers' writes, and are asked again for as long as anybody listens. */
const UNTRACED: ReadonlySet<string> = new Set([
  "watch",
  "watchKeys",
  "live",
  "liveAll",
  "awaitJobs",
  "follow",
  "followHead",
]);
/** The name of a collection is checked only by the layers below. */
const NAME_CHARACTERS_MAX = 255;

export interface TracedDatabase {
  readonly tracer: Tracer;
  readonly database: string;
  readonly kind: Exclude<SpanKind, "internal">;
}

export class TracedExecutor implements DatabaseExecutor {
  readonly #inner: DatabaseExecutor;
  readonly #tracer: Tracer;
  readonly #traced: TracedDatabase;

  constructor(inner: DatabaseExecutor, traced: TracedDatabase) {
    this.#inner = inner;
    this.#tracer = traced.tracer;
    this.#traced = traced;
  }

  execute(request: DataRequest, context: RequestContext): never {
    const parent = context.span ?? this.#tracer.sample(context.traceparent);
    if (parent === undefined) return this.#inner.execute(request, context) as never;
    return this.#trace(this.#inner, request, context, parent) as never;
  }

  /** A server is not told whether a `begin` is sampled, so only the caller's side has a span for it. */
  begin(options: BeginOptions): Promise<TransactionExecutor> {
    if (!this.#tracer.isOn) return this.#inner.begin(options);
    const parent = this.#traced.kind === "client" ? this.#tracer.sample(undefined) : undefined;
    const span = parent && this.#begin(parent, "begin", this.#traced.kind);
    return this.#inner.begin(options).then(
      (transaction) => {
        span?.set("kvs.transaction.id", transaction.id);
        span?.end();
        return this.#within(transaction);
      },
      (error: unknown) => fail(span, error),
    );
  }

  #within(transaction: TransactionExecutor): TransactionExecutor {
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      // `await using` also rolls back what has been committed, and a server's rollback is told of no caller's trace.
      const isSkipped =
        request.type === "rollback" && (!transaction.isOpen || this.#traced.kind === "server");
      const parent = isSkipped
        ? undefined
        : (context.span ?? this.#tracer.sample(context.traceparent));
      if (parent === undefined) return transaction.execute(request, context);
      return this.#trace(transaction, request, context, parent);
    };
    return new PassedTransaction(transaction, execute as Executor["execute"]);
  }

  #trace(
    executor: Executor & { readonly id?: string },
    request: DataRequest,
    context: RequestContext,
    parent: SpanParent,
  ): unknown {
    const { scope, answer: format } = REQUEST_FORMATS[request.type];
    if (scope === "cluster" || UNTRACED.has(request.type))
      return executor.execute(request, context);
    const kind = parent === context.span ? "internal" : this.#traced.kind;
    const { collection } = request as { readonly collection?: unknown };
    const span = this.#begin(parent, request.type, kind, collection);
    if (span === undefined) return executor.execute(request, context);
    if (executor.id !== undefined) span.set("kvs.transaction.id", executor.id);
    let answer: unknown;
    try {
      answer = executor.execute(request, { ...context, span });
    } catch (error) {
      fail(span, error);
    }
    if (format.type === "batches") return tracedBatches(answer as Batches<unknown>, span);
    if (answer instanceof Promise) endWith(span, answer);
    else span.end();
    return answer;
  }

  #begin(parent: SpanParent, operation: string, kind: SpanKind, given?: unknown): Span | undefined {
    const { database } = this.#traced;
    const isNamed = typeof given === "string" && given !== "";
    const collection = isNamed ? given.slice(0, NAME_CHARACTERS_MAX) : undefined;
    const conventional = {
      "db.system.name": "kvs",
      "db.namespace": database,
      "db.collection.name": collection,
      "db.operation.name": operation,
    };
    return parent.child(`${operation} ${collection ?? database}`, conventional, kind);
  }
}

/** The span of a cursor lasts until its last step, or until it is closed. */
function tracedBatches<T>(answer: Batches<T> | Promise<Batches<T>>, span: Span): Batches<T> {
  const batches = new OpenBatches(answer);
  return {
    get isRepeatable() {
      return batches.isRepeatable;
    },
    async next(itemsMax, bytesMax) {
      const batch = await batches.next(itemsMax, bytesMax).catch((error) => fail(span, error));
      if (batch.isEnd) span.end();
      return batch;
    },
    readAhead: (itemsMax) => batches.readAhead(itemsMax),
    close() {
      span.end();
      return batches.close();
    },
  };
}

function fail(span: Span | undefined, error: unknown): never {
  span?.end(error);
  throw error;
}
