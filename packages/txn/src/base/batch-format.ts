import {
  ByteReader,
  type ByteSlabs,
  ByteWriter,
  compareBytes,
  copyBytes,
  copyWords,
  varintLength,
  wordsOf,
  writeVarint,
} from "@kvs/codec/internal";
import { type TurnBudget, assert, requireBytes, requireOneOf } from "@kvs/env/internal";
import { txnError } from "./txn-error.ts";

/**
 * The encoding of a batch. It is encoded once, and every store that applies it reads these bytes.
 *
 *   batch      = count (varint) mutation*
 *   mutation   = type (1) tree (varint) keyLength (varint) key [ valueLength (varint) value ]
 *
 * Types: 1 put (with a value), 2 delete (without). Each key occurs at most once per tree. The order
 * is the caller's. Format: docs/formats/batch.md.
 */
const MUTATION_PUT = 1;
/** Internal to KVS. */
export const MUTATION_DELETE = 2;

/** The maximum key length, in bytes: 1 KB, plus room for a prefix that higher layers add. */
export const KEY_BYTES_MAX = 1056;
/** The maximum value length, in bytes. */
export const VALUE_BYTES_MAX: number = 16 << 20;
/** The maximum size of an encoded batch, in bytes. */
export const BATCH_BYTES_MAX: number = 64 << 20;

/** The usual upper bound of a mutation's bytes besides its key and value. */
const MUTATION_HEAD_BYTES = 8;

/**
 * Resets `writer` and encodes the mutations into it, in no particular order. If several mutations
 * have the same key, the last one wins.
 *
 * @throws {KvsError} `TXN_KEY_TOO_LARGE`, `TXN_VALUE_TOO_LARGE`, `TXN_BATCH_TOO_LARGE`.
 */
export function encodeBatch(writer: ByteWriter, mutations: readonly Mutation[]): void {
  const chosen = lastOfEachKey(mutations);
  writer.reset();
  writer.reserve(estimateBytes(chosen));
  writer.varint(chosen.length);
  for (const mutation of chosen) append(writer, mutation);
}

/**
 * Internal to KVS.
 * Returns a batch with a single put into the main tree. The value is the batch's last `valueBytes`
 * bytes, which are zero. The caller fills them in, so the value is copied only once.
 *
 * @throws {KvsError} The errors of `encodeBatch`.
 */
export function onePut(memory: ByteSlabs, key: Uint8Array, valueBytes: number): Uint8Array {
  checkSizes(key.length, valueBytes);
  const keyEnd = 3 + varintLength(key.length) + key.length;
  const batch = memory.take(keyEnd + varintLength(valueBytes) + valueBytes);
  batch[0] = 1;
  batch[1] = MUTATION_PUT;
  batch[2] = MAIN_TREE;
  batch.set(key, writeVarint(batch, 3, key.length));
  writeVarint(batch, keyEnd, valueBytes);
  return batch;
}

/** The most mutations, and bytes, to process between two checks of the turn's budget. */
const SLICE_MUTATIONS = 2048;
const SLICE_BYTES: number = 256 << 10;

/** Like `encodeBatch`, but yields to the event loop: 100,000 mutations take about 100 ms. */
export async function encodeBatchInTurns(
  mutations: readonly Mutation[],
  turns: TurnBudget,
): Promise<Uint8Array> {
  const isQuick = mutations.length <= SORTED_MAX || isAscending(mutations);
  const chosen = isQuick ? lastOfEachKey(mutations) : await lastOfEachKeyInTurns(mutations, turns);
  return encodeDistinctInTurns(
    chosen,
    { count: chosen.length, bytes: estimateBytes(chosen) },
    turns,
  );
}

/**
 * Internal to KVS.
 * Encodes a batch like `encodeBatchInTurns`, but requires all keys to be distinct. A long batch has
 * spare bytes in front of it, for a header: see `takeHeadroom`.
 *
 * @param size The number of mutations, and their approximate size in bytes.
 */
