import { noTestHooks } from "@kvs/env";
import { expect, test } from "vitest";
import * as formats from "../src/data-format.ts";

const features = Object.values(formats).filter((each) => typeof each === "object");

test("no feature joins the seven of the released format 2", () => {
  expect(features.filter(({ format }) => format <= 2)).toHaveLength(7);
});

test("each later feature has the next number, up to the newest format", () => {
  const later = features.map(({ format }) => format).filter((format) => format > 2);

  expect(later.toSorted((a, b) => a - b)).toEqual(later.map((_, at) => 3 + at));
  expect(formats.newestFormat(noTestHooks)).toBe(2 + later.length);
});
