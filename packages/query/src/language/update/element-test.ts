/** Questions about the elements of an encoded array: conditions of `$pull`, array filters, and those that give `$` its position. */
import {
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  encodeDocument,
  isEncodedObject,
} from "@kvs/codec/internal";
import { type Steps, awaited } from "@kvs/env/internal";
import { type Collation } from "../collation/collation.ts";
import { type UnindexedFilter, compileUnindexed } from "../filter/compile-filter.ts";
import { type FilterNode } from "../filter/filter-node.ts";
import { AT_ONCE_WORK_MAX, SlicedFilter, costOf } from "../filter/sliced-filter.ts";
import { MAYBE, YES } from "../stored/stored-comparison.ts";
import { type StoredTest, compileStoredFilter } from "../stored/stored-filter.ts";
import { readsStoredBytes } from "../stored/work-limit.ts";
import { type Effort, STEP_WORK } from "./effort.ts";

/**
 * A question about an encoded element. A generator costs more than most answers, so ask it as
 * `test.tryAt(effort, array, from, to) ?? (yield* test.holds(effort, array.subarray(from, to)))`.
 */
export interface ElementTest {
  /** The answer for the element in [from, to), or `undefined` if `holds` has to give it. */
  tryAt(effort: Effort, array: Uint8Array, from: number, to: number): boolean | undefined;
  holds(effort: Effort, element: Uint8Array): Steps<boolean>;
}

/**
 * What a filter is asked in place of an element: the element if it is an `object`, any `value`, a `list` of only the element,
 * or a document that has it as its only `field`.
 */
export type Subject =
  | { readonly type: "object" | "value" | "list" }
  | { readonly type: "field"; readonly name: string };

/** So many elements are decoded before the filter is compiled for stored bytes, which does not pay for a short array. */
export const DECODED_ELEMENTS = 8;

/** Holds the subject of one element within one call of `tryAt`. */
const scratch = new ByteWriter();

/** A filter that is compiled when an element first needs it, and pauses on long elements. */
export class ElementCondition implements ElementTest {
  readonly #node: FilterNode;
  readonly #collation: Collation | undefined;
  readonly #subject: Subject;
  #compiled: (UnindexedFilter & { readonly cost: number }) | undefined;
  #decodedCount = 0;
  /** The test of an encoded subject, and the bytes that stand before the element in that subject. */
  #stored: { readonly test: StoredTest; readonly prefix: Uint8Array } | undefined;

  constructor(node: FilterNode, collation: Collation | undefined, subject: Subject) {
    this.#node = node;
    this.#collation = collation;
    this.#subject = subject;
  }

  tryAt(effort: Effort, array: Uint8Array, from: number, to: number): boolean | undefined {
    if (this.#subject.type === "object" && !isEncodedObject(array, from)) return false;
    if (this.#stored === undefined || to - from > SHORT_DOCUMENT_BYTES || effort.isPauseDue)
      return undefined;
    const { test, prefix } = this.#stored;
    const answer =
      prefix.length === 0
        ? test(array, from, to)
        : test(withPrefix(prefix, array, from, to), 0, prefix.length + to - from);
    if (answer === MAYBE) return undefined;
    effort.count(STEP_WORK + this.#compiled!.cost * (to - from + 8));
    return answer === YES;
  }

  *holds(effort: Effort, element: Uint8Array): Steps<boolean> {
    if (this.#subject.type === "object" && !isEncodedObject(element)) return false;
    const subject = this.#subjectOf(yield* effort.decode(element));
    const bytes = element.length;
    const { turns } = effort.context;
    if (this.#compiled === undefined) {
      const compiled = compileUnindexed(this.#node, this.#collation);
      for (const list of compiled.lists) yield list.indexInTurns(turns);
      this.#compiled = { ...compiled, cost: costOf(this.#node, compiled.lists, this.#collation) };
    }
    if (++this.#decodedCount === DECODED_ELEMENTS && readsStoredBytes(turns)) this.#compileStored();
    const { matches, cost } = this.#compiled;
    if (effort.isDue(STEP_WORK + cost * (bytes + 8))) yield effort.pause();
    if (cost * bytes <= AT_ONCE_WORK_MAX) return matches(subject);
    return yield* awaited(
      new SlicedFilter(turns, this.#collation).matches(this.#node, subject, bytes),
    );
  }

  #compileStored(): void {
    const { memberships } = this.#compiled!;
    const given = { filter: this.#node, collation: this.#collation, memberships };
    const test = compileStoredFilter(given);
    // Null takes one byte, which is the last of the subject.
    const prefix = encodeDocument(this.#subjectOf(null)).subarray(0, -1);
    this.#stored = test && { test, prefix };
  }

  /** Only a filter whose nodes ask about an `element` gets a subject that is no document. */
  #subjectOf(element: DocumentValue): DocumentObject {
    const subject = this.#subject;
    if (subject.type === "field") return { [subject.name]: element };
    return (subject.type === "list" ? [element] : element) as DocumentObject;
  }
}

function withPrefix(prefix: Uint8Array, array: Uint8Array, from: number, to: number): Uint8Array {
  scratch.reset();
  scratch.bytesOf(prefix, 0, prefix.length);
  scratch.bytesOf(array, from, to);
  return scratch.buffer;
}
