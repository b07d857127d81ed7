/**
 * Gives access to master keys in a file, an environment variable or a key management service. A
 * store encrypts its data with its own random data keys (envelope encryption), and the provider
 * only wraps and unwraps those. A master key is therefore never stored with the data, and changing
 * it rewrites only a few bytes.
 */
export interface KeyProvider {
  /** The name of the provider in messages. It must never contain a key. */
  readonly name: string;
  /**
   * Encrypts a data key with the newest master key.
   *
   * @param dataKey The data key, which is `KEY_BYTES` long. The provider must not retain it.
   * @param context Identifies the data key. `unwrap` receives the same context, so the provider may
   *   bind the result to it.
   * @throws {KvsError} `KEY_UNAVAILABLE`.
   */
  wrap(dataKey: Uint8Array, context?: KeyContext): Promise<WrappedKey>;
  /**
   * Decrypts a result of `wrap` with the master key that it names.
   *
   * @returns A new buffer of `KEY_BYTES` bytes. The caller is responsible for wiping it.
   * @throws {KvsError} `KEY_UNKNOWN_MASTER`, `KEY_REFUSED`, `KEY_UNAVAILABLE`.
   */
  unwrap(wrapped: WrappedKey, context?: KeyContext): Promise<Uint8Array>;
}

/** Identifies a data key. The context is not secret, and stays the same in copies of the store. */
export interface KeyContext {
  /** The id of the store or of the cluster's log, as 16 hexadecimal digits. */
  readonly storeId: string;
  /** The number of the data key in that store or log. */
  readonly keyId: number;
}

/** An encrypted data key. It reveals nothing without the master key that it names. */
export interface WrappedKey {
  /** The name of the master key: 1 to 64 ASCII characters. */
  readonly masterKeyName: string;
  /** The encrypted key, in a format that the provider chooses. It has at most 1,024 bytes. */
  readonly bytes: Uint8Array;
}

/**
 * Error codes of key providers.
 *
 * - `KEY_UNAVAILABLE` (retryable): the master key cannot be read; check its file, variable or service.
 * - `KEY_UNKNOWN_MASTER`: the provider does not have the master key that this data needs; add that key.
 * - `KEY_REFUSED`: the master key has the right name but the wrong value; supply the original key.
 */
export type KeyProviderErrorCode = "KEY_UNAVAILABLE" | "KEY_UNKNOWN_MASTER" | "KEY_REFUSED";
