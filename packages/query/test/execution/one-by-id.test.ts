import { encodeDocument } from "@kvs/codec";
import { isKvsError, noTestHooks, shortcutsOf } from "@kvs/env";
import { decodeQuery } from "@kvs/protocol";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeWriteQuery } from "../../src/execution/short-queries.ts";
import { value } from "../arbitrary.ts";

function outcome(decode: typeof decodeQuery, bytes: Uint8Array): unknown {
  try {
    return decode(bytes);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return "refused";
  }
}

test("the query of a write decodes as any query does, also where a byte is damaged", () => {
  const damage = fc.option(fc.tuple(fc.nat(), fc.nat(255)), { freq: 2 });
  fc.assert(
    fc.property(value, fc.constantFrom({}, {}, { limit: 1 }), damage, (_id, more, change) => {
      const bytes = encodeDocument({ filter: { _id }, ...more });
      if (change !== null) bytes[change[0] % bytes.length] = change[1];

      expect(
        outcome(
          (each) => decodeWriteQuery(each, shortcutsOf({ hooks: noTestHooks })["write-query"]),
          bytes,
        ),
      ).toEqual(outcome(decodeQuery, bytes));
    }),
    { numRuns: 3000 },
  );
});
