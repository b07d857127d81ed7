/**
 * What the shell calls `db`: the library's database, which also takes the calls of mongosh. Where both have a call of one name,
 * arguments that the library takes keep their meaning, and the others are read as mongosh reads them.
 */
import { inspect, isDeepStrictEqual, types } from "node:util";
import {
  type AggregateCursor,
  type Collection,
  type Cursor,
  type Database,
  FIND_QUERY,
  type FindQuery,
  type IndexFields,
} from "@kvs/protocol/internal";
import { CommandFailure } from "../invocation.ts";
import { pending } from "./pending.ts";

type Method = (...values: never[]) => unknown;
type Methods = Readonly<Record<string, Method>>;
type Options = Record<string, unknown>;

/** Calls that have the usual name of a collection. `db.users()` is the call, and `db.users.find()` asks the collection. */
const CALLS_AND_COLLECTIONS: ReadonlySet<string> = new Set(
  "users operations tenants documents stats collections lease queue queues".split(" "),
);
const READ_OPTIONS: ReadonlySet<string> = new Set(["exact", "consistency", "maxStalenessMs"]);

/**
 * A name that the database does not have is a collection: `db.people`.
 *
 * @param open Gives another database of the shell.
 */
export function shellDatabase(
  database: Database,
  open: (name: string) => Promise<Database>,
): Database {
  const collection = (...given: Parameters<Database["collection"]>): object =>
    shellCollection(database, database.collection(...given) as Collection<object>);
  const named = (name: string): object => collection(name);
  const own = {
    collection,
    getCollection: named,
    getName: () => database.name,
    getCollectionNames: async () => (await database.collections()).map(({ name }) => name),
    getCollectionInfos: ({ name }: { name?: string } = {}) => database.collections(name),
    getSiblingDB: open,
    begin: async (...given: []) => extended(await database.begin(...given)),
    transaction: (...given: unknown[]) =>
      database.transaction(...(given.map(withShellTransaction) as [never])),
  };
  Object.defineProperty(database, inspect.custom, { value: () => `[database ${database.name}]` });
  return new Proxy(extended(database, own), {
    get(target, name) {
      // `await` and `JSON.stringify` look for these two on every object.
      if (typeof name !== "string" || name === "then" || name === "toJSON")
        return Reflect.get(target, name) as unknown;
      if (!(name in target)) return named(name);
      const member: unknown = Reflect.get(target, name);
      const isBoth = CALLS_AND_COLLECTIONS.has(name) && typeof member === "function";
      return isBoth ? alsoCollection(member, named(name)) : member;
    },
  });
}

function shellCollection(database: Database, collection: Collection<object>): object {
  const { name } = collection;
  const find = (...given: unknown[]): Cursor<object> => collection.find(...queryOf(given));
  const aggregate = (...given: object[]): AggregateCursor<object> =>
    isPlain(given[0]) || given.length === 0
      ? collection.aggregate(given)
      : collection.aggregate(given[0] as object[], given[1]);
  return extended(collection, {
    find: (...given: unknown[]) => shellCursor(find(...given)),
    aggregate: (...given: object[]) => shellCursor(aggregate(...given)),
    getName: () => name,
    [inspect.custom]: () => `[collection ${name}]`,
    ...documentCalls(collection),
    ...indexCalls(collection),
    renameCollection: (to: string, dropTarget = false) =>
      database.renameCollection(name, to, { dropTarget }),
  });
}

