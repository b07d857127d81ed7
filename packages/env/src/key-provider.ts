/**
 * Where master keys live: a file, an environment variable, a key management service. A store has
 * random keys of its own for its data (envelope encryption); the provider only wraps and unwraps
 * those, so that a master key is never near the data, and changing it rewrites a few bytes.
 */
export interface KeyProvider {
  /** What to call it in messages: never contains a key. */
  readonly name: string;
  /**
   * Seals a data key under the newest master key.
   *
   * @param dataKey `KEY_BYTES` long; not kept.
   * @param context A provider may bind the result to it: `unwrap` is given the same.
   * @throws {KvsError} `KEY_UNAVAILABLE`.
   */
  wrap(dataKey: Uint8Array, context?: KeyContext): Promise<WrappedKey>;
  /**
   * Opens what `wrap` made, under whichever master key it names.
   *
   * @returns `KEY_BYTES` fresh bytes, the caller's to wipe.
   * @throws {KvsError} `KEY_UNKNOWN_MASTER`, `KEY_REFUSED`, `KEY_UNAVAILABLE`.
   */
  unwrap(wrapped: WrappedKey, context?: KeyContext): Promise<Uint8Array>;
}

/** Which data key is meant. It is no secret, and stays the same in copies of the store. */
export interface KeyContext {
  /** The id of the store or of the cluster's log, as 16 hexadecimal digits. */
  readonly storeId: string;
  /** The key's number there. */
  readonly keyId: number;
}

/** A data key, sealed. It tells nothing without the master key that it names. */
export interface WrappedKey {
  /** The master key's name: 1 to 64 characters of ASCII. */
  readonly masterKeyName: string;
  /** At most 1,024 bytes; what they mean is the provider's affair. */
  readonly bytes: Uint8Array;
}

/**
 * Codes of key providers.
 *
 * - `KEY_UNAVAILABLE` (retryable): the master key cannot be read; check its file, variable or service.
 * - `KEY_UNKNOWN_MASTER`: the provider lacks the master key that these data need; add that key.
 * - `KEY_REFUSED`: the master key has the right name but the wrong value; supply the original key.
 */
export type KeyProviderErrorCode = "KEY_UNAVAILABLE" | "KEY_UNKNOWN_MASTER" | "KEY_REFUSED";
