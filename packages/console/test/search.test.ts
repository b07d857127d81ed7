import { Binary } from "@kvs/codec";
import { expect, test } from "vitest";
import {
  dimensionsOf,
  isCompletable,
  pageOf,
  readExample,
  searchablesOf,
} from "../src/pages/search/search.ts";

test("each index of words and each vector field is offered once, those that are ready first", () => {
  const offered = searchablesOf([
    { name: "_id_", key: { _id: 1 }, state: "ready" },
    { name: "new", key: { title: "search" }, state: "building" },
    { name: "two", key: { a: "vector", b: "vector" }, state: "ready" },
    { name: "replaced", key: { genre: 1, title: "search" }, state: "ready" },
    { name: "replaced", key: { "$**": "search" }, state: "building" },
    { name: "hidden", key: { title: "search" }, state: "ready", hidden: true },
  ]);

  expect(offered.map(({ title, vectorPath, isReady }) => [title, vectorPath, isReady])).toEqual([
    ["replaced", undefined, true],
    ["two: a", "a", true],
    ["two: b", "b", true],
    ["new", undefined, false],
  ]);
});

test("a list is a vector, any other text is an id, and a broken list is an error", () => {
  expect(["[0.5, 2]", "7", '"7"', "ada lovelace"].map(readExample)).toEqual([
    { vector: [0.5, 2] },
    { id: 7 },
    { id: "7" },
    { id: "ada lovelace" },
  ]);
  expect(() => readExample("[0.5, 2")).toThrow("]");
});

test("a vector has the length of its list, or of its binary elements", () => {
  const binary = (type: number) => new Binary(Uint8Array.of(type, 0, 1, 2, 3, 4, 5, 6, 7, 8), 9);

  expect([[1, 2, 3], binary(0x27), binary(0x03), "text"].map(dimensionsOf)).toEqual([
    3,
    2,
    8,
    undefined,
  ]);
});

test("only a word of two letters or more at the very end is completed", () => {
  const typed = ["red sho", "red ", "red s", '-"Größ', "東京"];

  expect(typed.map(isCompletable)).toEqual([true, false, false, true, true]);
});

test("an edited page number becomes one that exists", () => {
  expect([undefined, "3", "2.5", "-1", "x", "1e9"].map(pageOf)).toEqual([1, 3, 2, 1, 1, 50]);
});
