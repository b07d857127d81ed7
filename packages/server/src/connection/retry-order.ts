import { type KvsError, ignoreFailure } from "@kvs/env/internal";
import { type HostedReplica, type NumberedWrite } from "@kvs/protocol";

/** Errors whose cause may soon pass, and after which a client retries its writes in order. */
const BLOCKING_CODES: ReadonlySet<string> = new Set(["NOT_LEADER", "OVERLOADED"]);

/**
 * Keeps the numbered writes of one connection from overtaking a write that was refused and will be
 * retried. Suppose that write 5 finds the server overloaded, and that there is room again when
 * write 6 of the same key arrives. The client would retry write 5 afterwards, and overwrite the
 * newer value. So later writes get the same error, until the client starts to retry.
 *
 *   open ──(a write is refused)──▶ blocking ──(one is retried, or the first is given up)──▶ open
 */
export class RetryOrder {
  /** The refusal that blocks later writes; `undefined` while none does. */
  #refusal: KvsError | undefined;
  /** The lowest and the highest number of the writes refused since the blocking began. */
  #lowest = 0;
  #highest = 0;
  /** The writes that expired before they began. Each is kept until its client's timeout. */
  #expired: { readonly write: NumberedWrite; readonly deadlineMs: number }[] = [];

  /** Notes an expired write. If its error is lost, the client retries it until `deadlineMs`. */
  noteExpired(write: NumberedWrite, deadlineMs: number): void {
    this.#expired.push({ write, deadlineMs });
  }

  /**
   * Records in the log that the expired writes had no effect, so that none of their retries can
   * commit after the given write, which begins now.
   */
  closeExpired({ session, floor }: NumberedWrite, replica: HostedReplica): void {
    if (this.#expired.length === 0) return;
    for (const { write } of this.#expired.splice(0)) {
      const isSettled = write.session === session && write.sequence < floor;
      if (!isSettled) replica.outcomeOf(write).catch(ignoreFailure);
    }
  }

  sweep(nowMs: number): void {
    this.#expired = this.#expired.filter(({ deadlineMs }) => deadlineMs > nowMs);
  }

  /** Notes that a write has failed, and blocks later writes if the client will retry it. */
  noteRefusal(sequence: number, error: KvsError): void {
    if (error.outcome !== "none" || !BLOCKING_CODES.has(error.code)) return;
    const isOpen = this.#refusal === undefined;
    this.#lowest = isOpen ? sequence : Math.min(this.#lowest, sequence);
    this.#highest = isOpen ? sequence : Math.max(this.#highest, sequence);
    this.#refusal ??= error;
  }

  /** @throws {KvsError} The error of an earlier write, if this write would overtake that one. */
  admit({ sequence, floor }: NumberedWrite): void {
    if (this.#refusal === undefined) return;
    if (sequence > this.#highest && floor <= this.#lowest) throw this.#refusal;
    this.#refusal = undefined;
  }
}
