import { expect, test } from "vitest";
import { PLAIN_ELEMENTS_MAX, chunksOf } from "../src/chunked-array.ts";
import { type DocumentValue, compareBytes, encodeDocument } from "../src/index.ts";
import { compareValues } from "../src/value-order.ts";
import { decodeExactListedInTurns } from "../src/document-members.ts";

test("an array in chunks reads, compares and encodes as the plain one", async () => {
  const plain = Array.from({ length: PLAIN_ELEMENTS_MAX + 2 }, (_, at) => at % 101);
  const bytes = encodeDocument(plain);

  const view = (await decodeExactListedInTurns(bytes, {
    wait: () => undefined,
  })) as DocumentValue[];

  expect(chunksOf(view).length).toBe(17);
  expect(view.slice(-4)).toEqual(plain.slice(-4));
  expect([view[-1], view[plain.length]]).toEqual([undefined, undefined]);
  expect(compareBytes(encodeDocument(view), bytes)).toBe(0);
  const others = [plain, [], [0, 2], plain.slice(0, -2), plain.with(PLAIN_ELEMENTS_MAX, 200)];
  expect(others.map((other) => Math.sign(compareValues(view, other)))).toEqual([0, 1, -1, 1, -1]);
});
