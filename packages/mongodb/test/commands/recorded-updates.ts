/** Updates of one document, and what a change stream of MongoDB 8.3.7 has said of each. */
import type { Document } from "mongodb";

export const BEFORE: Document = {
  z: 1,
  n: 5,
  s: "a",
  list: ["a", "b"],
  nums: [1, 2, 3],
  empty: [],
  inner: { y: 1, x: 1 },
  items: [
    { k: 1, v: 1 },
    { k: 2, v: 1 },
    { k: 3, v: 2 },
  ],
  pad: "x".repeat(100),
};

type Recorded = readonly [
  update: Document,
  answer:
    | "replace"
    | readonly [updatedFields: Document, removedFields?: string[], truncatedArrays?: Document[]],
  options?: { readonly filter?: Document; readonly arrayFilters?: Document[] },
];

export const UPDATES: readonly Recorded[] = [
  [{ $set: { inner: { y: 1, x: 2 } } }, [{ inner: { y: 1, x: 2 } }]],
  [{ $set: { "inner.x": 2, "inner.y": 1 } }, [{ "inner.x": 2 }]],
  [{ $set: { "made.x.y": 1 } }, [{ made: { x: { y: 1 } } }]],
  [{ $set: { "inner.made.x": 1 } }, [{ "inner.made": { x: 1 } }]],
  [{ $set: { list: ["a", "b", "c"] } }, [{ list: ["a", "b", "c"] }]],
  [
    {
      $set: {
        z: 2,
        n: 6,
        s: "b",
        b: 1,
        a: 1,
        "inner.y": 2,
        "inner.x": 2,
        "inner.a": 1,
        "list.0": "z",
      },
      $unset: { pad: 1, empty: 1 },
    },
    [
      { n: 6, s: "b", z: 2, a: 1, b: 1, "inner.x": 2, "inner.y": 2, "inner.a": 1, "list.0": "z" },
      ["empty", "pad"],
    ],
  ],
  [{ $set: { "list.4": "e" } }, [{ "list.4": "e" }]],
  [{ $set: { "list.2": "e", "list.0": "q" } }, [{ "list.0": "q", "list.2": "e" }]],
  [{ $set: { "list.3.a": "e" } }, [{ "list.3": { a: "e" } }]],
  [{ $set: { "items.1.v": 7 } }, [{ "items.1.v": 7 }]],
  [{ $set: { "items.1": { k: 2, v: 7 } } }, [{ "items.1": { k: 2, v: 7 } }]],
  [{ $set: { "list.01": "q" } }, [{ "list.1": "q" }]],
  [{ $unset: { "list.0": 1 } }, [{ "list.0": null }]],
  [
    { $unset: { "items.0.v": 1, "inner.y": 1, z: 1, nothing: 1 } },
    [{}, ["z", "inner.y", "items.0.v"]],
  ],
  [{ $inc: { n: 1, z: 0, fresh: 2 } }, [{ n: 6, fresh: 2 }]],
  [{ $mul: { n: 2, z: 1 } }, [{ n: 10 }]],
  [{ $min: { n: 1, z: 9 } }, [{ n: 1 }]],
  [{ $max: { inner: { y: 1, x: 3 } } }, [{ inner: { y: 1, x: 3 } }]],
  [{ $bit: { n: { or: 2 } } }, [{ n: 7 }]],
  [{ $set: { z: 2 }, $setOnInsert: { n: 1 } }, [{ z: 2 }]],
  [{ $rename: { list: "other" } }, [{ other: ["a", "b"] }, ["list"]]],
  [{ $rename: { "inner.x": "z" } }, [{ z: 1 }, ["inner.x"]]],
  [{ $rename: { "inner.x": "deep.x" } }, [{ deep: { x: 1 } }, ["inner.x"]]],
  [{ $rename: { nothing: "z" }, $set: { n: 1 } }, [{ n: 1 }]],
  [{ $push: { list: "c" } }, [{ "list.2": "c" }]],
  [{ $push: { list: { $each: ["c", "d"] } } }, [{ "list.2": "c", "list.3": "d" }]],
  [{ $push: { empty: 1 } }, [{ empty: [1] }]],
  [{ $push: { fresh: 1 } }, [{ fresh: [1] }]],
  [{ $push: { list: { $each: ["c"], $position: 0 } } }, [{ list: ["c", "a", "b"] }]],
  [{ $push: { list: { $each: ["c"], $position: 2 } } }, [{ list: ["a", "b", "c"] }]],
  [{ $push: { list: { $each: ["b"], $position: 1 } } }, [{ list: ["a", "b", "b"] }]],
  [{ $push: { list: { $each: ["c"], $position: -1 } } }, [{ list: ["a", "c", "b"] }]],
  [{ $push: { list: { $each: ["c"], $slice: 5 } } }, [{ "list.2": "c" }]],
  [{ $push: { list: { $each: ["c", "d"], $slice: 3 } } }, [{ list: ["a", "b", "c"] }]],
  [{ $push: { list: { $each: ["c"], $slice: -2 } } }, [{ list: ["b", "c"] }]],
  [{ $push: { list: { $each: ["c"], $sort: 1 } } }, [{ list: ["a", "b", "c"] }]],
  [{ $push: { list: { $each: [], $sort: 1 } } }, [{ list: ["a", "b"] }]],
  [{ $push: { list: { $each: [], $slice: 1 } } }, [{ list: ["a"] }]],
  [{ $push: { list: { $each: ["c"], $slice: 2 } } }, [{ list: ["a", "b"] }]],
  [{ $addToSet: { list: "c" } }, [{ "list.2": "c" }]],
  [{ $addToSet: { list: { $each: ["a", "c", "d"] } } }, [{ "list.2": "c", "list.3": "d" }]],
  [{ $addToSet: { empty: "c" } }, [{ "empty.0": "c" }]],
  [{ $addToSet: { list: "a" }, $set: { z: 2 } }, [{ z: 2 }]],
  [{ $pop: { list: 1 } }, [{ list: ["a"] }]],
  [{ $pop: { list: -1 } }, [{ list: ["b"] }]],
  [{ $pull: { nums: { $gt: 2 } } }, [{ nums: [1, 2] }]],
  [{ $pullAll: { nums: [1] } }, [{ nums: [2, 3] }]],
  [{ $set: { "items.$.v": 9 } }, [{ "items.1.v": 9 }], { filter: { "items.k": 2 } }],
  [
    { $set: { "items.$": { k: 2, v: 9 } } },
    [{ "items.1": { k: 2, v: 9 } }],
    { filter: { "items.k": 2 } },
  ],
  [
    { $set: { "items.$.v": 9, "items.0.v": 8 } },
    [{ "items.0.v": 8, "items.1.v": 9 }],
    { filter: { "items.k": 2 } },
  ],
  [{ $push: { "items.$.l": 9 } }, [{ "items.1.l": [9] }], { filter: { "items.k": 2 } }],
  [{ $inc: { "nums.$[]": 1 } }, [{ nums: [2, 3, 4] }]],
  [{ $set: { "items.$[].v": 1 } }, [{ "items.2": { k: 3, v: 1 } }]],
  [
    { $set: { "items.$[].v": 2 } },
    [
      {
        items: [
          { k: 1, v: 2 },
          { k: 2, v: 2 },
          { k: 3, v: 2 },
        ],
      },
    ],
  ],
  [{ $set: { "items.$[e].v": 9 } }, [{ "items.1.v": 9 }], { arrayFilters: [{ "e.k": 2 }] }],
  [
    { $set: { "items.$[e].v": 9 } },
    [
      {
        items: [
          { k: 1, v: 9 },
          { k: 2, v: 9 },
          { k: 3, v: 2 },
        ],
      },
    ],
    { arrayFilters: [{ "e.v": 1 }] },
  ],
  [
    { $set: { "items.$[e].v": 9, "items.$[f].k": 9 } },
    [{ "items.1.k": 9, "items.1.v": 9 }],
    { arrayFilters: [{ "e.k": 2 }, { "f.k": 2 }] },
  ],
  [{ $unset: { "items.$[e].v": 9 } }, [{}, ["items.1.v"]], { arrayFilters: [{ "e.k": 2 }] }],
  [
    { $set: { "items.$[e].v": 2 } },
    [{ "items.1": { k: 2, v: 2 } }],
    { arrayFilters: [{ "e.k": { $gt: 1 } }] },
  ],
  [[{ $set: { n: 6 } }], [{ n: 6 }]],
  [[{ $set: { inner: { x: 2 } } }], [{ inner: { y: 1, x: 2 } }]],
  [
    [{ $set: { fresh: 1, z: 2 } }, { $unset: ["n", "s"] }],
    [{ z: 2, fresh: 1 }, ["n", "s"]],
  ],
  [[{ $set: { nums: [1, 2] } }], [{}, [], [{ field: "nums", newSize: 2 }]]],
  [[{ $set: { nums: [1, 2, 3, 4] } }], [{ "nums.3": 4 }]],
  [[{ $set: { items: { $slice: ["$items", 2] } } }], [{}, [], [{ field: "items", newSize: 2 }]]],
  [
    [
      {
        $set: {
          items: [
            { k: 1, v: 5 },
            { k: 2, v: 1 },
          ],
        },
      },
    ],
    [{ "items.0": { k: 1, v: 5 } }, [], [{ field: "items", newSize: 2 }]],
  ],
  [[{ $set: { nums: [] } }], [{ nums: [] }]],
  [[{ $replaceWith: { a: 1 } }], "replace"],
  [[{ $project: { z: 1 } }], "replace"],
  [[{ $project: { pad: 1 } }], [{}, ["empty", "inner", "items", "list", "n", "nums", "s", "z"]]],
  [[{ $unset: "pad" }], [{}, ["pad"]]],
  [[{ $unset: "z" }, { $set: { z: 1 } }], [{ z: 1 }]],
  [{ $push: { list: { $each: ["c"], $position: 5 } } }, [{ "list.2": "c" }]],
  [[{ $unset: ["pad", "items", "n"] }], [{}, ["items", "pad", "n"]]],
];
