import { type Cipher } from "./ciphers.ts";

/**
 * The numbered keys that encrypt data at rest. Code that writes pages, records or backups stores
 * the key's number with the encrypted bytes, and looks up the same key to read them.
 */
export interface DataKeys {
  /**
   * The number of the key for new data, an integer from 1 to 2^32 − 1. A key rotation may change it
   * between two calls. 0 means "not encrypted", and is never the number of a key.
   */
  readonly currentId: number;
  /**
   * Returns the cipher for a key, or `undefined` if the key is unknown, or was destroyed after a
   * rotation.
   */
  cipherOf(keyId: number): Cipher | undefined;
}
