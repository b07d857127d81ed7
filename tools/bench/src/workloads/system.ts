/** What YCSB and TPC-C ask of a database. Every system has the same cache, and syncs a write before it answers. */
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";

/** A database that is open and empty. Outside `transaction`, each call commits by itself. */
export interface System extends Subject, Operations {
  /** The server whose processor time a row reports; default: this process. Rows report no peer's time. */
  readonly pid?: number;
  /** What a row says of it. */
  readonly note?: string;
  create(collection: Collection<Document>): Promise<unknown>;
  /** Does what a bulk load leaves to do: a checkpoint, and statistics for a planner that uses them. */
  settle(): Promise<unknown>;
  /** Commits what `body` does, and repeats it after a conflict. An error of `body` rolls it back, and is passed on. */
  transaction<R>(access: Access, body: (transaction: Transaction) => Promise<R>): Promise<R>;
}

/** Starts a system, or tells why it cannot be had. */
export type OpenSystem = (context: RunContext) => Promise<System | string>;

export type Access = "read" | "write";

export interface Transaction extends Operations {
  /** The last writes, whose results the body does not need. Each system sends them in as few round trips as it can. */
  readonly atCommit: Writes<void>;
  /** Makes calls in their order, of which none needs the result of another. It is `pipelined` or `oneByOne`. */
  readonly all: AllCalls;
}

export type AllCalls = <Results extends readonly unknown[] | []>(calls: {
  readonly [At in keyof Results]: () => Promise<Results[At]>;
}) => Promise<Results>;

/** Sends each call without waiting for the one before. It throws the failure of the earliest, which has caused those of the others. */
export const pipelined: AllCalls = async (calls) => {
  const answers = await Promise.allSettled(calls.map((call) => call()));
  return answers.map((answer) => {
    if (answer.status === "rejected") throw answer.reason;
    return answer.value;
  }) as never;
};

/** For a system that has no round trips, or whose transactions take one call at a time. */
export const oneByOne: AllCalls = async (calls) => {
  const results: unknown[] = [];
  for (const call of calls) results.push(await call());
  return results as never;
};

/** Lists of documents and changes are not empty. */
export interface Writes<Result> {
  insert<T extends Document>(collection: Collection<T>, documents: readonly T[]): Result;
  update<T extends Document>(collection: Collection<T>, change: Change<T>): Result;
  /** The changes are of different documents, and all name the same fields. */
  updateEach<T extends Document>(collection: Collection<T>, changes: readonly Change<T>[]): Result;
}

/** Each call is one request to a server. Lists of ids are not empty. */
export interface Operations extends Writes<Promise<unknown>> {
  get<T extends Document>(collection: Collection<T>, id: string): Promise<T | undefined>;
  /** Those that exist, in any order. */
  getMany<T extends Document>(collection: Collection<T>, ids: readonly string[]): Promise<T[]>;
  /** In the order of ids. */
  range<T extends Document>(collection: Collection<T>, range: IdRange): Promise<T[]>;
  /** By the collection's index, and in its order. */
  lookUp<T extends Document>(collection: Collection<T>, query: IndexQuery): Promise<T[]>;
  /** How many of these documents have a number below `bound` in the field. */
  countBelow<T extends Document>(
    collection: Collection<T>,
    ids: readonly string[],
    field: keyof T & string,
    bound: number,
  ): Promise<number>;
  /** Returns whether the document exists. */
  update<T extends Document>(collection: Collection<T>, change: Change<T>): Promise<boolean>;
  /** Returns the document as it is afterwards. It must exist. */
  updateAndGet<T extends Document, Whole>(
    collection: Collection<T> & { readonly whole?: Whole },
    change: Change<NoInfer<Whole>>,
  ): Promise<T>;
  delete(collection: Collection<Document>, ids: readonly string[]): Promise<unknown>;
}

export interface Document {
  readonly _id: string;
}

export interface Collection<T extends Document> {
  readonly name: string;
  /** Its one index beside that of `_id`. Both fields hold texts that never change. */
  readonly index?: { readonly equal: string; readonly order: string };
  /** The fields that a read returns beside `_id`; default: all. */
  readonly fields?: readonly string[];
  /** The same fields, in the language of KVS and MongoDB. */
  readonly projection?: Readonly<Record<string, 1>>;
  /** Never set: it only carries the type. */
  readonly document?: T;
}

/** The same collection, of which reads return only `_id` and these fields. */
export function only<T extends Document, const Field extends keyof T & string>(
  { name, index }: Collection<T>,
  fields: readonly Field[],
): Collection<Pick<T, Field | "_id">> & { readonly whole?: T } {
  const projection = Object.fromEntries(fields.map((field) => [field, 1] as const));
  return { name, ...(index && { index }), fields, projection };
}

/** The first `limit` documents with `from <= _id < to`. */
export interface IdRange {
  readonly from: string;
  readonly to: string;
  readonly limit: number;
}

/** The first `limit` documents that have `value` in the index's field `equal`. */
export interface IndexQuery {
  readonly value: string;
  readonly direction: 1 | -1;
  readonly limit: number;
}

/** Replaces the fields in `set`, and adds the integers in `add` to their fields. */
export interface Change<T> {
  readonly id: string;
  readonly set?: Partial<T>;
  readonly add?: { readonly [Field in keyof T]?: number };
}

/** Sorts after every id of the workloads, and after every id that begins with the text before it. */
export const AFTER_IDS = "~";
/** The least that MongoDB accepts. */
export const CACHE_MB = 256;
/** How long a transaction is repeated. MongoDB's driver has this limit built in. */
export const RETRY_MS = 120_000;

/** Large enough that the sync of each batch hardly counts. */
const LOAD_BATCH = 1000;

/** Creates a collection and fills it. */
export async function load<T extends Document>(
  system: System,
  collection: Collection<T>,
  documents: Iterable<T>,
): Promise<void> {
  await system.create(collection);
  let batch: T[] = [];
  for (const document of documents) {
    if (batch.push(document) < LOAD_BATCH) continue;
    await system.insert(collection, batch);
    batch = [];
  }
  if (batch.length > 0) await system.insert(collection, batch);
}

/** A change in the update language of KVS and MongoDB. */
export function operatorsOf<T>({ set, add }: Change<T>): object {
  return { ...(set && { $set: set }), ...(add && { $inc: add }) };
}
