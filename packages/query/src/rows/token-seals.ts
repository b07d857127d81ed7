/**
 * Encrypts and authenticates the tokens by which callers page through results. A token holds sort values that a projection
 * may hide. A forged token would reveal them too, by the results that it skips.
 *
 *   sealed   nonce (12), tag (16), AES-256-GCM of: the bytes, 0x80, zeros up to a multiple of 32
 *
 * 1. The keys are the secret in the counter of spaces, so all nodes have them, also after a restart.
 * 2. The nonce is an HMAC of the scope and the bytes. Equal pages therefore have equal tokens.
 * 3. A store of a release before 0.3.0 has no secret, and its tokens are plain until the engine that writes has added one.
 */
import { compareBytes, concatBytes, encodeDocument } from "@kvs/codec/internal";
import {
  type Cipher,
  type Environment,
  KEY_BYTES,
  NONCE_BYTES,
  TAG_BYTES,
  assert,
  within,
} from "@kvs/env/internal";
import { type Mutation, type Store, UNORDERED } from "@kvs/txn/internal";
import { BackgroundTask } from "./background-task.ts";
import type { RowStore } from "./row-store.ts";
import { COUNTER_ROW, decodeCounter, drawSecret, putCounter } from "./space-counter.ts";

/** The length of a token tells the length of its values only in such steps. */
const PADDING_BYTES = 32;
const PADDING_MARK = 0x80;
/** How often a store without a secret checks whether it can get one. */
const RETRY_MS = 10_000;
/** How long a query waits for the first attempt to add the secret. The cluster may have no majority. */
const WAIT_MS = 1000;

type SealEnvironment = Pick<Environment, "clock" | "random" | "ciphers" | "hashes">;
type CounterSource = Pick<Store, "read">;

/** Finds the seal of one store. */
export class TokenSeals {
  readonly #environment: SealEnvironment;
  readonly #source: CounterSource;
  #seal: TokenSeal | undefined;
  /** Present in the engine that writes. */
  #task: BackgroundTask | undefined;
  /** Resolves after the first attempt to add the secret. */
  #firstAttempt: Promise<unknown> | undefined;

  /** @param source The store's newest rows, also for a query of the past. */
  constructor(environment: SealEnvironment, source: CounterSource) {
    this.#environment = environment;
    this.#source = source;
  }

  /** @returns `undefined` if the store has no secret yet. */
  async current(): Promise<TokenSeal | undefined> {
    const stored = await this.#stored();
    if (stored !== undefined || this.#firstAttempt === undefined) return stored;
    await within(this.#environment.clock, WAIT_MS, this.#firstAttempt);
    return this.#stored();
  }

  /** Begins rule 3, in the engine that writes. */
  start(rows: RowStore): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#firstAttempt = promise;
    this.#task = new BackgroundTask(this.#environment.clock, async () => {
      try {
        return (await this.#tryAddSecret(rows)) ? undefined : RETRY_MS;
      } finally {
        resolve();
      }
    });
    this.#task.wake();
  }

  async stop(): Promise<void> {
    await this.#task?.stop();
  }

  async #stored(): Promise<TokenSeal | undefined> {
    const row = await this.#source.read(COUNTER_ROW);
    const secret = row && decodeCounter(row).secret;
    if (secret === undefined) return undefined;
    if (this.#seal === undefined || compareBytes(this.#seal.secret, secret) !== 0)
      this.#seal = new TokenSeal(this.#environment, secret.slice());
    return this.#seal;
  }

  /** @returns False if the store still needs a secret. */
  async #tryAddSecret(rows: RowStore): Promise<boolean> {
    const row = await this.#source.read(COUNTER_ROW);
    if (row === undefined || decodeCounter(row).secret !== undefined) return true;
    if (rows.hasOldFormat) return false;
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const { space, secret } = decodeCounter((await rows.readForWrite(COUNTER_ROW))!);
      return secret === undefined ? [putCounter({ space, secret: drawSecret(rows.random) })] : [];
    };
    await rows.write([COUNTER_ROW], evaluate, undefined, UNORDERED);
    return true;
  }
}

/** What a token belongs to, such as its kind, database, collection and sort. */
export type SealScope = readonly (string | number | null)[];

export class TokenSeal {
  readonly secret: Uint8Array;
  readonly #environment: SealEnvironment;
  readonly #cipher: Cipher;

  constructor(environment: SealEnvironment, secret: Uint8Array) {
    assert(secret.length === 2 * KEY_BYTES, "the secret for tokens consists of two keys");
    this.secret = secret;
    this.#environment = environment;
    this.#cipher = environment.ciphers.aes256Gcm(secret.subarray(0, KEY_BYTES));
  }

  seal(scope: SealScope, bytes: Uint8Array): Uint8Array {
    const { hashes, random } = this.#environment;
    const associated = encodeDocument(scope);
    const text = new Uint8Array(Math.ceil((bytes.length + 1) / PADDING_BYTES) * PADDING_BYTES);
    text.set(bytes);
    text[bytes.length] = PADDING_MARK;
    const digest = hashes?.hmacSha256(this.secret.subarray(KEY_BYTES), associated, text);
    const nonce = digest?.subarray(0, NONCE_BYTES) ?? random.fill(new Uint8Array(NONCE_BYTES));
    const tag = new Uint8Array(TAG_BYTES);
    this.#cipher.seal({ nonce, associated, tag }, text, text);
    return concatBytes([nonce, tag, text]);
  }

  /** @returns `undefined` unless this store has sealed the bytes for the same scope. */
  open(scope: SealScope, sealed: Uint8Array): Uint8Array | undefined {
    const textAt = NONCE_BYTES + TAG_BYTES;
    if (sealed.length <= textAt) return undefined;
    const message = {
      nonce: sealed.subarray(0, NONCE_BYTES),
      tag: sealed.subarray(NONCE_BYTES, textAt),
      associated: encodeDocument(scope),
    };
    const text = new Uint8Array(sealed.length - textAt);
    if (!this.#cipher.open(message, sealed.subarray(textAt), text)) return undefined;
    return text.subarray(0, text.lastIndexOf(PADDING_MARK));
  }
}
