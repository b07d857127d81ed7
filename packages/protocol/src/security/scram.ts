/**
 * SCRAM-SHA-256 (RFC 5802, RFC 7677): each side proves that it knows of a password, which never travels.
 *
 *   client ── n,,n=USER,r=NONCE ─────────────────▶ server     first
 *          ◀─ r=NONCE+MORE,s=SALT,i=ITERATIONS ───            challenge
 *          ── c=biws,r=NONCE+MORE,p=PROOF ───────▶            final
 *          ◀─ v=SIGNATURE ────────────────────────
 *
 * 1. Proof and signature cover all earlier messages, with a nonce of each side: neither is of use in another exchange.
 * 2. Only the client derives the salted password, which is slow. The server computes three short hashes.
 * 3. There is no channel binding, no second identity (`a=`) and no mandatory extension (`m=`): each is refused.
 *
 * The messages are texts, so that any protocol can carry them.
 */
import { decodeBase64, encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import type { Hashes, KvsError, Random } from "@kvs/env";
import { protocolError } from "../base/protocol-error.ts";

/** What a server keeps of a password. Whoever reads it cannot log in with it, but can test guesses. */
export interface ScramVerifier {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

/** Iterations for a new password: some 20 to 50 ms for a client, once. */
export const SCRAM_ITERATIONS = 100_000;
/** The least of RFC 7677. With fewer, a false server would get a proof against which guesses are cheap. */
export const SCRAM_ITERATIONS_MIN = 4096;
/** With more, a server could keep a thread of its client busy for seconds. */
export const SCRAM_ITERATIONS_MAX = 2_000_000;
/** libmongoc, on which MongoDB's drivers for C, C++ and PHP are built, accepts no other length. */
export const SCRAM_SALT_BYTES = 28;
/** The salt length of accounts whose password was set with a release before 0.3.0. */
export const SCRAM_SHORT_SALT_BYTES = 16;
const NONCE_BYTES = 18;

/** Derives the verifier of a new password, with a new salt. */
export function scramVerifier(
  hashes: Hashes,
  random: Random,
  password: string,
  iterations: number = SCRAM_ITERATIONS,
): Promise<ScramVerifier> {
  const salt = random.fill(new Uint8Array(SCRAM_SALT_BYTES));
  return deriveVerifier(hashes, password, { salt, iterations });
}

/** Derives the verifier of a password with a given salt. */
export async function deriveVerifier(
  hashes: Hashes,
  password: string,
  salting: ScramSalting,
): Promise<ScramVerifier> {
  const { storedKey, serverKey } = scramKeys(hashes, await saltPassword(hashes, password, salting));
  return { ...salting, storedKey, serverKey };
}

/** How a password is salted. */
export type ScramSalting = Pick<ScramVerifier, "salt" | "iterations">;

/** The slow step. Its result stands for the password for as long as the salt stays. */
export function saltPassword(
  hashes: Hashes,
  password: string,
  { salt, iterations }: ScramSalting,
): Promise<Uint8Array> {
  return hashes.pbkdf2Sha256(encodeUtf8(preparePassword(password)), salt, iterations);
}

/** Tables C.1.2 and B.1 of RFC 3454. */
const OTHER_SPACES = /[\u00A0\u1680\u2000-\u200B\u202F\u205F\u3000]/g;
const INVISIBLE =
  /\u00AD|\u034F|\u1806|[\u180B-\u180D]|\u200C|\u200D|\u2060|[\uFE00-\uFE0F]|\uFEFF/g;

/**
 * Maps and normalizes as SASLprep does (RFC 4013), so that keyboards which compose "é" differently give one password.
 * SASLprep goes on to prohibit characters, among them all that Unicode 3.2 lacks, such as emoji. Those are allowed
 * here; every password that SASLprep accepts gets the same bytes.
 */
function preparePassword(password: string): string {
  const mapped = password.toWellFormed().replace(OTHER_SPACES, " ").replace(INVISIBLE, "");
  return mapped.normalize("NFKC");
}

/** The keys that follow from a salted password. */
export function scramKeys(
  hashes: Hashes,
  salted: Uint8Array,
): { clientKey: Uint8Array; storedKey: Uint8Array; serverKey: Uint8Array } {
  const clientKey = hashes.hmacSha256(salted, encodeUtf8("Client Key"));
  const serverKey = hashes.hmacSha256(salted, encodeUtf8("Server Key"));
  return { clientKey, storedKey: hashes.sha256(clientKey), serverKey };
}

/** One side's part of the nonce. */
export function scramNonce(random: Random): string {
  return encodeBase64(random.fill(new Uint8Array(NONCE_BYTES)));
}

/** A nonce is printable ASCII without the comma. Extensions may follow the attributes, and are ignored. */
const FIRST = /^([ny],,)(n=((?:[^,=]|=2C|=3D)+),r=([!-+\--~]+)(?:,[A-Za-z]=[^,]*)*)$/;
const CHALLENGE = /^r=([!-+\--~]+),s=([^,]+),i=([1-9]\d{0,9})(?:,[A-Za-z]=[^,]*)*$/;
const FINAL = /^(c=([^,]+),r=([^,]+)(?:,[A-Za-z]=[^,]*)*),p=([^,]+)$/;

/** The client's side of one exchange. */
export class ScramClient {
  /** The first message. */
  readonly first: string;
  readonly #hashes: Hashes;
  readonly #nonce: string;
  #signature: string | undefined;

  constructor(hashes: Hashes, user: string, nonce: string) {
    this.#hashes = hashes;
    this.#nonce = nonce;
    this.first = `n,,n=${user.replaceAll("=", "=3D").replaceAll(",", "=2C")},r=${nonce}`;
  }

  /**
   * The final message.
   *
   * @param salted Gives the salted password, from a cache or by `saltPassword`.
   * @throws {KvsError} `PROTOCOL_HANDSHAKE` if the challenge is malformed, of another exchange, or out of bounds.
   */
  async answer(
    challenge: string,
    salted: (salting: ScramSalting) => Promise<Uint8Array>,
  ): Promise<string> {
    const [, nonce = "", saltText = "", count] = CHALLENGE.exec(challenge) ?? [];
    const salt = decodeBase64(saltText);
    const isOurs = nonce.startsWith(this.#nonce) && nonce.length > this.#nonce.length;
    if (!isOurs || salt === undefined) throw malformed("the server's challenge");
    const iterations = Number(count);
    if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX) {
      const message =
        `the server requested ${iterations} password hash iterations, ` +
        `but the client accepts only ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`;
      throw protocolError("PROTOCOL_HANDSHAKE", message);
    }
    const hashes = this.#hashes;
    const keys = scramKeys(hashes, await salted({ salt, iterations }));
    const bare = `c=biws,r=${nonce}`;
    const signed = encodeUtf8(`${this.first.slice("n,,".length)},${challenge},${bare}`);
    this.#signature = `v=${encodeBase64(hashes.hmacSha256(keys.serverKey, signed))}`;
    const proof = xor(keys.clientKey, hashes.hmacSha256(keys.storedKey, signed));
    return `${bare},p=${encodeBase64(proof)}`;
  }

  /** Whether the server's last message proves that it has the verifier. False before `answer` has finished. */
  isSignedBy(last: string): boolean {
    if (this.#signature === undefined) return false;
    return this.#hashes.areEqual(encodeUtf8(last.split(",")[0]!), encodeUtf8(this.#signature));
  }
}

/** The server's side of one exchange. */
export class ScramServer {
  /** Who the client claims to be. */
  readonly user: string;
  /** Known once `verify` has succeeded. It stands for the password, and no verifier holds it. */
  clientKey: Uint8Array | undefined;
  readonly #hashes: Hashes;
  readonly #header: string;
  readonly #firstBare: string;
  readonly #nonce: string;
  #challenge = "";

  /** @throws {KvsError} `PROTOCOL_HANDSHAKE` if the first message is malformed. */
  constructor(hashes: Hashes, first: string, nonce: string) {
    const match = FIRST.exec(first);
    if (match === null) throw malformed("the client's first message");
    this.#hashes = hashes;
    this.#header = match[1]!;
    this.#firstBare = match[2]!;
    this.user = match[3]!.replaceAll("=2C", ",").replaceAll("=3D", "=");
    this.#nonce = match[4]! + nonce;
  }

  challenge({ salt, iterations }: ScramSalting): string {
    this.#challenge = `r=${this.#nonce},s=${encodeBase64(salt)},i=${iterations}`;
    return this.#challenge;
  }

  /** The last message if the final one proves the password in this exchange; else `undefined`. */
  verify(final: string, verifier: ScramVerifier): string | undefined {
    const [, bare, binding, nonce, proofText = ""] = FINAL.exec(final) ?? [];
    const proof = decodeBase64(proofText);
    if (nonce !== this.#nonce || proof?.length !== verifier.storedKey.length) return undefined;
    if (binding !== encodeBase64(encodeUtf8(this.#header))) return undefined;
    const hashes = this.#hashes;
    const signed = encodeUtf8(`${this.#firstBare},${this.#challenge},${bare}`);
    const clientKey = xor(proof, hashes.hmacSha256(verifier.storedKey, signed));
    if (!hashes.areEqual(hashes.sha256(clientKey), verifier.storedKey)) return undefined;
    this.clientKey = clientKey;
    return `v=${encodeBase64(hashes.hmacSha256(verifier.serverKey, signed))}`;
  }
}

function xor(left: Uint8Array, right: Uint8Array): Uint8Array {
  return left.map((byte, at) => byte ^ right[at]!);
}

function malformed(what: string): KvsError {
  return protocolError("PROTOCOL_HANDSHAKE", `${what} does not follow SCRAM (RFC 5802)`);
}