export async function encodeDistinctInTurns(
  mutations: Iterable<Mutation>,
  size: { readonly count: number; readonly bytes: number },
  turns: TurnBudget,
): Promise<Uint8Array> {
  const writer = new ByteWriter({
    initialBytes: HEADROOM_BYTES + MUTATION_HEAD_BYTES + size.bytes,
  });
  writer.zeros(HEADROOM_BYTES);
  writer.varint(size.count);
  let slice = { count: 0, end: 0 };
  for (const mutation of mutations) {
    if (slice.count-- <= 0 || writer.position > slice.end) {
      await turns.wait();
      slice = { count: SLICE_MUTATIONS, end: writer.position + SLICE_BYTES };
    }
    requireMutation(mutation);
    const value = mutation.type === "put" ? mutation.value : undefined;
    const length = value?.length ?? 0;
    checkSizes(mutation.key.length, length);
    writeMutationHead(writer, treeOf(mutation), mutation.key, value);
    if (writer.position + length > HEADROOM_BYTES + BATCH_BYTES_MAX) throw batchTooLarge();
    if (value === undefined) continue;
    if (value.length > SLICE_BYTES) await writer.bytesInTurns(value, turns);
    else writer.bytes(value);
  }
  const batch = writer.view(HEADROOM_BYTES);
  WITH_HEADROOM.add(batch);
  return batch;
}

/** Free bytes before a batch that was encoded in turns. */
const HEADROOM_BYTES = 64;
/** The batches with unused headroom. A byte offset alone could belong to any other view. */
const WITH_HEADROOM: WeakSet<Uint8Array> = new WeakSet();

/**
 * Internal to KVS.
 * Returns a typed-array view of the batch with `headBytes` free bytes in front, so that a commit
 * log can add a header without copying the batch. Returns `undefined` if there are too few spare
 * bytes. Only long batches have any: 64 bytes, which can be taken only once.
 */
export function takeHeadroom(batch: Uint8Array, headBytes: number): Uint8Array | undefined {
  if (batch.length <= SLICE_BYTES || headBytes > HEADROOM_BYTES) return undefined;
  if (!WITH_HEADROOM.delete(batch)) return undefined;
  return new Uint8Array(batch.buffer, batch.byteOffset - headBytes, headBytes + batch.length);
}

/** Rejects an unknown type, which would become a delete, and a string, which would become zeros. */
export function requireMutation(mutation: Mutation): void {
  requireBytes("key", mutation.key);
  if (mutation.type === "put") requireBytes("value", mutation.value);
  else requireOneOf("type", mutation.type, MUTATION_TYPES);
}

function append(writer: ByteWriter, mutation: Mutation): void {
  requireMutation(mutation);
  const value = mutation.type === "put" ? mutation.value : undefined;
  checkSizes(mutation.key.length, value?.length ?? 0);
  writeMutation(writer, treeOf(mutation), mutation.key, value);
  if (writer.position > BATCH_BYTES_MAX) throw batchTooLarge();
}

/** Estimates the encoded size of mutations, up to `BATCH_BYTES_MAX`. */
function estimateBytes(mutations: readonly Mutation[]): number {
  let bytes = 0;
  for (const mutation of mutations) {
    bytes += mutation.key.length + MUTATION_HEAD_BYTES;
    if (mutation.type === "put") bytes += mutation.value.length;
  }
  return Math.min(bytes, BATCH_BYTES_MAX);
}

/** Writes one mutation of a batch: a put, or a delete where there is no value. */
// oxlint-disable-next-line eslint/max-params -- the four fields of a mutation
export function writeMutation(
  writer: ByteWriter,
  tree: number,
  key: Uint8Array,
  value: Uint8Array | undefined,
): void {
  writeMutationHead(writer, tree, key, value);
  if (value !== undefined) writer.bytes(value);
}

/**
 * Internal to KVS.
 * Encodes puts into the main tree as a batch, without allocating an object for each. The keys must
 * be distinct.
 *
 * @param bounds Three offsets into `bytes` for each put: the start of the key, the start of the
 *   value, and the end of the value.
 * @throws {KvsError} The errors of `encodeBatch`.
 */
