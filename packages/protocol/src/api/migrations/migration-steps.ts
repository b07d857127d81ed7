/**
 * Runs one migration from where its record has left off.
 *
 * 1. A step is known by its place among the steps of its migration.
 * 2. A transaction, and each batch of a walk, commits together with the record, under the lease. So it takes effect once.
 * 3. A batch reads its documents in the serializable transaction that rewrites them, so it overwrites no other write.
 * 4. A failed step fails its migration even if `run` catches the error, because a later step would take its place in the record.
 * 5. A batch ends after `BATCH_MS`. A longer transaction would conflict with most concurrent writes, and lose all its work.
 * 6. If a batch of one document conflicts, its retry locks that document first. The priority of a retry lasts only a few seconds.
 */
import {
  type DocumentObject,
  type DocumentValue,
  compareBytes,
  encodeValueKey,
  isDocument,
  memberOf,
  toJson,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError, assert, isKvsError, quote } from "@kvs/env/internal";
import { badArgument, checkInteger, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { CURSOR_BATCH_BYTES, CURSOR_BATCH_DEFAULT, CURSOR_BATCH_MAX } from "../../base/limits.ts";
import { checkCollectionName } from "../../base/names.ts";
import { type FindQuery, givenMembers } from "../../data/query-spelling.ts";
import type { RetryOptions } from "../../data/transaction-options.ts";
import { exactReads } from "../../executors/exact-reads.ts";
import {
  type Executor,
  OpenBatches,
  PLAIN,
  type CallerContext,
  type TransactionExecutor,
} from "../../executors/executor.ts";
import type { Modification, ModifyRequest } from "../../requests/modify.ts";
import type { AnswerTo, DataRequest, RequestOf } from "../../requests/requests.ts";
import { readAll } from "../collections/cursor.ts";
import { type Database, type ExecutorDatabase, handleOver } from "../database.ts";
import { isUpdate } from "../collections/document-input.ts";
import { type RecordWriter, type RecordedMigration, mismatch } from "./migration-record.ts";
import type { DocumentRewrite, Migration, MigrationStep, WalkOptions } from "./migration.ts";
import { undeclared } from "../collections/declarations.ts";
import { ExecutorTransaction } from "../transactions/transaction.ts";
import { WRITE_METHODS, checkFlag, insertion } from "../collections/write-options.ts";

/** Every commit rewrites the record, which lists the steps. */
const STEPS_MAX = 1000;
/** A batch takes no further document after this time. A commit is still cheap beside that much work. */
const BATCH_MS = 1000;
/**
 * Attempts are counted, because one slow document can outlast any deadline. The pauses between this
 * many add up to about 25 s.
 */
const BATCH_RETRIES: RetryOptions = { attempts: 100, deadlineMs: Number.MAX_SAFE_INTEGER };
const WALK_OPTIONS: KnownOptions<WalkOptions> = new KnownOptions("walk", {
  batchSize: true,
  exact: true,
});
/** Documents are stored by the bytes of their ids, whatever the collation of their collection. */
const BY_BYTES = { collation: { locale: "simple" } } as const;
const LATEST: CallerContext = { consistency: { consistency: "linearizable" } };

interface Walk {
  readonly collection: string;
  readonly change: DocumentRewrite<never>;
  readonly exact: boolean;
  readonly lastKey: Uint8Array;
}

interface Page {
  readonly documents: readonly DocumentObject[];
  readonly next: string | undefined;
}

interface Batch {
  readonly progress: Partial<RecordedMigration>;
  /** The number of documents that it has visited, if its time ran out before the end of its page. */
  readonly countInTime: number | undefined;
}

export class MigrationSteps {
  /** The document that a walk is changing, for the message of a failure. */
  #visited: { readonly collection: string; readonly id: DocumentValue } | undefined;
  readonly #database: ExecutorDatabase;
  readonly #writer: RecordWriter;
  readonly #at: number;
  /** Describes the steps that `run` has begun or skipped. */
  readonly #steps: string[] = [];
  #running: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /**
   * @param database A handle that the lease of `writer` fences.
   * @param at The place of the migration in the record.
   */
  constructor(database: ExecutorDatabase, writer: RecordWriter, at: number) {
    this.#database = database;
    this.#writer = writer;
    this.#at = at;
  }

  /** Names what is running, for the message of a failure. */
  get place(): string {
    const visited = this.#visited;
    const document =
      visited && `, at the document ${toJson(visited.id)} of ${quote(visited.collection)}`;
    return `in the migration ${quote(this.#recorded.name)}${document ?? ""}`;
  }

  get #recorded(): RecordedMigration {
    return this.#writer.record.migrations[this.#at]!;
  }

  async run(migration: Migration): Promise<void> {
    const writer = this.#writer;
    const step: MigrationStep = {
      alter: (body) =>
        this.#take("an alteration", body, async () => {
          await body(handleOver(this.#database, this.#database.executor, this.#database));
          await this.#commit(async () => ({}));
        }),
      transaction: (body) =>
        this.#take("a transaction", body, () =>
          this.#commit(async (tx) => {
            await body(tx);
            return {};
          }),
        ),
      walk: (collection, change, options) =>
        this.#take(`a walk of "${collection}"`, change, () =>
          this.#walk(collection, change, options),
        ),
    };
    if (migration.run !== undefined) {
      await writer.commit(() => writer.withMigration(this.#at, { state: "started" }));
      try {
        await migration.run(step);
        if (this.#failure !== undefined) throw this.#failure.error;
        if (this.#running !== undefined) throw notAwaited();
        this.#requireRecorded(undefined);
      } finally {
        this.#failure ??= { error: notAwaited() }; // a step that outlives its migration must not commit
        await this.#running;
      }
    }
    await writer.commit(() =>
      writer.withMigration(this.#at, { state: "done", steps: [], walk: undefined }),
    );
  }

  /** Rules 1 and 4. @param description It is stored and compared, so its wording never changes. */
  #take(description: string, body: unknown, work: () => Promise<void>): Promise<void> {
    const earlier = this.#running;
    const taking = (async (): Promise<void> => {
      if (earlier !== undefined) this.#failure ??= { error: notAwaited() };
      if (this.#failure !== undefined) throw this.#failure.error;
      if (typeof body !== "function")
        throw badArgument(
          "body",
          `${description} requires a function, but got ${describeGiven(body)}`,
        );
      this.#requireRecorded(description);
      const count = this.#steps.push(description);
      if (count > STEPS_MAX)
        throw badArgument(
          "run",
          `a migration can have at most ${STEPS_MAX} steps; to process many documents, use step.walk`,
        );
      const { steps, walk } = this.#recorded;
      if (count > steps.length || (count === steps.length && walk !== undefined)) await work();
    })();
    const end = (failure?: { readonly error: unknown }): void => {
      this.#failure ??= failure;
      if (earlier === undefined) this.#running = undefined;
    };
    const ended = taking.then(
      () => end(),
      (error: unknown) => end({ error }),
    );
    this.#running ??= ended;
    return taking;
  }

  /** @param next Describes the step that `run` takes next; `undefined` if `run` has returned. */
  #requireRecorded(next: string | undefined): void {
    const recorded = this.#recorded.steps[this.#steps.length];
    if (recorded === undefined || recorded === next) return;
    throw mismatch(
      `step ${this.#steps.length + 1} was committed as ${recorded}, but is ${next ?? "missing"} in this run; ` +
        "do not reorder or skip steps that have started, and put conditions inside the steps",
    );
  }

  /** Rule 2. */
  #commit(
    body: (tx: ExecutorTransaction) => Promise<Partial<RecordedMigration>>,
    retries?: RetryOptions,
  ): Promise<void> {
    const writer = this.#writer;
    return writer.commit(async (tx) => {
      const written = new Set(writer.record.written);
      const view = new ExecutorTransaction(
        new Unvalidated(undeclared((tx as ExecutorTransaction).executor), written),
        new Set(),
      );
      const changes = await body(view);
      await view.finishWrites();
      if (this.#failure !== undefined) throw this.#failure.error;
      assert(
        this.#steps.length >= this.#recorded.steps.length,
        "a committed step never runs again",
      );
      return {
        ...writer.withMigration(this.#at, { ...changes, steps: [...this.#steps] }),
        written: [...written],
      };
    }, retries);
  }

  /**
   * A batch shrinks to what fits into its time, and is halved after each attempt that conflicts or
   * is too large. It grows back slowly.
   */
  async #walk(
    collection: string,
    change: Walk["change"],
    options: WalkOptions | undefined,
  ): Promise<void> {
    const { batchSize = CURSOR_BATCH_DEFAULT, exact = false } = WALK_OPTIONS.read(options);
    checkCollectionName(collection);
    checkInteger("batchSize", batchSize, 1, CURSOR_BATCH_MAX);
    checkFlag("exact", exact);
    const lastKey = this.#recorded.walk?.lastKey ?? (await lastKeyOf(this.#database, collection));
    let [limit, isRetry] = [batchSize, false];
    const attempt = async (tx: ExecutorTransaction): Promise<Partial<RecordedMigration>> => {
      const isContended = isRetry && limit === 1;
      if (isRetry) limit = Math.ceil(limit / 2);
      isRetry = true;
      const after = this.#recorded.walk?.after ?? "";
      const page = isContended
        ? await this.#lockNext(tx, collection, after)
        : await readPage(tx.executor, collection, { after, limit });
      const batch = await this.#batch(tx, { collection, change, exact, lastKey }, page);
      limit = batch.countInTime ?? limit;
      return batch.progress;
    };
    for (; ; isRetry = false) {
      try {
        await this.#commit(attempt, BATCH_RETRIES);
        if (this.#recorded.walk === undefined) return;
        limit = Math.min(batchSize, Math.ceil(1.25 * limit));
      } catch (error) {
        const isTooLarge =
          isKvsError(error, "TXN_TOO_LARGE", "BATCH_TOO_LARGE", "MEMORY_LIMIT") &&
          error.outcome === "none";
        if (!isTooLarge || limit === 1) throw error;
        limit = Math.ceil(limit / 2);
      }
    }
  }

  /** Rules 3 and 5. */
  async #batch(
    tx: ExecutorTransaction,
    { collection, change, exact, lastKey }: Walk,
    { documents, next }: Page,
  ): Promise<Batch> {
    const { clock } = this.#database.environment;
    const { walk = { after: "" } } = this.#recorded;
    let { documentCount } = this.#recorded;
    const endMs = clock.monotonicMs() + BATCH_MS;
    let after = next;
    let countInTime: number | undefined;
    const operations: Modification[] = [];
    for (const [at, document] of documents.entries()) {
      const id = memberOf(document, "_id")!;
      if (compareBytes(encodeValueKey(id), lastKey) > 0) {
        after = undefined;
        break;
      }
      if (at > 0 && clock.monotonicMs() >= endMs) {
        after = await this.#tokenAfter(collection, walk.after, documents.slice(0, at));
        countInTime = at;
        break;
      }
      this.#visited = { collection, id };
      const shown = exact ? document : (toPlain(document) as DocumentObject);
      const shownId = memberOf(shown, "_id");
      const changed = await change(shown as never, tx);
      if (changed !== undefined)
        operations.push(
          rewriting(
            id,
            shownId,
            exact || isUpdate(changed) ? changed : (withTypesOf(document, changed) as object),
          ),
        );
      this.#visited = undefined;
      documentCount++;
    }
    await (tx.executor as Unvalidated).writeResults(collection, operations);
    const position = after === undefined ? undefined : { after, lastKey };
    return { progress: { documentCount, walk: position }, countInTime };
  }

  /**
   * Rule 6. The next id is looked up outside the transaction, because a page also reads the following
   * document, and would conflict with its writers. A document that is inserted before that id
   * meanwhile is not visited, like any other that is inserted behind the walk.
   */
  async #lockNext(tx: ExecutorTransaction, collection: string, after: string): Promise<Page> {
    const { documents, next } = await this.#readIds(collection, after, 1);
    if (documents.length === 0) return { documents, next };
    const filter = { _id: memberOf(documents[0]!, "_id")! };
    await (tx.executor as Unvalidated).lock(collection, filter);
    return { ...(await readPage(tx.executor, collection, { filter })), next };
  }

  /** Reads outside the transaction. */
  #readIds(collection: string, after: string, limit: number): Promise<Page> {
    const query = { after, limit, projection: { _id: 1 } };
    return readPage(this.#database.executor, collection, query, LATEST);
  }

  /**
   * Returns the token that follows the visited part of a page. Only the database makes tokens, so this
   * reads that part again. It reads outside the transaction, which may have deleted those documents.
   *
   * @throws {KvsError} `TXN_CONFLICT` if another client has inserted or deleted one meanwhile.
   */
  async #tokenAfter(
    collection: string,
    after: string,
    visited: readonly DocumentObject[],
  ): Promise<string> {
    const { documents, next } = await this.#readIds(collection, after, visited.length);
    if (next !== undefined && compareBytes(lastKeyIn(documents), lastKeyIn(visited)) === 0)
      return next;
    const message =
      "another client inserted or deleted documents in the " +
      `current batch of step.walk on ${quote(collection)}`;
    throw new KvsError("TXN_CONFLICT", message, { outcome: "none", retryable: true });
  }
}