function documentCalls(collection: Collection<object>): Methods {
  return {
    findOne: (...given: [filter?: object, second?: Options, options?: Options]) => {
      const [filter, second, options] = given;
      const isOptions = given.length < 3 && (!isPlain(second) || isQuery(second, READ_OPTIONS));
      if (isOptions) return collection.findOne(...(given as [object?, object?]));
      return collection.findOne(filter, { ...options, ...projectionOf(second) });
    },
    insert: (given: object, ...rest: []) =>
      Array.isArray(given)
        ? collection.insertMany(given, ...rest)
        : collection.insert(given, ...rest),
    update: (target: unknown, change: object, options?: Options) => {
      if (!isPlain(target)) return collection.update(target as string, change, options);
      const { multi, ...rest } = options ?? {};
      if (multi === true) return collection.updateMany(target, change, rest);
      const isUpdate = Array.isArray(change) || Object.keys(change).some(isOperator);
      return collection[isUpdate ? "updateOne" : "replaceOne"](target, change, rest);
    },
    remove: (filter: object, options: boolean | Options = {}) => {
      const { justOne, ...rest } = typeof options === "object" ? options : { justOne: options };
      return collection[justOne ? "deleteOne" : "deleteMany"](filter, rest);
    },
  };
}

function indexCalls(collection: Collection<object>): Methods {
  const dropIndex = async (index: unknown): Promise<boolean> => {
    if (!isPlain(index)) return collection.dropIndex(index as string);
    const found = (await collection.indexes()).filter(({ key }) =>
      isDeepStrictEqual(Object.entries(key), Object.entries(index)),
    );
    if (found.length > 1)
      throw new CommandFailure(
        `several indexes have these fields; specify one by name: ${found.map(({ name }) => name).join(", ")}`,
      );
    return found[0] !== undefined && collection.dropIndex(found[0].name);
  };
  return {
    getIndexes: () => collection.indexes(),
    dropIndex,
    createIndexes: async (keys: readonly IndexFields[], options?: object) => {
      const names: string[] = [];
      for (const key of keys) names.push(await collection.createIndex(key, options));
      return names;
    },
    dropIndexes: async (given: unknown = "*") => {
      const all = async (): Promise<string[]> =>
        (await collection.indexes()).slice(1).map(({ name }) => name);
      for (const index of given === "*" ? await all() : [given].flat()) await dropIndex(index);
    },
  };
}

/** The arguments of the library's `find`, from those or from `find(filter, projection, options)`. */
function queryOf(given: readonly unknown[]): Parameters<Collection<object>["find"]> {
  const [first, second, third] = given as (Options | undefined)[];
  const isReading =
    !isPlain(second) ||
    Object.entries(second).every(
      ([name, value]) => READ_OPTIONS.has(name) && value !== 0 && value !== 1,
    );
  const isFilter = isPlain(first) && !isQuery(first) && !isWrapped(first);
  if (
    !isFilter &&
    isPlain(first) &&
    ("comment" in first || "hint" in first) &&
    Object.keys(first).length === 1
  ) {
    const [name] = Object.keys(first);
    throw new CommandFailure(
      `${name} is an option of find; to filter by a field of that name, write find({ filter: { ${name}: … } }), ` +
        `and to find all documents, write find({ filter: {}, ${name}: … })`,
    );
  }
  const query = (isFilter ? { filter: first } : first) as FindQuery | undefined;
  if (isReading && third === undefined) return [query, second];
  return [{ ...query, ...third, ...projectionOf(second) }];
}

/** Whether the library takes an object for options of a query. `{ limit: { $gt: 5 } }` and `{ comment: 1 }` speak of fields. */
function isQuery(given: Options, others?: ReadonlySet<string>): boolean {
  return Object.entries(given).every(([name, value]) => {
    if (others?.has(name) === true) return value !== 0 && value !== 1;
    if (!FIND_QUERY.has(name)) return false;
    if (name === "after") return value === undefined || typeof value === "string";
    if (name === "comment")
      return others === undefined ? !isCondition(value) : value !== 0 && value !== 1;
    return !(name === "limit" || name === "skip") || !isCondition(value);
  });
}

/** `{ filter: {…}, limt: 5 }` is a query with a typing error, which the library names. */
function isWrapped({ filter }: Options): boolean {
  return isPlain(filter) && !isCondition(filter);
}