export function encodePuts(writer: ByteWriter, bytes: Uint8Array, bounds: readonly number[]): void {
  const count = bounds.length / 3;
  let mostBytes = count * MUTATION_HEAD_BYTES;
  for (let put = 0; put < bounds.length; put += 3) mostBytes += bounds[put + 2]! - bounds[put]!;
  if (mostBytes > BATCH_BYTES_MAX) throw batchTooLarge();
  writer.reset();
  writer.varint(count);
  let at = writer.claim(mostBytes);
  const { buffer } = writer;
  const [target, source] = [wordsOf(buffer), wordsOf(bytes)];
  for (let put = 0; put < bounds.length; put += 3) {
    const valueFrom = bounds[put + 1]!;
    const keyBytes = valueFrom - bounds[put]!;
    const valueBytes = bounds[put + 2]! - valueFrom;
    checkSizes(keyBytes, valueBytes);
    buffer[at] = MUTATION_PUT;
    buffer[at + 1] = MAIN_TREE;
    at = writeVarint(buffer, at + 2, keyBytes);
    copyWords(target, at, source, bounds[put]!, keyBytes);
    at = writeVarint(buffer, at + keyBytes, valueBytes);
    copyWords(target, at, source, valueFrom, valueBytes);
    at += valueBytes;
  }
  writer.truncate(at);
}

/** Writes all of a mutation but the bytes of its value. */
function writeMutationHead(
  writer: ByteWriter,
  tree: number,
  key: Uint8Array,
  value: Uint8Array | undefined,
): void {
  writer.u8(value === undefined ? MUTATION_DELETE : MUTATION_PUT);
  writer.varint(tree);
  writer.varint(key.length);
  const at = writer.claim(key.length);
  copyBytes(writer.buffer, at, key, 0, key.length); // `set` would cause a CPU cache miss
  if (value !== undefined) writer.varint(value.length);
}

/** Reads a batch, mutation by mutation, without copying. */
export class BatchReader {
  readonly #reader = new ByteReader(NO_BYTES);
  bytes: Uint8Array = NO_BYTES;
  /** The number of mutations that have not been read yet. */
  remaining = 0;
  type = 0;
  tree = 0;
  /** The offset of the current key in `bytes`. The key is the range [keyFrom, keyTo). */
  keyFrom = 0;
  keyTo = 0;
  /**
   * The offset of the current value in `bytes`. The value is the range [valueFrom, valueTo), which
   * is empty for a delete.
   */
  valueFrom = 0;
  valueTo = 0;

  /** Starts reading another batch, so that the reader can be reused. */
  reset(bytes: Uint8Array): this {
    this.bytes = bytes;
    this.#reader.reset(bytes);
    this.remaining = this.#reader.varint();
    return this;
  }

  /** Moves to the position of another reader, so that `next` gives both the same mutation. */
  resetTo(other: BatchReader): this {
    this.bytes = other.bytes;
    this.#reader.reset(other.bytes);
    this.#reader.skip(other.position);
    this.remaining = other.remaining;
    return this;
  }

  /** Drops the reference to the batch, so that an idle reader does not keep it in memory. */
  release(): void {
    this.bytes = NO_BYTES;
    this.#reader.reset(NO_BYTES);
    this.remaining = 0;
  }

  /** The byte offset of the next mutation in the batch. */
  get position(): number {
    return this.#reader.position;
  }

