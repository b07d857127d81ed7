import { type DocumentObject, decodeDocument, decodeObjectInto, encodeDocument } from "@kvs/codec";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { applyProjection, parseProjection } from "../../src/index.ts";
import { projectInTurns } from "../../src/projection/project-in-turns.ts";
import { document } from "../arbitrary.ts";

/** The bytes of a projection in turns, and of one at once. */
async function project(given: DocumentObject, fields: object): Promise<[Uint8Array, Uint8Array]> {
  const [projection, data] = [parseProjection(fields), encodeDocument(given)];
  const budget = { wait: () => undefined, withDecoded: <T>(_: unknown, body: () => T) => body() };
  const whole = applyProjection(projection, decodeObjectInto(data, { _id: "x" }));
  return [await projectInTurns(projection, { id: "x", data }, budget), encodeDocument(whole)];
}

test("a projection in turns gives the same document as one at once", async () => {
  const paths = fc.constantFrom("a", "a.b", "a.a.b", "b.0", "b.constructor");
  await fc.assert(
    fc.asyncProperty(document, paths, fc.boolean(), async (given, path, isKept) => {
      const [inTurns, atOnce] = await project(given, { [path]: isKept });
      expect(decodeDocument(inTurns)).toEqual(decodeDocument(atOnce));
    }),
    { numRuns: 500 },
  );
});

test("headers stay as short as they were, so that the longest document can be projected", async () => {
  const b = Array.from({ length: 300 }, () => ({ c: 1 }));

  const [inTurns, atOnce] = await project({ a: { b }, d: [] }, { "a.b.x": 0, "d.x": 0 });

  expect(inTurns).toEqual(atOnce);
});
