import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  fromJson,
  toJson,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { callersPath } from "../invocation.ts";
import { harmlessConsole } from "./printer.ts";

const VALUE_TYPES = {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
};

export const HELP: string = `Type JavaScript. Promises and cursors are shown without await.

  db.people.find({ filter: { age: { $gt: 30 } } })   short for db.collection("people").find(…)
  db.people.updateOne({ _id: "ada" }, { $inc: { age: 1 } })
  db.people.search("ada lovelace")
  const n = await db.people.count()
  db.kv.get("key")

  use NAME           switch to another database
  show databases     also: collections, operations, users, roles
  it                 the next page of a cursor
  exit, Ctrl-D       leave the shell
  Ctrl-C             stop what is running
  Tab                complete methods, collections and fields

Values: ObjectId, UUID, Decimal128, Long, Double, Binary, Timestamp,
  RegularExpression, MinKey, MaxKey, ISODate
Functions: print, sleep, require, exit, use, toJson, fromJson, isKvsError`;

/** Gives the shell's code its globals, beside `own`. @returns What takes them away again. */
export function installGlobals(own: Readonly<Record<string, unknown>>): () => void {
  const console = harmlessConsole();
  const types = Object.entries(VALUE_TYPES).map(([name, type]) => [name, callable(type)]);
  const globals: Record<string, unknown> = {
    ...(Object.fromEntries(types) as object),
    ISODate: (text?: string) =>
      text === undefined ? new Date() : fromJson(JSON.stringify({ $date: text })),
    console,
    print: (...values: unknown[]) => console.log(...values),
    sleep: (ms: number) => sleep(ms),
    require: createRequire(callersPath("shell.js")),
    toJson,
    fromJson,
    isKvsError,
    ...own,
  };
  // An id is shown as it is typed, so that it can be copied into the next query.
  for (const { prototype } of [ObjectId, UUID]) {
    const name = prototype === ObjectId.prototype ? "ObjectId" : "UUID";
    const value = function (this: ObjectId | UUID): string {
      return `${name}("${this.toString()}")`;
    };
    Object.defineProperty(prototype, inspect.custom, { value, configurable: true });
  }
  const before = Object.keys(globals).map((name) => [name, Reflect.get(globalThis, name)]);
  Object.assign(globalThis, globals);
  return () => void Object.assign(globalThis, Object.fromEntries(before));
}

/** A class that also works without `new`, as in MongoDB's shell. */
function callable(type: object): object {
  return new Proxy(type as new () => object, {
    apply: (target, _self, values) => Reflect.construct(target, values) as object,
  });
}
