import {
  type DocumentObject,
  type DocumentValue,
  encodeDocument,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import { type CancelSignal, isKvsError, throwIfCanceled } from "@kvs/env/internal";
import { exact } from "../../executors/exact-reads.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { Encoded, objectOf } from "../../data/encoded.ts";
import type {
  Atomicity,
  Modification,
  ModifyAnswer,
  ModifyRequest,
} from "../../requests/modify.ts";
import { QUERY_LIMITS, queryDocument } from "../../requests/query-document.ts";
import { BATCH_OPERATIONS_MAX } from "../../base/limits.ts";
import { batchTooLarge } from "../../base/arguments.ts";
import { withCallerStack } from "../caller-stack.ts";
import type { Collection, Stored } from "./collection.ts";
import type { CollectionDescription } from "../../requests/catalog-requests.ts";
import type { FindQuery } from "../../data/query-spelling.ts";
import { isQueryForFilter, listOf } from "./document-input.ts";
import { modifyInParts } from "./in-parts.ts";
import {
  BULK_OPTIONS,
  type BulkOperation,
  type BulkOptions,
  type BulkResult,
  BulkWriteError,
  type WriteMethod,
  type WriteOptions,
  bulkOperation,
  bulkResult,
  checkFlag,
} from "./write-options.ts";
import { protocolError } from "../../base/protocol-error.ts";

/** The arguments of a method that writes by a filter. */
type WriteCall = readonly [
  filter: object,
  change: object | undefined,
  options: WriteOptions | undefined,
];

type FilteredWrite = ReturnType<WriteMethod["operation"]>;

/** Turns a collection's writes by a filter, and its lists of writes, into `modify` requests. */
export class CollectionWrites<T extends object, Id> {
  readonly #collection: Pick<Collection<T, Id>, "name" | "find">;
  readonly #executor: Executor;
  readonly #isInTransaction: boolean;
  readonly #loginEnd: (() => CancelSignal) | undefined;

  /** @param loginEnd Gives the end of the current login. A write of several requests must not outlast it. */
  constructor(
    collection: Pick<Collection<T, Id>, "name" | "find">,
    executor: Executor,
    isInTransaction: boolean,
    loginEnd?: () => CancelSignal,
  ) {
    this.#loginEnd = loginEnd;
    this.#collection = collection;
    this.#executor = executor;
    this.#isInTransaction = isInTransaction;
  }

  write(
    method: WriteMethod,
    [filter, change, options]: WriteCall,
    returns?: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    let operation: FilteredWrite;
    try {
      operation = method.operation(filter, change, options);
    } catch (error) {
      throw withCallerStack(error); // the frames of the encoder would leave no room for the caller
    }
    if (!isQueryForFilter(filter)) return this.#send(operation, options, returns);
    // The caller may change its filter while the check runs. A write in parts needs the filter itself.
    const kept = options?.atomic === false ? operation : withEncodedQuery(operation);
    return this.#unlessWrapped(method.name, filter, () => this.#send(kept, options, returns));
  }

  async writeAndReturn(
    method: WriteMethod,
    [filter, change, options]: WriteCall,
  ): Promise<Stored<T, Id> | undefined> {
    const returns = options?.returnDocument ?? "before";
    const { document: data, whole } = await this.write(method, [filter, change, options], returns);
    return (
      data &&
      (objectOf(
        options?.exact === true ? exact({ data }) : { data, ...(whole && { whole }) },
      ) as Stored<T, Id>)
    );
  }

  async writeList(
    operations: readonly Modification[],
    options: BulkOptions | undefined,
    byDefault: ModifyRequest["onError"] = "stop",
  ): Promise<ModifyAnswer> {
    const { ordered, bypassValidation } = BULK_OPTIONS.read(options);
    checkFlag("ordered", ordered);
    checkFlag("bypassValidation", bypassValidation);
    const onError = ordered === undefined ? byDefault : ordered ? "stop" : "continue";
    const answer = await this.#modify(operations, onError, options);
    if (answer.errors !== undefined) throw new BulkWriteError(answer, answer.errors);
    return answer;
  }

  async bulkWrite(
    list: readonly BulkOperation<T>[],
    options: BulkOptions | undefined,
  ): Promise<BulkResult<Id>> {
    const entries = listOf("bulkWrite", list);
    if (entries.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(entries.length);
    let operations: Modification[];
    let wrapped: object | undefined;
    try {
      operations = entries.map(bulkOperation);
      wrapped = operations.map(filterOf).find(isQueryForFilter);
      operations = operations.map(withEncodedQuery);
    } catch (error) {
      throw withCallerStack(error);
    }
    const write = (): Promise<ModifyAnswer> => this.writeList(operations, options);
    return bulkResult(
      await (wrapped ? this.#unlessWrapped("a bulkWrite operation", wrapped, write) : write()),
    );
  }

  async #unlessWrapped(
    call: string,
    given: object,
    write: () => Promise<ModifyAnswer>,
  ): Promise<ModifyAnswer> {
    const loginEnd = this.#loginEnd?.();
    const exists = async (filter: object): Promise<boolean> =>
      (await this.#collection.find({ filter, limit: 1 }, { consistency: "linearizable" }).count()) >
      0;
    await refuseWrappedFilter(call, given, exists);
    throwIfCanceled(loginEnd);
    return write();
  }

  #send(
    operation: FilteredWrite,
    options: WriteOptions | undefined,
    returns: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    // Within a transaction all parts would be one commit all the same.
    if (options?.atomic !== false || this.#isInTransaction)
      return this.#modify([operation], "undo", options, returns);
    const loginEnd = this.#loginEnd?.();
    const { bypassValidation } = options;
    const modify = (part: Modification, atomicity?: Atomicity): Promise<ModifyAnswer> => {
      throwIfCanceled(loginEnd);
      return this.#modify([part], "undo", { bypassValidation, atomicity });
    };
    const mayBeSeries = (): Promise<boolean> => this.#mayBeSeries();
    return modifyInParts({ ids: (query) => this.#ids(query), mayBeSeries, modify }, operation);
  }

  async #mayBeSeries(): Promise<boolean> {
    const { name } = this.#collection;
    try {
      const found = await this.#executor.execute({ type: "collections", name }, PLAIN);
      const listed = toPlain(
        found as unknown as DocumentValue,
      ) as unknown as CollectionDescription[];
      return listed.some((each) => each.name === name && each.options.timeseries !== undefined);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return true; // a role may lack the right to ask
    }
  }

  async *#ids(query: FindQuery): AsyncGenerator<DocumentValue, void, undefined> {
    for await (const document of this.#collection.find(
      { ...query, projection: { _id: 1 } },
      { exact: true },
    )) {
      yield memberOf(document as DocumentObject, "_id")!;
    }
  }

  async #modify(
    operations: readonly Modification[],
    onError: ModifyRequest["onError"],
    options: Pick<ModifyRequest, "bypassValidation" | "atomicity"> | undefined,
    returns?: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    const { bypassValidation, atomicity } = options ?? {};
    const collection = this.#collection.name;
    return this.#executor.execute(
      { type: "modify", collection, operations, onError, returns, bypassValidation, atomicity },
      PLAIN,
    );
  }
}

