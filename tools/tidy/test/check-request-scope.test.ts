import { expect, test } from "vitest";
import { checkRequestScope } from "../src/check-request-scope.ts";
import { shown, treeOf } from "./tree.ts";

function check(file: string, source: string): string[] {
  return shown(checkRequestScope(treeOf({ [`packages/${file}`]: source })));
}

test.for(["client/src/send.ts", "protocol/src/api/kv.ts", "protocol/src/wire/frame.ts"])(
  "checkRequestScope reports a type with the server's members in %s",
  (file) => {
    const finding = `packages/${file}:2 only the server may name the scope of a request: use CallerContext`;

    expect(check(file, "\nlet context: RequestContext;")).toEqual([finding]);
    expect(check(file, "\nlet scope: RequestScope;")).toEqual([finding]);
  },
);

test("checkRequestScope accepts the caller's half, a comment, and the server's sources", () => {
  expect(check("client/src/send.ts", "let context: CallerContext;")).toEqual([]);
  expect(check("client/src/send.ts", "/** See `RequestScope.kill`. */")).toEqual([]);
  expect(check("server/src/guard.ts", "let context: RequestContext;")).toEqual([]);
});