  /** Moves to the next mutation. Returns false at the end of the batch. */
  next(): boolean {
    if (this.remaining === 0) return false;
    const reader = this.#reader;
    this.remaining--;
    if (this.#nextShort()) return true;
    this.type = reader.u8();
    this.tree = reader.varint();
    const keyBytes = reader.varint();
    this.keyFrom = reader.position;
    this.keyTo = this.keyFrom + keyBytes;
    reader.skip(keyBytes);
    const valueBytes = this.type === MUTATION_PUT ? reader.varint() : 0;
    this.valueFrom = reader.position;
    this.valueTo = this.valueFrom + valueBytes;
    reader.skip(valueBytes);
    return true;
  }

  /** Reads a put whose three varints have one byte each. Returns false for any other mutation. */
  #nextShort(): boolean {
    const { bytes } = this;
    const at = this.#reader.position;
    if (at + 3 >= bytes.length || bytes[at] !== MUTATION_PUT) return false;
    const tree = bytes[at + 1]!;
    const keyBytes = bytes[at + 2]!;
    const keyTo = at + 3 + keyBytes;
    if (keyTo >= bytes.length || (tree | keyBytes | bytes[keyTo]!) >= 0x80) return false;
    this.type = MUTATION_PUT;
    this.tree = tree;
    this.keyFrom = at + 3;
    this.keyTo = keyTo;
    this.valueFrom = keyTo + 1;
    this.valueTo = keyTo + 1 + bytes[keyTo]!;
    this.#reader.skip(this.valueTo - at);
    return true;
  }
}

/**
 * Checks bytes that claim to be a batch.
 *
 * @param isTree Whether there is a tree of this number to write to.
 * @throws {KvsError} `TXN_DAMAGED_BATCH`, `TXN_BATCH_TOO_LARGE`, `TXN_KEY_TOO_LARGE`,
 *   `TXN_VALUE_TOO_LARGE`, `TXN_UNKNOWN_TREE`.
 */
export function checkBatch(
  bytes: Uint8Array,
  isTree: (tree: number, row: BatchReader) => boolean,
): void {
  if (bytes.length > BATCH_BYTES_MAX) throw batchTooLarge();
  const reader = openBatch(bytes);
  let isInOrder = true;
  let tree = -1;
  let keyFrom = 0;
  let keyTo = 0;
  while (stepBatch(reader)) {
    checkSizes(reader.keyTo - reader.keyFrom, reader.valueTo - reader.valueFrom);
    if ((reader.tree !== tree || tree === CATALOG_TREE) && !isTree(reader.tree, reader)) {
      throw txnError(
        "TXN_UNKNOWN_TREE",
        `cannot write to tree ${reader.tree}, which does not exist`,
      );
    }
    const isKnown = reader.type === MUTATION_PUT || reader.type === MUTATION_DELETE;
    if (!isKnown) throw damagedBatch(`unknown mutation type ${reader.type}`);
    isInOrder &&= reader.tree === tree ? isKeyAfter(reader, keyFrom, keyTo) : reader.tree > tree;
    ({ tree, keyFrom, keyTo } = reader);
  }
  if (reader.position !== bytes.length)
    throw damagedBatch("unexpected bytes after the last mutation");
  if (!isInOrder) requireDistinct(reader.reset(bytes));
}

/** Whether the reader's key comes after the one in [from, to) of its batch. */
function isKeyAfter({ bytes, keyFrom, keyTo }: BatchReader, from: number, to: number): boolean {
  const common = Math.min(to - from, keyTo - keyFrom);
  for (let at = 0; at < common; at++) {
    const difference = bytes[keyFrom + at]! - bytes[from + at]!;
    if (difference !== 0) return difference > 0;
  }
  return keyTo - keyFrom > to - from;
}

/** Rejects a batch in which a key occurs twice, because undo relies on distinct keys. */
function requireDistinct(reader: BatchReader): void {
  const seen = new Set<string>();
  while (reader.next()) {
    const name = keyAsString(reader.tree, reader.bytes.subarray(reader.keyFrom, reader.keyTo));
    if (seen.has(name)) throw damagedBatch("two mutations have the same key");
    seen.add(name);
  }
}

function openBatch(bytes: Uint8Array): BatchReader {
  try {
    return new BatchReader().reset(bytes);
  } catch (error) {
    throw damagedBatch("the mutation count is missing", error);
  }
}

