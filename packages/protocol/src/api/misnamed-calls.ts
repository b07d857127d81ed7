/**
 * Calls that people know from MongoDB's driver, mongoose, level and Redis, and that have another name here. Each throws
 * `BAD_OPTION` with what to write, where JavaScript would only say that it is not a function. The types do not have them.
 */
import { protocolError } from "../base/protocol-error.ts";

/** Gives the objects of a class a method for each misnamed call, unless the class has one of that name. */
export function adviseOnMisnamedCalls(prototype: object, owner: Owner): void {
  for (const [name, advice] of Object.entries(ADVICE[owner])) {
    if (Object.hasOwn(prototype, name)) continue;
    const value = (): never => {
      throw protocolError("BAD_OPTION", `${owner}.${name} does not exist; use ${advice}`);
    };
    // Like a method, it is not enumerable and can be replaced.
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}

type Owner = "db" | "kv" | "tx" | "collection" | "cursor";

const LOOP = "for await (const document of cursor), or await cursor.toArray()";

const KEYS = {
  set: "put(key, value)",
  del: "delete(key)",
  has: "(await get(key)) !== undefined",
  mget: "getMany(keys)",
  incr: "increment(key)",
  decrement: "increment(key, -1)",
  ttl: "(await getEntry(key))?.expiresAtMs",
  persist: "expire(key, null)",
  keys: "scan({keysOnly: true})",
  values: "scan()",
  entries: "scan()",
  iterator: "scan()",
  list: "scan({prefix})",
} as const;

const ADVICE: Readonly<Record<Owner, Readonly<Record<string, string>>>> = {
  db: {
    get: "db.kv.get(key)",
    put: "db.kv.put(key, value)",
    set: "db.kv.put(key, value)",
    delete: "db.kv.delete(key)",
    del: "db.kv.delete(key)",
    scan: "db.kv.scan(range)",
    batch: "db.kv.batch(operations)",
    db: "db.collection(name), since open and connect already return the database",
    listCollections: "await db.collections()",
    dropCollection: "db.collection(name).drop()",
    startSession: "db.transaction(async (tx) => { … })",
    withTransaction: "db.transaction(async (tx) => { … })",
  },
  kv: KEYS,
  tx: { set: KEYS.set, del: KEYS.del, abort: "rollback()" },
  collection: {
    create: "insert(document)",
    save: "update(id, document, {upsert: true})",
    findById: "get(id)",
    findMany: "find({filter}).toArray()",
    remove: "deleteMany(filter), or delete(id)",
    createIndexes: "createIndex(fields, options) for each index",
    listIndexes: "await indexes()",
    dropIndexes: "dropIndex(name) for each index",
    rename: "db.renameCollection(name, newName)",
  },
  cursor: {
    next: LOOP,
    hasNext: LOOP,
    forEach: LOOP,
    map: "(await cursor.toArray()).map(…)",
    exec: "await cursor.toArray()",
    lean: "await cursor.toArray(), which returns plain objects",
    close: "break to leave the loop; an unused or exhausted cursor does not need to be closed",
  },
};
