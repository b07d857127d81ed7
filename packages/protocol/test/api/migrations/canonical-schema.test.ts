import { toJson } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { canonicalSchema } from "../../../src/api/migrations/canonical-schema.ts";

// The digest of this form is stored, so any other order would make a definition look changed.
test("the canonical form sorts keywords, fields and alternatives, but not the members of a constant", () => {
  const schema = {
    required: ["b", "a"],
    properties: { b: { const: { y: 1, x: 2 } }, a: { default: 1, type: ["string", "null"] } },
  };

  expect(toJson(canonicalSchema(schema))).toBe(
    '{"properties":{"a":{"type":["null","string"]},"b":{"const":{"y":1,"x":2}}},"required":["a","b"]}',
  );
});
