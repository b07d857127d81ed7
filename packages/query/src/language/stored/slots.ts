/**
 * A slot shows where the value of a path lies in an encoded document. Expressions that read slots
 * need no decoded document, and one walk fills all slots of a stage.
 */
import {
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  Token,
  decodeExactAt,
  encodeUtf8,
  isContainerToken,
} from "@kvs/codec/internal";
import { asDouble } from "../expression/arithmetic.ts";
import { type Evaluation, type Value } from "../expression/evaluation.ts";
import {
  LENGTH_BYTES,
  MISSING,
  contentAt,
  countAt,
  isArrayToken,
  isObjectToken,
  memberAt,
  nameEnd,
  numberAt,
  recordedLength,
  valueEnd,
} from "./encoded-values.ts";
import { Branch, NO_MEMBER, WALKED_BYTES_MAX } from "./path-reader.ts";
import { STEP_WORK } from "./work-limit.ts";

const NO_BYTES = new Uint8Array(0);

export class Slot {
  readonly path: readonly string[];
  /** May be a page, so it is valid only while the document is being offered. */
  bytes: Uint8Array = NO_BYTES;
  /** The offset of the value, or of the first array on the path, or `MISSING`. */
  at: number = MISSING;
  /** How many names of the path lead to `at`. */
  depth = 0;
  readonly #names: readonly Uint8Array[];
  readonly #ignoresMembers: boolean;

  /** @param path If it ends with `NO_MEMBER`, the value has only its type and an array's length. */
  constructor(path: readonly string[]) {
    this.#ignoresMembers = path.at(-1) === NO_MEMBER;
    this.path = this.#ignoresMembers ? path.slice(0, -1) : path;
    this.#names = this.path.map((name) => encodeUtf8(name));
  }

  /** Whether the rest of the path applies to the elements of the array at `at`. */
  get isInArray(): boolean {
    return this.at !== MISSING && this.depth < this.#names.length;
  }

  /** Decodes what the path yields in an expression. @throws {KvsError} `QUERY_EXPRESSION_LIMIT`. */
  value(run: Evaluation): Value {
    return this.#follow(this.at, this.depth, run);
  }

  /** As `follow` in expression-compiler.ts. Recursion ends: each call stands one name further. */
  #follow(from: number, depth: number, run: Evaluation): Value {
    const { bytes } = this;
    const names = this.#names;
    let at = from;
    for (let step = depth; step < names.length && at !== MISSING; step++) {
      if (isArrayToken(bytes[at]!)) return this.#followInElements(at, step, run);
      at = isObjectToken(bytes[at]!) ? memberAt(bytes, at, names[step]!) : MISSING;
    }
    if (at === MISSING) return undefined;
    return this.#ignoresMembers ? shapeAt(bytes, at, run) : decodeWithinLimit(bytes, at, run);
  }

  #followInElements(from: number, depth: number, run: Evaluation): Value {
    const { bytes } = this;
    const found: DocumentValue[] = [];
    for (let left = countAt(bytes, from), at = contentAt(bytes, from); left > 0; left--) {
      const end = valueEnd(bytes, at);
      run.spend((end - at) / STEP_WORK);
      const value = isObjectToken(bytes[at]!) ? this.#follow(at, depth, run) : undefined;
      if (value !== undefined) found.push(value);
      at = end;
    }
    return found;
  }
}

function shapeAt(bytes: Uint8Array, at: number, run: Evaluation): DocumentValue {
  if (isObjectToken(bytes[at]!)) return {};
  if (!isArrayToken(bytes[at]!)) return decodeWithinLimit(bytes, at, run);
  const count = countAt(bytes, at);
  run.spendOnElements(count);
  const elements: null[] = [];
  while (elements.length < count) elements.push(null);
  return elements;
}

function decodeWithinLimit(bytes: Uint8Array, at: number, run: Evaluation): DocumentValue {
  const token = bytes[at]!;
  if (token < Token.MAP) return token;
  if (token === Token.FLOAT_64) return asDouble(numberAt(bytes, at));
  if (token >= Token.UNSIGNED_8 && token <= Token.UNSIGNED_32) return numberAt(bytes, at);
  const length = valueEnd(bytes, at) - at;
  run.spend(length > SHORT_DOCUMENT_BYTES ? Infinity : length / STEP_WORK);
  return decodeExactAt(bytes, at);
}

/** Fills some slots in one walk. */
export class SlotFinder {
  readonly #slots: readonly Slot[];
  readonly #root: Branch;

  /** @param depth How many names of each path lead to the value that `fill` is given. */
  constructor(slots: readonly Slot[], depth = 0) {
    this.#slots = slots;
    this.#root = new Branch("", depth);
    for (const slot of slots) {
      let branch = this.#root;
      for (const name of slot.path.slice(depth)) {
        branch.passingSlots.push(slot);
        branch = branch.memberNamed(name);
      }
      branch.endingSlots.push(slot);
    }
  }

  /** Points the slots into the value at `at`, which may be `MISSING`. */
  fill(bytes: Uint8Array, at: number, lengthsAt: number = at): void {
    const slots = this.#slots;
    for (let index = 0; index < slots.length; index++) {
      const slot = slots[index]!;
      slot.at = MISSING;
      if (slot.bytes !== bytes) slot.bytes = bytes;
    }
    if (at !== MISSING) visit(bytes, at, this.#root, lengthsAt);
  }
}

/** Fills some slots from a stored document, without its row's key. */
export class DocumentSlots {
  readonly #finder: SlotFinder;
  readonly #id: Slot | undefined;

  constructor(slots: readonly Slot[]) {
    this.#id = slots.some(({ path }) => path[0] === "_id") ? new Slot(["_id"]) : undefined;
    this.#finder = new SlotFinder(this.#id === undefined ? slots : [...slots, this.#id]);
  }

  /** Returns false if the document is too long, or if a slot needs a string `_id`, which is only in the key. */
  fill(bytes: Uint8Array, from: number, to: number, lengthsAt?: number): boolean {
    if (to - from > WALKED_BYTES_MAX) return false;
    this.#finder.fill(bytes, from, lengthsAt);
    return this.#id?.at !== MISSING;
  }
}

/** Recursion ends with the longest path. */
function visit(bytes: Uint8Array, from: number, branch: Branch, lengthsAt: number): void {
  point(branch.endingSlots, from, branch.depth);
  if (branch.members.length === 0) return;
  if (isObjectToken(bytes[from]!)) visitMembers(bytes, from, branch, lengthsAt);
  else if (isArrayToken(bytes[from]!)) point(branch.passingSlots, from, branch.depth);
}

function visitMembers(bytes: Uint8Array, from: number, branch: Branch, lengthsAt: number): void {
  let next = lengthsAt;
  let wanted = branch.members.length;
  for (let left = countAt(bytes, from), at = contentAt(bytes, from); left > 0; left--) {
    const valueAt = nameEnd(bytes, at);
    const member = branch.find(bytes, contentAt(bytes, at), valueAt);
    if (member !== undefined) {
      visit(bytes, valueAt, member, valueAt);
      if (--wanted === 0) return;
    }
    if (next < from && isContainerToken(bytes[valueAt]!)) {
      at = valueAt + recordedLength(bytes, next);
      next += LENGTH_BYTES;
    } else at = valueEnd(bytes, valueAt);
  }
}

function point(slots: readonly Slot[], at: number, depth: number): void {
  for (let index = 0; index < slots.length; index++) {
    const slot = slots[index]!;
    slot.at = at;
    slot.depth = depth;
  }
}
