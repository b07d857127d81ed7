import { toJson } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { readValue } from "../../src/values/read-value.ts";
import { shorten } from "../../src/values/shorten.ts";

test("an ordinary value stays as it is", () => {
  const value = readValue('{a: 5.0, b: [Long(5), BinData(128, "AQ==")], "2": null, "1": "x"}');

  expect(shorten(value)).toEqual({ value, isCut: false });
});

test("a huge value gets a bounded size, and its short fields stay whole", () => {
  const list = Array.from({ length: 50_000 }, (_, at) => ({ at }));
  const names = Object.fromEntries(list.map(({ at }) => [`name${at}`, at]));

  const { value, isCut } = shorten({
    text: "😀".repeat(500_000),
    bytes: new Uint8Array(1e6),
    list,
    names,
    last: "end",
  });

  expect([isCut, toJson(value).length < 50_000]).toEqual([true, true]);
  expect(value).toMatchObject({ last: "end" });
});
