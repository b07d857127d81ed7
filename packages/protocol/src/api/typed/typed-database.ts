/**
 * The types of `db.with(definition)`. with-definition.ts has what they do at run time.
 *
 * The type of a collection is computed from its name when a program asks for it, so the compiler's work grows with the
 * collections that are used.
 */
import type { InputOf, StandardSchema } from "../../data/standard-schema.ts";
import type { FindQuery } from "../../data/query-spelling.ts";
import type {
  Isolation,
  RetryOptions,
  TransactionOptions,
} from "../../data/transaction-options.ts";
import type { AggregateCursor } from "../collections/aggregate-cursor.ts";
import type { AtCommit, WritesAtCommit } from "../transactions/at-commit.ts";
import type { ChangeFeed, DatabaseChange, DocumentChange, WatchOptions } from "../change-feed.ts";
import type { AggregateOptions, DocumentReadOptions, Written } from "../collections/collection.ts";
import type { Database } from "../database.ts";
import type { DatabaseDefinition, SchemaOutput } from "./definition.ts";
import type { Lease, LeaseOptions } from "../leases/lease.ts";
import type { PastDatabase } from "../past-database.ts";
import type { Queue, QueueWriter } from "../queues/queue.ts";
import type { RuledDatabase } from "../ruled-database.ts";
import type { Transaction } from "../transactions/transaction.ts";
import type {
  Filter,
  Found,
  IdOf,
  IndexName,
  Inferring,
  Projected,
  Projecting,
  StrictUpdate,
  Typed,
  TypedCollection,
  TypedCursor,
  TypedOperation,
} from "./typed-collection.ts";
import type { CheckedPipeline, PipelineResult, StatedPipeline } from "./typed-pipeline.ts";
import type { CheckedWith, Related, RelationsOf, WithRelated } from "./typed-relations.ts";
import type { BulkOptions, BulkResult, BypassOptions } from "../collections/write-options.ts";

/**
 * A database handle with the names and types of a definition. See docs/typescript.md.
 *
 * @typeParam Handle The kind of database, such as `ConnectedDatabase`, whose other members are
 *   unchanged.
 */
export type TypedDatabase<App extends DatabaseDefinition, Handle = Database> = TypedCalls<App> &
  Omit<Handle, keyof TypedCalls<DatabaseDefinition>>;

/** The members of a `TypedDatabase` whose types depend on the definition. */
export interface TypedCalls<App extends DatabaseDefinition> {
  /** Returns one of the definition's collections. Its schema parses each inserted document. */
  collection<Name extends keyof App["collections"] & string>(name: Name): CollectionOf<App, Name>;
  /** Begins a transaction that you end yourself, with `commit` or `rollback`. */
  begin(options?: Isolation | TransactionOptions): Promise<TypedTransaction<App>>;
  /**
   * Runs `body` in a transaction, commits it, and returns the result of `body`. After a conflict,
   * `body` runs again, so it should have no effects outside `tx`. See `Database.transaction`.
   */
  transaction<R>(
    body: (tx: TypedTransaction<App>) => Promise<R>,
    options?: RetryOptions,
  ): Promise<R>;
  /**
   * Returns a read-only view of the database as it was at a date or a version. It needs the option
   * `history`. Documents from before a migration may not match their type.
   */
  at(moment: Date | number): TypedPast<App>;
  /** Returns a handle that acts as a user with these claims, so that rules apply to its calls. */
  as(claims: object): TypedRuledDatabase<App>;
  /** Returns a feed of the commits that change keys or the definition's collections. */
  watch(options?: Omit<WatchOptions, "snapshot" | "startOver">): ChangeFeed<ChangeOf<App>>;
  /** Returns one of the definition's queues. Its schema parses the data of each added job. */
  queue<Data = AnyData, Name extends QueueName<App> = QueueName<App>>(
    name: Name,
  ): DefinedQueue<
    JobData<App, Name, Data>["output"],
    JobData<App, Name, Data>["input"],
    TypedTransaction<App>
  >;
  /** Waits until nobody else holds the named lease, and acquires it. See docs/leases.md. */
  lease(name: string, options?: LeaseOptions): Promise<Lease<TypedTransaction<App>>>;
  /**
   * Acquires the named lease, or returns `undefined` if another holder has it and is still renewing
   * it.
   */
  tryLease(name: string, options?: LeaseOptions): Promise<Lease<TypedTransaction<App>> | undefined>;
}

