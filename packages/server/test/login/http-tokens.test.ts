import { hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { HTTP_TOKEN_PREFIX, HttpTokens } from "../../src/login/http-tokens.ts";
import { readToken, signToken } from "../../src/login/login-token.ts";

test("the wire and HTTP do not accept each other's tokens", () => {
  const environment = createNodeEnvironment();
  const [hashes, tokens] = [hashesOf(environment), new HttpTokens(environment)];
  const key = new Uint8Array(32).fill(1);
  const claims = { name: "ann", stamp: "s", clientKey: new Uint8Array(32).fill(2) };

  const { token, expiresAtMs } = tokens.sign(key, claims);
  const ofWire = signToken(hashes, key, { ...claims, expiresAtMs });

  expect(tokens.read(key, token)).toMatchObject({ name: "ann", expiresAtMs });
  expect(readToken(hashes, key, token.slice(HTTP_TOKEN_PREFIX.length))).toBeUndefined();
  expect(tokens.read(key, HTTP_TOKEN_PREFIX + ofWire)).toBeUndefined();
});
