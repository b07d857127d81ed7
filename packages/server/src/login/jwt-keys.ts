import { decodeBase64 } from "@kvs/codec";
import { type KvsError } from "@kvs/env";
import { badArgument } from "@kvs/protocol";
import { type JWK, type JWSHeaderParameters, createLocalJWKSet, errors, importSPKI } from "jose";
import * as z from "zod/mini";

/** Finds the key for a JWT by `alg` and `kid` alone. Keys and addresses in its header (`jwk`, `jku`, `x5u`) count for nothing. */
export type JwtKeys = (header: JWSHeaderParameters) => Promise<object>;

/** Issuers publish two to ten. */
const KEYS_MAX = 100;

const KEY = z.looseObject({ kty: z.string() });
const KEYS = z.union([z.object({ keys: z.array(KEY).check(z.maxLength(KEYS_MAX)) }), KEY]);

/**
 * Reads a JWK Set, one JWK, or a public key in PEM.
 *
 * @param isPublished Whether anybody can read the text, so that a shared secret in it is none.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function parseJwtKeys(text: string, isPublished: boolean): JwtKeys {
  const trimmed = text.trim();
  if (trimmed.startsWith("-----BEGIN PUBLIC KEY-----")) {
    return ({ alg }) => importSPKI(trimmed, alg!);
  }
  const parsed = KEYS.safeParse(parseJson(trimmed));
  if (!parsed.success)
    throw badKeys(`are no JWK, public key in PEM or set of up to ${KEYS_MAX} JWKs`);
  const keys = ("kty" in parsed.data ? [parsed.data] : parsed.data.keys) as JWK[];
  const secrets = keys.filter(({ kty }) => kty === "oct");
  if (secrets.length === 0) return createLocalJWKSet({ keys: keys.filter((key) => !isWeak(key)) });
  if (isPublished || secrets.length < keys.length) {
    throw badKeys("hold a shared secret, which belongs into a file without public keys");
  }
  return (header) => Promise.resolve(secretFor(secrets, header));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined; // its message would quote the keys
  }
}

/** jose's sets hold public keys only. */
function secretFor(secrets: readonly JWK[], { alg = "", kid }: JWSHeaderParameters): Uint8Array {
  const fitting = secrets.filter(
    (key) =>
      (kid === undefined || key.kid === kid) &&
      (key.alg ?? alg) === alg &&
      (key.use ?? "sig") === "sig" &&
      (key.key_ops?.includes("verify") ?? true),
  );
  const secret = fitting.length === 1 ? decodeBase64(fitting[0]!.k ?? "", "base64url") : undefined;
  // RFC 7518, 3.2: a secret is at least as long as the hash.
  const bytesMin = alg.startsWith("HS") ? Number(alg.slice(2)) / 8 : Infinity;
  if (secret === undefined || secret.length < bytesMin) throw new errors.JWKSNoMatchingKey();
  return secret;
}

/** The odd primes up to 167. */
const SMALL_PRIMES: readonly number[] = Array.from({ length: 165 }, (_, at) => at + 3).filter((n) =>
  [2, 3, 5, 7, 11].every((factor) => n === factor || n % factor !== 0),
);

/**
 * Whether anybody could sign for an RSA key that jose accepts: its exponent is 1, or its modulus is a power of 65537
 * modulo all small primes, the mark of ROCA (Nemec et al., "The Return of Coppersmith's Attack", 2017).
 */
function isWeak({ kty, n, e }: JWK): boolean {
  if (kty !== "RSA") return false;
  const exponent = bytesOf(e).reduce((value, byte) => value * 256 + byte, 0);
  const modulus = bytesOf(n);
  const isPower = (prime: number): boolean => {
    const rest = modulus.reduce((value, byte) => (value * 256 + byte) % prime, 0);
    let power = 1;
    do power = (power * 65_537) % prime;
    while (power !== rest && power !== 1);
    return power === rest;
  };
  return exponent < 3 || SMALL_PRIMES.every(isPower);
}

/** Some issuers pad their keys, or use the other alphabet. */
function bytesOf(text: unknown): Uint8Array {
  const plain = String(text).replaceAll("=", "").replaceAll("+", "-").replaceAll("/", "_");
  return decodeBase64(plain, "base64url") ?? new Uint8Array();
}

function badKeys(what: string): KvsError {
  return badArgument("keys", `the keys of JWTs ${what}`);
}
