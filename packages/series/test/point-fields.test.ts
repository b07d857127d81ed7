import { concatBytes, decodeDocument, encodeDocument } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { PointFields } from "../src/point-fields.ts";

test("the time, the meta value and the end of each point in a row of points are found", () => {
  const bytes = concatBytes([
    encodeDocument({ inner: { t: new Date(1), m: 1 }, m: { id: [7] }, t: new Date(-5) }),
    encodeDocument({ t: "noon", mm: 2 }),
  ]);
  const fields = new PointFields("t", "m");

  fields.read(bytes);
  expect(fields.timeMs).toBe(-5);
  expect(decodeDocument(bytes.subarray(fields.metaFrom, fields.metaTo))).toEqual({ id: [7] });

  fields.read(bytes, fields.end);
  expect(fields.timeMs).toBeNaN();
  expect(fields.metaFrom).toBe(fields.metaTo);
  expect(fields.end).toBe(bytes.length);
});
