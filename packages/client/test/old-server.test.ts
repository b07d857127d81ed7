import { type Connection } from "@kvs/env";
import { RequestCode, protocolError, welcomeDocument, writeError } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { idOf, message, welcome } from "./script.ts";
import { SERVER_URL, failureOf, withScript } from "./world.ts";

test.each([{}, { user: "ada", password: "secret" }])(
  "connect with %j refuses a server whose answer to HELLO has no release, and sends no request",
  async (options) => {
    let frames = 0;
    const answer = (connection: Connection, frame: Uint8Array): void => {
      frames++;
      const old = message((writer) => {
        writer.beginResponse(1, idOf(frame));
        writer.document(welcomeDocument({ version: 1, nodeId: "n1", takesAtCommit: true }));
        writer.end();
      });
      connection.send(old);
    };

    await withScript(answer, async (environment) => {
      expect(await failureOf(connectWith(environment, SERVER_URL, options))).toMatchObject({
        code: "PROTOCOL_VERSION",
        retryable: false,
        message: expect.stringMatching(/is older than 0\.3\.0.*upgrade every node/),
      });
    });

    expect(frames).toBe(1);
  },
);

const { GET } = RequestCode;

/** Returns the error of a `get` on a server that refuses it with this code and message. */
async function failureOfGet(...refusal: Parameters<typeof protocolError>): Promise<unknown> {
  const refuse = (connection: Connection, frame: Uint8Array, count: number): void => {
    const error = message((writer) => writeError(writer, idOf(frame), protocolError(...refusal)));
    connection.send(count === 0 ? welcome(frame) : error);
  };
  let failure: unknown;
  await withScript(refuse, async (environment) => {
    const db = await connectWith(environment, SERVER_URL, {});
    failure = await failureOf(db.kv.get("a"));
  });
  return failure;
}

// The messages are those of a server of the previous release.
test.each([
  [
    "PROTOCOL_UNKNOWN_CODE",
    `the server does not support the request with code ${GET}; upgrade the server`,
  ],
  ["PROTOCOL_BAD_REQUEST", `a request with code ${GET} is no write`],
  ["PROTOCOL_BAD_REQUEST", `a request with code ${GET} is not made within a transaction`],
  ["PROTOCOL_BAD_REQUEST", `a request with code ${GET} is not read-only`],
] as const)(
  "a request that the server does not know fails with its name (%s: %s)",
  async (code, text) => {
    expect(await failureOfGet(code, text)).toMatchObject({
      code: "PROTOCOL_UNKNOWN_CODE",
      message: expect.stringContaining('the server is too old for the request "get"; upgrade it'),
    });
  },
);

test("a malformed request is not blamed on the server's age", async () => {
  expect(await failureOfGet("PROTOCOL_BAD_REQUEST", "a field is not a string")).toMatchObject({
    code: "PROTOCOL_BAD_REQUEST",
  });
});
