/**
 * The executor of one database handle. It remembers what the program has declared about its
 * collections, with `collection(name, options)` or `with(definition)`, and applies that to all
 * requests of the handle, also in transactions:
 *
 * 1. A request that may store a document waits until the collection has its schema and indexes.
 *    Deletes do not, so that a program can remove the duplicates that fail a unique index.
 * 2. Reads through a declaring collection handle wait for the indexes. No read changes a schema.
 * 3. Requests to one collection keep their order, and so do all requests of one transaction.
 * 4. After a drop or a rename through this handle, the collection is set up again.
 * 5. Fields that a schema declares as longs are read as `bigint`.
 * 6. A write of a typed handle needs its own definition. Any other write needs one of the definitions.
 */
import { checkCollectionName } from "../../base/names.ts";
import type { BeginOptions } from "../../data/transaction-options.ts";
import {
  type DatabaseExecutor,
  type Executor,
  type CallerContext,
  type TransactionExecutor,
  ownedAnswer,
} from "../../executors/executor.ts";
import { PassedTransaction } from "../../executors/passed-transaction.ts";
import { type AnswerTo, type DataRequest, REQUEST_FORMATS } from "../../requests/requests.ts";
import { COLLECTION_OPTIONS } from "../call-options.ts";
import type { LiveReaders } from "../live/live-query.ts";
import { CollectionSetup, Need, detached } from "./collection-setup.ts";
import { type Collection, type CollectionOptions, ExecutorCollection } from "./collection.ts";
import { type RestoreLongs, answerWithLongs } from "./declared-longs.ts";
import { checkFlag } from "./write-options.ts";

type Answer<R extends DataRequest> = AnswerTo<R> | Promise<AnswerTo<R>>;

export class Declarations implements DatabaseExecutor {
  /** Those of the handle from which `as` or `at` has made this one. It has the rights for a setup. */
  root: Declarations = this;
  readonly #inner: DatabaseExecutor;
  readonly #setups = new Map<string, CollectionSetup>();
  readonly #queues = new Map<string, RequestQueue>();

  constructor(inner: DatabaseExecutor) {
    this.#inner = inner;
  }

  /** Implements `Database.collection`. @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_NAME`, `CODEC_…`. */
  open<T extends object, Id>(
    name: string,
    options: object | undefined,
    readers?: LiveReaders,
  ): Collection<T, Id> {
    const given = checkedOptions(name, options);
    if (given === undefined) return new ExecutorCollection(this, name, false, readers);
    const setup = this.setupOf(name);
    setup.declare(given);
    const execute: Executor["execute"] = (request, context) => {
      if (request.type === "aggregateInto" && request.into !== name)
        return this.#queues.get(name)!.pass(this, request, context, setup.until(Need.READ));
      const need = REQUEST_FORMATS[request.type].kind.isWrite ? Need.WRITE : Need.READ;
      return this.#pass(request, context, request.type === "drop" ? undefined : need);
    };
    const setUp = async (): Promise<void> => setup.until(Need.READ);
    return new ExecutorCollection({ execute }, name, false, readers && { ...readers, setUp });
  }

  /** Takes the options of `Transaction.collection`. @throws {KvsError} as `open`. */
  declareInTransaction(name: string, options: object | undefined): void {
    const given = checkedOptions(name, options);
    if (given !== undefined) this.root.setupOf(name).supplement(given);
  }

  setupOf(name: string): CollectionSetup {
    if (!this.#setups.has(name)) {
      this.#setups.set(name, new CollectionSetup(this.#inner, name));
      this.#queues.set(name, new RequestQueue());
    }
    return this.#setups.get(name)!;
  }

