/**
 * Executes a write with an `Idempotency-Key` once. The key and its owner name a session of retryable writes, whose row keeps
 * the answer for 30 minutes. A row can join a commit, so the write runs as a transaction.
 *
 *   recall ──no row──▶ begin, write, commit with the answer ──▶ settle ──▶ the answer of the row
 *      └─────a row─────────────────────────────────────────────────────▶
 *
 * 1. Of all copies one commits, on whichever leader: each locks the row, and finds it absent.
 * 2. A copy that fails for good, or changes nothing, stores its answer when it settles. Otherwise a late copy could take effect
 *    after the caller was told that none did.
 * 3. A failure that may pass stores nothing, and neither does a missing right.
 * 4. The answer is stored with a hash of its request, and is given to no other request.
 * 5. A kept answer passes no guard, and may show stored data. If its caller could read them, it needs that right again.
 *    If rules have shown them to a JWT, the same claims will do.
 * 6. A copy whose caller has gone is rolled back and stores nothing, so its retry executes. The commit of the caller's own
 *    transaction continues instead, because no retry could repeat that transaction.
 */
import { decodeDocument, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import {
  KvsError,
  backoffDelayMs,
  hashesOf,
  isKvsError,
  sleep,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import {
  type DatabaseExecutor,
  type RetryableWrite,
  type TransactionExecutor,
  protocolError,
} from "@kvs/protocol/internal";
import { type Asked, traceOf } from "./call.ts";
import { lastingClaims } from "./claims.ts";
import { badRequest, httpError, statusOf } from "./errors.ts";
import { type Reply, committed, failure } from "./reply.ts";
import { rollBack } from "./transactions.ts";

/** The statuses of failures that are the answer to a key. */
const FINAL_STATUSES: ReadonlySet<number> = new Set([400, 404, 409, 410, 412, 413, 422]);
/** The ids of the most documents that a body can hold, with room to spare. */
const KEPT_LIMITS = { depthMax: 4, maxBytes: 40 << 20 };
const CONFLICT_RETRY = { firstMs: 2, maxMs: 200 };
/** No attempt begins later than so long before the deadline. */
const LAST_ATTEMPT_MS = 5000;

/** What the row keeps. The version of a commit is not known before it, and is that of the row. */
interface Kept {
  readonly fingerprint: string;
  readonly reply: Reply;
  /** Whether the caller could read what the request has written to. */
  readonly isOfReader: boolean;
  /** A hash of the lasting claims of a ruled JWT. */
  readonly claims?: string | undefined;
}

/** The work of a write, in a transaction that it does not commit. */
export interface KeyedWrite {
  /** @param retryOf The attempt that has conflicted. `undefined` as the result means that there is no further attempt. */
  begin(this: void, retryOf: string | undefined): Promise<TransactionExecutor> | undefined;
  run(this: void, transaction: TransactionExecutor): Promise<Reply>;
}

export function writeOnce(
  asked: Asked,
  database: DatabaseExecutor,
  write: KeyedWrite,
): Promise<Reply> {
  const key = asked.exchange.request.headers.get("idempotency-key")!;
  if (!/^[ -~]{1,255}$/.test(key)) {
    throw badRequest("Idempotency-Key must be 1 to 255 printable ASCII characters; use a UUID");
  }
  const name = `http ${asked.caller.owner} ${key}`;
  // The row alone would be enough, but copies that wait here do no work in vain.
  return asked.services.turns.take(name, () =>
    new KeyedRequest(asked, database, name).answer(write),
  );
}

class KeyedRequest {
  readonly #asked: Asked;
  readonly #database: DatabaseExecutor;
  readonly #row: RetryableWrite;
  readonly #fingerprint: string;
  readonly #wasReader: boolean;

  constructor(asked: Asked, database: DatabaseExecutor, name: string) {
    const hashes = hashesOf(asked.services.environment);
    this.#asked = asked;
    this.#database = database;
    this.#row = { session: hashes.sha256(encodeUtf8(name)), number: 1 };
    this.#fingerprint = this.#computeFingerprint();
    this.#wasReader = this.#mayRead();
  }

  async answer(write: KeyedWrite): Promise<Reply> {
    const earlier = await this.#settle(undefined);
    if (earlier !== undefined) return earlier;
    let reply: Reply;
    try {
      reply = await this.#commit(write);
    } catch (error) {
      if (!isKvsError(error) || error.retryable) throw error;
      if (error.outcome !== "none") throw repeatable(error);
      const isFinal = error.code === "WRITE_SUPERSEDED" || FINAL_STATUSES.has(statusOf(error));
      if (!isFinal) throw error;
      return (await this.#settle(failure(error)))!;
    }
    try {
      return (await this.#settle(reply))!;
    } catch (error) {
      // The commit may have written, so a failure to read its row must not say that nothing happened.
      if (!isKvsError(error) || error.code === "HTTP_KEY_REUSED") throw error;
      throw repeatable(error);
    }
  }

  async #commit({ begin, run }: KeyedWrite): Promise<Reply> {
    const { clock, random } = this.#asked.services.environment;
    const { exchange, parameters } = this.#asked;
    const callerGone = parameters.has("transaction") ? undefined : exchange.callerGone;
    let transaction = await begin(undefined)!;
    for (let tries = 1; ; tries++) {
      try {
        const reply = await run(transaction);
        const retryable = { ...this.#row, answer: this.#encode(reply) };
        await transaction.execute(
          { type: "commit" },
          { retryable, callerGone, ...traceOf(exchange) },
        );
        return reply;
      } catch (error) {
        await rollBack(transaction);
        if (isKvsError(error) && error.outcome === "none") throwIfCanceled(callerGone);
        const isLate = clock.monotonicMs() + LAST_ATTEMPT_MS >= exchange.deadlineMs;
        if (isLate || !isKvsError(error, "TXN_CONFLICT", "TXN_DEADLOCK")) throw error;
        await sleep(clock, backoffDelayMs(CONFLICT_RETRY, tries) * random.nextFloat());
        const next = begin(transaction.id);
        if (next === undefined) throw error;
        transaction = await next;
      }
    }
  }

  /** Stores a reply unless the key has one, and gives the one that counts. Without a reply it only looks. */
  async #settle(own: Reply | undefined): Promise<Reply | undefined> {
    const found: { bytes?: Uint8Array | undefined } = {};
    const retryable: RetryableWrite = {
      ...this.#row,
      ...(own === undefined ? { isReadOnly: true } : { answer: this.#encode(own) }),
      recall: (bytes) => void (found.bytes = bytes),
    };
    const version = await this.#database.execute(
      { type: "commit" },
      { retryable, ...traceOf(this.#asked.exchange) },
    );
    if (found.bytes === undefined) return own;
    const kept = decodeDocument(found.bytes, KEPT_LIMITS) as unknown as Kept;
    if (kept.fingerprint !== this.#fingerprint) {
      const message =
        "this Idempotency-Key was already used for a different request; use a new key for each write";
      throw httpError("HTTP_KEY_REUSED", message);
    }
    if (kept.reply.isCommit === true) return committed(version);
    const hasClaims = kept.claims === undefined || kept.claims === this.#hashOfClaims();
    if ((!kept.isOfReader && hasClaims) || this.#mayRead()) return withCommit(kept.reply, version);
    const message =
      "the request with this Idempotency-Key was executed, but the caller no longer has permission to read its response";
    throw protocolError("FORBIDDEN", message, { outcome: "unknown" });
  }

  #computeFingerprint(): string {
    const { services, exchange, routeName, parameters, query, condition } = this.#asked;
    // Parsed, because a node that forwards a request may spell its URL in another way.
    const head = encodeUtf8(JSON.stringify([routeName, [...parameters], query, condition]));
    return encodeBase64(hashesOf(services.environment).sha256(head, exchange.request.body));
  }

  #hashOfClaims(): string | undefined {
    const { caller, services } = this.#asked;
    const text = lastingClaims(caller.principal);
    return text && encodeBase64(hashesOf(services.environment).sha256(encodeUtf8(text)));
  }

  #mayRead(): boolean {
    const { caller, parameters } = this.#asked;
    return caller.mayRead(parameters.get("database")!, parameters.get("collection"));
  }

  #encode(reply: Reply): Uint8Array {
    const isOfReader = this.#wasReader || this.#mayRead();
    const claims = this.#hashOfClaims();
    const kept: Kept = {
      fingerprint: this.#fingerprint,
      reply,
      isOfReader,
      ...(claims && { claims }),
    };
    return encodeDocument(kept as never, KEPT_LIMITS);
  }
}

/** The tag of a document that the request has written lacks the version of the commit. */
function withCommit(reply: Reply, commit: number): Reply {
  return reply.stamp?.commit === 0 ? { ...reply, stamp: { ...reply.stamp, commit } } : reply;
}

/** Under its key, a write whose outcome is unknown may be sent again. */
function repeatable(error: KvsError): KvsError {
  const options = { outcome: "unknown", retryable: true, details: error.details } as const;
  return new KvsError(error.code, withoutCode(error), options);
}
