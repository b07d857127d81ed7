import { expect, test } from "vitest";
import { ListedObject } from "../src/listed-object.ts";
import { appendMembers, decodeExactListedInTurns } from "../src/document-members.ts";
import { compareValues } from "../src/value-order.ts";
import { decodeExact, encodeDocument } from "../src/index.ts";

const turns = { wait: () => undefined };
const wide = Object.fromEntries(Array.from({ length: 3000 }, (_, at) => [`k${at}`, [at]]));

test("a listed object compares and encodes as the plain one", async () => {
  const plain = { 2: 1, 10: 1, ...wide, "01": 1, 4_294_967_295: 1, z: wide };
  const bytes = encodeDocument(plain);

  const listed = await decodeExactListedInTurns(bytes, turns);

  expect(listed).toBeInstanceOf(ListedObject);
  expect(encodeDocument(listed).join()).toBe(bytes.join());
  for (const other of [plain, wide, {}, { ...plain, z: [] }, { ...plain, more: 1 }]) {
    expect(compareValues(listed, other)).toBe(compareValues(plain, other));
    expect(compareValues(other, listed)).toBe(compareValues(other, plain));
  }
});

test("an index that is stored after other names keeps its position", async () => {
  const bytes = appendMembers(encodeDocument(wide), 1, [encodeDocument("7"), encodeDocument(1)]);

  expect(compareValues(await decodeExactListedInTurns(bytes, turns), decodeExact(bytes))).toBe(0);
});
