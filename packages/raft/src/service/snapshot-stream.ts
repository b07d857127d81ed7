/**
 * The snapshot of a service as a stream of bytes.
 *
 *   snapshot = frame(version) frame(table) frame(form) content
 *   frame    = length:u32 value notes
 *   content  = part                                  if the form is "value"
 *            | part*                                 if the form is "items"
 *   part     = frame([value]) | frame([kind, count]) part*
 *
 * A large container is written as a part for each of its children, so that encoding and decoding it can pause. The notes
 * of shapes.ts number the objects of a whole value or item, across its frames.
 */
import { ByteReader, ByteWriter, concatBytes } from "@kvs/codec/internal";
import { type TurnBudget } from "@kvs/env";

import { logDamaged } from "../wal/log-error.ts";
import { type TableContent } from "./member-table.ts";
import { ShapeReader, ShapeWriter } from "./shapes.ts";
import {
  childCountOf,
  type ContainerKind,
  containerKindOf,
  containerOf,
  contentOf,
  decodeValue,
  readValue,
  unwrap,
  type ValueTarget,
  writeValue,
  writeWrapped,
} from "./values.ts";

const VERSION = 1;
const LENGTH_BYTES = 4;
/** About a millisecond of encoding, and little memory. */
const CHUNK_BYTES: number = 256 << 10;
/** Containers with more children than this are split. */
const SPLIT_COUNT = 64;
/** In a value, so are all containers above this depth, which finds the large Map in `{ users: { byId } }`. */
const SPLIT_DEPTH = 2;
/** Beyond this depth the codec takes over, and refuses a cycle. */
const SPLIT_DEPTH_MAX = 8;
const NAME = "the snapshot";

/**
 * @param table The encoded `TableContent`.
 * @param state What `ServiceMachine.snapshot` returned, or what its function did.
 * @param onRead Called as soon as the state has been read to its end, before the last chunk is written.
 */
export async function* encodeSnapshot(
  table: Uint8Array,
  state: unknown,
  onRead: () => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  const writer = new ByteWriter();
  const isItems = isStream(state);
  for (const field of [VERSION, table, isItems ? "items" : "value"])
    writeFrame(writer, () => writeValue(writer, NAME, field));
  for await (const item of isItems ? state : [state]) {
    const target = { writer, name: NAME, shapes: new ShapeWriter(isItems ? "item" : "state") };
    for (const write of framesOf(target, item, isItems ? SPLIT_DEPTH : 0)) {
      writeFrame(writer, write);
      if (writer.position < CHUNK_BYTES) continue;
      yield writer.view();
      writer.reset();
    }
  }
  onRead();
  yield writer.view();
}

export function isStream(state: unknown): state is Iterable<unknown> | AsyncIterable<unknown> {
  if (typeof state !== "object" || state === null) return false;
  return Symbol.asyncIterator in state || (Symbol.iterator in state && "next" in state);
}

/** Yields a function that writes each frame of a part. */
function* framesOf(
  target: ValueTarget,
  value: unknown,
  depth: number,
): Generator<() => void, void, undefined> {
  const kind = depth < SPLIT_DEPTH_MAX ? containerKindOf(value) : undefined;
  if (kind === undefined || (depth >= SPLIT_DEPTH && sizeOf(kind, value) <= SPLIT_COUNT)) {
    yield () => writeWrapped(target, value);
    return;
  }
  const { writer, shapes } = target;
  const { count, children } = contentOf(kind, value, NAME);
  yield () => {
    writeValue(writer, NAME, [kind, count]);
    shapes.begin(value as object);
    shapes.flush(writer);
  };
  const childDepth = count > SPLIT_COUNT ? Math.max(depth + 1, SPLIT_DEPTH) : depth + 1;
  for (const child of children) yield* framesOf(target, child, childDepth);
}

function sizeOf(kind: ContainerKind, value: unknown): number {
  if (kind === "array") return (value as unknown[]).length;
  return kind === "object" ? Object.keys(value as object).length : (value as Set<unknown>).size;
}

function writeFrame(writer: ByteWriter, write: () => void): void {
  const at = writer.claim(LENGTH_BYTES);
  write();
  writer.patchU32(at, writer.position - at - LENGTH_BYTES);
}

/** Reads a snapshot from its beginning. */
export class SnapshotReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #budget: TurnBudget;
  #reader = new ByteReader(new Uint8Array(0));

  constructor(chunks: AsyncIterable<Uint8Array>, budget: TurnBudget) {
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#budget = budget;
  }

  /** @returns The table, and the argument for `ServiceMachine.restore`. */
  async open(): Promise<{ readonly table: TableContent; readonly state: unknown }> {
    if (decodeValue(await this.#frame()) !== VERSION)
      throw logDamaged("the snapshot was written by a newer version");
    const table = decodeValue(decodeValue(await this.#frame()) as Uint8Array) as TableContent;
    const isItems = decodeValue(await this.#frame()) === "items";
    return { table, state: isItems ? this.#items() : await this.#part() };
  }

  /** Whether all items have been read. */
  async isAtEnd(): Promise<boolean> {
    return !(await this.#fill(1));
  }

  async *#items(): AsyncGenerator<unknown, void, undefined> {
    while (await this.#fill(1)) yield await this.#part();
  }

  async #part(shapes = new ShapeReader()): Promise<unknown> {
    const frame = await this.#frame();
    const whole = unwrap(frame);
    if (whole !== undefined) return decodeValue(whole, shapes);
    const reader = new ByteReader(frame);
    const [kind, count] = readValue(reader) as [ContainerKind, number];
    shapes.load(reader);
    const index = shapes.begin();
    const children: unknown[] = [];
    while (children.length < childCountOf(kind, count)) children.push(await this.#part(shapes));
    return shapes.end(index, containerOf(kind, children));
  }

  async #frame(): Promise<Uint8Array> {
    if (this.#reader.remaining < LENGTH_BYTES) await this.#fill(LENGTH_BYTES);
    const length = this.#reader.u32();
    if (this.#reader.remaining < length) await this.#fill(length);
    await this.#budget.wait();
    return this.#reader.bytes(length);
  }

  /** Reads chunks until `count` bytes are ready. Returns whether the snapshot has as many. */
  async #fill(count: number): Promise<boolean> {
    let length = this.#reader.remaining;
    if (length >= count) return true;
    const parts = [this.#reader.bytes(length)];
    while (length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      parts.push(next.value);
      length += next.value.length;
    }
    this.#reader = new ByteReader(concatBytes(parts));
    return length >= count;
  }
}
