/** The options of `collection()`: what they ask for, and the executor that sees to it before the first call. */
import { compareBytes, encodeDocument, toExact } from "@kvs/codec";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { type Collection, type CollectionOptions, ExecutorCollection } from "./collection.ts";
import { Encoded } from "../../data/encoded.ts";
import { withEncodedQuery } from "./collection-writes.ts";
import { type Executor, PLAIN, type RequestContext } from "../../executors/executor.ts";
import {
  type IndexDefinition,
  type IndexDescription,
  indexDefinition,
} from "../../requests/index-options.ts";
import { COLLECTION_OPTIONS } from "../call-options.ts";
import type { LiveReaders } from "../live/live-query.ts";
import { checkCollectionName } from "../../base/names.ts";
import type { AnswerTo, DataRequest } from "../../requests/requests.ts";
import { checkAgainst, encodeRules, withOutcome } from "../../requests/schema-rules.ts";
import { checkFlag } from "./write-options.ts";

/** A handle of a collection in a database. @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_NAME`, `CODEC_…`. */
export function openCollection<T extends object, Id>(
  executor: Executor,
  collection: string,
  options: CollectionOptions<T, Id> | undefined,
  readers?: LiveReaders,
): Collection<T, Id> {
  const given = COLLECTION_OPTIONS.read(options as CollectionOptions<object> | undefined);
  checkCollectionName(collection);
  checkFlag("strictTypes", given.strictTypes);
  const plain = new ExecutorCollection<T, Id>(executor, collection, false, readers);
  const [rules, indexes] = [rulesOf(given), indexesOf(given)];
  if (rules === undefined && indexes.length === 0) return plain;
  const { onSchemaChange } = given;
  let isReportDue = false;
  const setUp = async (): Promise<void> => {
    const stored = rules && (await executor.execute({ type: "schema", collection }, PLAIN));
    if (
      rules !== undefined &&
      (stored === undefined || compareBytes(stored.data, rules.bytes) !== 0)
    ) {
      const hasChanged = await executor.execute({ type: "setSchema", collection, rules }, PLAIN);
      isReportDue = hasChanged && onSchemaChange !== undefined;
    }
    if (isReportDue) {
      const report = await checkAgainst<string>(executor, collection, rules!);
      isReportDue = false;
      onSchemaChange!(report); // not awaited: it may call this handle, which waits for the setup
    }
    await createMissingIndexes(plain, indexes);
  };
  const holding = new SetupExecutor(executor, setUp);
  return new ExecutorCollection<T, Id>(
    holding,
    collection,
    false,
    readers && { ...readers, setUp: () => holding.untilSetUp() },
  );
}

export function rulesOf(options: CollectionOptions<object>): Encoded | undefined {
  const { schema, onSchemaChange } = options;
  if (onSchemaChange !== undefined && typeof onSchemaChange !== "function") {
    throw badArgument(
      "onSchemaChange",
      `onSchemaChange must be a function, but got ${describeGiven(onSchemaChange)}`,
    );
  }
  if (schema !== undefined) return encodeRules(schema, options);
  for (const name of ["validationLevel", "validationAction", "onSchemaChange"] as const) {
    if (options[name] !== undefined)
      throw badArgument(name, `${name} requires the option "schema"`);
  }
  return undefined;
}

export function indexesOf({ indexes = [] }: CollectionOptions<object>): IndexDefinition[] {
  if (!Array.isArray(indexes) || indexes.some((index) => index?.key === undefined)) {
    throw badArgument(
      "indexes",
      '"indexes" must be an array such as [{key: {email: 1}, unique: true}]',
    );
  }
  return indexes.map(({ key, ...rest }) => indexDefinition(key, rest));
}

export async function createMissingIndexes(
  collection: Pick<Collection<object>, "indexes" | "createIndex">,
  indexes: readonly IndexDefinition[],
): Promise<void> {
  const existing = indexes.length === 0 ? [] : await collection.indexes();
  for (const index of indexes) {
    const { key, ...rest } = index;
    if (!existing.some((each) => isSameIndex(each, index))) await collection.createIndex(key, rest);
  }
}

/** Where this cannot tell, as with a collation that the database has completed, `createIndex` finds that nothing differs. */
function isSameIndex({ state, ...stored }: IndexDescription, wanted: IndexDefinition): boolean {
  const name = wanted.name ?? wanted.key.flat().join("_");
  const given = { ...stored, key: Object.entries(stored.key) };
  return (
    state === "ready" &&
    compareBytes(comparableOptions(given), comparableOptions({ ...wanted, name })) === 0
  );
}

export function comparableOptions(given: object): Uint8Array {
  const options = Object.entries(given).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  return encodeDocument(options.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

interface Waiting {
  /** `undefined` if the caller waits only for the setup. */
  readonly request: DataRequest | undefined;
  readonly context: RequestContext;
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Holds requests back until the collection is set up, and then passes them on in their order, within one turn.
 *
 * 1. If the setup fails, the requests that waited fail with its error and without an effect, and the next one tries again.
 * 2. `drop` needs no setup, and undoes it.
 */
class SetupExecutor implements Executor {
  readonly #inner: Executor;
  readonly #setUp: () => Promise<void>;
  /** Not empty while `#run` runs. */
  readonly #waiting: Waiting[] = [];
  #isSetUp = false;

  constructor(inner: Executor, setUp: () => Promise<void>) {
    this.#inner = inner;
    this.#setUp = setUp;
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (this.#isSetUp && this.#waiting.length === 0 && request.type !== "drop") {
      return this.#inner.execute(request, context);
    }
    return this.#hold(detached(request), context) as Promise<AnswerTo<R>>;
  }

  async untilSetUp(): Promise<void> {
    if (!this.#isSetUp) await this.#hold(undefined, PLAIN);
  }

  #hold(request: DataRequest | undefined, context: RequestContext): Promise<unknown> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    if (this.#waiting.push({ request, context, resolve, reject }) === 1) void this.#run();
    return promise;
  }

  async #run(): Promise<void> {
    const waiting = this.#waiting;
    while (waiting.length > 0) {
      if (waiting[0]!.request?.type === "drop") {
        this.#isSetUp = false;
        await this.#pass(waiting[0]!);
        waiting.shift();
        continue;
      }
      let failure: { readonly error: unknown } | undefined;
      await this.#setUp().catch(
        (error: unknown) =>
          (failure = { error: withOutcome(error, "none", "could not set up the collection") }),
      );
      this.#isSetUp = failure === undefined;
      const drop = waiting.findIndex(({ request }) => request?.type === "drop");
      for (const each of waiting.splice(0, drop < 0 ? waiting.length : drop)) {
        if (failure === undefined) void this.#pass(each);
        else each.reject(failure.error);
      }
    }
  }

  async #pass({ request, context, resolve, reject }: Waiting): Promise<void> {
    try {
      resolve(request && (await this.#inner.execute(request, context)));
    } catch (error) {
      reject(error);
    }
  }
}

/** The request without the caller's objects, which may change while it waits. */
export function detached(request: DataRequest): DataRequest {
  if (request.type === "insert") return { ...request, documents: request.documents.map(copyOf) };
  if (request.type === "update") return { ...request, replacement: copyOf(request.replacement) };
  if (request.type === "modify")
    return { ...request, operations: request.operations.map(withEncodedQuery) };
  return "query" in request ? withEncodedQuery(request) : request;
}

function copyOf(document: object): object {
  return document instanceof Encoded ? document : (toExact(document) as object);
}
