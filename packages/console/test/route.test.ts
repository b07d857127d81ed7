import { expect, test } from "vitest";
import { hrefOf, parseRoute } from "../src/app/route.ts";

test.each(["a/b", "100%", "?#&=+ ", "javascript:alert(1)", "..", "größe 😀"])(
  "the name %s survives a URL",
  (name) => {
    const href = hrefOf(["data", name], { filter: name, tab: undefined, sort: "" });

    const { hash } = new URL(href, "http://localhost/");

    expect(parseRoute(hash)).toEqual({
      segments: ["data", name],
      query: new Map([["filter", name]]),
    });
  },
);

test("a hash that somebody has mistyped is still a route", () => {
  expect(parseRoute("").segments).toEqual([]);
  expect(parseRoute("#data/50%").segments).toEqual(["data", "50%"]);
});
