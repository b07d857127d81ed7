/**
 * Lets `$group` read a document directly in its page, without copying the document, building a key or evaluating
 * expressions. This works if the `_id` is a path, a constant or an object of paths, and all inputs are paths or
 * constants.
 *
 * Fields with the same bytes belong to the same group. So a cache finds most groups by those bytes, and decodes nothing.
 */
import { type DocumentValue, decodeExactAt, documentOf, encodeUtf8 } from "@kvs/codec";
import { type Evaluator, type Value } from "../../language/expression/evaluation.ts";
import { type Compiler } from "../../language/expression/operator.ts";
import { MISSING, offsetOfPath, valueEnd } from "../../plans/byte-filter.ts";
import { type Accumulator } from "./accumulators.ts";
import { type GroupsInMemory } from "./column-groups.ts";

/** The most paths in a stage. Each path walks through the document once, and a whole batch is read without yielding. */
const PATHS_MAX = 16;

/** What a stage groups by. */
export interface GroupId {
  readonly evaluate: Evaluator;
  /** The members, if the `_id` is an object of expressions. */
  readonly members?: readonly (readonly [name: string, Evaluator])[] | undefined;
}

/** Where a value comes from: the field at `path`, or `constant` if there is no path. */
interface Source {
  readonly path: readonly Uint8Array[] | undefined;
  readonly constant: Value;
}

/** What a stage reads of each document. */
interface RowLayout {
  /** The parts of the `_id`, then the inputs. */
  readonly sources: readonly Source[];
  /** The names of the members of the `_id`, or `undefined` if the `_id` is a single value. */
  readonly names: readonly string[] | undefined;
}

/** Groups the encoded documents of one run of a stage. */
export class RowGrouping {
  readonly #groups: GroupsInMemory;
  readonly #sources: readonly Source[];
  readonly #idCount: number;
  readonly #names: readonly string[] | undefined;
  /** The offset of each source's value in the current document, or `MISSING`. */
  readonly #offsets: number[];
  #cache: GroupCache | undefined;
  /** How many more documents are grouped before the cache is made. A small input thus does not pay for the cache. */
  #uncachedLeft: number;

  constructor(groups: GroupsInMemory, { sources, names }: RowLayout, uncachedCount: number) {
    this.#uncachedLeft = uncachedCount;
    this.#groups = groups;
    this.#sources = sources;
    this.#names = names;
    this.#idCount = names?.length ?? 1;
    this.#offsets = sources.map(() => MISSING);
  }

  /** Adds the document that begins at `from` to its group. Returns false, and adds nothing, if it has to be evaluated. */
  take(bytes: Uint8Array, from: number): boolean {
    if (this.#groups.isFull) return false;
    const sources = this.#sources;
    const offsets = this.#offsets;
    for (let place = 0; place < sources.length; place++) {
      const { path } = sources[place]!;
      if (path !== undefined && (offsets[place] = offsetOfPath(bytes, from, path)) < MISSING)
        return false;
    }
    const accumulators = this.#cache?.find(bytes, offsets) ?? this.#find(bytes);
    let grownBytes = 0;
    for (let at = 0; at < accumulators.length; at++)
      grownBytes += accumulators[at]!.add(this.#valueOf(bytes, this.#idCount + at));
    this.#groups.grow(grownBytes);
    return true;
  }

  #valueOf(bytes: Uint8Array, place: number): Value {
    const offset = this.#offsets[place]!;
    return offset === MISSING ? this.#sources[place]!.constant : decodeExactAt(bytes, offset);
  }

  #find(bytes: Uint8Array): readonly Accumulator[] {
    const { accumulators } = this.#groups.groupOf(this.#idOf(bytes));
    this.#cache?.add(accumulators);
    if (--this.#uncachedLeft === 0) this.#cache = new GroupCache(this.#idCount);
    return accumulators;
  }

  /** Decodes the `_id`. A missing value becomes `null`, except in an object of several members, which leaves it out. */
  #idOf(bytes: Uint8Array): DocumentValue {
    const names = this.#names;
    if (names === undefined) return this.#valueOf(bytes, 0) ?? null;
    const members: [string, DocumentValue][] = [];
    for (const [place, name] of names.entries()) {
      const value = this.#valueOf(bytes, place);
      if (value !== undefined || names.length === 1) members.push([name, value ?? null]);
    }
    return documentOf(members);
  }
}

