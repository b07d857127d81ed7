/** The size of an AES-256-GCM nonce, in bytes. Never use a nonce twice with the same key. */
export const NONCE_BYTES = 12;
/** The size of an AES-256-GCM authentication tag, in bytes. */
export const TAG_BYTES = 16;
/** The size of an AES-256-GCM key, in bytes. */
export const KEY_BYTES = 32;

/**
 * Authenticated encryption with one key. It is synchronous, so that a page is encrypted in the same
 * turn in which it is written. Input and output must either be the same bytes or not overlap at
 * all.
 *
 * Source: NIST SP 800-38D.
 */
export interface Cipher {
  /**
   * Encrypts `plain` into `sealed` (same length) and writes `message.tag`.
   */
  seal(message: CipherMessage, plain: Uint8Array, sealed: Uint8Array): void;
  /**
   * Encrypts like `seal`, but in place, and yields after every `stepBytes`. The nonce and the
   * associated data are read in the first step. If a cipher lacks this method, large inputs are
   * encrypted in one turn.
   */
  sealInSteps?(message: CipherMessage, text: Uint8Array, stepBytes: number): Iterable<void>;
  /**
   * Decrypts `sealed` into `plain` (same length).
   *
   * @returns `false` if authentication fails, because the key, nonce, tag, associated data or
   *   ciphertext is wrong. The contents of `plain` are then undefined, and must not be used.
   */
  open(message: CipherMessage, sealed: Uint8Array, plain: Uint8Array): boolean;
}

export interface CipherMessage {
  /** The nonce, which is `NONCE_BYTES` long. */
  readonly nonce: Uint8Array;
  /**
   * Data that is authenticated but not encrypted, such as the file, page and LSN that the
   * ciphertext belongs to.
   */
  readonly associated: Uint8Array;
  /** The authentication tag, which is `TAG_BYTES` long. `seal` writes it, and `open` reads it. */
  readonly tag: Uint8Array;
}

/** Creates ciphers. Keys are never exposed or logged. */
export interface Ciphers {
  /**
   * Creates an AES-256-GCM cipher.
   *
   * @param key The key, which is `KEY_BYTES` long. It is copied.
   */
  aes256Gcm(key: Uint8Array): Cipher;
}
