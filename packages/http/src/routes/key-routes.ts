import { type Key, decodeExact, decodeKey, toPlain } from "@kvs/codec/internal";
import { type KeyOperation, type RawEntry, TTL_MS_MAX, keyBounds } from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { PAGE_SIZE, pageOf } from "../cursors.ts";
import { badRequest, notFound } from "../errors.ts";
import { Data, NO_CONTENT, type Reply, committed, json } from "../reply.ts";
import { DATABASE, type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  type Fields,
  type Schema,
  TEXT,
  VALUE,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

export const TYPE: Fields = {
  type: described(
    choice("text", "json"),
    'With json, keys and ids in the URL are Extended JSON, such as 7 or ["a",1]. Default: text.',
  ),
};
export const KEY: Schema = {
  title: "Key",
  description: "A string, a number, a boolean, null or bytes, or an array of these.",
};
export const COMMITTED: Schema = {
  title: "Committed",
  ...output({ version: described(COUNT, "The version of the commit; 0 within a transaction.") }),
};
const TTL: Schema = {
  type: "integer",
  minimum: 1,
  maximum: TTL_MS_MAX,
  description: "Milliseconds until the value expires.",
};
const KEEP_TTL: Schema = described(
  FLAG,
  "Keeps the expiry of the existing value, so that ttlMs applies only to a new key.",
);
const INTEGER: Schema = { type: "integer" };
const BOUNDS = ["prefix", "gt", "gte", "lt", "lte"] as const;

export const KEY_ROUTES: readonly Route[] = [
  {
    name: "getKey",
    at: `GET ${DATABASE}/keys/{key}`,
    summary: "Reads the value of a key. If it expires, the header Kvs-Expires-At-Ms tells when.",
    requests: ["get", "getForUpdate"],
    query: { ...TYPE, forUpdate: described(FLAG, "Locks the key. Requires a transaction.") },
    answers: { 200: VALUE, 304: undefined },
    hasVersion: true,
    async run(call) {
      const isLocking = call.asked.query["forUpdate"] === true;
      if (isLocking && !call.isInTransaction)
        throw badRequest('the parameter "forUpdate" requires the parameter "transaction"');
      const found = call.execute(
        { type: isLocking ? "getForUpdate" : "get", key: keyOf(call) },
        {},
      );
      // An answer that comes at once is a view of its page, which an `await` would outlast.
      return valueReply(call, found instanceof Promise ? await found : found);
    },
  },
  {
    name: "putKey",
    at: `PUT ${DATABASE}/keys/{key}`,
    summary: "Stores the request body as the value of a key.",
    requests: ["put", "batchIf"],
    query: { ...TYPE, ttlMs: TTL, keepTtl: KEEP_TTL },
    body: VALUE,
    answers: { 200: COMMITTED },
    hasVersion: true,
    async run(call) {
      const { condition, query, body: value } = call.asked;
      if (condition?.isAny === true)
        throw badRequest("If-Match must be an ETag, not *, when putting a key");
      const { ifVersion } = keyCondition(call);
      const ttlMs = query["ttlMs"] as number | undefined;
      const put = { type: "put", key: keyOf(call), value, ifVersion, ttlMs } as const;
      if (query["keepTtl"] !== true) return committed(await call.execute(put, {}));
      const operations = [{ ...put, keepTtl: true }];
      return committed(await call.execute({ type: "batchIf", operations }, {}));
    },
  },
  {
    name: "incrementKey",
    at: `POST ${DATABASE}/keys/{key}`,
    summary: "Adds an integer to the value of a key atomically. A missing key counts as 0.",
    requests: ["increment"],
    query: TYPE,
    body: input(
      { increment: described(INTEGER, "The amount to add, which may be negative.") },
      { ttlMs: described(TTL, "Milliseconds until the key expires, if this request creates it.") },
    ),
    answers: { 200: output({ value: described(INTEGER, "The new value.") }) },
    async run(call) {
      const { increment: amount, ttlMs } = call.body<{ increment: number; ttlMs?: number }>();
      const request = { type: "increment", key: keyOf(call), amount, ttlMs } as const;
      return json({ value: await call.execute(request, {}) });
    },
  },
  {
    name: "expireKey",
    at: `PATCH ${DATABASE}/keys/{key}`,
    summary: "Sets or removes the expiry of a key.",
    requests: ["expire"],
    query: TYPE,
    body: input({
      ttlMs: {
        ...described(TTL, "Milliseconds until the value expires, or null if it never should."),
        type: ["integer", "null"],
      },
    }),
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      const ttlMs = call.body<{ ttlMs: number | null }>().ttlMs ?? undefined;
      const request = { type: "expire", key: keyOf(call), ttlMs, ...keyCondition(call) } as const;
      if (await call.execute(request, {})) return NO_CONTENT;
      throw notFound("key");
    },
  },
  {
    name: "deleteKey",
    at: `DELETE ${DATABASE}/keys/{key}`,
    summary: "Removes a key.",
    requests: ["delete"],
    query: TYPE,
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      const request = { type: "delete", key: keyOf(call), ...keyCondition(call) } as const;
      if (await call.execute(request, {})) return NO_CONTENT;
      throw notFound("key");
    },
  },
  {
    name: "scanKeys",
    at: `GET ${DATABASE}/keys`,
    summary: "Reads a range of keys in order.",
    requests: ["scan"],
    query: {
      ...Object.fromEntries(BOUNDS.map((name) => [name, TEXT])),
      ...TYPE,
      reverse: FLAG,
      keysOnly: FLAG,
      limit: { type: "integer", minimum: 1 },
      ...PAGE_SIZE,
    },
    answers: {
      200: pageOf({ title: "Entry", ...output({ key: KEY, version: COUNT }, { value: VALUE }) }),
    },
    run(call) {
      const { query, services } = call.asked;
      const given = BOUNDS.filter((name) => query[name] !== undefined);
      const bounds = given.map((name) => [name, toPlain(call.typed(query[name] as string, name))]);
      const range = {
        ...keyBounds(Object.fromEntries(bounds)),
        isReverse: query["reverse"] === true,
        isKeysOnly: query["keysOnly"] === true,
        limit: query["limit"] as number | undefined,
      };
      return services.cursors.first(
        call,
        (context) => call.execute({ type: "scan", range }, context),
        ({ key, value, version }, page) =>
          page.addValue({
            key: decodeKey(key),
            value: value && new Data(decodeExact(value), page.form),
            version,
          }),
      );
    },
  },
  {
    name: "batchKeys",
    at: `POST ${DATABASE}/keys`,
    summary: "Puts, removes and checks several keys atomically.",
    requests: ["batch", "batchIf"],
    body: listOf(
      input(
        { type: choice("put", "delete", "check"), key: KEY },
        {
          value: VALUE,
          ttlMs: TTL,
          keepTtl: KEEP_TTL,
          ifVersion: described(COUNT, "The version that the key must have; 0 for a missing key."),
        },
      ),
    ),
    answers: { 200: COMMITTED },
    async run(call) {
      const operations = call.body<KeyOperation[]>().map((operation, at) => {
        if (operation.type === "put" && operation.value === undefined) {
          throw badRequest(`body[${at}] is missing the required field "value"`);
        }
        return { ...operation, key: toPlain(operation.key) as Key };
      });
      return committed((await call.db.kv.batch(operations)).version);
    },
  },
];

function keyOf(call: Call): Key {
  return toPlain(call.typed(call.parameter("key"), "the key")) as Key;
}

function valueReply(call: Call, entry: RawEntry | undefined): Reply {
  if (entry === undefined) throw notFound("key");
  const { value, version, expiresAtMs = 0 } = entry;
  const reply = { ...call.stored(value), version };
  if (expiresAtMs === 0) return reply;
  return { ...reply, headers: { "kvs-expires-at-ms": String(expiresAtMs) } };
}

function keyCondition(call: Call): { readonly ifVersion?: number } {
  const { condition } = call.asked;
  if (condition !== undefined) call.witness("key", condition);
  return versionOf(call);
}

/** The option with which the request of a conditional write is made. */
export function versionOf({ asked }: Call): { readonly ifVersion?: number } {
  const ifVersion = asked.condition?.ifVersion;
  return ifVersion === undefined ? {} : { ifVersion };
}
