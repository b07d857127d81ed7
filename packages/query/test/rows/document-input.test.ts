import { ByteSlabs, ByteWriter, ObjectId, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import { Insertion } from "../../src/rows/document-input.ts";
import { decodeDocumentRow } from "../../src/rows/rows.ts";

test("an _id that is no text becomes the first member, in documents of any length after each other", () => {
  const ids = [1, 2n, new ObjectId("0123456789abcdef01234567"), "", { part: 1 }];
  const many = Object.fromEntries(Array.from({ length: 15 }, (_, at) => [`m${at}`, at]));
  const rests = [{}, { text: "x".repeat(5000) }, many, { list: [1] }, {}];
  const insertion = new Insertion(new ByteWriter(), {} as never, undefined);

  for (const [at, _id] of ids.entries())
    insertion.addEncoded(encodeDocument({ ...rests[at], _id }));

  expect(insertion.ids).toEqual(ids);
  expect(insertion.rows(new ByteSlabs()).map((row) => [...decodeDocumentRow(row).data])).toEqual(
    ids.map((_id, at) => [...encodeDocument({ _id, ...rests[at] })]),
  );
});
