import { protocolError } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { failure } from "../src/sessions/numbering.ts";

test("a login that ends during a command gets MongoDB's words, unless the command may have written", () => {
  const replyTo = (outcome: "none" | "unknown") =>
    failure(
      { name: "getMore", body: { names: [] } as never },
      protocolError("UNAUTHENTICATED", "log in again", { outcome }),
    );

  expect(replyTo("none")).toMatchObject({
    codeName: "Unauthorized",
    errmsg: "Command getMore requires authentication",
  });
  expect(replyTo("unknown")["errmsg"]).toContain("log in again");
});
