import { type DocumentObject, decodeDocument, encodeDocument } from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { applyProjection, parseProjection } from "../../../src/index.ts";
import { projectStored } from "../../../src/language/projection/project-in-turns.ts";
import { document } from "../../arbitrary.ts";

const shortDocument = { isOn: false, noteTaken: (): void => undefined };

/** The bytes of a projection in turns, and of one at once. */
async function project(
  given: DocumentObject,
  fields: object,
  wait = (): undefined => undefined,
): Promise<[Uint8Array, Uint8Array]> {
  const [projection, data] = [parseProjection(fields), encodeDocument(given)];
  const whole = applyProjection(projection, {
    _id: "x",
    ...(decodeDocument(data) as DocumentObject),
  });
  return [
    await projectStored(projection, { id: "x", data }, { wait, shortDocument }),
    encodeDocument(whole),
  ];
}

test("a projection in turns gives the same document as one at once", async () => {
  const paths = fc.constantFrom("a", "a.b", "a.a.b", "b.0", "b.constructor");
  await fc.assert(
    fc.property(document, paths, fc.boolean(), async (given, path, isKept) => {
      const [inTurns, atOnce] = await project(given, { [path]: isKept });
      expect(decodeDocument(inTurns)).toEqual(decodeDocument(atOnce));
    }),
    { numRuns: repeats(200) },
  );
});

test("headers stay as short as they were, so that the longest document can be projected", async () => {
  const b = Array.from({ length: 300 }, () => ({ c: 1 }));

  const [inTurns, atOnce] = await project({ a: { b }, d: [] }, { "a.b.x": 0, "d.x": 0 });

  expect(inTurns).toEqual(atOnce);
});

test.each([true, false])(
  "long elements are projected part by part, inclusion %s",
  async (isKept) => {
    const text = "x".repeat(40_000);
    const list = Array.from({ length: 6000 }, (_, c) => (c % 3 === 0 ? c : { c, d: [c] }));
    let pauses = 0;

    const [inTurns, atOnce] = await project(
      { a: [text, [{ b: list, text }], 1, []] },
      { "a.b.c": isKept },
      () => void pauses++,
    );

    expect(JSON.stringify(decodeDocument(inTurns))).toBe(JSON.stringify(decodeDocument(atOnce)));
    expect(pauses).toBeGreaterThan(10);
  },
);