function stepBatch(reader: BatchReader): boolean {
  try {
    return reader.next();
  } catch (error) {
    throw damagedBatch("a mutation is truncated", error);
  }
}

function damagedBatch(what: string, cause?: unknown): Error {
  return txnError("TXN_DAMAGED_BATCH", `the batch is damaged: ${what}`, { cause });
}

/** @throws {KvsError} `TXN_KEY_TOO_LARGE`. */
export function checkKeySize(bytes: number): void {
  if (bytes <= KEY_BYTES_MAX) return;
  const message = `a key of ${bytes} bytes exceeds the limit of ${KEY_BYTES_MAX}`;
  throw txnError("TXN_KEY_TOO_LARGE", message, { details: { bytes } });
}

export function checkSizes(keyBytes: number, valueBytes: number): void {
  checkKeySize(keyBytes);
  if (valueBytes > VALUE_BYTES_MAX) {
    const message = `a value of ${valueBytes} bytes exceeds the limit of ${VALUE_BYTES_MAX}`;
    throw txnError("TXN_VALUE_TOO_LARGE", message, { details: { bytes: valueBytes } });
  }
}

/** Returns whether all keys belong to one tree and strictly ascend, so that none occurs twice. */
function isAscending(mutations: readonly Mutation[]): boolean {
  for (let at = 1; at < mutations.length; at++) {
    const before = mutations[at - 1]!;
    const mutation = mutations[at]!;
    if (treeOf(before) !== treeOf(mutation)) return false;
    if (compareBytes(before.key, mutation.key) >= 0) return false;
  }
  return true;
}

/**
 * Keeps only the last mutation of each key. Up to `SORTED_MAX` mutations are also sorted: changing
 * neighbouring rows one after the other saves about as much time as the sort takes.
 */
function lastOfEachKey(mutations: readonly Mutation[]): readonly Mutation[] {
  if (isAscending(mutations)) return mutations;
  if (mutations.length <= SORTED_MAX) return sortMutations(mutations);
  const last = new LastMutations();
  last.addBefore(mutations, 0, mutations.length);
  return last.inOrder();
}

async function lastOfEachKeyInTurns(
  mutations: readonly Mutation[],
  turns: TurnBudget,
): Promise<readonly Mutation[]> {
  const last = new LastMutations();
  for (let end = mutations.length; end > 0; end -= SLICE_MUTATIONS) {
    await turns.wait();
    last.addBefore(mutations, Math.max(0, end - SLICE_MUTATIONS), end);
  }
  return last.inOrder();
}

/** The last mutation of each key, found from the end. */
class LastMutations {
  readonly #seen = new Set<string>();
  readonly #kept: Mutation[] = [];

