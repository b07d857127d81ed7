/**
 * Situations in which applications use MongoDB, with the answers of MongoDB 8.3: one line of canonical Extended JSON each,
 * in `cases.jsonl`. `left-out.json` names the situations of the same set that do not apply to KVS, by the reason.
 */
import { readFileSync } from "node:fs";
import {
  Binary,
  Decimal128,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
} from "@kvs/codec";

export type Members = Readonly<Record<string, unknown>>;

export interface GoldenCase {
  readonly name: string;
  readonly group: string;
  /** The documents of each collection at the start. */
  readonly setup?: Readonly<Record<string, readonly Members[]>>;
  /** Created after the documents. */
  readonly indexes?: readonly {
    readonly on: string;
    readonly key: Members;
    readonly options?: Members;
  }[];
  readonly steps: readonly Step[];
  /** The driver's result for each step, or `{error: {code, …}}`. `{$generated: …}` differs from run to run. */
  readonly expect: readonly unknown[];
  /** The documents of each collection at the end, in any order. */
  readonly after?: Readonly<Record<string, readonly Members[]>>;
  /** Whether the order of members is open, as that of an upsert's filter is. */
  readonly anyMemberOrder?: boolean;
}

/** A call of a method of MongoDB's driver. */
export interface Step {
  /** A collection, `db`, or `session:NAME`. In options, `{$session: NAME}` stands for that session. */
  readonly on: string;
  readonly do: string;
  readonly with?: readonly unknown[];
  /** Whether the order of the results is open. */
  readonly anyOrder?: boolean;
}

/** The cases, with exact values in place of Extended JSON. */
export function readGoldenCases(): GoldenCase[] {
  const lines = readFileSync(new URL("cases.jsonl", import.meta.url), "utf8")
    .trim()
    .split("\n");
  return lines.map((line) => JSON.parse(line, revive) as GoldenCase);
}

/** The names of the cases that do not apply, by the reason. */
export function readLeftOut(): Readonly<Record<string, readonly string[]>> {
  return JSON.parse(readFileSync(new URL("left-out.json", import.meta.url), "utf8")) as never;
}

/** A full reader of Extended JSON would also take the query operator `$regex` for a value. */
function revive(_: string, value: unknown): unknown {
  const [only, other] = typeof value === "object" && value !== null ? Object.entries(value) : [];
  const read = only === undefined || other !== undefined ? undefined : READERS.get(only[0]);
  return read === undefined ? value : read(only![1] as never);
}

const READERS = new Map<string, (content: never) => unknown>([
  ["$numberInt", Number],
  ["$numberLong", BigInt],
  ["$numberDouble", (text: string) => new Double(Number(text))],
  ["$numberDecimal", (text: string) => Decimal128.fromString(text)],
  ["$oid", (hex: string) => new ObjectId(hex)],
  ["$date", (time: string | bigint) => new Date(typeof time === "string" ? time : Number(time))],
  [
    "$binary",
    (parts: { base64: string; subType: string }) =>
      new Binary(Buffer.from(parts.base64, "base64"), Number.parseInt(parts.subType, 16)),
  ],
  ["$timestamp", (parts: { t: number; i: number }) => new Timestamp(parts)],
  [
    "$regularExpression",
    (parts: { pattern: string; options: string }) =>
      new RegularExpression(parts.pattern, parts.options),
  ],
  ["$minKey", () => new MinKey()],
  ["$maxKey", () => new MaxKey()],
]);