/** `undefined` if the stage has other expressions than `RowGrouping` takes. */
export function layoutOf(
  id: GroupId,
  inputs: readonly Evaluator[],
  compiler: Compiler,
): RowLayout | undefined {
  const expressions = [...(id.members?.map(([, each]) => each) ?? [id.evaluate]), ...inputs];
  if (expressions.length > PATHS_MAX) return undefined;
  const sources = expressions.map((expression) => sourceOf(expression, compiler));
  if (!sources.every((source) => source !== undefined)) return undefined;
  return { sources, names: id.members?.map(([name]) => name) };
}

/** `undefined` unless the expression is the path of a field, or a constant that takes no time to weigh. */
function sourceOf(expression: Evaluator, compiler: Compiler): Source | undefined {
  const names = compiler.pathOf(expression);
  // The field `_id` is excluded, because a text `_id` is stored in the row's key and not in the document's bytes.
  if (names !== undefined && names[0] !== "_id")
    return { path: names.map((name) => encodeUtf8(name)), constant: undefined };
  const constant = compiler.constantOf(expression)?.value;
  return constant === null || typeof constant === "number"
    ? { path: undefined, constant }
    : undefined;
}

const SLOT_BITS = 11;
/** The longest cached key, in words of 32 bits. A UUID fits, and so do two ObjectIds. The cache then takes 80 KiB. */
const KEY_WORDS_MAX = 8;
/** Stands for a missing field in a key. No encoded value begins with this byte. */
const MISSING_WORD = 0xc1;

/**
 * Caches the accumulators of recent groups by the encoded fields of their `_id`. Each key hashes to one slot, and
 * evicts the key that was there.
 *
 * A key is packed into words, little-endian, and each field starts a new word. Encoded values state their own lengths,
 * so no key is a prefix of another, and a slot need not store the length of its key.
 */
class GroupCache {
  readonly #fieldCount: number;
  readonly #keys = new Int32Array(KEY_WORDS_MAX << SLOT_BITS);
  readonly #groups = Array.from<readonly Accumulator[] | undefined>({ length: 1 << SLOT_BITS });
  /** The key of the latest `find`, and its slot; -1 if the key is too long. */
  readonly #key = new Int32Array(KEY_WORDS_MAX);
  #slot = -1;

  constructor(fieldCount: number) {
    this.#fieldCount = fieldCount;
  }

  /** @param offsets The offsets of the fields of the `_id`. Further offsets may follow, and are ignored. */
  find(bytes: Uint8Array, offsets: readonly number[]): readonly Accumulator[] | undefined {
    const key = this.#key;
    let length = 0;
    let hash = 0;
    this.#slot = -1;
    for (let field = 0; field < this.#fieldCount; field++) {
      const from = offsets[field]!;
      const to = from === MISSING ? from + 1 : valueEnd(bytes, from);
      for (let at = from; at < to; at += 4) {
        if (length === KEY_WORDS_MAX) return undefined;
        const word = from === MISSING ? MISSING_WORD : wordAt(bytes, at, to);
        key[length++] = word;
        hash = Math.imul(hash ^ (hash >>> 15) ^ word, 0x9e37_79b1);
      }
    }
    const slot = (this.#slot = hash >>> (32 - SLOT_BITS));
    const keys = this.#keys;
    for (let at = 0; at < length; at++)
      if (keys[slot * KEY_WORDS_MAX + at] !== key[at]) return undefined;
    return this.#groups[slot];
  }

  /** Keeps the group of the key that `find` has just missed. */
  add(accumulators: readonly Accumulator[]): void {
    if (this.#slot < 0) return;
    this.#keys.set(this.#key, this.#slot * KEY_WORDS_MAX);
    this.#groups[this.#slot] = accumulators;
  }
}

/** Up to four bytes from `at` on, with zeros for those from `to` on. */
function wordAt(bytes: Uint8Array, at: number, to: number): number {
  let word = bytes[at]!;
  if (at + 1 < to) word |= bytes[at + 1]! << 8;
  if (at + 2 < to) word |= bytes[at + 2]! << 16;
  return at + 3 < to ? word | (bytes[at + 3]! << 24) : word;
}
