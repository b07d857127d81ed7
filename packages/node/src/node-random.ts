import { type Random, WordRandom, assert } from "@kvs/env/internal";
import { randomFillSync } from "node:crypto";

/** Bytes drawn from the generator at once: a call for four bytes costs as much as for these. */
const POOL_BYTES = 4096;
/** Ids and nonces come from the pool. Keys are longer, and are not in memory before they are asked for. */
const NONCE_BYTES_MAX = 18;

/**
 * Chance from the operating system's cryptographic generator: good for keys, nonces and tokens.
 * Streams made by `split` are independent too; their labels mean nothing here.
 *
 * Each drawn number is wiped from the pool, so that memory never tells what was drawn.
 *
 * Cost: about 10 ns a draw; one system call for each 4 KiB.
 */
export class NodeRandom extends WordRandom implements Random {
  readonly #pool = new Uint32Array(POOL_BYTES / 4);
  #next = this.#pool.length;

  nextUint32(): number {
    if (this.#next === this.#pool.length) this.#refill();
    const drawn = this.#pool[this.#next]!;
    this.#pool[this.#next++] = 0;
    return drawn;
  }

  fill(target: Uint8Array): Uint8Array {
    if (target.length > NONCE_BYTES_MAX) return randomFillSync(target);
    for (let at = 0; at < target.length; at++) target[at] = this.nextUint32();
    return target;
  }

  split(label: string): Random {
    assert(label.length > 0, "a stream of its own has a name");
    return new NodeRandom();
  }

  #refill(): void {
    randomFillSync(this.#pool);
    this.#next = 0;
  }
}
