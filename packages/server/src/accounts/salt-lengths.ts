/**
 * Accounts from release 0.2.0 keep their short salts until they get a new password, so a cluster can
 * have salts of two lengths. Anybody can ask for the salt of any name, and its length must not
 * reveal whether the account exists.
 *
 * 1. Unknown names get a short salt as often as real accounts have one.
 * 2. A node of 0.2.0 gives every unknown name a short salt. While such a node may run, a cluster
 *    whose salts are all short accepts no long one, and all nodes give a name the same salt.
 */
import { FORMAT_25, encodeUtf8 } from "@kvs/codec/internal";
import { type Hashes } from "@kvs/env";
import {
  SCRAM_ITERATIONS,
  SCRAM_SALT_BYTES,
  SCRAM_SHORT_SALT_BYTES,
  type ScramVerifier,
  protocolError,
} from "@kvs/protocol/internal";
import type { Accounts } from "./account-view.ts";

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
 * The salt of an unknown user, by rule 1. The two salts of a name are unrelated, so a change of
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

/**
 * Enforces rule 2.
 *
 * @throws {KvsError} `BAD_OPTION`, as release 0.2.0 does. The client then sends a short salt.
 */
export function checkSaltLength(
  { enabledFormat, shortSaltShare }: Pick<Accounts, "enabledFormat" | "shortSaltShare">,
  verifier: ScramVerifier | undefined,
): void {
  if (enabledFormat >= FORMAT_25 || shortSaltShare < 1) return;
  if (verifier?.salt.length !== SCRAM_SALT_BYTES) return;
  const message = `"salt" must have ${SCRAM_SHORT_SALT_BYTES} bytes until every node has been upgraded`;
  throw protocolError("BAD_OPTION", message, { details: { option: "salt" } });
}
