import {
  type DocumentObject,
  decodeDocument,
  decodeExactInto,
  encodeDocument,
} from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { applyProjection, parseProjection } from "../../../src/index.ts";
import { selectBytes } from "../../../src/language/projection/select-bytes.ts";
import { selectedObject } from "../../../src/language/projection/select-members.ts";
import { type StoredDocument, headOf } from "../../../src/language/sort/sorted-runs.ts";
import { document } from "../../arbitrary.ts";

const WIDE = Array.from({ length: 20 }, (_, at) => [`w${at}`, 1n] as const);

/** With its `_id` apart or inside, and with few members or with more than a short header counts. */
const stored = fc
  .tuple(document, fc.constantFrom(undefined, 7, { a: 1, b: 2 }), fc.boolean())
  .map(([members, id, isWide]): StoredDocument => {
    const entries = [
      ...Object.entries(members),
      ["__proto__", 1] as const,
      ["3", 3] as const,
      ...(isWide ? WIDE : []),
    ];
    if (id === undefined) return { id: "x", data: encodeDocument(new Map(entries) as never) };
    return { id: undefined, data: encodeDocument(new Map([["_id", id], ...entries]) as never) };
  });

const projections = fc
  .tuple(
    fc.constantFrom("a", "a.b", "a.a.b"),
    fc.subarray(["b.0", "__proto__", "3", "w19", "absent"]),
    fc.boolean(),
    fc.constantFrom("unnamed", "kept", "dropped", "part"),
  )
  .map(([first, more, isKept, id]) => {
    const fields = new Map([first, ...more].map((path) => [path, isKept]));
    if (id === "part") fields.set("_id.a", isKept);
    else if (id !== "unnamed") fields.set("_id", id === "kept");
    return parseProjection(fields);
  });

test("selected members are those of the projected document, in its order and with its types", async () => {
  await fc.assert(
    fc.property(stored, projections, (given, projection) => {
      const members = decodeDocument(given.data) as DocumentObject;
      const plain = applyProjection(projection, { ...headOf(given), ...members });
      const exact = applyProjection(projection, decodeExactInto(given.data, headOf(given)));

      expect(encodeDocument(selectedObject(projection, given))).toEqual(encodeDocument(plain));
      expect(selectBytes(projection, given, { wait: () => undefined })).toEqual(
        encodeDocument(exact),
      );
    }),
    { numRuns: repeats(500) },
  );
});
