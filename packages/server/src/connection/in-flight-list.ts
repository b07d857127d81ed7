import { assert } from "@kvs/env/internal";
import { type RequestKind } from "@kvs/protocol/internal";
import { type ClientTransaction } from "./client-transaction.ts";
import { type FrameReservation } from "./frame-reservation.ts";

/** A linked list of requests, oldest first. A Set would hash each one, and rehash constantly. */
export class InFlightList {
  size = 0;
  #first: InFlight | undefined;
  #last: InFlight | undefined;

  add(request: InFlight): void {
    request.previous = this.#last;
    if (this.#last === undefined) this.#first = request;
    else this.#last.next = request;
    this.#last = request;
    this.size++;
  }

  delete(request: InFlight): void {
    const { previous, next } = request;
    assert(previous !== undefined || this.#first === request, "a request leaves once");
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    request.previous = undefined;
    request.next = undefined;
    this.size--;
  }

  toArray(): InFlight[] {
    const all: InFlight[] = [];
    for (let each = this.#first; each !== undefined; each = each.next) all.push(each);
    return all;
  }
}

/** A request that has begun, and whose result is still awaited. */
export interface InFlight {
  readonly id: number;
  readonly kind: RequestKind;
  /** The sequence number of a write that the `RetryOrder` orders, and 0 for other requests. */
  readonly sequence: number;
  readonly bytes: number;
  readonly arrivedMs: number;
  /** When the client's timeout ends. A write may be stopped earlier (write-margin.ts). */
  readonly deadlineMs: number;
  /** The transaction to roll back at the request's deadline. */
  readonly transaction: ClientTransaction | undefined;
  /** The memory of the request's frame, if that is long. It is held until the request ends. */
  readonly reservation: FrameReservation | undefined;
  /** Stops the work, once nobody waits for the response. */
  readonly cancel: (() => void) | undefined;
  /** Whether the client was sent a timeout error. The late result is then dropped. */
  isTimedOut: boolean;
  /** Its neighbours in `InFlightList`. */
  previous: InFlight | undefined;
  next: InFlight | undefined;
}
