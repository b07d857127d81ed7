import { assert } from "@kvs/env/internal";
import { type RequestKind } from "@kvs/protocol/internal";
import { type ClientTransaction } from "./client-transaction.ts";
import { type FrameReservation } from "./frame-reservation.ts";

/** Requests in the order in which they began. A map would give each a hash, and be rebuilt all the time. */
export class InFlightList {
  size = 0;
  #first: InFlight | undefined;
  #last: InFlight | undefined;

  add(request: InFlight): void {
    request.before = this.#last;
    if (this.#last === undefined) this.#first = request;
    else this.#last.next = request;
    this.#last = request;
    this.size++;
  }

  delete(request: InFlight): void {
    const { before, next } = request;
    assert(before !== undefined || this.#first === request, "a request leaves once");
    if (before === undefined) this.#first = next;
    else before.next = next;
    if (next === undefined) this.#last = before;
    else next.before = before;
    request.before = undefined;
    request.next = undefined;
    this.size--;
  }

  toArray(): InFlight[] {
    const all: InFlight[] = [];
    for (let each = this.#first; each !== undefined; each = each.next) all.push(each);
    return all;
  }
}

/** A request that waits for the database. */
export interface InFlight {
  readonly id: number;
  readonly kind: RequestKind;
  /** Its number, if it is a numbered write that is neither urgent nor in a transaction; else 0. */
  readonly sequence: number;
  readonly bytes: number;
  readonly arrivedMs: number;
  readonly deadlineMs: number;
  /** The transaction to roll back at the request's deadline. */
  readonly transaction: ClientTransaction | undefined;
  /** The memory of the long frame that carried it. */
  readonly reservation: FrameReservation | undefined;
  /** Ends the work for an answer that nobody waits for. */
  readonly cancel: (() => void) | undefined;
  /** Whether it was answered at its deadline. Its late result is then dropped. */
  isAnswered: boolean;
  /** Its neighbours in `InFlightList`. */
  before: InFlight | undefined;
  next: InFlight | undefined;
}