/** Reads exact documents in the order of their ids. */
async function readPage(
  executor: Executor,
  collection: string,
  options: Pick<FindQuery, "filter" | "after" | "limit" | "projection">,
  context: CallerContext = PLAIN,
): Promise<Page> {
  const query = { ...BY_BYTES, sort: { _id: 1 }, ...options } as const;
  const request = { type: "page", collection, query, bytesMax: CURSOR_BATCH_BYTES } as const;
  const documents = await readAll(
    () => new OpenBatches(exactReads(executor).execute(request, context)),
  );
  const next = documents.pop()!["next"] as string | undefined;
  return { documents, next };
}

function lastKeyIn(documents: readonly DocumentObject[]): Uint8Array {
  return encodeValueKey(memberOf(documents.at(-1)!, "_id")!);
}

async function lastKeyOf(database: Database, collection: string): Promise<Uint8Array> {
  const options = {
    ...BY_BYTES,
    sort: { _id: -1 },
    projection: { _id: 1 },
    exact: true,
    consistency: "linearizable",
  } as const;
  const last = await database.collection<DocumentObject>(collection).findOne({}, options);
  return last === undefined ? new Uint8Array(0) : encodeValueKey(last._id);
}

/**
 * A replacement must have its `_id`. Otherwise a function that returns only the new fields, or by accident the result of
 * another call, would wipe out every document.
 *
 * @param shownId The id as the function has got it. It may have lost the order of its names.
 */
