import { createHash, createHmac, randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { createNodeHashes } from "../src/node-hashes.ts";

const KEY_LENGTHS = [65, 64, 63, 32, 1, 0];
const MESSAGE_LENGTHS = [513, 512, 511, 120, 64, 56, 55, 1, 0];

test("an HMAC is OpenSSL's, for short and long keys and messages, and later calls leave it as it is", () => {
  const hashes = createNodeHashes();
  const cases = KEY_LENGTHS.flatMap((keyLength) =>
    MESSAGE_LENGTHS.map((length) => [randomBytes(keyLength), randomBytes(length)] as const),
  );

  const whole = cases.map(([key, text]) => hashes.hmacSha256(key, text));
  const split = cases.map(([key, text]) =>
    hashes.hmacSha256(key, text.subarray(0, 9), text.subarray(9)),
  );

  const expected = cases.map(
    ([key, text]) => new Uint8Array(createHmac("sha256", key).update(text).digest()),
  );
  expect(whole).toEqual(expected);
  expect(split).toEqual(expected);
});

test("a hash of one part is that of the same bytes in two", () => {
  const hashes = createNodeHashes();
  const text = randomBytes(100);

  const found = [hashes.sha256(text), hashes.sha256(text.subarray(0, 9), text.subarray(9))];

  const expected = new Uint8Array(createHash("sha256").update(text).digest());
  expect(found).toEqual([expected, expected]);
});
