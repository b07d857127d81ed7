import { createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";
import { webHashes as hashes } from "../wiring/web/web-crypto.ts";

function bytesOf(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => 131 * at + length);
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

test("SHA-256 and HMAC are those of OpenSSL, for each length around the ends of blocks", () => {
  for (let length = 0; length <= 200; length++) {
    const bytes = bytesOf(length);
    const parts = [bytes.subarray(0, 7), bytes.subarray(7)];

    expect(hex(hashes.sha256(...parts))).toBe(createHash("sha256").update(bytes).digest("hex"));
    expect(hex(hashes.hmacSha256(bytes, ...parts))).toBe(
      createHmac("sha256", bytes).update(bytes).digest("hex"),
    );
  }
});

test.each(["with", "without"])("PBKDF2 is that of OpenSSL %s crypto.subtle", async (how) => {
  if (how === "without") vi.stubGlobal("crypto", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const [password, salt] = [bytesOf(70), bytesOf(16)];

  const key = await hashes.pbkdf2Sha256(password, salt, 5000);

  expect(hex(key)).toBe(hex(pbkdf2Sync(password, salt, 5000, 32, "sha256")));
});

test("bytes are equal only if all of them are, and their lengths", () => {
  const bytes = bytesOf(32);

  expect(hashes.areEqual(bytes, bytes.slice())).toBe(true);
  expect(hashes.areEqual(bytes.subarray(0, 31), bytes)).toBe(false);
  for (const at of bytes.keys())
    expect(hashes.areEqual(bytes, bytes.with(at, bytes[at]! ^ 4))).toBe(false);
});