  /** Rule 5, for live queries and change feeds, which decode their documents themselves. */
  longsOf(name: string): RestoreLongs | undefined {
    return (this.#setups.get(name) ?? this.root.#setups.get(name))?.longs;
  }

  execute<R extends DataRequest>(request: R, context: CallerContext): Answer<R> {
    if (request.type === "setSchema") this.setupOf(request.collection); // for rule 5
    if (this.#setups.size === 0) return this.#inner.execute(request, context);
    return this.#pass(request, context, storesDocuments(request) ? Need.WRITE : undefined);
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    return this.within(await this.#inner.begin(options), options);
  }

  /**
   * Applies the declarations to a transaction.
   *
   * A transaction conflicts with a setup that follows its first read. So its first read of a
   * collection begins that setup, and `prepare` does so for a caller that does not retry.
   */
  within(inner: TransactionExecutor, options: BeginOptions): TransactionExecutor {
    let queue: RequestQueue | undefined;
    return new DeclaredTransaction(inner, (request, context) => {
      if (this.#setups.size === 0) return inner.execute(request, context);
      const setup = this.#setups.get(collectionOf(request));
      const writable = options.readOnly === true ? undefined : setup;
      const ready = storesDocuments(request)
        ? writable?.until(Need.WRITE, definitionOf(request))
        : writable?.prepare();
      const answer = (queue ??= new RequestQueue()).pass(inner, request, context, ready);
      return withLongs(setup, request, context, answer);
    });
  }

  /** Prepares all collections for a transaction. Returns `undefined` if they are prepared. */
  prepare(): Promise<unknown> | undefined {
    if (this.root.#setups.size === 0) return undefined;
    const preparing = [...this.root.#setups.values()].flatMap((setup) => setup.prepare() ?? []);
    return preparing.length === 0 ? undefined : Promise.all(preparing);
  }

  #pass<R extends DataRequest>(request: R, context: CallerContext, need?: Need): Answer<R> {
    const name = collectionOf(request);
    const setup = this.#setups.get(name);
    const ready = need && setup?.until(need, definitionOf(request));
    const answer =
      setup === undefined
        ? this.#inner.execute(request, context)
        : this.#queues.get(name)!.pass(this.#inner, request, context, ready);
    this.#noteChange(request, answer);
    return withLongs(setup, request, context, answer);
  }

  /** Rule 4. An explicit change of a schema or an index replaces what was declared. */
  #noteChange(request: DataRequest, answer: unknown): void {
    const { type } = request;
    if (type === "dropDatabase") for (const setup of this.#setups.values()) setup.repeat(answer);
    if (type === "renameCollection") this.#setups.get(request.to)?.repeat(answer);
    if (type === "drop" || type === "renameCollection")
      this.#setups.get(request.collection)?.repeat(answer);
    if (type === "setSchema" || type === "dropIndex")
      this.#setups.get(request.collection)?.withdraw(request, answer);
  }
}

/** A member of the request, because `atCommit` keeps no context. No format encodes it. */
const DEFINITION = Symbol("definition");

/** Rule 6: an executor whose writes are those of a typed handle with this definition. */
export function writingAs(definition: object, inner: Executor): Executor {
  return {
    execute: (request, context) =>
      inner.execute(
        storesDocuments(request) ? { ...request, [DEFINITION]: definition } : request,
        context,
      ),
  };
}

function definitionOf(request: DataRequest): object | undefined {
  return (request as { readonly [DEFINITION]?: object })[DEFINITION];
}

/** The executor of a transaction without the declarations of its handle, for a migration. */
export function undeclared(executor: TransactionExecutor): TransactionExecutor {
  return (executor as Partial<DeclaredTransaction>)["~undeclared"] ?? executor;
}

class DeclaredTransaction extends PassedTransaction {
  /** It has a name in place of a symbol, since a program may have two copies of this package. */
  readonly "~undeclared": TransactionExecutor;

  constructor(inner: TransactionExecutor, execute: Executor["execute"]) {
    super(inner, execute);
    this["~undeclared"] = inner;
  }
}

/** Rule 3. A request whose setup fails is not sent, and fails with the setup's error. */
class RequestQueue {
  /** Settles when the last request that waits has been sent. */
  #last: Promise<unknown> | undefined;

  pass<R extends DataRequest>(
    to: Executor,
    given: R,
    context: CallerContext,
    ready: Promise<unknown> | undefined,
  ): Answer<R> {
    if (ready === undefined && this.#last === undefined) return to.execute(given, context);
    const request = detached(given) as R;
    // The answer is wrapped, so that the next request does not wait for it.
    const sent = Promise.resolve(this.#last)
      .then(() => ready)
      .then(() => ({ answer: ownedAnswer(request, to.execute(request, context)) as Answer<R> }));
    const leave = (): void => {
      if (this.#last === last) this.#last = undefined;
    };
    const last = (this.#last = sent.then(leave, leave));
    return sent.then<AnswerTo<R>>(({ answer }) => answer);
  }
}

/** The options of a collection handle, or `undefined` if they declare nothing. */
function checkedOptions(
  name: string,
  options: object | undefined,
): CollectionOptions<object> | undefined {
  const { strictTypes, ...given } = COLLECTION_OPTIONS.read(options);
  checkCollectionName(name);
  checkFlag("strictTypes", strictTypes);
  return Object.values(given).some((value) => value !== undefined) ? given : undefined;
}

/** The collection that a request writes, or else the one that it reads. Empty if it has none. */
function collectionOf(request: DataRequest): string {
  if (request.type === "aggregateInto") return request.into;
  return (request as { readonly collection?: string }).collection ?? "";
}

function storesDocuments(request: DataRequest): boolean {
  if (request.type === "modify") return request.operations.some(({ type }) => type !== "delete");
  return request.type === "insert" || request.type === "update" || request.type === "aggregateInto";
}

function withLongs<R extends DataRequest>(
  setup: CollectionSetup | undefined,
  request: R,
  context: CallerContext,
  answer: Answer<R>,
): Answer<R> {
  const isDecoded = request.type === "modify" ? request.returns !== undefined : context.decodes;
  const longs = isDecoded === true ? setup?.longs : undefined;
  return longs === undefined ? answer : (answerWithLongs(request, answer, longs) as Answer<R>);
}