  /** Adds the mutations in [from, to), which must precede all that were added so far. */
  addBefore(mutations: readonly Mutation[], from: number, to: number): void {
    for (let at = to - 1; at >= from; at--) {
      const mutation = mutations[at]!;
      const name = keyAsString(treeOf(mutation), mutation.key);
      if (this.#seen.has(name)) continue;
      this.#seen.add(name);
      this.#kept.push(mutation);
    }
  }

  inOrder(): readonly Mutation[] {
    return this.#kept.toReversed();
  }
}

/** Returns a tree and key as a string for a Set. Byte by byte, it would take five times as long. */
function keyAsString(tree: number, key: Uint8Array): string {
  return `${tree}/${String.fromCharCode.apply(undefined, key as unknown as number[])}`;
}

function batchTooLarge(): Error {
  const message = `the batch exceeds the limit of ${BATCH_BYTES_MAX} bytes; split it`;
  return txnError("TXN_BATCH_TOO_LARGE", message);
}

const NO_BYTES = new Uint8Array(0);

/** A put or a delete of one key, for `store.batch`. */
export type Mutation =
  | {
      readonly type: "put";
      /** The number of the tree, from `openTree`. Default: `MAIN_TREE`. */
      readonly tree?: number;
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /**
       * A note for the change log, which receives it in `Commit.history`. It is not encoded in the
       * batch.
       */
      readonly note?: string | undefined;
    }
  | { readonly type: "delete"; readonly tree?: number; readonly key: Uint8Array };

/** The tree that lists all others, and the spaces that were dropped. */
export const CATALOG_TREE = 1;
/** The number of the default tree, which every store has. */
export const MAIN_TREE = 2;
const MUTATION_TYPES: readonly Mutation["type"][] = ["put", "delete"];

/** The key bytes in a sort number. Together with the mutation's index, they stay below 2^53. */
const HEAD_BYTES = 5;
/** The most mutations to sort. Their indexes fit a sort number, and they take about 1 ms. */
export const SORTED_MAX: number = 2 ** 13;
/** Fewer mutations with equal heads are sorted by comparing their keys. */
const COMPARED_MAX = 16;

const numbers = new Float64Array(SORTED_MAX);
/** Non-negative floats sort like their bits, which V8 compares without a call. */
const numberBits = new BigUint64Array(numbers.buffer);

/**
 * Sorts up to `SORTED_MAX` mutations by tree and key, and keeps only the last one of each key.
 *
 * Mutations of a single tree are sorted as numbers, in a third of the time that comparing keys
 * takes. Each number holds a key's *head*: its first bytes after the common prefix. A large group
 * with equal heads, such as the entries of one index, is sorted in the same way by its next bytes.
 */
export function sortMutations(mutations: readonly Mutation[]): readonly Mutation[] {
  const sorted: Mutation[] = [];
  const first = mutations[0];
  if (first === undefined) return sorted;
  if (mutations.some((each) => treeOf(each) !== treeOf(first))) {
    pushByComparing(sorted, mutations);
    return sorted;
  }
  const shared = orderByHead(mutations, commonPrefix(mutations, first.key));
  const order = mutations.length < 2 * COMPARED_MAX ? shared : shared.slice(); // `pushTies` may sort again
  for (let from = 0; from < order.length;) {
    const head = Math.floor(order[from]! / SORTED_MAX) * SORTED_MAX; // `%` of such a number is a call
    let to = from + 1;
    while (to < order.length && order[to]! < head + SORTED_MAX) to++;
    if (to === from + 1) sorted.push(mutations[order[from]! - head]!);
    else {
      const ties: Mutation[] = [];
      for (let at = from; at < to; at++) ties.push(mutations[order[at]! - head]!);
      pushTies(sorted, ties, 2 * ties.length <= mutations.length);
    }
    from = to;
  }
  return sorted;
}

/** @param mayRecurse Whether the ties are at most half of the input, which bounds the depth. */
function pushTies(sorted: Mutation[], ties: readonly Mutation[], mayRecurse: boolean): void {
  if (isAscending(ties)) for (const mutation of ties) sorted.push(mutation);
  else if (ties.length < COMPARED_MAX || !mayRecurse) pushByComparing(sorted, ties);
  else for (const mutation of sortMutations(ties)) sorted.push(mutation);
}

function pushByComparing(sorted: Mutation[], mutations: readonly Mutation[]): void {
  const inOrder = mutations.toSorted(compareMutations); // stable, so a key's last one stays last
  for (const [at, mutation] of inOrder.entries()) {
    const next = inOrder[at + 1];
    if (next === undefined || compareMutations(mutation, next) !== 0) sorted.push(mutation);
  }
}

function compareMutations(a: Mutation, b: Mutation): number {
  const order = treeOf(a) - treeOf(b);
  return order !== 0 ? order : compareBytes(a.key, b.key);
}

/** Returns sorted numbers, each with a mutation's head and index. Valid until the next call. */
function orderByHead(mutations: readonly Mutation[], prefix: number): Float64Array {
  const order = numbers.subarray(0, mutations.length);
  for (let at = 0; at < order.length; at++) {
    order[at] = headOf(mutations[at]!.key, prefix) * SORTED_MAX + at;
  }
  numberBits.subarray(0, order.length).sort();
  return order;
}

function commonPrefix(mutations: readonly Mutation[], first: Uint8Array): number {
  let length = first.length;
  for (const { key } of mutations) {
    let at = 0;
    while (at < length && key[at] === first[at]) at++;
    length = at;
  }
  return length;
}

/** Returns the `HEAD_BYTES` after the prefix as one number. Missing bytes count as zero. */
function headOf(key: Uint8Array, prefix: number): number {
  let head = 0;
  for (let at = prefix; at < prefix + HEAD_BYTES; at++) {
    head = head * 256 + (at < key.length ? key[at]! : 0);
  }
  return head;
}

function treeOf({ tree = MAIN_TREE }: Mutation): number {
  return tree;
}

/** Shorter batches are cheap to copy into memory of their own. */
const POOLED_BYTES_MIN = 4 << 10;
/** Longer batches are rare, and pooling their buffers would take too much memory. */
const POOLED_BYTES_MAX: number = 128 << 10;
/** The size of the pool: enough for the batches of 64 callers with values of 16 KiB. */
const POOL_BYTES_MAX: number = 2 << 20;

/**
 * A pool of buffers for batches with long values. Allocating and collecting a new buffer for each
 * batch takes longer than copying the batch.
 */
export class BatchMemory {
  readonly #copies: ByteSlabs;
  /** The unused buffers, by the base-2 logarithm of their length. */
  readonly #free: Map<number, Uint8Array[]> = new Map();
  #freeBytes = 0;

