import { expect, test } from "vitest";
import { errorText } from "../../../src/api/queues/error-text.ts";

const withoutFrames = (thrown: unknown): string => errorText(thrown).split("\n    at ")[0]!;

const refused = Object.assign(new Error("connect failed"), { code: "ECONNREFUSED", port: 443 });
const circular = new Error("again");
circular.cause = circular;

test.for([
  ["a string", "no mailbox", "no mailbox"],
  ["an empty string", "", 'the handler threw ""'],
  ["undefined", undefined, "the handler threw undefined"],
  ["null", null, "the handler threw null"],
  ["an object with an empty message", { message: "" }, "an error"],
  ["an object with a message", { name: "Http", message: "a", code: 1 }, "Http: a { code: 1 }"],
  ["an object with a name", { name: "a" }, 'the handler threw an object { name: "a" }'],
  [
    "only the first eight errors",
    new AggregateError(["2", "3", "4", "5", "6", "7", "8", "9"], "1", { cause: "c" }),
    ["AggregateError: 1", "c", 2, 3, 4, 5, 6, 7].join("\ncaused by: "),
  ],
  ["a plain object", { status: 503 }, "the handler threw an object { status: 503 }"],
  ["an error that is its own cause", circular, "Error: again"],
  ["a cause that is a string", new Error("a", { cause: "b" }), "Error: a\ncaused by: b"],
  [
    "the errors of an AggregateError",
    new TypeError("fetch failed", { cause: new AggregateError([refused]) }),
    'TypeError: fetch failed\ncaused by: AggregateError\ncaused by: Error: connect failed { code: "ECONNREFUSED", port: 443 }',
  ],
  [
    "an error without its nested objects",
    Object.assign(new Error("refused"), { status: 401, headers: { authorization: "secret" } }),
    "Error: refused { status: 401 }",
  ],
  [
    "a value whose getter throws",
    Object.defineProperty({}, "cause", { get: () => JSON.parse("{") }),
    "the handler threw a value that cannot be read",
  ],
] as const)("errorText describes %s", ([, thrown, text]) => {
  expect(withoutFrames(thrown)).toBe(text);
});

test("errorText keeps the cause and the stack of an error whose message is too long", () => {
  const text = errorText(new Error("x".repeat(5000), { cause: new Error("the reason") }));

  expect(text).toMatch(/x\ncaused by: Error: the reason\n +at .*error-text\.test/);
  expect(text.length).toBeLessThanOrEqual(2000);
});

test("errorText gives a single error all of its 2,000 characters, and splits no character", () => {
  expect(errorText(`${"x".repeat(1999)}😀`)).toBe(`${"x".repeat(1999)}\uFFFD`);
});
