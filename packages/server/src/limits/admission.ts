import { assert } from "@kvs/env/internal";

/**
 * Counts the requests that wait for a database, and their bytes, over all connections. The bound is
 * checked before a request begins, so one request at most goes beyond it.
 *
 * Every request passes here, so the part of an owner is an object with a fixed share. A `MemoryBudget` would look the owner up.
 */
export class Admission {
  readonly #requestsMax: number;
  readonly #bytesMax: number;
  /** Of a part: the whole, in which its requests count too. */
  readonly #whole: Admission | undefined;
  /** Of a part: as `Owner.name`. While there is none, only the bounds of the whole hold. */
  readonly #owner: (() => string | undefined) | undefined;
  #requests = 0;
  #bytes = 0;
  #polls: Admission | undefined;

  constructor(
    requestsMax: number,
    bytesMax: number,
    whole?: Admission,
    owner?: () => string | undefined,
  ) {
    this.#owner = owner;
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
   * The polls of live queries and feeds, which have the same bounds for themselves. They wait for seconds, so among the other requests
   * they would take the room of writes, and a closing server would wait for them.
   */
  get polls(): Admission {
    return (this.#polls ??= new Admission(
      this.#requestsMax,
      this.#bytesMax,
      this.#whole?.polls,
      this.#owner,
    ));
  }

  /** Its owner, if it is a part that is full while the whole has room. */
  get fullOwner(): string | undefined {
    return this.#whole?.hasCapacity === true && !this.hasCapacity ? this.#owner!() : undefined;
  }

  /** The admission of one owner, which has this share of the bounds. */
  part(share: number, owner: () => string | undefined): Admission {
    return new Admission(Math.ceil(this.#requestsMax * share), this.#bytesMax * share, this, owner);
  }

  /** Whether one more may begin. */
  get hasCapacity(): boolean {
    if (this.#whole?.hasCapacity === false) return false;
    if (this.#requests < this.#requestsMax && this.#bytes < this.#bytesMax) return true;
    return this.#owner !== undefined && this.#owner() === undefined;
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
