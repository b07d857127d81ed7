import { expect, test } from "vitest";
import { refuseUndefined } from "../../../src/api/collections/update-input.ts";

test.each([
  [{ $push: { a: { $each: undefined } } }, "update.$push.a.$each"],
  [{ $addToSet: { a: { $each: undefined } } }, "update.$addToSet.a.$each"],
  [{ $push: { a: { $each: [], $slice: undefined } } }, "update.$push.a.$slice"],
  [{ $push: { a: { $each: [], $sort: { b: 1, c: undefined } } } }, "update.$push.a.$sort.c"],
])("a clause of an array operator that is undefined is refused: %#", (update, path) => {
  expect(() => refuseUndefined("updateOne", update, undefined)).toThrow(`at ${path}: undefined`);
});

test.each([
  { $push: { a: { b: undefined } } },
  { $addToSet: { a: { $each: [{ b: undefined }] } } },
  { $max: { a: { b: undefined } } },
])("a value to store may have a member that is undefined: %#", (update) => {
  expect(() => refuseUndefined("updateOne", update, undefined)).not.toThrow();
});
