import { type DocumentObject, encodeDocument } from "@kvs/codec";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { compileFilter, parseFilter } from "../../../src/index.ts";
import { document, filter } from "../../arbitrary.ts";
import { isMatch } from "./slow-matcher.ts";

test("compiled filters agree with a plain matcher written after MongoDB's", async () => {
  let pairs = 0;
  let matches = 0;
  await fc.assert(
    fc.property(
      filter,
      fc.array(document, { minLength: 10, maxLength: 10 }),
      (query, documents) => {
        const isCompiledMatch = compileFilter(parseFilter(query));
        for (const each of documents) {
          const expected = isMatch(query, each);
          pairs++;
          if (expected) matches++;
          if (isCompiledMatch(each) !== expected) {
            expect({ query, each, matches: !expected }).toEqual({ query, each, matches: expected });
          }
        }
      },
    ),
    { numRuns: repeats(500) },
  );
  expect(pairs).toBeGreaterThanOrEqual(repeats(5000));
  // Generators that never meet, or always do, would prove nothing.
  expect(matches).toBeGreaterThan(pairs / 10);
  expect(matches).toBeLessThan(pairs / 2);
});

test("a parsed filter is plain data that can be stored", async () => {
  await fc.assert(
    fc.property(filter, (query) => {
      expect(
        encodeDocument(parseFilter(query) as unknown as DocumentObject).length,
      ).toBeGreaterThan(0);
    }),
  );
});
