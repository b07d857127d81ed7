import { type Hashes, Mutex } from "@kvs/env";
import { createHash, createHmac, pbkdf2, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";

const HASH_BYTES = 32;

/** SHA-256 and what builds on it, by OpenSSL. */
export function createNodeHashes(): Hashes {
  // Files share libuv's four threads with PBKDF2: four passwords at once would stop every sync.
  const deriving = new Mutex();
  return {
    sha256(...parts) {
      const hash = createHash("sha256");
      for (const part of parts) hash.update(part);
      return new Uint8Array(hash.digest());
    },
    hmacSha256(key, ...parts) {
      const hmac = createHmac("sha256", key);
      for (const part of parts) hmac.update(part);
      return new Uint8Array(hmac.digest());
    },
    createMd5() {
      const hash = createHash("md5");
      return { update: (bytes) => void hash.update(bytes), hexDigest: () => hash.digest("hex") };
    },
    areEqual: (left, right) => left.length === right.length && timingSafeEqual(left, right),
    pbkdf2Sha256: (password, salt, iterations) =>
      deriving.run(async () => {
        const key = await promisify(pbkdf2)(password, salt, iterations, HASH_BYTES, "sha256");
        return new Uint8Array(key);
      }),
  };
}
