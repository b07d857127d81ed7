import { encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import { type Hashes, type Random } from "@kvs/env";
import { type ScramVerifier, protocolError, saltPassword, scramKeys } from "@kvs/protocol/internal";

/** Passwords that wait for their slow hash: about half a second of one thread. */
const WAITING_MAX = 16;
/** More than there are programs that poll a server. */
const REMEMBERED_MAX = 1000;

/**
 * Checks a password that has arrived as it is, as with HTTP's Basic. The slow hash runs off the event loop, and once
 * for a right password: a monitor sends it with every request.
 */
export class PasswordCheck {
  readonly #hashes: Hashes;
  readonly #key: Uint8Array;
  /** By a keyed hash of verifier and password: checks under way, and those that succeeded. */
  readonly #checks = new Map<string, Promise<Uint8Array | undefined>>();
  #waitingCount = 0;

  constructor(hashes: Hashes, random: Random) {
    this.#hashes = hashes;
    this.#key = random.fill(new Uint8Array(32));
  }

  /** SCRAM's client key of a right password; `undefined` for a wrong one. @throws {KvsError} `OVERLOADED`. */
  async clientKeyOf(password: string, verifier: ScramVerifier): Promise<Uint8Array | undefined> {
    const parts = [verifier.storedKey, verifier.salt, encodeUtf8(password)];
    const id = encodeBase64(this.#hashes.hmacSha256(this.#key, ...parts));
    const known = this.#checks.get(id);
    if (known !== undefined) return known;
    if (this.#waitingCount >= WAITING_MAX) {
      const message = `${WAITING_MAX} password checks are already pending; try again later, or use an API key`;
      throw protocolError("OVERLOADED", message);
    }
    const check = this.#derive(password, verifier);
    this.#checks.set(id, check);
    if ((await check) === undefined) this.#checks.delete(id);
    else if (this.#checks.size > REMEMBERED_MAX) {
      this.#checks.delete(this.#checks.keys().next().value!);
    }
    return check;
  }

  async #derive(password: string, verifier: ScramVerifier): Promise<Uint8Array | undefined> {
    const hashes = this.#hashes;
    this.#waitingCount++;
    try {
      const keys = scramKeys(hashes, await saltPassword(hashes, password, verifier));
      return hashes.areEqual(keys.storedKey, verifier.storedKey) ? keys.clientKey : undefined;
    } finally {
      this.#waitingCount--;
    }
  }
}
