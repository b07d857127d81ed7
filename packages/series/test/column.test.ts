import { ByteWriter, crc32, decodeDocument, fromHex } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { BUCKET_POINTS_MAX } from "../src/bucket.ts";
import { Bucket } from "../src/index.ts";

// The columns are written in the notation of docs/formats/series-bucket.md.
const CONSTANT = "00 01 01 07";
const ZERO_BOUNDS = "00".repeat(16);

/** A bucket with a valid checksum around one column. */
function bucketOf(count: number, column: string, version = 1): Bucket {
  const writer = new ByteWriter();
  writer.u8(version);
  writer.varint(count);
  writer.varint(count);
  writer.f64(0);
  writer.f64(0);
  writer.varString("t");
  writer.bytes(fromHex(column.replaceAll(" ", ""))!);
  writer.u32(crc32(writer.view()));
  return new Bucket(writer.toBytes());
}

/** A column of one value, within this many mixed columns. */
function nested(depth: number): string {
  if (depth === 0) return CONSTANT;
  const inner = nested(depth - 1).replaceAll(" ", "");
  const length = (inner.length / 2).toString(16).padStart(2, "0");
  return `07 01 01 ${length} ${inner} 00 00 00`;
}

test.each<[cause: string, count: number, column: string]>([
  ["it has an invalid point count of 0", 0, CONSTANT],
  ["it has an invalid point count of 65537", BUCKET_POINTS_MAX + 1, CONSTANT],
  ["a column has an unknown kind (9)", 1, "09"],
  ["its columns are nested too deeply", 1, nested(18)],
  ["a stored count is 0, but must be from 1 to 2", 2, "00 00"],
  ["a stored count is 3, but must be from 1 to 2", 2, "00 03 0107 0108 0109"],
  ["the index -1 is out of range for 2 entries", 2, "00 02 0107 0108 00 00 01"],
  ["the index 2 is out of range for 2 entries", 2, "00 02 0107 0108 00 00 04"],
  ["an integer column has an invalid delta order of 3", 9, "02 00 00 03 00 00 00 00 00"],
  ["an integer column has an invalid delta order of 2", 2, "02 00 00 02 00 00 00 00"],
  ["an integer column has an invalid width of 54 bits", 1, "02 00 00 00 01 00 00 36"],
  ["a column of doubles has an invalid header", 1, `01 ${ZERO_BOUNDS} 0d 00 00 00 00`],
  ["a column of doubles has an invalid header", 1, `01 ${ZERO_BOUNDS} 00 02 00 00 00`],
  ["an object has too many columns (1001)", 1, "05 02 0100 e907"],
  ["a field name is truncated", 1, `05 03 010100 01 01d9 01 04 ${CONSTANT}`],
  ["a field name is truncated", 1, `05 03 010100 01 00 01 04 ${CONSTANT}`],
  ["a column is missing", 1, `06 04 01020001 01 01 04 ${CONSTANT}`],
  ["a column has the wrong number of values", 2, `06 03 010100 01 01 04 ${CONSTANT}`],
  ["a column has the wrong number of values", 2, `06 07 02 0100 00 000000 01 01 04 ${CONSTANT}`],
  [
    "a column has the wrong number of values",
    2,
    `07 02 01 04 ${CONSTANT} 01 04 ${CONSTANT} 000000`,
  ],
  [
    "a column has the wrong number of values",
    2,
    `06 04 01020001 02 02 04 ${CONSTANT} 01 04 ${CONSTANT}`,
  ],
])("a bucket is refused if %s", (cause, count, column) => {
  expect(() => bucketOf(count, column).points()).toThrow(
    expect.objectContaining({
      code: "SERIES_BUCKET_DAMAGED",
      outcome: "none",
      message: expect.stringContaining(`: ${cause}; restore the data from a backup`),
    }),
  );
});

test("a bucket of a later version, and one whose points are not objects, are refused", () => {
  expect(() => bucketOf(1, CONSTANT, 2)).toThrow("it has an unknown format version (2)");
  expect(() => bucketOf(1, CONSTANT).times()).toThrow("a point is not an object");
  expect(() => new Bucket(new Uint8Array(4))).toThrow("its checksum is wrong");
});

test.each<[what: string, count: number, column: string, value: number]>([
  ["the most points", BUCKET_POINTS_MAX, CONSTANT, 7],
  ["the deepest column", 1, nested(17), 7],
  ["the widest block", 1, "02 00 00 00 01 00 00 35 07000000000000", 7],
  ["only exceptions", 1, `01 ${ZERO_BOUNDS} 0c 01 000000 0000 808080ff07 000000 000000 000002`, 1],
])("a bucket with %s is read", (_what, count, column, value) => {
  const [point] = bucketOf(count, column).points({ indexes: [count - 1] });

  expect(Number(decodeDocument(point!))).toBe(value);
});

test.each([-1, 2])("selecting point %i of two is a bug of the caller", (index) => {
  expect(() => bucketOf(2, CONSTANT).points({ indexes: [index] })).toThrow(
    "a selected point is in the bucket",
  );
});
