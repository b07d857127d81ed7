import { assert } from "@kvs/env";

/**
 * Counts the requests that wait for a database, and their bytes, over all connections. The bound is
 * checked before a request begins, so one request at most goes beyond it.
 */
export class Admission {
  readonly #requestsMax: number;
  readonly #bytesMax: number;
  /** Of a part: the whole, in which its requests count too. */
  readonly #whole: Admission | undefined;
  #requests = 0;
  #bytes = 0;
  #polls: Admission | undefined;

  constructor(requestsMax: number, bytesMax: number, whole?: Admission) {
    this.#whole = whole;
    this.#requestsMax = requestsMax;
    this.#bytesMax = bytesMax;
  }

  get requests(): number {
    return this.#requests;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The polls of live queries, which have the same bounds for themselves. They wait for seconds, so among the other requests
   * they would take the room of writes, and a closing server would wait for them.
   */
  get polls(): Admission {
    return (this.#polls ??= new Admission(this.#requestsMax, this.#bytesMax, this.#whole?.polls));
  }

  /** Whether it is a part that is full while the whole has room. */
  get isFullPart(): boolean {
    return this.#whole?.hasCapacity === true && !this.hasCapacity;
  }

  /** The admission of one tenant, which has this share of the bounds. */
  part(share: number): Admission {
    return new Admission(Math.ceil(this.#requestsMax * share), this.#bytesMax * share, this);
  }

  /** Whether one more may begin. */
  get hasCapacity(): boolean {
    if (this.#whole?.hasCapacity === false) return false;
    return this.#requests < this.#requestsMax && this.#bytes < this.#bytesMax;
  }

  enter(bytes: number): void {
    this.#whole?.enter(bytes);
    this.#requests++;
    this.#bytes += bytes;
  }

  leave(bytes: number): void {
    this.#whole?.leave(bytes);
    this.#requests--;
    this.#bytes -= bytes;
    assert(this.#requests >= 0 && this.#bytes >= 0, "what leaves has entered");
  }
}
