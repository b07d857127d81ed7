import { expect, test } from "vitest";
import { checkDefinition } from "../../../src/indexes/index-definition.ts";

const V = { v: "vector" };
const FIELD = { type: "vector", path: "v", numDimensions: 3, similarity: "euclidean" };

function check(fields: object, options: object): ReturnType<typeof checkDefinition> {
  return checkDefinition({ key: Object.entries(fields), ...options });
}

function defined(...fields: object[]): object {
  return { definition: { fields } };
}

test("a short form is stored as Atlas's definition, and checking that again changes nothing", () => {
  const stored = check({ v: "vector", "meta.year": 1 }, { dimensions: 3 });

  expect(stored).toEqual({
    name: "v_vector_meta.year_1",
    key: [
      ["v", "vector"],
      ["meta.year", 1],
    ],
    recall: 0.95,
    ...defined({ ...FIELD, similarity: "cosine" }, { type: "filter", path: "meta.year" }),
  });
  expect(checkDefinition(stored as never)).toEqual(stored);
});

test("Atlas's definition is kept as it is given, with the options that have no effect", () => {
  const options = defined(
    { ...FIELD, quantization: "binary", hnswOptions: { maxEdges: 16, numEdgeCandidates: 100 } },
    { ...FIELD, path: "w", numDimensions: 8192 },
    { type: "filter", path: "_id" },
  );

  expect(check(V, { ...options, recall: 0.99 })).toMatchObject({ ...options, recall: 0.99 });
});

test.each<[object, object, string]>([
  [V, {}, "needs the length of its vectors"],
  [V, { dimensions: 0 }, "at dimensions: expected a number from 1 to 8192, not 0"],
  [V, { dimensions: 8193 }, "not 8193"],
  [V, { dimensions: 2.5 }, "expected an integer"],
  [V, { dimensions: 3, similarity: "l2" }, '"cosine" or "dotProduct" or "euclidean", not "l2"'],
  [V, { dimensions: 3, recall: 95 }, "at recall: expected a number from 0.5 to 1, not 95"],
  [V, { dimensions: 3, unique: true }, "has no unique"],
  [V, { dimensions: 3, expireAfterSeconds: 0 }, "has no expireAfterSeconds"],
  [V, { dimensions: 3, collation: { locale: "de" } }, "has no collation"],
  [V, { dimensions: 3, weights: { v: 2 } }, "weights"],
  [{ v: "vector", t: "text" }, { dimensions: 3 }, '"t" is "text"'],
  [{ "$**": "vector" }, { dimensions: 3 }, "begins with $"],
  [{ _id: "vector" }, { dimensions: 3 }, "an _id holds no vector"],
  [{ v: 1 }, { dimensions: 3 }, "only a vector index has dimensions"],
  [{ w: "vector" }, defined(FIELD), 'no vector field "w"'],
  [V, { ...defined(FIELD), dimensions: 4 }, "dimensions differs from the definition"],
  [V, defined(), 'needs a field of the type "vector"'],
  [V, defined(FIELD, { type: "filter", path: "v" }), '"v" comes twice'],
  [V, defined({ ...FIELD, similarity: undefined }), "similarity is required"],
  [V, defined({ ...FIELD, numDimension: 3 }), 'did you mean "numDimensions"?'],
  [V, defined({ ...FIELD, quantization: "half" }), "definition.fields[0].quantization"],
  [V, defined({ type: "autoEmbed", path: "v" }), "compute the vectors in your program"],
])("the index %j with %j is refused", (fields, options, message) => {
  expect(() => check(fields, options)).toThrow(
    expect.objectContaining({
      code: "INDEX_BAD_DEFINITION",
      message: expect.stringContaining(message),
    }),
  );
});
