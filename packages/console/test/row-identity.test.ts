import { expect, test } from "vitest";
import { ROWS_MAX } from "../src/pages/data/document-window.ts";
import { filterOfDocuments, identityOf, showsWhole } from "../src/pages/data/row-identity.ts";
import { RowSelection } from "../src/pages/data/row-selection.ts";
import { readObject } from "../src/values/read-value.ts";

const rowOf = (text: string) => ({ value: readObject(text), isCut: false });

test.each([
  ["", "_id a b"],
  ["a: 1.0", "_id a"],
  ["a: false", "_id b"],
  ["_id: 0", "a b"],
  ["_id: 1", "_id"],
  ["_id: 1, a: 0", "_id b"],
  ["_id: '$b', a: 1", "a"],
  ["_id.day: 1", ""],
  ["a.x: 1, b: 1", "_id b"],
  ["a: {x: 0}", "_id b"],
  ["a: {$slice: 1}", "_id b"],
  ["a: {$toUpper: '$a'}", "_id"],
])("the projection {%s} shows these fields as they are stored: %s", (projection, fields) => {
  const whole = ["_id", "a", "b"].filter((field) => showsWhole(readObject(projection), field));

  expect(whole.join(" ")).toBe(fields);
});

test("the filter of a point names its time and its series, also an absent one", () => {
  const identity = identityOf({ timeseries: { timeField: "at", metaField: "room" } });
  const at = new Date(5);

  expect(filterOfDocuments([{ _id: 1, at, heat: 3 }], identity, { heat: 3 })).toEqual({
    $and: [{ heat: 3 }, { $or: [{ _id: { $eq: 1 }, at: { $eq: at }, room: { $exists: false } }] }],
  });
});

test("a selection knows a document by its id", () => {
  const rows = Array.from({ length: ROWS_MAX }, (_, at) => rowOf(`_id: ${at}`));

  const selection = new RowSelection(["_id"]).with(rows, true).with([rowOf("_id: 2")], false);

  const asked = ["_id: 1, changed: true", "_id: '1'", "_id: 2"];
  expect(asked.map((text) => selection.has(rowOf(text)))).toEqual([true, false, false]);
  expect(selection.rows).toHaveLength(ROWS_MAX - 1);
});
