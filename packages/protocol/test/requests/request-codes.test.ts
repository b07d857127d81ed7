import { expect, expectTypeOf, test } from "vitest";
import { RequestCode } from "../../src/index.ts";
import { type RequestKind } from "../../src/requests/request-kind.ts";

test("the type of a code is its number, so that programs can tell messages apart by it", () => {
  const codes: [1, 10, 41, 61] = [
    RequestCode.PING,
    RequestCode.GET,
    RequestCode.CLUSTER_TRANSFER,
    RequestCode.CREATE_INDEX,
  ];

  expect(codes).toEqual([1, 10, 41, 61]);
  expectTypeOf<Extract<RequestCode, 1 | 10 | 128>>().toEqualTypeOf<1 | 10>();
  expectTypeOf<RequestKind["code"]>().toEqualTypeOf<RequestCode>();
});
