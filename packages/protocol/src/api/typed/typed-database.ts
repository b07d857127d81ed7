/**
 * The types of `db.with(definition)`. with-definition.ts has what they do at run time.
 *
 * The type of a collection is computed from its name when a program asks for it, so the compiler's work grows with the
 * collections that are used.
 */
import type { InputOf, StandardSchema } from "../../data/standard-schema.ts";
import type {
  Isolation,
  RetryOptions,
  TransactionOptions,
} from "../../data/transaction-options.ts";
import type { AggregateCursor } from "../collections/aggregate-cursor.ts";
import type { AtCommit, WritesAtCommit } from "../transactions/at-commit.ts";
import type { ChangeFeed, DatabaseChange, DocumentChange, WatchOptions } from "../change-feed.ts";
import type { AggregateOptions, Written } from "../collections/collection.ts";
import type { Database } from "../database.ts";
import type { DatabaseDefinition, SchemaOutput } from "./definition.ts";
import type { Lease, LeaseOptions } from "../leases/lease.ts";
import type { PastDatabase } from "../past-database.ts";
import type { Queue, QueueWriter } from "../queues/queue.ts";
import type { RuledDatabase } from "../ruled-database.ts";
import type { Transaction } from "../transactions/transaction.ts";
import type {
  Found,
  IdOf,
  IndexName,
  Inferring,
  StrictUpdate,
  TypedCollection,
  TypedOperation,
} from "./typed-collection.ts";
import type { CheckedPipeline, PipelineResult, StatedPipeline } from "./typed-pipeline.ts";
import type { BulkOptions, BulkResult, BypassOptions } from "../collections/write-options.ts";

/**
 * A database with the names and types of a definition: docs/typescript.md.
 *
 * @typeParam Handle The kind of database, such as `ConnectedDatabase`. Its other members stay as they are.
 */
export type TypedDatabase<App extends DatabaseDefinition, Handle = Database> = TypedCalls<App> &
  Omit<Handle, keyof TypedCalls<DatabaseDefinition>>;

interface TypedCalls<App extends DatabaseDefinition> {
  /** A collection of the definition. Its schema parses each inserted document. */
  collection<Name extends keyof App["collections"] & string>(name: Name): CollectionOf<App, Name>;
  /** As `Database.begin`. */
  begin(options?: Isolation | TransactionOptions): Promise<TypedTransaction<App>>;
  /** As `Database.transaction`: the body must be safe to repeat. */
  transaction<R>(
    body: (tx: TypedTransaction<App>) => Promise<R>,
    options?: RetryOptions,
  ): Promise<R>;
  /** As `Database.at`. Documents from before a migration may differ from their type. */
  at(moment: Date | number): TypedPast<App>;
  /** As `Database.as`. */
  as(claims: object): TypedRuledDatabase<App>;
  /** The commits that change keys, or collections of the definition. */
  watch(options?: Omit<WatchOptions, "snapshot">): ChangeFeed<ChangeOf<App>>;
  /** A queue of the definition. Its schema parses the data of each added job. */
  queue<Data = AnyData, Name extends QueueName<App> = QueueName<App>>(
    name: Name,
  ): DefinedQueue<
    JobData<App, Name, Data>["output"],
    JobData<App, Name, Data>["input"],
    TypedTransaction<App>
  >;
  lease(name: string, options?: LeaseOptions): Promise<Lease<TypedTransaction<App>>>;
  tryLease(name: string, options?: LeaseOptions): Promise<Lease<TypedTransaction<App>> | undefined>;
}

/** A `TypedDatabase` as one user may use it. */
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
  readonly atCommit: Omit<AtCommit, "collection"> & {
    collection<Name extends keyof App["collections"] & string>(
      name: Name,
    ): WritesAtCommit<CollectionOf<App, Name>>;
  };
  collection<Name extends keyof App["collections"] & string>(name: Name): CollectionOf<App, Name>;
  queue<Data = AnyData, Name extends QueueName<App> = QueueName<App>>(
    name: Name,
  ): QueueWriter<JobData<App, Name, Data>["input"]>;
}

/** A `TypedDatabase` as it was at one moment. */
export interface TypedPast<App extends DatabaseDefinition> extends Omit<
  PastDatabase,
  "collection"
> {
  collection<Name extends keyof App["collections"] & string>(
    name: Name,
  ): Omit<CollectionOf<App, Name>, NotInPast>;
}

type NotInPast =
  | `${"insert" | "update" | "replace" | "delete" | "drop" | "findOneAnd"}${string}`
  | ("bulkWrite" | "createIndex" | "setSchema" | "setRules" | "watch");

/** A document of a collection as reads give it, such as `DocumentOf<typeof app, "orders">`. */
export type DocumentOf<
  App extends DatabaseDefinition,
  Name extends keyof App["collections"] & string,
> = Found<SchemaOutput<App["collections"][Name]>>;

type CollectionOf<
  App extends DatabaseDefinition,
  Name extends keyof App["collections"],
> = App["collections"][Name] extends infer Given
  ? DefinedCollection<SchemaOutput<Given>, SchemaInput<Given>, IndexNames<Given>>
  : never;

type SchemaInput<Given> = Given extends { readonly schema: infer Schema extends StandardSchema }
  ? InputOf<Schema>
  : object;

type IndexNames<Given> = Given extends { readonly indexes: readonly (infer Index)[] }
  ? IndexName<Index>
  : string;

type OwnMethod = "insert" | "insertOne" | "insertMany" | "bulkWrite" | "aggregate";

/**
 * A collection of a definition. Inserts take the input of its schema, and all other calls the output, which is what is stored.
 *
 * @typeParam Index The names that `hint` takes.
 */
export interface DefinedCollection<
  T extends object,
  Input = T,
  Index extends string = string,
> extends Omit<TypedCollection<T, IdOf<T>, Index, Found<T>, StrictUpdate<Found<T>>>, OwnMethod> {
  /** As `Collection.insert`, after the schema has applied its defaults and transforms. */
  insert(document: Written<Input, IdOf<T>>): Promise<IdOf<T>>;
  insertOne(
    document: Written<Input, IdOf<T>>,
    options?: BypassOptions,
  ): Promise<{ readonly insertedId: IdOf<T> }>;
  insertMany(
    documents: readonly Written<Input, IdOf<T>>[],
    options?: BulkOptions,
  ): Promise<IdOf<T>[]>;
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
   * As `Collection.aggregate`. Types follow `$match`, `$sort`, `$skip`, `$limit`, `$sample`, `$project` and `$count`.
   *
   * @typeParam R The type of the results after other stages, which nothing checks.
   */
  aggregate<R = never, const Stages = unknown>(
    pipeline: Inferring<
      Stages,
      unknown extends Stages ? StatedPipeline<Found<T>> : CheckedPipeline<Found<T>, Stages>
    >,
    options?: AggregateOptions,
  ): AggregateCursor<NoInfer<[R] extends [never] ? PipelineResult<Found<T>, Stages> : R>>;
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

/** A queue whose jobs are added with the input of its schema, and run with the output. */
export interface DefinedQueue<Data, Input, Tx>
  extends Omit<Queue<Data, Tx>, keyof QueueWriter>, QueueWriter<Input> {}

type QueueName<App extends DatabaseDefinition> = keyof NonNullable<App["queues"]> & string;

/** If the definition names no queues, the data have the type that the call states. */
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