function rewriting(id: DocumentValue, shownId: unknown, changed: object): Modification {
  if (isUpdate(changed)) return WRITE_METHODS.updateOne.operation({ _id: id }, changed, BY_BYTES);
  const members = new Map(givenMembers(changed));
  if (members.get("_id") === undefined) {
    const message =
      "the callback of step.walk must return update operators such as {$set: " +
      "…}, the whole document with its _id, or nothing";
    throw badArgument("change", message);
  }
  if (members.get("_id") === shownId) members.set("_id", id);
  return WRITE_METHODS.replaceOne.operation({ _id: id }, members, BY_BYTES);
}

/** Gives the numbers that have kept their place and value their stored types back. An `_id` stays the same object. */
function withTypesOf(stored: DocumentValue | undefined, given: unknown): unknown {
  if (stored === undefined) return given;
  if (typeof given === "number") return toPlain(stored) === given ? stored : given;
  if (Array.isArray(given))
    return Array.isArray(stored) ? given.map((each, at) => withTypesOf(stored[at], each)) : given;
  if (!isDocument(stored) || !given || Object.getPrototypeOf(given) !== Object.prototype)
    return given;
  const members = Object.entries(given).map(([name, value]) => [
    name,
    name === "_id" && typeof value === "object"
      ? value
      : withTypesOf(memberOf(stored, name), value),
  ]);
  return Object.fromEntries(members);
}

