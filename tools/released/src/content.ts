import { createHash } from "node:crypto";
import { type Database } from "@kvs/protocol";

/** So long the values live that are to expire: longer than a fixture takes to be made. */
const SHORT_TTL_MS = 3_600_000;
const LONG_TTL_MS = 2 ** 40;
/** Longer texts and bytes are told by their length and their SHA-256. */
const PLAIN_LENGTH_MAX = 200;

/** All that a database holds, as plain JSON. */
export interface DatabaseContent {
  /** Key, value and version, in the order of the keys. */
  readonly keys: readonly (readonly [key: unknown, value: unknown, version: number])[];
  /** Documents as `getDocument` gives them, in the order of their ids. */
  readonly collections: Readonly<Record<string, readonly unknown[]>>;
}

/** Writes something of every kind: all types of keys and values, long ones, some that expire, and deletes. */
export async function fill(database: Database): Promise<void> {
  const { kv } = database;
  for (const [at, key] of KEYS.entries()) await kv.put(key, VALUES[at % VALUES.length]);
  for (const [at, value] of VALUES.entries()) await kv.put(["value", at], value);
  await kv.put("long text", "0123456789 abcdefghijklmnopqrstuvwxyz ".repeat(1000));
  await kv.put("long bytes", noise(20_000));
  await kv.put("expires late", "there", { ttlMs: LONG_TTL_MS });
  await kv.put("expires soon", "there for an hour", { ttlMs: SHORT_TTL_MS });
  for (let from = 0; from < 300; from += 100) {
    await kv.batch(
      Array.from({ length: 100 }, (_, at) => {
        return { type: "put", key: ["row", from + at], value: { row: from + at, of: "many" } };
      }),
    );
  }
  for (let row = 0; row < 300; row += 7) await kv.delete(["row", row]);
  await kv.put("changed", 1);
  await kv.put("changed", { now: "another type" });

  const people = database.collection("people");
  await people.insertMany(
    Array.from({ length: 60 }, (_, at) => ({
      _id: `person-${at}`,
      name: `Name ${at}`,
      born: new Date(Date.UTC(1900 + at, at % 12, 1)),
      scores: [at, at / 7],
    })),
  );
  await people.update("person-3", { name: "changed" });
  await people.update("person-3", { name: "changed twice" });
  for (let at = 0; at < 60; at += 11) await people.delete(`person-${at}`);
  const documents = VALUES.map((value, at) => ({ _id: `${at}`, value }));
  await database.collection("values").insertMany(documents);
}

/** Reads all of a database. */
export async function readContent(database: Database): Promise<DatabaseContent> {
  const keys: [unknown, unknown, number][] = [];
  for await (const { key, value, version } of database.kv.scan()) {
    keys.push([toPlain(key), toPlain(value), version]);
  }
  const collections: Record<string, unknown[]> = {};
  for (const name of (await database.stats()).collections) {
    const documents: unknown[] = [];
    for await (const { _id } of database.collection(name).find()) {
      documents.push(toPlain(await database.collection(name).getDocument(_id)));
    }
    collections[name] = documents;
  }
  return { keys, collections };
}

/**
 * A value as plain JSON, which tells all types of values apart:
 *
 *   Date {"$date"}, Uint8Array {"$bytes": base64}, bigint {"$bigint"}, NaN and others {"$number"},
 *   BSON's other types {"$type": the name of the class, "text"},
 *   long texts and bytes {"$text" or "$bytes": SHA-256, "length"}
 */
export function toPlain(value: unknown): unknown {
  if (typeof value === "string" && value.length > PLAIN_LENGTH_MAX) return digest("$text", value);
  if (typeof value === "bigint") return { $bigint: String(value) };
  if (typeof value === "number") return toPlainNumber(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toPlain);
  if (value instanceof Date) return { $date: value.toISOString() };
  if (value instanceof Uint8Array) {
    if (value.length > PLAIN_LENGTH_MAX) return digest("$bytes", value);
    return { $bytes: Buffer.from(value).toString("base64") };
  }
  return toPlainObject(value);
}

function toPlainObject(value: object): unknown {
  // Not `value.constructor`: a document may have a member of that name.
  const type = (Object.getPrototypeOf(value) as object | null)?.constructor ?? Object;
  // oxlint-disable-next-line typescript/no-base-to-string -- each of these classes has a `toString`
  if (type !== Object) return { $type: type.name, text: String(value) };
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, toPlain(each)]));
}

function toPlainNumber(value: number): unknown {
  if (Object.is(value, -0)) return { $number: "-0" };
  return Number.isFinite(value) ? value : { $number: String(value) };
}

function digest(name: string, value: string | Uint8Array): unknown {
  return { [name]: createHash("sha256").update(value).digest("hex"), length: value.length };
}

const KEYS = [
  null,
  false,
  true,
  -Infinity,
  -1.5,
  0,
  2 ** 40,
  "",
  "text",
  "ü \u{1F600} \u0000",
  new Uint8Array([0, 255, 1]),
  [],
  ["part"],
  ["user", 7, true, null, new Uint8Array([1])],
];

const VALUES: readonly unknown[] = [
  null,
  true,
  false,
  0,
  -0,
  127,
  -2_147_483_648,
  4_294_967_295,
  2 ** 53,
  1.5,
  NaN,
  Infinity,
  2n ** 63n - 1n,
  -(2n ** 63n),
  2n ** 64n - 1n,
  "",
  "text with ü, \u{1F600} and \u0000",
  new Uint8Array(0),
  new Uint8Array([1, 2, 3]),
  new Date(0),
  new Date("1969-07-20T20:17:40.123Z"),
  new Date("2261-01-01T00:00:00Z"),
  [],
  [1, ["two", [null]]],
  {},
  { "a.b": 1, "": 2, 7: "number", nested: { deep: [{ er: new Date(1) }] } },
  JSON.parse('{"__proto__":{"data":true},"constructor":1}'),
];

/** Bytes that no compressor makes shorter, the same each time. */
function noise(length: number): Uint8Array {
  let state = 1;
  return Uint8Array.from({ length }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return state >>> 24;
  });
}
