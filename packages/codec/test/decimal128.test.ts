import * as bson from "bson";
import * as fc from "fast-check";
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { Decimal128 } from "../src/index.ts";
import { decimal } from "./arbitrary.ts";
import { errorOf, toHex } from "./hostile.ts";

test("a decimal prints as bson prints its bytes, and its text gives the same bytes", async () => {
  await fc.assert(
    fc.property(decimal, (value) => {
      const text = value.toString();

      expect(text).toBe(new bson.Decimal128(value.bytes).toString());
      expect(toHex(Decimal128.fromString(text).bytes)).toBe(toHex(value.bytes));
    }),
    { numRuns: repeats(200) },
  );
});

test("a text gives the bytes that bson gives it, or both refuse it", async () => {
  // Nearer to the least exponent, bson refuses some exact texts, such as 10.0E-6177.
  const text = fc.stringMatching(
    /^[-+]?[1-9]\d{0,20}0{0,20}(\.\d{1,20}0{0,20})?([eE]([-+]?\d{1,2}|\+?61\d\d|-61[0-2]\d))?$/,
  );
  const outcome = (read: () => { readonly bytes: Uint8Array }): string => {
    try {
      return toHex(read().bytes);
    } catch {
      return "refused";
    }
  };

  await fc.assert(
    fc.property(text, (each) => {
      expect(outcome(() => Decimal128.fromString(each))).toBe(
        outcome(() => bson.Decimal128.fromString(each)),
      );
    }),
    { numRuns: repeats(200) },
  );
});

test.each([
  ["nan", "NaN"],
  ["10.0E-6177", "1E-6176"],
  ["-inf", "-Infinity"],
  ["+Infinity", "Infinity"],
  ["-0.00", "-0.00"],
  [".5", "0.5"],
  ["5.", "5"],
  ["0.0000001", "1E-7"],
  ["0E+99999999999999999999", "0E+6111"],
  ["1E+6112", "1.0E+6112"],
  ["10E-6177", "1E-6176"],
])("%s prints as %s", (text, printed) => {
  expect(String(new Decimal128(text))).toBe(printed);
});

test.each([
  "",
  ".",
  "1e",
  "1,5",
  " 1",
  "0x10",
  "1E+6145",
  "1E-6177",
  `1.${"1".repeat(34)}`,
  "1".repeat(7001),
  1.5,
])("%s is refused", (text) => {
  expect(errorOf(() => Decimal128.fromString(text as string))).toBe("CODEC_UNSUPPORTED");
});

test.each([
  [10n ** 34n + 5n, 0, "1.000000000000000000000000000000000E+34"],
  [10n ** 34n + 15n, 0, "1.000000000000000000000000000000002E+34"],
  [10n ** 35n - 1n, 0, "1.000000000000000000000000000000000E+35"],
  [10n ** 35n - 1n, 6110, "Infinity"],
  [6n, -6177, "1E-6176"],
  [5n, -6177, "0E-6176"],
  [9n, -9999, "0E-6176"],
])("parts are rounded to the nearest, ties to even: %s × 10^%s", (coefficient, exponent, text) => {
  const parts = { kind: "finite", isNegative: false, coefficient, exponent } as const;

  expect(String(Decimal128.fromParts(parts))).toBe(text);
});

test("a coefficient of more than 34 digits in the bytes counts as zero", () => {
  for (const top of [0x31, 0x6c]) {
    const bytes = new Uint8Array(16).fill(0xff).fill(top, 15);

    expect(new Decimal128(bytes).toParts().coefficient).toBe(0n);
  }
});

test("JSON and the console show the digits", () => {
  expect(JSON.stringify(new Decimal128("1.50"))).toBe('"1.50"');
  expect(inspect(new Decimal128("1.50"))).toBe('Decimal128("1.50")');
});