function filterOf({ query }: Modification): object | undefined {
  return (query as FindQuery | undefined)?.filter;
}

/** The operations of a list are executed later, when the caller may have changed its objects. */
export function withEncodedQuery<T extends Pick<Modification, "query">>(operation: T): T {
  const { query } = operation;
  if (query === undefined || query instanceof Encoded) return operation;
  return { ...operation, query: new Encoded(encodeDocument(queryDocument(query), QUERY_LIMITS)) };
}

/**
 * Refuses the filter of a write if no document has a member named `filter`, and some document matches what it wraps.
 *
 * `find` takes `{filter: …}`, so people give the same to `deleteMany` and its siblings. There it asks for documents with a
 * member named `filter`, and the write silently changes nothing. Such documents exist, as saved searches for example, so the
 * shape alone is no mistake. The collection's content decides.
 *
 * @param given A filter of which `isQueryForFilter` is true.
 * @param exists Whether the collection has a document that matches.
 * @throws {KvsError} `BAD_OPTION`.
 */
async function refuseWrappedFilter(
  call: string,
  given: object,
  exists: (filter: object) => Promise<boolean>,
): Promise<void> {
  const { filter = {} } = given as FindQuery;
  try {
    if ((await exists({ filter: { $exists: true } })) || !(await exists(filter))) return;
  } catch (error) {
    // What is wrapped may be no filter, and the caller may lack the right to read. The write reports any other failure.
    if (isKvsError(error) && !error.retryable) return;
    throw error;
  }
  const [name = "owner"] = Object.keys(filter);
  const message =
    `${call} takes the filter directly, as in {${name.slice(0, 40)}: …}, not wrapped in {filter: …} as for find; ` +
    'to match a field named "filter", use {filter: {$eq: …}}';
  throw protocolError("BAD_OPTION", message);
}
