import {
  type DocumentValue,
  type ExtendedJson,
  UnfitValue,
  parseIsoDate,
} from "@kvs/codec/internal";
import { type CancelSignal, type Environment, NOT_SAMPLED } from "@kvs/env/internal";
import {
  type Collection,
  DEFAULT_DATABASE,
  type Database,
  type DatabaseExecutor,
  type Executor,
  ExecutorDatabase,
  type HttpCaller,
  type HttpExchange,
  REQUEST_FORMATS,
  type ReadOptions,
  type RequestContext,
  badArgument,
  checkCollectionName,
  checkReadOptions,
  versionOfMoment,
  tooLateForHttp,
} from "@kvs/protocol/internal";
import type { Cursors } from "./cursors.ts";
import { type Condition, TagWitness } from "./entity-tags.ts";
import type { EventStreams } from "./event-streams.ts";
import { storedReply } from "./json-body.ts";
import { Data, type Reply } from "./reply.ts";
import { type Members, parseJson } from "./request-input.ts";
import type { Transactions } from "./transactions.ts";
import type { Turns } from "./turns.ts";

/** What outlasts a request. */
export interface Services {
  readonly environment: Environment;
  readonly cursors: Cursors;
  readonly transactions: Transactions;
  readonly streams: EventStreams;
  readonly turns: Turns;
}

/** A request that was admitted, with its checked input. */
export interface Asked {
  readonly services: Services;
  readonly exchange: HttpExchange;
  readonly caller: HttpCaller;
  readonly routeName: string;
  readonly parameters: ReadonlyMap<string, string>;
  readonly query: Members;
  readonly body: unknown;
  readonly condition: Condition | undefined;
}

/** What a route works with: its input, and the database or the transaction that its URL names. */
export class Call implements DatabaseExecutor {
  readonly asked: Asked;
  readonly isInTransaction: boolean;
  readonly consistency: ReadOptions | undefined;
  /** Passed with each later request. */
  checkDefinition: RequestContext["checkDefinition"];
  readonly #database: DatabaseExecutor;
  readonly #executor: Executor;
  readonly #at: number | undefined;
  #witness: TagWitness | undefined;
  /** Whether a write outside a transaction has begun. A route must not stop between two commits. */
  #hasWritten = false;

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(asked: Asked, database: DatabaseExecutor, transaction?: Executor) {
    this.asked = asked;
    this.isInTransaction = transaction !== undefined;
    this.#database = database;
    this.#executor = transaction ?? database;
    const { consistency, maxStalenessMs } = asked.query as ReadOptions;
    const isGiven = (consistency ?? maxStalenessMs) !== undefined;
    this.consistency = isGiven ? { consistency, maxStalenessMs } : undefined;
    checkReadOptions(this.consistency);
    const { at } = asked.query as { readonly at?: string };
    if (at !== undefined && this.isInTransaction)
      throw badArgument(
        "at",
        'the parameters "at" and "transaction" cannot be combined, because a transaction cannot read past versions',
      );
    this.#at = at === undefined ? undefined : versionIn(at);
  }

  /** Executes a request with the consistency and the deadline of this call. A cursor outlives the deadline. */
  readonly execute: Executor["execute"] = (request, context) => {
    const { exchange } = this.asked;
    this.requireTime();
    const { isLong, answer, kind } = REQUEST_FORMATS[request.type];
    const callerGone = this.#hasWritten ? undefined : exchange.callerGone;
    this.#hasWritten ||= kind.isWrite && !this.isInTransaction;
    const own: RequestContext = {
      consistency: this.consistency,
      at: this.#at,
      witness: this.#witness,
      checkDefinition: this.checkDefinition,
      deadlineMs: answer.type === "batches" ? undefined : exchange.deadlineMs,
      signal: isLong === true && answer.type !== "batches" ? this.#signal : undefined,
      callerGone,
      ...traceOf(exchange),
    };
    return this.#executor.execute(request, Object.assign(own, context, NOT_DECODED));
  };

