import { RowBytes } from "@kvs/txn/internal";
import { type IndexEntry } from "../../indexes/index-rows.ts";

/**
 * A digest of index entries that does not depend on their order: their count, and the sums of two
 * 32-bit hashes of each. Two sets that differ by accident have the same digest with a chance of
 * about 2^-64. It is never stored or sent, so the hashes may change.
 *
 * Source: Clarke et al., "Incremental Multiset Hash Functions" (2003), on additive hashes.
 */
export class EntryDigest {
  count = 0;
  #firstSum = 0;
  #secondSum = 0;
  /** The hashes of the latest entry. */
  #first = 0;
  #second = 0;
  readonly #row = new RowBytes();
  /** The hashes of the current document's entries. The first is kept apart: most have only one. */
  #ownFirst: number | undefined;
  #ownOthers: Set<number> | undefined;

  add(row: RowBytes): void {
    this.#hash(row);
    this.#addHashed();
  }

  beginDocument(): void {
    this.#ownFirst = undefined;
    this.#ownOthers = undefined;
  }

  /**
   * Adds an entry, unless the document has given it before. If two of its entries have one hash,
   * the digests differ, which only causes a closer look.
   */
  addOnce({ key, value }: IndexEntry): void {
    this.#hash(this.#row.set(key, value));
    const hash = this.#first * 0x10_0000 + (this.#second >>> 12);
    if (hash === this.#ownFirst || this.#ownOthers?.has(hash) === true) return;
    if (this.#ownFirst === undefined) this.#ownFirst = hash;
    else (this.#ownOthers ??= new Set()).add(hash);
    this.#addHashed();
  }

  equals(other: EntryDigest): boolean {
    const haveSameSums = this.#firstSum === other.#firstSum && this.#secondSum === other.#secondSum;
    return haveSameSums && this.count === other.count;
  }

  #addHashed(): void {
    this.count++;
    this.#firstSum = (this.#firstSum + this.#first) | 0;
    this.#secondSum = (this.#secondSum + this.#second) | 0;
  }

  #hash({ key, keyFrom, keyTo, value, valueFrom, valueTo }: RowBytes): void {
    this.#first = keyTo - keyFrom;
    this.#second = ~(valueTo - valueFrom);
    this.#mix(key, keyFrom, keyTo);
    this.#mix(value, valueFrom, valueTo);
  }

  /** The shifts make the hashes nonlinear. Otherwise entries could swap their ids unnoticed. */
  #mix(bytes: Uint8Array, from: number, to: number): void {
    let first = this.#first;
    let second = this.#second;
    for (let at = from; at < to; at++) {
      first = Math.imul(first ^ (first >>> 15) ^ bytes[at]!, 0x9e37_79b1);
      second = Math.imul(second ^ (second >>> 13) ^ bytes[at]!, 0xc2b2_ae35);
    }
    this.#first = Math.imul(first ^ (first >>> 16), 0x85eb_ca6b);
    this.#second = Math.imul(second ^ (second >>> 16), 0x27d4_eb2f);
  }
}
