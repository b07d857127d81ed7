import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../src/byte-writer.ts";
import { encodeDocument } from "../src/document-encode.ts";
import { takeMember } from "../src/document-members.ts";
import { checkDocument } from "../src/document-scan.ts";
import { type DocumentValue } from "../src/document-value.ts";
import { tryWriteFlatWithout } from "../src/flat-document.ts";
import { document } from "./arbitrary.ts";
import { errorOf, feedDamaged } from "./hostile.ts";

/** Whether the bytes are taken as flat. Expects the result of the general way then, and else that nothing is written. */
function isTaken(bytes: Uint8Array): boolean {
  const writer = new ByteWriter({ initialBytes: 1 });
  writer.u8(7);
  const flat = tryWriteFlatWithout(writer, bytes, "id");
  if (flat === undefined) {
    expect(writer.toBytes()).toEqual(Uint8Array.of(7));
    return false;
  }
  expect(errorOf(() => checkDocument(bytes))).toBeUndefined();
  const { value, rest } = takeMember(bytes, "id");
  expect([flat.text, writer.toBytes()]).toEqual([value, Uint8Array.of(7, ...rest)]);
  return true;
}

test("a document that is taken as flat gives what takeMember gives", async () => {
  const name = fc.constantFrom("id", "i", "idx", "", "é", "n".repeat(32));
  const value = fc.oneof(fc.double(), fc.string({ unit: "grapheme", maxLength: 40 }), document);
  const objects = fc.array(fc.tuple(name, value), { maxLength: 4 }).map(Object.fromEntries);

  await fc.assert(
    fc.property(fc.oneof(objects, document), (each) => {
      isTaken(encodeDocument(each as DocumentValue));
    }),
  );
});

test("texts and scalars are flat, with the member in any place or absent", () => {
  const flat = [{}, { a: 1 }, { id: "é", a: null }, { a: 1.5, id: "", b: "x".repeat(300) }];
  const others = [{ id: 1 }, { a: [] }, { a: new Date(0) }, { é: 1 }, [], "id"];

  expect(flat.filter((each) => !isTaken(encodeDocument(each)))).toEqual([]);
  expect(others.filter((each) => isTaken(encodeDocument(each)))).toEqual([]);
});

test("a damaged document is taken only if it is valid", () => {
  // One flipped bit makes "b" and "c" one name.
  const valid = encodeDocument({ b: 1.5, c: "zoë", id: "x".repeat(33), e: 2n ** 60n });

  feedDamaged({ valid, decode: isTaken, refusesPrefixes: false });

  expect(isTaken(valid)).toBe(true);
});