/** A `TypedDatabase` that acts as one user, so that rules apply to its calls. */
export type TypedRuledDatabase<App extends DatabaseDefinition, Handle = RuledDatabase> = Pick<
  TypedCalls<App>,
  keyof TypedCalls<DatabaseDefinition> & keyof RuledDatabase
> &
  Omit<Handle, keyof TypedCalls<DatabaseDefinition>>;

/** A transaction of a `TypedDatabase`. */
export interface TypedTransaction<App extends DatabaseDefinition> extends Omit<
  Transaction,
  "collection" | "queue" | "atCommit"
> {
  /** Queues writes that run when the transaction commits, without a round trip of their own. */
  readonly atCommit: Omit<AtCommit, "collection"> & {
    /** Returns a collection's write methods, which run at the commit and return nothing. */
    collection<Name extends keyof App["collections"] & string>(
      name: Name,
    ): WritesAtCommit<CollectionOf<App, Name>>;
  };
  /** Returns one of the definition's collections, within the transaction. */
  collection<Name extends keyof App["collections"] & string>(name: Name): CollectionOf<App, Name>;
  /** Returns a queue whose new jobs exist only if the transaction commits. */
  queue<Data = AnyData, Name extends QueueName<App> = QueueName<App>>(
    name: Name,
  ): QueueWriter<JobData<App, Name, Data>["input"]>;
}

/** A `TypedDatabase` as it was at one moment. */
export interface TypedPast<App extends DatabaseDefinition> extends Omit<
  PastDatabase,
  "collection"
> {
  /** Returns one of the definition's collections as it was at that moment, for reading. */
  collection<Name extends keyof App["collections"] & string>(
    name: Name,
  ): Omit<CollectionOf<App, Name>, NotInPast>;
}

type NotInPast =
  | `${"insert" | "update" | "replace" | "delete" | "drop" | "findOneAnd"}${string}`
  | ("bulkWrite" | "createIndex" | "setSchema" | "setRules" | "watch");

/**
 * The type of a collection's documents as reads return them, as in
 * `DocumentOf<typeof app, "orders">`.
 */
export type DocumentOf<
  App extends DatabaseDefinition,
  Name extends keyof App["collections"] & string,
> = Found<SchemaOutput<App["collections"][Name]>>;

type CollectionOf<
  App extends DatabaseDefinition,
  Name extends keyof App["collections"],
> = App["collections"][Name] extends infer Given
  ? DefinedCollection<
      SchemaOutput<Given>,
      SchemaInput<Given>,
      IndexNames<Given>,
      App["collections"],
      RelationsOf<Given>
    >
  : never;

type SchemaInput<Given> = Given extends { readonly schema: infer Schema extends StandardSchema }
  ? InputOf<Schema>
  : object;

type IndexNames<Given> = Given extends { readonly indexes: readonly (infer Index)[] }
  ? IndexName<Index>
  : string;

type OwnMethod =
  | "insert"
  | "insertOne"
  | "insertMany"
  | "bulkWrite"
  | "aggregate"
  | "find"
  | "findOne";

interface Relating<Collections, Relations, With> {
  /** The relations whose documents to add, as in `{ customer: true }`. See docs/relations.md. */
  readonly with?: Inferring<With, CheckedWith<Collections, Relations, With>>;
}

/**
 * A collection from a definition. Inserts take the schema's input type. All other calls use its
 * output type, which is what is stored.
 *
 * @typeParam Index The names that `hint` accepts.
 * @typeParam Collections The collections of the definition, which pipelines and relations can read.
 * @typeParam Relations The relations of this collection. The default fits every collection.
 */
export interface DefinedCollection<
  T extends object,
  Input = T,
  Index extends string = string,
  Collections = DatabaseDefinition["collections"],
  Relations = never,
