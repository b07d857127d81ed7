import { type Hashes, Mutex } from "@kvs/env";
import {
  createHash,
  createHmac,
  createSecretKey,
  hash,
  pbkdf2,
  timingSafeEqual,
} from "node:crypto";
import { promisify } from "node:util";

const HASH_BYTES = 32;
const BLOCK_BYTES = 64;
/** The messages of a login are shorter. */
const SHORT_BYTES = 512;

/** SHA-256 and what builds on it, by OpenSSL. */
export function createNodeHashes(): Hashes {
  // Files share libuv's four threads with PBKDF2: four passwords at once would stop every sync.
  const deriving = new Mutex();
  const scratch = new Uint8Array(BLOCK_BYTES + SHORT_BYTES);
  return {
    sha256(...parts) {
      if (parts.length === 1) return new Uint8Array(hash("sha256", parts[0]!, "buffer"));
      const hasher = createHash("sha256");
      for (const part of parts) hasher.update(part);
      return new Uint8Array(hasher.digest());
    },
    hmacSha256(key, ...parts) {
      if (key.length <= BLOCK_BYTES && parts.length === 1 && parts[0]!.length <= SHORT_BYTES) {
        return shortHmac(scratch, key, parts[0]!);
      }
      // Node.js 24 tells bytes from a key object by throwing and catching two errors, which takes longer than the hash.
      const hmac = createHmac("sha256", createSecretKey(key));
      for (const part of parts) hmac.update(part);
      return new Uint8Array(hmac.digest());
    },
    areEqual: (left, right) => left.length === right.length && timingSafeEqual(left, right),
    pbkdf2Sha256: (password, salt, iterations) =>
      deriving.run(async () => {
        const key = await promisify(pbkdf2)(password, salt, iterations, HASH_BYTES, "sha256");
        return new Uint8Array(key);
      }),
  };
}

/** HMAC (RFC 2104) as two calls of OpenSSL's hash. `createHmac` takes longer to set up its objects than these take. */
function shortHmac(scratch: Uint8Array, key: Uint8Array, message: Uint8Array): Uint8Array {
  const hashBehindKey = (pad: number, bytes: Uint8Array): Uint8Array => {
    scratch.fill(pad, 0, BLOCK_BYTES);
    for (let at = 0; at < key.length; at++) scratch[at] = pad ^ key[at]!;
    scratch.set(bytes, BLOCK_BYTES);
    return hash("sha256", scratch.subarray(0, BLOCK_BYTES + bytes.length), "buffer");
  };
  const mac = new Uint8Array(hashBehindKey(0x5c, hashBehindKey(0x36, message)));
  scratch.fill(0);
  return mac;
}