function notAwaited(): Error {
  return badArgument(
    "run",
    "migration steps must run one at a time; await each step, and do not start a step inside another",
  );
}

/** Gives every write `bypassValidation`. Only `modify` has that option, so inserts and replacements take its form. */
class Unvalidated implements TransactionExecutor {
  readonly id: string;
  readonly #inner: TransactionExecutor;
  readonly #written: Set<string>;
  /** The collections in which this transaction may have changed a stored document. */
  readonly #updated = new Set<string>();

  /** @param written Gets the names of the collections whose validation is skipped. */
  constructor(inner: TransactionExecutor, written: Set<string>) {
    this.id = inner.id;
    this.#inner = inner;
    this.#written = written;
  }

  get isOpen(): boolean {
    return this.#inner.isOpen;
  }

  get isAwaited(): boolean {
    return this.#inner.isAwaited;
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { type } = request;
    if (type === "commit" || type === "prepare")
      throw badArgument(
        "body",
        `a step must not call ${type}; the step is committed automatically, with its progress, when it returns`,
      );
    if (type !== "insert" && type !== "update" && type !== "modify")
      return this.#inner.execute(request, context);
    return this.#write(request, context) as Promise<AnswerTo<R>>;
  }

  /** Locks the document with an `_id`, by an update that changes nothing. */
  async lock(collection: string, filter: { readonly _id: DocumentValue }): Promise<void> {
    const unchanged = { $setOnInsert: { unused: true } };
    const operations = [WRITE_METHODS.updateOne.operation(filter, unchanged, BY_BYTES)];
    await this.#inner.execute(
      { type: "modify", collection, operations, onError: "undo", bypassValidation: true },
      PLAIN,
    );
  }

  /** Writes what the function of a walk has returned for the documents as they were at the start of the batch. */
  async writeResults(collection: string, operations: readonly Modification[]): Promise<void> {
    if (this.#updated.has(collection) && operations.some(({ type }) => type === "replace")) {
      const message =
        "the callback of step.walk cannot return a whole document, which could overwrite its " +
        `updates to ${quote(collection)} through tx; return update operators such as {$set: …}`;
      throw badArgument("change", message);
    }
    if (operations.length > 0)
      await this.#write({ type: "modify", collection, operations, onError: "undo" }, PLAIN);
  }

  async #write(
    request: RequestOf<"insert" | "update" | "modify">,
    context: CallerContext,
  ): Promise<unknown> {
    const { collection } = request;
    this.#written.add(collection);
    const operations = request.type === "modify" ? request.operations : [request];
    if (operations.some(({ type }) => type === "update" || type === "replace"))
      this.#updated.add(collection);
    const modify = (fields: Partial<ModifyRequest> & Pick<ModifyRequest, "operations">) =>
      this.#inner.execute(
        { type: "modify", collection, onError: "undo", ...fields, bypassValidation: true },
        context,
      );
    if (request.type === "modify") return modify(request);
    if (request.type === "insert") {
      const { inserted = [] } = await modify({
        operations: request.documents.map((each) => insertion("insert", each)),
      });
      return inserted.map(([, id]) => id);
    }
    const { id, replacement, ifVersion, upsert } = request;
    const operation = WRITE_METHODS.replaceOne.operation(
      { _id: { $eq: id } },
      replacement,
      undefined,
    );
    const { matched = 0, upserted = [] } = await modify({
      operations: [{ ...operation, ifVersion, upsert }],
    });
    return matched + upserted.length > 0;
  }
}
