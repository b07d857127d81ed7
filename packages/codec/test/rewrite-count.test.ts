import { expect, test } from "vitest";
import { ByteWriter } from "../src/byte-writer.ts";
import { compareBytes } from "../src/compare-bytes.ts";
import { encodeDocument } from "../src/document-encode.ts";
import { rewriteCount } from "../src/rewrite-count.ts";

/** Headers of arrays and of objects, by their count. */
const HEADERS: readonly (readonly [number, number[], number[]])[] = [
  [0, [0x90], [0x80]],
  [15, [0x9f], [0x8f]],
  [16, [0xdc, 0, 16], [0xde, 0, 16]],
  [0xffff, [0xdc, 0xff, 0xff], [0xde, 0xff, 0xff]],
  [0x1_0203, [0xdd, 0, 1, 2, 3], [0xdf, 0, 1, 2, 3]],
];

test("a header of any width becomes one of any other, between the same bytes", () => {
  for (const kind of [1, 2] as const) {
    for (const before of HEADERS) {
      for (const after of HEADERS) {
        const writer = new ByteWriter({ initialBytes: 1 });
        writer.bytes(Uint8Array.of(7, ...before[kind], 1, 2, 3));

        rewriteCount(writer, 1, after[0]);

        expect([...writer.view()]).toEqual([7, ...after[kind], 1, 2, 3]);
      }
    }
  }
});

test("an array with one more element has the bytes that the encoder gives it", () => {
  const elements = Array.from({ length: 15 }, (_, at) => at);
  const writer = new ByteWriter();
  writer.bytes(encodeDocument(elements));
  writer.bytes(encodeDocument("last"));

  rewriteCount(writer, 0, 16);

  expect(compareBytes(writer.view(), encodeDocument([...elements, "last"]))).toBe(0);
});
