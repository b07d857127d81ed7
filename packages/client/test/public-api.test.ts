import { expect, test } from "vitest";
import * as api from "../wiring/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "Binary",
      "Decimal128",
      "Double",
      "Long",
      "MaxKey",
      "MinKey",
      "ObjectId",
      "RegularExpression",
      "Timestamp",
      "UUID",
      "connect",
      "connectWith",
      "parseConnectionUrl",
    ]
  `);
});