function isCondition(value: unknown): boolean {
  return value instanceof RegExp || (isPlain(value) && Object.keys(value).some(isOperator));
}

function isOperator(name: string): boolean {
  return name.startsWith("$");
}

function projectionOf(given: Options | undefined): object {
  return isPlain(given) && Object.keys(given).length > 0 ? { projection: given } : {};
}

function shellCursor(cursor: Cursor<object> | AggregateCursor<object>): object {
  const calls = readingCalls(cursor);
  return extended(cursor, {
    ...calls,
    pretty: () => cursor,
    batchSize: () => cursor,
    ...("project" in cursor && { projection: cursor.project.bind(cursor) }),
    size: "count" in cursor ? () => cursor.count() : calls["itcount"],
  });
}

/** The ways in which mongosh reads a cursor. After `hasNext` or `next`, the others go on from there. */
function readingCalls(
  source: AsyncIterable<unknown> & { toArray?(...given: []): Promise<unknown> },
): Methods {
  let begun: AsyncIterator<unknown> | undefined;
  let ahead: Promise<IteratorResult<unknown>> | undefined;
  const peek = (): Promise<IteratorResult<unknown>> =>
    (ahead ??= (begun ??= source[Symbol.asyncIterator]()).next());
  const next = (): Promise<IteratorResult<unknown>> => {
    const step = peek();
    ahead = undefined;
    return step;
  };
  const rest = {
    [Symbol.asyncIterator]: () => (begun ? { next } : source[Symbol.asyncIterator]()),
  };
  const forEach = async (callback: (result: unknown) => unknown): Promise<void> => {
    for await (const result of rest) await callback(result);
  };
  return {
    ...rest,
    forEach,
    hasNext: async () => (await peek()).done !== true,
    next: async () => ((await next()).value as unknown) ?? null,
    toArray: async (...given: []) => {
      if (begun === undefined && source.toArray !== undefined) return source.toArray(...given);
      const results: unknown[] = [];
      await forEach((result) => results.push(result));
      return results;
    },
    itcount: async () => {
      let count = 0;
      await forEach(() => count++);
      return count;
    },
    map: (callback: (result: unknown) => unknown) =>
      readingCalls({
        async *[Symbol.asyncIterator]() {
          for await (const result of rest) yield callback(result);
        },
      }),
  };
}

/** An argument of `db.transaction`. */
function withShellTransaction(given: unknown): unknown {
  if (typeof given !== "function") return given;
  return (transaction: object, ...rest: unknown[]): unknown =>
    given(extended(transaction), ...rest);
}

/**
 * A handle of the library with further members, which Tab finds too. The shell waits for the promises of its methods, and for
 * those of the handles that they give. The methods of `base` have private fields, so they get it as `this`.
 */
function extended<T extends object>(base: T, own: object = {}): T {
  const handle: T = new Proxy(Object.assign(Object.create(base) as T, own), {
    get(target, name): unknown {
      const member: unknown = Reflect.get(Object.hasOwn(target, name) ? target : base, name);
      if (name === "kv" && member instanceof Object) return extended(member);
      if (typeof member !== "function" || name === "constructor") return member;
      return (...given: unknown[]): unknown => {
        const result: unknown = member.apply(base, given);
        if (typeof name === "symbol" || types.isProxy(result)) return result;
        if (result instanceof Promise) return pending(result);
        return result === base ? handle : isHandle(result) ? extended(result) : result;
      };
    },
  });
  return handle;
}

/** Data are lists, or plain objects without methods. */
function isHandle(value: unknown): value is object {
  if (isPlain(value)) return Object.values(value).some((member) => typeof member === "function");
  return typeof value === "object" && value !== null && !(Symbol.iterator in value);
}

function isPlain(value: unknown): value is Options {
  return (
    typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}

function alsoCollection(method: object, collection: object): object {
  return new Proxy(method, {
    getPrototypeOf: () => collection,
    get: (_method, name) => Reflect.get(collection, name) as unknown,
  });
}
