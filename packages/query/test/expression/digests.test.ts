import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { md5, sha256, xxh64 } from "../../src/expression/digests.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

test.each(Object.entries({ md5, sha256 }))(
  "%s is that of Node.js, at every end of a block",
  (name, hash) => {
    const inputs = Array.from({ length: 200 }, (_, length) =>
      Uint8Array.from({ length }, (__, at) => 255 - at * 7),
    );

    const digests = inputs.map((input) => hex(hash(input)));

    expect(digests).toEqual(inputs.map((input) => createHash(name).update(input).digest("hex")));
  },
);

test.each([
  ["", "ef46db3751d8e999"],
  ["a", "d24ec4f1a98c6e5b"],
  ["0123456789".repeat(7) + "abcdefg", "7572791489456ac0"],
])("xxh64 of %j is that of MongoDB 8.3", (text, digest) => {
  expect(hex(xxh64(Buffer.from(text)))).toBe(digest);
});
