/**
 * What `db.with(definition)` does at run time: it lays the parsing of new documents and jobs, and the relations, over a handle.
 *
 * 1. Nothing is sent. The handle learns the collections, and checks each before its first write (defined-setup.ts).
 * 2. A value is parsed once. An overlay calls the plain object under it, whose methods never see the overlay. Updates and
 *    replacements skip transforms, since a document that was read has been transformed already (update-parser.ts).
 * 3. Parsing is synchronous, so writes keep the order of their calls.
 */
import { quote } from "@kvs/env/internal";
import { isStandardSchema } from "../../data/standard-schema.ts";
import type { NotingWrites } from "../transactions/at-commit.ts";
import type { ChangeFeed, DatabaseChange } from "../change-feed.ts";
import type { Collection, ExecutorCollection } from "../collections/collection.ts";
import { type Declarations, writingAs } from "../collections/declarations.ts";
import type { Executor } from "../../executors/executor.ts";
import { demandsOf, setUpDefined } from "./defined-setup.ts";
import type { Database } from "../database.ts";
import {
  type CollectionDefinition,
  type DatabaseDefinition,
  checkDefinition,
} from "./definition.ts";
import { listOf } from "../collections/document-input.ts";
import { RelatedReads, type RelationSource } from "../collections/related-reads.ts";
import type { Lease } from "../leases/lease.ts";
import type { Job, JobHandler } from "../queues/queue-job.ts";
import type { Queue, QueueWriter } from "../queues/queue.ts";
import { SchemaParser } from "./schema-parser.ts";
import type { Transaction } from "../transactions/transaction.ts";
import { parseBulkUpdate, parsingUpdates } from "./update-parser.ts";
import type { HasCollections } from "./typed-collection.ts";
import type { BulkOperation, BypassOptions } from "../collections/write-options.ts";

/** Implements `Database.with`, whose signature has the types. */
export function withDefinition(
  database: Database,
  definition: DatabaseDefinition,
  declarations: Declarations,
): Database {
  checkDefinition(definition);
  for (const [name, { schema }] of Object.entries(definition.collections)) {
    const setUp = (executor: Executor): Promise<boolean> =>
      setUpDefined(executor, definition, name);
    const demands = (): string => demandsOf(definition, name);
    declarations.setupOf(name).define({ source: definition, schema, demands, setUp });
  }
  return withOverlays(database, new Overlays(definition, (name) => declarations.longsOf(name)));
}

function withOverlays(database: Database, overlays: Overlays): Database {
  return overlay<Database & Overlaid>(database, {
    as: (claims) => withOverlays(database.as(claims) as Database, overlays),
    at(moment) {
      const past = database.at(moment);
      return overlay(past, { collection: overlays.collectionsOf(past) });
    },
    collection: overlays.collectionsOf(database),
    begin: async (options) => overlays.transaction(await database.begin(options)),
    transaction: (body, options) => database.transaction(overlays.body(body), options),
    watch: (options) => overlays.feed(database.watch(options)),
    lease: async (name, options) => overlays.lease(await database.lease(name, options)),
    async tryLease(name, options) {
      const lease = await database.tryLease(name, options);
      return lease && overlays.lease(lease);
    },
    queue: (name) => overlays.queue(database.queue(name)),
    "~overlays": overlays,
  });
}

/** A plain transaction as this database would hand it out, for callers that make their own. */
export function transactionAsOf(database: Database & Overlaid, tx: Transaction): Transaction {
  return database["~overlays"]?.transaction(tx) ?? tx;
}

interface Overlaid {
  /** It has a name in place of a symbol, since a bundler may give each route its own copy of this package. */
  readonly "~overlays"?: Overlays;
}

/** Makes the overlays of one definition. */
class Overlays {
  readonly #collections: DatabaseDefinition["collections"];
  readonly #documentParsers: ReadonlyMap<string, SchemaParser>;
  readonly #jobParsers: ReadonlyMap<string, SchemaParser>;
  readonly #relations: RelationSource;
  readonly #writing: (inner: Executor) => Executor;

