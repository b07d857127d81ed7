/** Makes a call through one protocol. Only answers of the same protocol are compared, so each has its own form. */
import { toJson } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { Collection, RuledDatabase } from "@kvs/protocol";
import { type Db, MongoServerError } from "mongodb";
import { toBson } from "../bson-values.ts";
import { bulkEntry, named } from "../scenario.ts";
import type { RuledCall } from "./draw-case.ts";

export interface Outcome {
  readonly isError: boolean;
  readonly value: unknown;
}

/** @returns `undefined` if its protocol has no such call. */
export type Caller = (collection: string, call: RuledCall) => Promise<Outcome | undefined>;

type Methods = Readonly<Record<string, (...given: unknown[]) => unknown>>;

export function nativeCaller(db: RuledDatabase): Caller {
  return async (name, call) => {
    const { method, filter = {}, options } = call;
    const collection: Collection<object> = db.collection(name);
    try {
      if (method !== "find" && method !== "page")
        return await invoke(collection, method, argumentsOf(name, call));
      const cursor = collection.find({ filter: filter as object, ...options });
      return outcomeOf(false, await (method === "page" ? cursor.page() : cursor.toArray()));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return outcomeOf(true, { ...(error as object), message: error.message });
    }
  };
}

export function driverCaller(db: Db): Caller {
  return async (name, call) => {
    if (["get", "delete", "page", "search", "complete"].includes(call.method)) return undefined;
    try {
      return await invoke(
        db.collection(name),
        call.method,
        toBson(argumentsOf(name, call)) as unknown[],
      );
    } catch (error) {
      const { name: kind, code, message, result, writeErrors } = error as MongoServerError;
      if (!(error instanceof MongoServerError) && kind !== "MongoInvalidArgumentError") throw error;
      return outcomeOf(true, { code, message, result, writeErrors });
    }
  };
}

/** @param url That of a database. */
export function httpCaller(url: string, authorization?: string): Caller {
  return async (name, call) => {
    const [method, path, body] = routeOf(name, call);
    const sent = body && { body: toJson(body, "canonical") };
    const response = await fetch(`${url}/collections/${name}/${path}`, {
      method,
      headers: authorization === undefined ? {} : { authorization },
      ...sent,
    });
    const text = await response.text();
    return outcomeOf(!response.ok, [response.status, text && JSON.parse(text)]);
  };
}

function routeOf(
  name: string,
  call: RuledCall,
): readonly [method: string, path: string, body?: object] {
  const { method, filter, operand, options } = call;
  const [first] = argumentsOf(name, call);
  const change = /replace/iu.test(method) ? { replacement: operand } : { update: operand };
  const routes: Partial<Record<RuledCall["method"], ReturnType<typeof routeOf>>> = {
    get: ["GET", `documents/${first as string}`],
    delete: ["DELETE", `documents/${first as string}`],
    complete: ["GET", `search/completions?q=${first as string}`],
    search: ["POST", method, first as object],
    insertMany: ["POST", "documents", first as object],
    page: ["POST", "find", { filter, ...options, after: "" }],
    countDocuments: ["POST", "count", { filter, ...options }],
    distinct: ["POST", method, { field: first, filter }],
    aggregate: ["POST", method, { pipeline: first, ...options }],
    bulkWrite: ["POST", method, { operations: first, ...options }],
  };
  return routes[method] ?? ["POST", method, { filter, ...change, ...options }];
}

/** KVS's collections and those of MongoDB's driver take the same. */
function argumentsOf(
  name: string,
  { method, filter, operand, operations, options }: RuledCall,
): unknown[] {
  if (operations !== undefined)
    return [operations.map((each) => bulkEntry(each, each.options ?? {})), options];
  if (method === "distinct") return [operand, filter ?? {}];
  if (method === "search") return [operand];
  return [filter, method === "aggregate" ? named(operand!, name) : operand, options].filter(
    (each) => each !== undefined,
  );
}

async function invoke(
  collection: object,
  method: string,
  given: readonly unknown[],
): Promise<Outcome> {
  const result = (collection as Methods)[method]!(...given) as Partial<Methods>;
  return outcomeOf(false, await Promise.resolve(result["toArray"]?.() ?? result));
}

function outcomeOf(isError: boolean, value: unknown): Outcome {
  return { isError, value };
}
