import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  crc32,
  encodeValueKey,
  isDocument,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Validation, membersOf } from "./validation.ts";

/** A `Map` grows by copying itself, 100 ms for a million entries. So many values share one. */
const VALUES_PER_MAP = 16_384;

/**
 * Values as `enum`, `const` and `uniqueItems` compare them: numbers by value whatever their type, and objects whatever
 * the order of their names. That order counts in `compareValues` and in keys, so neither serves here.
 */
export class ValueSet {
  readonly #maps: Map<number, DocumentValue[]>[];

  constructor(expectedCount: number) {
    const length = 1 + Math.floor(expectedCount / VALUES_PER_MAP);
    this.#maps = Array.from({ length }, () => new Map());
  }

  *has(value: DocumentValue, validation: Validation): Steps<boolean> {
    const hash = yield* hashOf(value, validation);
    return yield* isAmong(value, this.#mapOf(hash).get(hash) ?? [], validation);
  }

  /** @returns Whether the value is new. */
  *add(value: DocumentValue, validation: Validation): Steps<boolean> {
    const hash = yield* hashOf(value, validation);
    const others = this.#mapOf(hash).get(hash);
    if (others === undefined) this.#mapOf(hash).set(hash, [value]);
    else if (yield* isAmong(value, others, validation)) return false;
    else others.push(value);
    return true;
  }

  #mapOf(hash: number): Map<number, DocumentValue[]> {
    return this.#maps[(hash >>> 0) % this.#maps.length]!;
  }
}

function* isAmong(
  value: DocumentValue,
  others: readonly DocumentValue[],
  validation: Validation,
): Steps<boolean> {
  for (const other of others) if (yield* areEqual(value, other, validation)) return true;
  return false;
}

function* hashOf(value: DocumentValue, validation: Validation): Steps<number> {
  const pause = validation.spend(stepsFor(value));
  if (pause !== undefined) yield pause;
  let hash = 0;
  if (Array.isArray(value)) {
    for (const element of value as DocumentValue[])
      hash = mix(hash, yield* hashOf(element, validation));
  } else if (isDocument(value)) {
    const { names, values } = membersOf(value);
    for (const [at, name] of names.entries()) {
      hash =
        (hash + mix(yield* hashOf(name, validation), yield* hashOf(values[at]!, validation))) | 0;
    }
  } else hash = crc32(encodeValueKey(hashedPart(value))) | 0;
  return hash;
}

/** Hashing 16 MiB would take 25 ms in one step. */
const HASHED_LENGTH = 65_536;

function hashedPart(value: DocumentValue): DocumentValue {
  if (value instanceof Uint8Array) return value.subarray(0, HASHED_LENGTH);
  const isLong = typeof value === "string" && value.length > HASHED_LENGTH;
  return isLong ? value.slice(0, HASHED_LENGTH).toWellFormed() : value;
}

function mix(first: number, second: number): number {
  const product = Math.imul(Math.imul(first, 31) + second + 1, 0x9e37_79b1);
  return product ^ (product >>> 15);
}

function stepsFor(value: DocumentValue): number {
  return 2 + (typeof value === "string" || value instanceof Uint8Array ? value.length >> 6 : 0);
}

function* areEqual(
  left: DocumentValue,
  right: DocumentValue,
  validation: Validation,
): Steps<boolean> {
  const pause = validation.spend(stepsFor(left));
  if (pause !== undefined) yield pause;
  if (isDocument(left) && isDocument(right))
    return yield* haveEqualMembers(left, right, validation);
  if (!Array.isArray(left) || !Array.isArray(right)) return compareValues(left, right) === 0;
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) {
    if (!(yield* areEqual(left[at] as DocumentValue, right[at] as DocumentValue, validation)))
      return false;
  }
  return true;
}

function* haveEqualMembers(
  left: AnyDocument,
  right: AnyDocument,
  validation: Validation,
): Steps<boolean> {
  const [ours, theirs] = [membersOf(left), membersOf(right)];
  if (ours.names.length !== theirs.names.length) return false;
  for (const [at, name] of ours.names.entries()) {
    const isInPlace = theirs.names[at] === name;
    const pause = validation.spend(isInPlace ? 0 : theirs.names.length >> 3);
    if (pause !== undefined) yield pause;
    const other = theirs.values[isInPlace ? at : theirs.names.indexOf(name)];
    if (other === undefined || !(yield* areEqual(ours.values[at]!, other, validation)))
      return false;
  }
  return true;
}