  constructor(definition: DatabaseDefinition, longsOf: RelationSource["longsOf"]) {
    const { collections, queues = {} } = definition;
    this.#writing = (inner) => writingAs(definition, inner);
    this.#collections = collections;
    this.#relations = { collections, longsOf };
    this.#documentParsers = parsersOf("collection", collections);
    this.#jobParsers = parsersOf("queue", queues);
  }

  collectionsOf(source: HasCollections): HasCollections["collection"] {
    const open = (name: string, options?: never): Collection<object> =>
      this.#relating(name, this.#parsing(name, source.collection(name, options)));
    return open as HasCollections["collection"];
  }

  #relating(name: string, plain: Collection<object>): Collection<object> {
    if (this.#collections[name]?.relations === undefined) return plain;
    const resolved = <Query>(query: Query): Query => {
      const given = (query as { readonly with?: unknown } | undefined)?.with;
      if (given === undefined) return query;
      return { ...query, with: new RelatedReads(this.#relations, name, given) };
    };
    return overlay(plain, {
      find: (query, options) => plain.find(resolved(query), options),
      findOne: async (...given) =>
        await (given.length < 2
          ? plain.findOne(...given)
          : plain.findOne(given[0], resolved(given[1]))),
    });
  }

  #parsing(name: string, given: Collection<object>): Collection<object> {
    // A program that replaces `begin` may return collections of its own.
    const plain =
      (given as Partial<ExecutorCollection<object>>)["~through"]?.(this.#writing) ?? given;
    const parser = this.#documentParsers.get(name);
    if (parser === undefined) return plain;
    return parsingCollection(plain, parser, this.#collections[name]!);
  }

  transaction(tx: Transaction): Transaction {
    const writes = tx.atCommit as NotingWrites;
    const collection = (name: string): never =>
      writes.collectionThrough(name, (plain) => this.#parsing(name, plain)) as never;
    return overlay(tx, {
      // A program that replaces `begin` may return a transaction of its own, without `atCommit`.
      atCommit: writes && overlay(writes, { collection }),
      collection: this.collectionsOf(tx),
      queue: <Data>(name: string) => {
        const writer = tx.queue<Data>(name);
        return overlay(writer, parsingAdds(writer, this.#jobParsers.get(name)));
      },
    });
  }

  body<R>(body: (tx: Transaction) => R): (tx: Transaction) => R {
    return withArgument(body, (tx) => this.transaction(tx));
  }

  lease(lease: Lease): Lease {
    return overlay(lease, {
      transaction: (body, options) => lease.transaction(this.body(body), options),
    });
  }

  queue<Data>(queue: Queue<Data>): Queue<Data> {
    const parser = this.#jobParsers.get(queue.name);
    const dataOf = ({ data }: { readonly data: Data }): Data => parser?.longs?.(data) ?? data;
    const typed = <T extends { readonly data: Data }>(each: T): T => ({
      ...each,
      data: dataOf(each),
    });
    const typedJob = (job: Job<Data>): Job<Data> =>
      overlay(job, {
        data: dataOf(job),
        finish: (body, options) => job.finish(this.body(body), options),
      });
    return overlay(queue, {
      ...parsingAdds(queue, parser),
      jobs: async (...given) => (await queue.jobs(...given)).map(typed),
      async get(key) {
        const job = await queue.get(key);
        return job && typed(job);
      },
      async schedule(name, options) {
        // The plain call explains what is wrong with options that have no data.
        const data = options?.data === undefined ? undefined : parser?.parse(options.data);
        await queue.schedule(
          name,
          data === undefined ? options : { ...options, data: data as Data },
        );
      },
      schedules: async () => (await queue.schedules()).map(typed),
      work(...given: unknown[]) {
        // The handler comes first or after the options.
        const changed = given.map((each) => withArgument(each as JobHandler<Data>, typedJob));
        return queue.work(...(changed as [JobHandler<Data>]));
      },
    });
  }

  /** Leaves out the collections that the definition lacks, since the type of the feed does not have them. */
  feed(feed: ChangeFeed<DatabaseChange>): ChangeFeed<DatabaseChange> {
    const isDefined = (change: DatabaseChange): boolean =>
      !("collection" in change) ||
      Object.hasOwn(this.#collections, change.collection) ||
      (change.type === "rename" && Object.hasOwn(this.#collections, change.to));
    return overlay(feed, {
      // A generator would not pass `return` on to the feed while it waits.
      [Symbol.asyncIterator]() {
        const commits = feed[Symbol.asyncIterator]();
        return overlay(commits, {
          async next() {
            for (;;) {
              const step = await commits.next();
              if (step.done === true) return step;
              const changes = step.value.changes.filter(isDefined);
              if (changes.length > 0) return { done: false, value: { ...step.value, changes } };
            }
          },
        });
      },
    });
  }
}

function parsersOf(
  kind: string,
  byName: Readonly<Record<string, { readonly schema?: object }>>,
): Map<string, SchemaParser> {
  const parsers = new Map<string, SchemaParser>();
  for (const [name, { schema }] of Object.entries(byName)) {
    if (isStandardSchema(schema))
      parsers.set(name, new SchemaParser(schema, `${kind} ${quote(name)}`));
  }
  return parsers;
}

/** Its methods are `async`, so that a refusal by the schema is a rejection, like one by the database. */
function parsingCollection(
  plain: Collection<object>,
  parser: SchemaParser,
  { validationAction, validationLevel }: CollectionDefinition,
): Collection<object> {
  const onlyWarns = validationAction === "warn";
  // Only the database knows whether a document is invalid already, and so may get any update.
  const mayStoreInvalid = onlyWarns || validationLevel === "moderate";
  const parse = (document: unknown, options?: BypassOptions, index?: number): object =>
    parser.parseDocument(document, {
      index,
      isLenient: onlyWarns || options?.bypassValidation === true,
    });
  return overlay(plain, {
    ...parsingUpdates(plain, parser, mayStoreInvalid),
    insert: async (document, ...rest) => await plain.insert(parse(document), ...rest),
    insertOne: async (document, options) =>
      await plain.insertOne(parse(document, options), options),
    async insertMany(list, options) {
      const documents = listOf("insertMany", list).map((each, at) => parse(each, options, at));
      return await plain.insertMany(documents, options);
    },
    async bulkWrite(list, options) {
      const operations = listOf("bulkWrite", list).map((each, at): BulkOperation<object> => {
        const insertOne = (each as { insertOne?: { document?: object } } | undefined)?.insertOne;
        const isLenient = mayStoreInvalid || options?.bypassValidation === true;
        if (insertOne?.document === undefined)
          return parseBulkUpdate(parser, each, { index: at, isLenient });
        return {
          ...each,
          insertOne: { ...insertOne, document: parse(insertOne.document, options, at) },
        };
      });
      return await plain.bulkWrite(operations, options);
    },
  });
}

function parsingAdds<Data>(
  plain: QueueWriter<Data>,
  parser: SchemaParser | undefined,
): Partial<QueueWriter<Data>> {
  if (parser === undefined) return {};
  return {
    add: async (data, options) => await plain.add(parser.parse(data) as Data, options),
    async addMany(list) {
      // The plain call explains what is wrong with a job that has no data.
      const jobs = Array.from(listOf("addMany", list), (job, index) =>
        job?.data === undefined ? job : { ...job, data: parser.parse(job.data, { index }) as Data },
      );
      return await plain.addMany(jobs);
    },
  };
}

/** The callback with another argument. What is no function stays as it is, for the plain call to refuse. */
function withArgument<A, R>(
  callback: (argument: A) => R,
  change: (argument: A) => A,
): (argument: A) => R {
  return typeof callback === "function" ? (argument) => callback(change(argument)) : callback;
}

/** An object with some members replaced. The other methods are bound to the object, since they use its private fields. */
function overlay<T extends object>(plain: T, members: NoInfer<Partial<T>>): T {
  return new Proxy(plain, {
    get(_, name): unknown {
      if (Object.hasOwn(members, name)) return members[name as keyof T];
      const value: unknown = plain[name as keyof T];
      if (typeof value !== "function" || name === "constructor") return value;
      return value.bind(plain);
    },
  });
}
