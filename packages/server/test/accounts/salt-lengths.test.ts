import { encodeUtf8 } from "@kvs/codec/internal";
import { hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { SCRAM_ITERATIONS, type ScramVerifier } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { AccountRows, accountKey } from "../../src/accounts/account-rows.ts";
import { decoySalt } from "../../src/accounts/salt-lengths.ts";

const hashes = hashesOf(createNodeEnvironment());
const KEY = new Uint8Array(32);

function verifierOf(saltBytes: number, iterations = SCRAM_ITERATIONS): ScramVerifier {
  return { salt: new Uint8Array(saltBytes), iterations, storedKey: KEY, serverKey: KEY };
}

test("the share of short salts follows new users, new passwords and removals", () => {
  const rows = new AccountRows();
  const shareAfter = (name: string, scram?: ScramVerifier): number => {
    const user = { name, stamp: "", roles: [], createdAtMs: 0, isDisabled: false };
    rows.take([accountKey("users", name), scram && { ...user, scram: { ...scram } }]);
    return rows.saltLengths.shortShare;
  };

  expect(shareAfter("ann", verifierOf(16))).toBe(1);
  expect(shareAfter("bob", verifierOf(28))).toBe(0.5);
  expect(shareAfter("acme.move", verifierOf(16, 4096))).toBe(0.5);
  expect(shareAfter("bob")).toBe(1);
  expect(shareAfter("ann", verifierOf(28))).toBe(0);
});

test.each([0, 0.25, 1])("unknown users have short salts as often as real ones do: %d", (share) => {
  const lengths = Array.from(
    { length: 400 },
    (_, at) => decoySalt(hashes, KEY, `user${at}`, share).length,
  );

  const shortCount = lengths.filter((length) => length === 16).length;
  expect(shortCount / 400).toBeCloseTo(share, share === 0.25 ? 1 : 9);
  expect(lengths.filter((length) => length === 28)).toHaveLength(400 - shortCount);
});

test("a short decoy salt is that of release 0.2.0, and the long one does not begin with it", () => {
  const released = hashes.hmacSha256(KEY, encodeUtf8("salt nobody")).subarray(0, 16);

  expect(decoySalt(hashes, KEY, "nobody", 1)).toEqual(released);
  expect(decoySalt(hashes, KEY, "nobody", 0).subarray(0, 16)).not.toEqual(released);
});
