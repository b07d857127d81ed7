import { expect, test } from "vitest";
import {
  Binary,
  Double,
  Long,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
} from "../src/index.ts";
import { errorOf } from "./hostile.ts";

const HEX = "60a000000000000000abcdef";
const UUID_TEXT = "0123e567-e89b-12d3-a456-426614174000";

test("an ObjectId is the same from its digits, in either case, and from its bytes", () => {
  const id = new ObjectId(HEX.toUpperCase());

  expect(new ObjectId(id.bytes).equals(id)).toBe(true);
  expect(id.equals(HEX)).toBe(false);
  expect(id.toHexString()).toBe(HEX);
  expect(id.getTimestamp()).toEqual(new Date("2021-05-15T17:08:16Z"));
});

test("values print as their texts, also in JSON", () => {
  const values = [new ObjectId(HEX), new UUID(UUID_TEXT.replaceAll("-", "")), new Long("-5")];

  expect(values.map(String)).toEqual([HEX, UUID_TEXT, "-5"]);
  expect(JSON.stringify([...values, new Double(2)])).toBe(`["${HEX}","${UUID_TEXT}","-5",2]`);
  expect(String(new RegularExpression("a", "xii"))).toBe("/a/ix");
  expect([String(new Double(2)), Number(new Double(2))]).toEqual(["2", 2]);
});

test.each<[string, () => unknown]>([
  ["an ObjectId of nothing", () => new ObjectId(undefined as never)],
  ["an ObjectId of 23 digits", () => new ObjectId(HEX.slice(1))],
  ["an ObjectId of 11 bytes", () => new ObjectId(new Uint8Array(11))],
  ["a UUID with a hyphen missing", () => new UUID(UUID_TEXT.replace("-", ""))],
  ["a Long of a fraction", () => new Long(1.5)],
  ["a Long of 2^63", () => new Long(2n ** 63n)],
  ["a Long of an empty text", () => new Long("")],
  ["a Double of a text", () => new Double("1" as never)],
  ["a Binary of subtype 256", () => new Binary(new Uint8Array(1), 256)],
  ["a Binary of a text", () => new Binary("a" as never)],
  ["a negative Timestamp", () => new Timestamp({ t: -1, i: 0 })],
  ["a RegularExpression of a RegExp", () => new RegularExpression(/a/ as never)],
])("%s is refused", (_what, make) => {
  expect(errorOf(make)).toBe("CODEC_UNSUPPORTED");
});
