import { type DocumentObject, ObjectId, encodeDocument } from "@kvs/codec";
import { Encoded, type FindQuery } from "@kvs/protocol";
import { expect, test } from "vitest";
import { equalityIn } from "../../src/execution/short-queries.ts";

const ID = new ObjectId("0123456789abcdef01234567");

test("only a plain equality with a positive limit is recognised, as an object and as bytes", () => {
  const others = [
    {},
    { filter: {} },
    { filter: { _id: 1 } },
    { filter: { a: 1, b: 1 } },
    { filter: { a: null } },
    { filter: { a: Number.NaN } },
    { filter: { a: [1] } },
    { filter: { a: { $gt: 1 } } },
    { filter: { a: "x".repeat(300) } },
    { filter: { a: 1 }, limit: 0 },
    { filter: { a: 1 }, limit: 1.5 },
    { filter: { a: 1 }, sort: { b: 1 } },
    { filter: { a: 1 }, limit: 1, skip: 1 },
  ];
  const both = (query: FindQuery) =>
    [query, new Encoded(encodeDocument(query as DocumentObject))].map((each) => equalityIn(each));

  for (const query of others) expect(both(query as FindQuery)).toEqual([undefined, undefined]);
  const equality = { path: "a.b", value: ID, limit: 3 };
  expect(both({ filter: { "a.b": ID }, limit: 3 })).toEqual([equality, equality]);
  const unlimited = { path: "a", value: "text", limit: undefined };
  expect(both({ filter: { a: "text" } })).toEqual([unlimited, unlimited]);
  const cut = encodeDocument({ filter: { name: "value" } });
  for (let end = 0; end < cut.length; end++)
    expect(equalityIn(new Encoded(cut.subarray(0, end)))).toBeUndefined();
});
