import { encodeUtf8 } from "@kvs/codec/internal";
import { indexOfName } from "../document-path.ts";
import {
  MISSING,
  contentAt,
  countAt,
  isArrayToken,
  isObjectToken,
  memberAt,
  valueEnd,
} from "./encoded-values.ts";
import { type ByteTest, MAYBE, NO, YES } from "./stored-comparison.ts";
import { type WorkLimit } from "./work-limit.ts";

/** A test of the values that a path reaches. */
export interface ValueCondition {
  readonly test: ByteTest;
  /** The answer for a missing value. */
  readonly missing: number;
  /** What is tested of an array at the end of the path. */
  readonly ofArrays: "elements" | "whole" | "both";
}

/**
 * Answers whether a condition holds for any value that a path reaches in an encoded object. It
 * follows the numbered rules of `DocumentPath`, as `PathSearch` does on decoded values.
 *
 * Recursion ends: each call stands one name further.
 */
export class StoredPath {
  readonly #names: readonly Uint8Array[];
  readonly #indexes: readonly number[];
  readonly #isInId: boolean;
  readonly #condition: ValueCondition;
  readonly #work: WorkLimit;

  constructor(path: string, condition: ValueCondition, work: WorkLimit) {
    const names = path.split(".");
    this.#names = names.map((name) => encodeUtf8(name));
    this.#indexes = names.map(indexOfName);
    this.#isInId = names[0] === "_id";
    this.#condition = condition;
    this.#work = work;
  }

  /** Tests the object in [from, to). */
  readonly testElement = (
    bytes: Uint8Array,
    from: number,
    to: number,
    lengthsAt?: number,
  ): number =>
    this.#work.spendOnWalk(to - from) ? this.#inObject(bytes, from, 0, lengthsAt) : MAYBE;

  /** Tests a stored document. Its `_id` is not among its bytes if that is a string. */
  get testDocument(): StoredPath["testElement"] {
    if (!this.#isInId) return this.testElement;
    return (bytes, from, to) =>
      this.#work.spendOnWalk(to - from) && memberAt(bytes, from, this.#names[0]!) !== MISSING
        ? this.#inObject(bytes, from, 0)
        : MAYBE;
  }

  #inObject(bytes: Uint8Array, from: number, firstName: number, lengthsAt = from): number {
    const names = this.#names;
    for (let step = firstName, at = from; ; step++) {
      at = memberAt(bytes, at, names[step]!, at === from ? lengthsAt : at);
      if (at === MISSING) return this.#condition.missing;
      if (step === names.length - 1) return this.#atEnd(bytes, at);
      if (isArrayToken(bytes[at]!)) return this.#inArray(bytes, at, step + 1);
      if (!isObjectToken(bytes[at]!)) return this.#condition.missing;
    }
  }

  /** Rules 1 and 2. */
  #inArray(bytes: Uint8Array, from: number, step: number): number {
    const count = countAt(bytes, from);
    let greatest = NO;
    let at = contentAt(bytes, from);
    for (let position = 0; position < count && greatest < YES; position++) {
      const end = valueEnd(bytes, at);
      if (!this.#work.spendOnWalk(end - at)) return MAYBE;
      if (isObjectToken(bytes[at]!)) greatest = Math.max(greatest, this.#inObject(bytes, at, step));
      if (position === this.#indexes[step])
        greatest = Math.max(greatest, this.#atIndex(bytes, at, step + 1));
      at = end;
    }
    return greatest;
  }

  /** Rule 2. `step` is the position of the name after the index. */
  #atIndex(bytes: Uint8Array, at: number, step: number): number {
    if (step === this.#names.length) return this.#condition.test(bytes, at);
    if (isArrayToken(bytes[at]!)) return this.#inArray(bytes, at, step);
    return isObjectToken(bytes[at]!) ? this.#inObject(bytes, at, step) : NO;
  }

  /** Rule 3. */
  #atEnd(bytes: Uint8Array, from: number): number {
    const { test, ofArrays } = this.#condition;
    if (ofArrays === "whole" || !isArrayToken(bytes[from]!)) return test(bytes, from);
    const count = countAt(bytes, from);
    if (!this.#work.spend(count)) return MAYBE;
    let greatest = NO;
    for (let left = count, at = contentAt(bytes, from); left > 0 && greatest < YES; left--) {
      greatest = Math.max(greatest, test(bytes, at));
      at = valueEnd(bytes, at);
    }
    return ofArrays === "both" && greatest < YES ? Math.max(greatest, test(bytes, from)) : greatest;
  }
}
