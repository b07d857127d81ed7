import { type DocumentObject, Double, encodeDocument } from "@kvs/codec";
import { TurnBudget } from "@kvs/env";
import { type FindQuery } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { QueryDispatch, textOfBytes } from "../../../src/engine/live/query-dispatch.ts";
import { planOf } from "../../../src/plans/query-plan.ts";
import { newStorage } from "../../fixture.ts";

function dispatchOf(queries: Record<string, FindQuery>): QueryDispatch<string> {
  const dispatch = new QueryDispatch<string>();
  for (const [name, query] of Object.entries(queries)) dispatch.add(name, planOf(query));
  return dispatch;
}

/** The queries that a write of the document "key" may affect. */
function affected(dispatch: QueryDispatch<string>, document?: object): Promise<string[]> {
  return new InstantWorld(newStorage()).run(async ({ clock }) => {
    const found = new Set<string>();
    const stored = document && { id: "key", data: encodeDocument(document as DocumentObject) };
    await dispatch.find("key", stored, TurnBudget.of(clock), (name) => found.add(name));
    return [...found].toSorted();
  });
}

const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);
const branches = (count: number): object => ({
  $or: numbers(count).map((n) => ({ [`f${n}`]: 1 })),
});

// oxfmt-ignore
test.for<[string, object, object, object]>([
  ["a number of any width", { a: 1 }, { a: new Double(1) }, { a: 2 }],
  ["a date", { a: new Date(1) }, { a: new Date(1) }, { a: new Date(2) }],
  ["an _id", { _id: "key", b: { $gt: 0 } }, {}, { _id: "other" }],
  ["a path through arrays", { "a.b": "x" }, { a: [{ b: ["y", "x"] }] }, { a: { b: { c: "x" } }, b: "x" }],
  ["an $in of 1,024 values", { a: { $in: numbers(1024) } }, { a: 1023 }, { a: 1024 }],
  ["an $or of 16 branches", branches(16), { f15: 1 }, { f15: 2 }],
  ["a field behind many others", { z: 1 }, { a: numbers(3000), z: 1 }, { a: numbers(3000), z: 2 }],
  ["a field too long to decode", { a: "x" }, { a: "y".repeat(33_000) }, { a: "y".repeat(32_000) }],
])("a query for %s is found only for documents that may match", async ([, filter, hit, miss]) => {
  const dispatch = dispatchOf({ query: { filter } });

  const found = [await affected(dispatch, hit), await affected(dispatch, miss)];

  expect(found).toEqual([["query"], []]);
});

test.for<[string, FindQuery]>([
  ["a range", { filter: { a: { $gt: 1 } } }],
  ["null", { filter: { a: null } }],
  ["an object", { filter: { a: { b: 1 } } }],
  ["an array", { filter: { a: [1] } }],
  ["an $in with null", { filter: { a: { $in: [1, null] } } }],
  ["an $in with a pattern", { filter: { a: { $in: [1, /x/] } } }],
  ["an $in of 1,025 values", { filter: { a: { $in: numbers(1025) } } }],
  ["a position in an array", { filter: { "a.0": 1 } }],
  ["a negation", { filter: { $nor: [{ a: 1 }] } }],
  ["an $or with a range", { filter: { $or: [{ a: 1 }, { b: { $gt: 1 } }] } }],
  ["an $or of 17 branches", { filter: branches(17) }],
  ["a text under a collation", { filter: { a: "x" }, collation: { locale: "en", strength: 1 } }],
])("a query for %s is found for every document, until it is deleted", async ([, query]) => {
  const dispatch = dispatchOf({ query });
  const found = [await affected(dispatch, {}), await affected(dispatch, undefined)];

  dispatch.delete("query");

  expect([...found, await affected(dispatch, {})]).toEqual([["query"], [], []]);
});

test("of several equalities, a query is found by the one that the fewest queries share", async () => {
  const dispatch = dispatchOf({
    open: { filter: { isOpen: true } },
    ada: { filter: { isOpen: true, user: "ada" } },
    bob: { filter: { user: "bob", isOpen: true }, collation: { locale: "simple" } },
  });

  expect(await affected(dispatch, { isOpen: true, user: "eve" })).toEqual(["open"]);
});

test("deleting a query leaves the others on its path and its value", async () => {
  const twice = { $or: [{ a: 1 }, { b: 1, c: { $gt: 0 } }, { b: 1, d: { $gt: 0 } }] };
  const dispatch = dispatchOf({
    twice: { filter: twice },
    same: { filter: { a: 1 } },
    other: { filter: { a: 2 } },
  });
  const document = { a: [1, 2], b: 1 };

  dispatch.delete("twice");
  const found = await affected(dispatch, document);
  dispatch.delete("same");

  expect([found, await affected(dispatch, document)]).toEqual([["other", "same"], ["other"]]);
});

test("the queries that hold a document are found when it is deleted", async () => {
  const dispatch = dispatchOf({});
  for (const name of ["a", "b", "c"]) dispatch.addHolder(name, "key");

  dispatch.deleteHolder("b", "key");
  const found = await affected(dispatch);
  for (const name of ["a", "c"]) dispatch.deleteHolder(name, "key");

  expect([found, await affected(dispatch)]).toEqual([["a", "c"], []]);
});

test("textOfBytes gives one character for each byte of a long array", () => {
  const bytes = Uint8Array.from({ length: 300_000 }, (_, at) => at % 251);

  expect(textOfBytes(bytes) === Buffer.from(bytes).toString("latin1")).toBe(true);
});
