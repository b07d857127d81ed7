import { decodeBase64 } from "@kvs/codec/internal";
import { type KvsError } from "@kvs/env";
import { badArgument } from "@kvs/protocol/internal";
import { type JWK, type JWSHeaderParameters, createLocalJWKSet, errors, importSPKI } from "jose";
import * as z from "zod/mini";

/**
 * Finds the keys that may have signed a JWT, by `alg` and `kid` alone. There can be several: `kid` is optional
 * (RFC 7515, 4.1.4), and keys in PEM have none. Keys and addresses in the header (`jwk`, `jku`, `x5u`) count for nothing.
 */
export type JwtKeys = (header: JWSHeaderParameters) => Promise<readonly object[]>;

/** The keys of an empty set. Some issuers make their first key with their first JWT. */
export const NO_KEYS: JwtKeys = () => Promise.resolve([]);

/** Issuers publish two to ten. */
const KEYS_MAX = 100;

const PEM_BEGIN = "-----BEGIN ";
const PEM_KEY = /-----BEGIN PUBLIC KEY-----[\w+/=\s]*-----END PUBLIC KEY-----/g;
/** One algorithm for each type of key that can sign a JWT. */
const ALGORITHM_OF_EACH_TYPE = ["RS256", "ES256", "ES384", "ES512", "EdDSA"];

const KEY = z.looseObject({ kty: z.string() });
const KEYS = z.union([z.object({ keys: z.array(KEY).check(z.maxLength(KEYS_MAX)) }), KEY]);

/**
 * Reads a JWK Set, one JWK, or public keys in PEM.
 *
 * @param isPublished Whether anybody can read the text, so that a shared secret in it is none.
 * @throws {KvsError} `BAD_OPTION`.
 */
export async function parseJwtKeys(text: string, isPublished: boolean): Promise<JwtKeys> {
  const trimmed = text.trim();
  if (!trimmed.startsWith("{") && trimmed.includes(PEM_BEGIN)) return pemKeys(trimmed);
  const parsed = KEYS.safeParse(parseJson(trimmed));
  if (!parsed.success)
    throw badKeys(
      `must be a JWK, a public key in PEM format, or a set of at most ${KEYS_MAX} JWKs`,
    );
  const keys = ("kty" in parsed.data ? [parsed.data] : parsed.data.keys) as JWK[];
  if (keys.length === 0) return NO_KEYS;
  const secrets = keys.filter(({ kty }) => kty === "oct");
  if (secrets.length === 0) return publicKeys(keys.filter((key) => !isWeak(key)));
  if (isPublished || secrets.length < keys.length) {
    throw badKeys("contain a shared secret, which must be in a local file that has no public keys");
  }
  return (header) => Promise.resolve(secretsFor(secrets, header));
}

async function pemKeys(text: string): Promise<JwtKeys> {
  const blocks = text.match(PEM_KEY) ?? [];
  if (blocks.length > KEYS_MAX) throw badKeys(`exceed the limit of ${KEYS_MAX} keys`);
  if (blocks.length !== text.split(PEM_BEGIN).length - 1) {
    throw badKeys("contain a PEM block that is truncated or is not a PUBLIC KEY");
  }
  for (const [at, block] of blocks.entries()) {
    const readings = await fulfilled(ALGORITHM_OF_EACH_TYPE.map((alg) => importSPKI(block, alg)));
    if (readings.length === 0) {
      throw badKeys(
        `cannot be read: key ${at + 1} is damaged, or is not an RSA, EC or Ed25519 key`,
      );
    }
  }
  return ({ alg }) => fulfilled(blocks.map((block) => importSPKI(block, alg!)));
}

/** `importSPKI` refuses a key whose type does not suit the algorithm. */
async function fulfilled<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  const results = await Promise.allSettled(promises);
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

function publicKeys(keys: JWK[]): JwtKeys {
  const keyFor = createLocalJWKSet({ keys });
  return async (header) => {
    try {
      return [await keyFor(header)];
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey) return [];
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
      const matching: object[] = [];
      for await (const key of error) matching.push(key);
      return matching;
    }
  };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined; // its message would quote the keys
  }
}

/** jose's sets hold public keys only. */
function secretsFor(secrets: readonly JWK[], { alg = "", kid }: JWSHeaderParameters): Uint8Array[] {
  const fitting = secrets.filter(
    (key) =>
      (kid === undefined || key.kid === kid) &&
      (key.alg ?? alg) === alg &&
      (key.use ?? "sig") === "sig" &&
      (key.key_ops?.includes("verify") ?? true),
  );
  // RFC 7518, 3.2: a secret is at least as long as the hash.
  const bytesMin = alg.startsWith("HS") ? Number(alg.slice(2)) / 8 : Infinity;
  return fitting
    .map(({ k = "" }) => decodeBase64(k, "base64url") ?? new Uint8Array())
    .filter((secret) => secret.length >= bytesMin);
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
  return badArgument("keys", `the JWT keys ${what}`);
}
