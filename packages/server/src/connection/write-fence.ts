import { type KvsError, ignoreFailure } from "@kvs/env/internal";
import { type HostedReplica, type NumberedWrite } from "@kvs/protocol";

/** Refusals that may be over a moment later, and after which the client repeats its writes in order. */
const FENCING_CODES: ReadonlySet<string> = new Set(["NOT_LEADER", "OVERLOADED"]);

/**
 * Keeps the numbered writes of one connection from overtaking one that was refused. Suppose that write 5 finds the
 * server overloaded, and that there is room again when write 6 of the same key arrives. The client would repeat write 5
 * afterwards, and its value would stay. So later writes get the same refusal, until the client begins to repeat.
 *
 *   open ──(refuses a write)──▶ closed ──(a refused write is back, or the client has given up the first)──▶ open
 */
export class WriteFence {
  /** The refusal that closed the fence; `undefined` while it is open. */
  #refusal: KvsError | undefined;
  /** The lowest and the highest number of the writes that were refused since. */
  #lowest = 0;
  #highest = 0;
  /** The writes that expired before they began, until their client's own timeout. */
  #expired: { readonly write: NumberedWrite; readonly deadlineMs: number }[] = [];

  /** Notes a write that is refused as too late. If that response is lost, its client resends it until `deadlineMs`. */
  expired(write: NumberedWrite, deadlineMs: number): void {
    this.#expired.push({ write, deadlineMs });
  }

  /** Records in the log that the expired writes had no effect, so that no copy can commit after the write that begins now. */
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

  /** Notes that the write with this number was answered with an error. */
  refused(sequence: number, error: KvsError): void {
    if (error.outcome !== "none" || !FENCING_CODES.has(error.code)) return;
    const isOpen = this.#refusal === undefined;
    this.#lowest = isOpen ? sequence : Math.min(this.#lowest, sequence);
    this.#highest = isOpen ? sequence : Math.max(this.#highest, sequence);
    this.#refusal ??= error;
  }

  /** @throws {KvsError} The refusal of an earlier write that this one would overtake. */
  admit({ sequence, floor }: NumberedWrite): void {
    if (this.#refusal === undefined) return;
    if (sequence > this.#highest && floor <= this.#lowest) throw this.#refusal;
    this.#refusal = undefined;
  }
}