> extends Omit<TypedCollection<T, IdOf<T>, Index, Found<T>, StrictUpdate<Found<T>>>, OwnMethod> {
  /**
   * Returns a cursor over the matching documents. The query runs when you first use the cursor.
   * Unlike the other methods, `find` takes its filter as `{ filter }`.
   *
   * @example
   * ```ts
   * const paid = await orders.find({ filter: { state: "paid" }, with: { customer: true } }).toArray();
   * ```
   */
  find<const Given = unknown, const With = unknown>(
    query?: Typed<FindQuery, Found<T>, Index> &
      Projecting<Found<T>, Given> &
      Relating<Collections, Relations, With> & { readonly filter?: Filter<Found<T>> },
    options?: DocumentReadOptions,
  ): Related<Collections, Relations, With> extends infer Members
    ? TypedCursor<WithRelated<Projected<Found<T>, Given>, Members>, Found<T>, Index, Members>
    : never;
  /**
   * Returns the first matching document, or `undefined`. An explicit `undefined` filter is refused.
   */
  findOne<const Given = unknown, const With = unknown>(
    filter?: Filter<Found<T>>,
    options?: Typed<Omit<FindQuery, "limit">, Found<T>, Index> &
      Projecting<Found<T>, Given> &
      Relating<Collections, Relations, With> &
      DocumentReadOptions,
  ): Promise<
    WithRelated<Projected<Found<T>, Given>, Related<Collections, Relations, With>> | undefined
  >;
  /**
   * Parses a new document with the schema, which applies defaults and transforms, and stores it.
   *
   * @returns The document's `_id`.
   */
  insert(document: Written<Input, IdOf<T>>): Promise<IdOf<T>>;
  /** Parses and stores a new document like `insert`, and returns `{ insertedId }`. */
  insertOne(
    document: Written<Input, IdOf<T>>,
    options?: BypassOptions,
  ): Promise<{ readonly insertedId: IdOf<T> }>;
  /**
   * Parses new documents with the schema, stores them atomically, and returns their ids. If you
   * pass `ordered`, the successful inserts are kept even if others fail, as in `bulkWrite`.
   */
  insertMany(
    documents: readonly Written<Input, IdOf<T>>[],
    options?: BulkOptions,
  ): Promise<IdOf<T>[]>;
  /**
   * Executes writes in order, in one commit. Inserted documents are parsed with the schema.
   *
   * @throws {BulkWriteError} If any write failed. The successful writes are still committed.
   */
  bulkWrite(
    operations: readonly TypedOperation<
      Written<T, IdOf<T>>,
      Found<T>,
      Index,
      StrictUpdate<Found<T>>,
      Written<Input, IdOf<T>>
    >[],
    options?: BulkOptions,
  ): Promise<BulkResult<IdOf<T>>>;
  /**
   * Returns a cursor over the results of an aggregation pipeline. The compiler checks its fields
   * and collections, and infers the result type. docs/typescript.md lists the stages that it follows.
   *
   * @typeParam R The type of the results after other stages. If you pass it, only the names of the
   *   stages and a leading `$match` are checked.
   */
  aggregate<R = never, const Stages = unknown>(
    pipeline: Inferring<
      Stages,
      unknown extends Stages
        ? StatedPipeline<Found<T>>
        : CheckedPipeline<Collections, Found<T>, Stages>
    >,
    options?: AggregateOptions,
  ): AggregateCursor<
    [R] extends [never] ? PipelineResult<Collections, Found<T>, Stages> : NoInfer<R>
  >;
}

/** A change in the feed of a `TypedDatabase`. Test its `collection` to learn the type of its documents. */
export type ChangeOf<App extends DatabaseDefinition> =
  | {
      [Name in keyof App["collections"] & string]: ChangeIn<
        Name,
        SchemaOutput<App["collections"][Name]>
      >;
    }[keyof App["collections"] & string]
  | Extract<DatabaseChange, { readonly type: "rename" }>
  | (Exclude<DatabaseChange, { readonly collection: string }> & {
      readonly collection?: undefined;
    });

type ChangeIn<Name, T> = DocumentChange<T, IdOf<T>> & { readonly collection: Name };

/** A queue from a definition. `add` takes the schema's input type, and handlers get its output. */
export interface DefinedQueue<Data, Input, Tx>
  extends
    Omit<Queue<Data, Tx>, keyof QueueWriter | "schedule">,
    QueueWriter<Input>,
    Pick<Queue<Input>, "schedule"> {}

/** The compiler's errors show the result of a conditional type, where they would show the name of another alias. */
type QueueName<App extends DatabaseDefinition> = Extract<keyof NonNullable<App["queues"]>, string>;

/**
 * The input and output types of a job's data. They come from the queue's schema, or from the call's
 * type argument if the definition names no queues.
 */
type JobData<App extends DatabaseDefinition, Name extends QueueName<App>, Stated> =
  string extends QueueName<App>
    ? { input: Stated; output: Stated }
    : DataOf<NonNullable<App["queues"]>[Name]["schema"]>;

interface DataOf<Schema> {
  input: InputOf<Schema>;
  output: Schema extends StandardSchema<infer Output> ? Output : never;
}

// oxlint-disable-next-line typescript/no-explicit-any -- a handler must be able to read the data of a queue without a schema
type AnyData = any;
