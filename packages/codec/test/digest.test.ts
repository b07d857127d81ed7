import { expect, test } from "vitest";
import { digestOf, murmur3 } from "../src/digest.ts";
import { concatBytes } from "../src/concat-bytes.ts";
import { toHex } from "./hostile.ts";

test("the hash has the verification value that SMHasher lists for MurmurHash3_x86_128", () => {
  const key = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  const hashes = Array.from(key, (length) => murmur3(key.subarray(0, length), 256 - length));

  const last = digestOf(concatBytes(hashes));

  expect(new DataView(last.buffer).getUint32(0, true)).toBe(0xb3ec_e62a);
  expect(toHex(digestOf(new Uint8Array(0)))).toBe(toHex(new Uint8Array(16)));
});
