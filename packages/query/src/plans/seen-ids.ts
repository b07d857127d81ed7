import { type Reservation } from "@kvs/env";
import { type SortSpace, chargeQuery } from "../language/sort/external-sorter.ts";
import { stringOf } from "./intervals.ts";

/** What the ids of one query may take: about 500,000 generated ones, and half of what all requests share. */
const BYTES_MAX: number = 48 << 20;
const SHARE = 0.5;
/** What an id takes in a set beside its own bytes. */
const ID_BYTES = 60;
/** Memory is taken in steps, so most queries take none. */
const STEP_BYTES: number = 64 << 10;

/** The documents that a query has met, so that it gives each once. Close it. */
export class SeenIds {
  /** Whether `isNew` adds to them. */
  isGrowing = true;
  readonly #ids = new Set<string>();
  readonly #space: SortSpace;
  #taken: Reservation | undefined;
  #bytes = 0;

  constructor(space: SortSpace) {
    this.#space = space;
  }

  get count(): number {
    return this.#ids.size;
  }

  get isFull(): boolean {
    const { memory, queryBytes = Infinity } = this.#space;
    return this.#bytes > Math.min(BYTES_MAX, memory.limitBytes * SHARE, queryBytes);
  }

  isNew(idKey: Uint8Array): boolean {
    const id = stringOf(idKey);
    if (this.#ids.has(id)) return false;
    if (!this.isGrowing) return true;
    this.#ids.add(id);
    this.#bytes += ID_BYTES + id.length;
    if (this.#bytes > (this.#taken?.bytes ?? 0) + STEP_BYTES)
      this.#taken = growUntilLost(this, this.#space, this.#taken, STEP_BYTES);
    return true;
  }

  close(): void {
    this.#taken?.release();
  }
}

/**
 * Grows the reservation of a reader by `bytes`, and returns it. The first call creates the
 * reservation, which is also released if the reader is garbage-collected without being closed.
 */
export function growUntilLost(
  reader: object,
  space: SortSpace,
  held: Reservation | undefined,
  bytes: number,
): Reservation {
  space.quota?.require(bytes);
  const reservation = held ?? chargeQuery(space, 0);
  if (held === undefined) space.whenLost?.(reader, () => reservation.release());
  reservation.add(bytes);
  return reservation;
}
