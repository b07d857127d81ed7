/**
 * Accounts from release 0.2.0 keep their short salts until they get a new password, so a cluster can
 * have salts of two lengths. Anybody can ask for the salt of any name, and its length must not
 * reveal whether the account exists. So unknown names get a short salt as often as real accounts
 * have one.
 */
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Hashes } from "@kvs/env";
import {
  SCRAM_ITERATIONS,
  SCRAM_SALT_BYTES,
  SCRAM_SHORT_SALT_BYTES,
  type ScramVerifier,
} from "@kvs/protocol/internal";

/** Counts the salts of the accounts by their length. */
export class SaltLengths {
  #count = 0;
  #shortCount = 0;

  /** The fraction of the salts that are short; 0 if there are none. */
  get shortShare(): number {
    return this.#count === 0 ? 0 : this.#shortCount / this.#count;
  }

  /** Adds or removes a verifier. A decoy imitates only those with the usual iteration count. */
  count(verifier: ScramVerifier | undefined, change: 1 | -1): void {
    if (verifier?.iterations !== SCRAM_ITERATIONS) return;
    this.#count += change;
    if (verifier.salt.length === SCRAM_SHORT_SALT_BYTES) this.#shortCount += change;
  }
}

/**
 * The salt of an unknown user. The two salts of a name are unrelated, so a change of
 * length looks like a new password.
 */
export function decoySalt(
  hashes: Hashes,
  key: Uint8Array,
  name: string,
  shortShare: number,
): Uint8Array {
  const normalName = name.normalize("NFC");
  const short = hashes.hmacSha256(key, encodeUtf8(`salt ${normalName}`));
  const long = hashes.hmacSha256(key, encodeUtf8(`long salt ${normalName}`));
  const draw = new DataView(long.buffer, long.byteOffset).getUint32(SCRAM_SALT_BYTES) / 2 ** 32;
  return draw < shortShare
    ? short.subarray(0, SCRAM_SHORT_SALT_BYTES)
    : long.subarray(0, SCRAM_SALT_BYTES);
}