  get #signal(): CancelSignal {
    const { exchange } = this.asked;
    return this.#hasWritten ? exchange.timeout : exchange.signal;
  }

  /** Has the database show the row of the next request to a witness. @param condition What a write demands of that row. */
  witness(of: "key" | "document", condition?: Condition): TagWitness {
    const transaction = this.asked.query["transaction"] as string | undefined;
    return (this.#witness = new TagWitness(of, condition, transaction));
  }

  /** Ends work of several requests or steps, for whose answer nobody waits any more. @throws {KvsError} `DEADLINE_EXCEEDED`. */
  requireTime(): void {
    const { exchange, services } = this.asked;
    if (services.environment.clock.monotonicMs() >= exchange.deadlineMs) throw tooLateForHttp();
  }

  begin(...options: Parameters<DatabaseExecutor["begin"]>): ReturnType<DatabaseExecutor["begin"]> {
    return this.#database.begin(...options);
  }

  /** The value of a parameter of the path. */
  parameter(name: string): string {
    return this.asked.parameters.get(name)!;
  }

  /** The members of the body, which have the types of the route's schema. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the schema has checked what the route claims
  body<T = Members>(): T {
    return this.asked.body as T;
  }

  get databaseName(): string {
    return this.asked.parameters.get("database") ?? DEFAULT_DATABASE;
  }

  /** @throws {KvsError} `QUERY_BAD_NAME`. */
  get collectionName(): string {
    const name = this.parameter("collection");
    checkCollectionName(name);
    return name;
  }

  /** The classes of the library check their arguments, so routes use them where they need no cursor. */
  get db(): Database {
    return this.databaseOver(this);
  }

  get collection(): Collection<object, DocumentValue> {
    return this.db.collection<object, DocumentValue>(this.collectionName);
  }

  databaseOver(executor: DatabaseExecutor): Database {
    const { clock, random } = this.asked.services.environment;
    return new ExecutorDatabase(this.databaseName, { clock, random, executor, close: stayOpen });
  }

  get form(): ExtendedJson {
    return (this.asked.query["format"] as ExtendedJson | undefined) ?? "relaxed";
  }

  data(value: unknown): Data {
    return new Data(value, this.form);
  }

  /** Returns a reply with one stored value. @param id Becomes its first member, `_id`. */
  stored(value: Uint8Array, id?: DocumentValue): Reply {
    return storedReply(value, this.form, this.asked.services.cursors.buffers, id);
  }

  /** A key or an id of the URL: the text itself, or with `type=json` the value that it spells. */
  typed(text: string, what: string): DocumentValue {
    return this.asked.query["type"] === "json" ? parseJson(text, what) : text;
  }
}

/** The server has sampled the HTTP request, and the requests of the database follow that decision. */
export function traceOf({ span }: HttpExchange): RequestContext {
  return span === undefined ? UNTRACED : { span };
}

const UNTRACED: RequestContext = { traceparent: NOT_SAMPLED };

async function stayOpen(): Promise<void> {
  // The server closes its databases.
}

/** Documents that the database has decoded on the way are plain, and answers need them exact. */
const NOT_DECODED: RequestContext = { decodes: false };

/** The version that the parameter `at` names. @throws {KvsError} `BAD_OPTION`. */
function versionIn(text: string): number {
  if (/^\d+$/.test(text)) return versionOfMoment(Number(text));
  try {
    // In a query, a plus sign that was not escaped arrives as a space.
    return versionOfMoment(
      parseIsoDate(text.replace(/ (?=\d\d:\d\d$)(?<=T.*)/, "+"), { losses: [] }),
    );
  } catch (error) {
    if (!(error instanceof UnfitValue)) throw error;
    throw badArgument("at", `the parameter "at" must be a version or a time: ${error.message}`);
  }
}
