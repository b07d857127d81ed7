/**
 * What an object has beside its content: a missing prototype, holes, a lock, or memory that it
 * shares with another object.
 *
 *   notes = count (index kind count number*)*        all varints; absent if there is no note
 *
 * The notes follow the value that they describe. `index` numbers the objects in the order in which
 * they begin. The value is complete without its notes.
 */
import { type ByteReader, type ByteWriter } from "@kvs/codec";
import { KvsError, isBytes } from "@kvs/env/internal";

const Note = {
  nullPrototype: 0,
  /** The positions that the array lacks. */
  holes: 1,
  /** A `Lock`. */
  lock: 2,
  /** The index of the same object's first occurrence. */
  same: 3,
  /** The index of the first view of the same ArrayBuffer, this view's offset, and the buffer's length. */
  view: 4,
} as const;

export const Lock = { none: 0, notExtensible: 1, sealed: 2, frozen: 3 } as const;
const LOCKERS: readonly (((value: object) => object) | undefined)[] = [
  undefined,
  Object.preventExtensions,
  Object.seal,
  Object.freeze,
];

/** A Map holds at most 2^24 entries, and growing a large one blocks the thread. */
const TABLE_ENTRIES_MAX: number = 1 << 21;

/**
 * What the copy of a value keeps.
 *
 * - `message`: a command or a result belongs to its receiver, so the copy is an unlocked tree.
 * - `state`: a restored node must behave like the others, so locks and shared memory stay.
 * - `item`: as `state`, but byte arrays get their own memory. Items may be slices of one large
 *   buffer, which each of them would allocate again.
 */
export type Fidelity = "message" | "state" | "item";

export function lockOf(value: object): number {
  if (Object.isExtensible(value)) return Lock.none;
  if (Object.isFrozen(value)) return Lock.frozen;
  return Object.isSealed(value) ? Lock.sealed : Lock.notExtensible;
}

/** Whether an object has the methods of `Object.prototype`, of any realm. */
export function inheritsFromObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === Object.prototype || (prototype !== null && "isPrototypeOf" in prototype);
}

/** The positions that an array lacks. */
export function holesOf(array: readonly unknown[]): number[] {
  const holes: number[] = [];
  if (!array.includes(undefined)) return holes;
  for (let at = 0; at < array.length; at++) if (!(at in array)) holes.push(at);
  return holes;
}

/** Collects the notes of one value, which may be written in several frames. */
export class ShapeWriter {
  readonly #fidelity: Fidelity;
  #count = 0;
  #notes: (readonly [index: number, kind: number, numbers: readonly number[]])[] = [];
  /** The first index of each object and ArrayBuffer. */
  readonly #tables: Map<object, number>[] = [];

  constructor(fidelity: Fidelity) {
    this.#fidelity = fidelity;
  }

  /** Call it for each object, before its children. */
  begin(value: object): void {
    const index = this.#count++;
    const isState = this.#fidelity !== "message";
    const first = isState ? this.#firstIndexOf(value, index) : index;
    if (first !== index) return void this.#notes.push([index, Note.same, [first]]);
    if (Array.isArray(value)) {
      const holes = holesOf(value);
      if (holes.length > 0) this.#notes.push([index, Note.holes, holes]);
    } else if (!inheritsFromObject(value)) {
      this.#notes.push([index, Note.nullPrototype, []]);
    }
    if (isState) this.#noteState(value, index);
  }

  #noteState(value: object, index: number): void {
    if (this.#fidelity === "state" && isBytes(value)) {
      const { buffer, byteOffset } = value;
      const view = [this.#firstIndexOf(buffer, index), byteOffset, buffer.byteLength];
      this.#notes.push([index, Note.view, view]);
    }
    if (!Object.isExtensible(value)) this.#notes.push([index, Note.lock, [lockOf(value)]]);
  }

  /** Writes the notes that were collected since the last call. */
  flush(writer: ByteWriter): void {
    if (this.#notes.length === 0) return;
    writer.varint(this.#notes.length);
    for (const [index, kind, numbers] of this.#notes) {
      for (const field of [index, kind, numbers.length]) writer.varint(field);
      for (const number of numbers) writer.varint(number);
    }
    this.#notes = [];
  }

  #firstIndexOf(value: object, index: number): number {
    for (const table of this.#tables) {
      const first = table.get(value);
      if (first !== undefined) return first;
    }
    if ((this.#tables.at(-1)?.size ?? Infinity) >= TABLE_ENTRIES_MAX) this.#tables.push(new Map());
    this.#tables.at(-1)!.set(value, index);
    return index;
  }
}

/** Applies the notes of one value to the objects that are decoded. */
export class ShapeReader {
  /** By index. An object is missing until its children are read. */
  readonly #objects: (object | undefined)[] = [];
  readonly #notes = new Map<number, (readonly [kind: number, numbers: number[]])[]>();

  get count(): number {
    return this.#objects.length;
  }

  /** Forgets the objects from this index on, so that they can be read again with their notes. */
  rewind(count: number): void {
    this.#objects.length = count;
  }

  /** Reads the notes that follow a value, if there are any. */
  load(reader: ByteReader): void {
    for (let left = reader.remaining === 0 ? 0 : reader.varint(); left > 0; left--) {
      const index = reader.varint();
      const kind = reader.varint();
      const numbers: number[] = [];
      for (let count = reader.varint(); count > 0; count--) numbers.push(reader.varint());
      this.#notes.set(index, [...(this.#notes.get(index) ?? []), [kind, numbers]]);
    }
  }

  /** Call it for each object, before its children. Returns the object's index. */
  begin(): number {
    return this.#objects.push(undefined) - 1;
  }

  /** Returns the object as it was written. @throws {KvsError} `CODEC_MALFORMED`. */
  end(index: number, plain: object): object {
    let value = plain;
    const notes = this.#notes.get(index);
    if (notes !== undefined) {
      this.#notes.delete(index);
      for (const [kind, numbers] of notes) value = this.#apply(value, index, kind, numbers);
    }
    this.#objects[index] = value;
    return value;
  }

  #apply(value: object, index: number, kind: number, numbers: readonly number[]): object {
    const [first = -1] = numbers;
    if (kind === Note.nullPrototype) return Object.setPrototypeOf(value, null) as object;
    if (kind === Note.holes) {
      for (const at of numbers) Reflect.deleteProperty(value, at);
      return value;
    }
    let result: object | undefined;
    if (kind === Note.lock) result = LOCKERS[first]?.(value);
    else if (kind === Note.same) result = this.#objects[first];
    else if (kind === Note.view) result = this.#viewOf(value, index, numbers);
    if (result !== undefined) return result;
    throw malformed(`a value has an invalid note of kind ${kind}`);
  }

  #viewOf(value: object, index: number, numbers: readonly number[]): Uint8Array | undefined {
    const [first = -1, offset = 0, bufferBytes = 0] = numbers;
    const owner = first === index ? value : this.#objects[first];
    if (!isBytes(value) || !isBytes(owner) || offset + value.length > bufferBytes) return undefined;
    if (first === index && value.length === bufferBytes && value.buffer.byteLength === bufferBytes)
      return value;
    const buffer = first === index ? new ArrayBuffer(bufferBytes) : owner.buffer;
    const view = new Uint8Array(buffer, offset, value.length);
    view.set(value);
    return Object.setPrototypeOf(view, Object.getPrototypeOf(value) as object) as Uint8Array;
  }
}

export function malformed(message: string): KvsError {
  return new KvsError("CODEC_MALFORMED", message, { outcome: "none" });
}
