import { randomBytes, randomInt, randomUUID } from "node:crypto";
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
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { CommandFailure, callersPath } from "../invocation.ts";
import { pending } from "./pending.ts";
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

/** How mongosh spells values. */
const MONGOSH_VALUES: Readonly<Record<string, (...values: never[]) => unknown>> = {
  ISODate: (text?: string) =>
    text === undefined ? new Date() : fromJson(JSON.stringify({ $date: text })),
  NumberInt: (value: number | string = 0) =>
    fromJson(JSON.stringify({ $numberInt: String(value) }), undefined, "strict"),
  NumberLong: (value: number | string = 0) => new Long(value),
  NumberDecimal: (value: number | string = 0) => new Decimal128(String(value)),
  BinData: (subtype: number, base64: string) =>
    fromJson(
      JSON.stringify({ $binary: { base64, subType: subtype.toString(16).padStart(2, "0") } }),
    ),
};

export const HELP: string = `Type JavaScript. The shell waits for database calls, with or without await.

  db.people.find({ age: { $gt: 30 } }, { name: 1 })   as in mongosh
  db.people.find({ filter: { age: 36 }, limit: 5 })   as in the library
  db.people.updateOne({ _id: "ada" }, { $inc: { age: 1 } })
  db.people.search("ada lovelace")
  const n = db.people.count()
  db.kv.get("key")

  use NAME           switch to another database
  show databases     also: collections, operations, users, roles
  it                 the next page of a cursor
  exit, Ctrl-D       leave the shell
  Ctrl-C             stop what is running
  Tab                complete methods, collections and fields

Values: ObjectId, UUID, Decimal128, Long, Double, Binary, Timestamp,
  RegularExpression, MinKey, MaxKey, ISODate, NumberInt, NumberLong, NumberDecimal, BinData
Functions: print, printjson, sleep, require, exit, use, toJson, fromJson, isKvsError`;

/** Gives the shell's code its globals, beside `own`. @returns What takes them away again. */
export function installGlobals(own: Readonly<Record<string, unknown>>): () => void {
  const console = harmlessConsole();
  const fresh: Readonly<Record<string, () => string>> = { ObjectId: objectIds(), UUID: randomUUID };
  const types = Object.entries(VALUE_TYPES).map(([name, type]) => [
    name,
    callable(type, fresh[name]),
  ]);
  const globals: Record<string, unknown> = {
    ...(Object.fromEntries(types) as object),
    ...Object.fromEntries(
      Object.entries(MONGOSH_VALUES).map(([name, make]) => [name, alsoWithNew(name, make)]),
    ),
    console,
    print: (...values: unknown[]) => console.log(...values),
    printjson: (...values: unknown[]) => console.log(...values),
    sleep: (ms: number) => pending(sleep(ms)),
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

/**
 * A class that also works without `new`, as in MongoDB's shell.
 *
 * @param fresh Gives the argument if there is none.
 */
function callable(type: object, fresh?: () => string): object {
  const construct = (target: new () => object, values: unknown[]): object =>
    Reflect.construct(target, values.length === 0 && fresh ? [fresh()] : values) as object;
  return new Proxy(type as new () => object, {
    apply: (target, _self, values) => construct(target, values),
    construct,
  });
}

/** mongosh takes `new ISODate(…)` too. `new` can only give an object, and an int is none. */
function alsoWithNew(name: string, make: (...values: never[]) => unknown): object {
  return function (...values: never[]): unknown {
    const value = make(...values);
    if (new.target === undefined || typeof value === "object") return value;
    throw new CommandFailure(`${name}(…) must be called without "new"`);
  };
}

/** Makes ids as MongoDB does: four bytes of seconds, five of this shell, and three of a counter. */
function objectIds(): () => string {
  const bytes = randomBytes(12);
  let counter = randomInt(2 ** 23);
  return () => {
    bytes.writeUInt32BE(Math.floor(Date.now() / 1000));
    bytes.writeUIntBE(counter++ % 2 ** 24, 9, 3);
    return bytes.toString("hex");
  };
}

/** What the command `show` takes. */
export const TOPICS: readonly string[] = "databases collections operations users roles".split(" ");