  /** @param copies Allocates the batches that are too short or too long for the pool. */
  constructor(copies: ByteSlabs) {
    this.#copies = copies;
  }

  /** Encodes like `encodeBatch`, but returns the batch. `writer` is scratch space. */
  encode(writer: ByteWriter, mutations: readonly Mutation[]): Uint8Array {
    const only = mutations.length === 1 ? mutations[0] : undefined;
    if (only?.type !== "put" || !isPooled(only.value.length)) {
      encodeBatch(writer, mutations);
      return this.copy(writer.buffer, writer.position);
    }
    // A lone long value is copied once.
    checkKeySize(only.key.length);
    writer.reset();
    writer.varint(1);
    writeMutationHead(writer, treeOf(only), only.key, only.value);
    const batch = this.#take(writer.position + only.value.length);
    batch.set(writer.view());
    batch.set(only.value, writer.position);
    return batch;
  }

  /** A copy of the first `length` bytes of `source`. */
  copy(source: Uint8Array, length: number): Uint8Array {
    if (!isPooled(length)) return this.#copies.copy(source, 0, length);
    const copy = this.#take(length);
    copy.set(source.subarray(0, length));
    return copy;
  }

  #take(length: number): Uint8Array {
    if (!isPooled(length)) return new Uint8Array(length);
    const bits = sizeClassOf(length);
    const found = this.#free.get(bits)?.pop();
    if (found !== undefined) this.#freeBytes -= found.length;
    return (found ?? new Uint8Array(2 ** bits)).subarray(0, length);
  }

  /** Returns a batch's buffer to the pool. The batch must no longer be in use. */
  giveBack(copy: Uint8Array): void {
    if (!isPooled(copy.length)) return;
    const buffer = new Uint8Array(copy.buffer);
    const bits = sizeClassOf(copy.length);
    assert(buffer.length === 2 ** bits, "only what was given out is taken back");
    if (this.#freeBytes + buffer.length > POOL_BYTES_MAX) return;
    this.#freeBytes += buffer.length;
    const buffers = this.#free.get(bits);
    if (buffers === undefined) this.#free.set(bits, [buffer]);
    else buffers.push(buffer);
  }
}

function isPooled(length: number): boolean {
  return length >= POOLED_BYTES_MIN && length <= POOLED_BYTES_MAX;
}

/** Returns the base-2 logarithm of the smallest pooled buffer that holds `length` bytes. */
function sizeClassOf(length: number): number {
  return 32 - Math.clz32(length - 1);
}
