import { encodeUtf8 } from "@kvs/codec/internal";
import type { Random } from "@kvs/env";

/** The parts of an API key, which is the text `kvs_ID_SECRET`. */
export interface ApiKeyParts {
  /** 16 hexadecimal digits. It names the key, and is no secret. */
  readonly id: string;
  /** The 64 hexadecimal digits of the secret, as ASCII. A server stores their SHA-256. */
  readonly secret: Uint8Array;
}

const ID_BYTES = 8;
/** With 256 random bits nobody can guess a secret from its hash, so a fast hash is enough. */
const SECRET_BYTES = 32;
const API_KEY = /^kvs_([0-9a-f]{16})_([0-9a-f]{64})$/;

/** A new key. Its prefix lets scanners find one that was published by mistake. */
export function makeApiKey(random: Random): string {
  const digits = (count: number): string =>
    Array.from(random.fill(new Uint8Array(count)), (byte) =>
      byte.toString(16).padStart(2, "0"),
    ).join("");
  return `kvs_${digits(ID_BYTES)}_${digits(SECRET_BYTES)}`;
}

/** The parts of a key; `undefined` if the text is none. */
export function parseApiKey(text: string): ApiKeyParts | undefined {
  const [, id, secret] = API_KEY.exec(text) ?? [];
  return id === undefined || secret === undefined ? undefined : { id, secret: encodeUtf8(secret) };
}
