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
  [V, {}, 'requires "dimensions", the length of its vectors'],
  [V, { dimensions: 0 }, "at dimensions: expected a number from 1 to 8192, but got 0"],
  [V, { dimensions: 8193 }, "but got 8193"],
  [V, { dimensions: 2.5 }, "expected an integer"],
  [V, { dimensions: 3, similarity: "l2" }, '"cosine" or "dotProduct" or "euclidean", but got "l2"'],
  [V, { dimensions: 3, recall: 95 }, "at recall: expected a number from 0.5 to 1, but got 95"],
  [V, { dimensions: 3, unique: true }, 'does not support "unique"'],
  [V, { dimensions: 3, expireAfterSeconds: 0 }, 'does not support "expireAfterSeconds"'],
  [V, { dimensions: 3, collation: { locale: "de" } }, "does not support a collation"],
  [V, { dimensions: 3, weights: { v: 2 } }, "weights"],
  [
    { v: "vector", t: "text" },
    { dimensions: 3 },
    '"t" of a vector index must be "vector", or 1 for a filter field, but got "text"',
  ],
  [{ "$**": "vector" }, { dimensions: 3 }, "must not begin with $"],
  [{ _id: "vector" }, { dimensions: 3 }, "_id cannot be a vector field"],
  [{ v: 1 }, { dimensions: 3 }, '"dimensions" is only valid for a vector index'],
  [{ w: "vector" }, defined(FIELD), '"w" is in the index key, but is not a vector field'],
  [V, { ...defined(FIELD), dimensions: 4 }, '"dimensions" conflicts with "definition"'],
  [V, defined(), 'must have a field of type "vector"'],
  [V, defined(FIELD, { type: "filter", path: "v" }), '"v" is listed twice'],
  [V, defined({ ...FIELD, similarity: undefined }), '"similarity" is required'],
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
