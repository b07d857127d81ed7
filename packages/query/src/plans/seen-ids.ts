import { type SortSpace } from "../language/sort/external-sorter.ts";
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
  /** Apart from this object, so that it can be given back when a cursor is lost. */
  readonly #taken = { bytes: 0 };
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
    if (this.#bytes > this.#taken.bytes + STEP_BYTES) this.#takeMore();
    return true;
  }

  close(): void {
    giveBack(this.#space, this.#taken);
  }

  #takeMore(): void {
    const [space, taken] = [this.#space, this.#taken];
    if (taken.bytes === 0) space.whenLost?.(this, () => giveBack(space, taken));
    space.quota?.require(STEP_BYTES);
    space.memory.charge(STEP_BYTES);
    taken.bytes += STEP_BYTES;
  }
}

/** Gives back the memory that a query has taken. A second call does nothing. */
export function giveBack({ memory }: SortSpace, taken: { bytes: number }): void {
  if (taken.bytes > 0) memory.give(taken.bytes);
  taken.bytes = 0;
}
