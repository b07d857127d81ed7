/** Response bodies that are written from stored bytes, without decoding them, into pooled buffers. */
import {
  ByteWriter,
  type DocumentValue,
  type ExtendedJson,
  StoredJsonWriter,
} from "@kvs/codec/internal";
import { type BufferPool } from "@kvs/env/internal";
import { type FoundDocument, type ResultSink } from "@kvs/protocol/internal";
import { type Reply, jsonOf } from "./reply.ts";

/** The canonical form of 16 MiB of one-byte integers takes 21 times as much. */
const BODY_BYTES_MAX: number = 512 << 20;

/** Returns a reply with one stored value. @param id Becomes its first member, `_id`. */
export function storedReply(
  stored: Uint8Array,
  form: ExtendedJson,
  pool: BufferPool,
  id?: DocumentValue,
): Reply {
  const output = newOutput(pool, 2 * stored.length + 1);
  new StoredJsonWriter(output, form).write(stored, 0, stored.length, id);
  return replyOf(output, pool);
}

/** Builds a body that begins with the list `items`. */
export class JsonPage implements ResultSink {
  /** The number of items. */
  length = 0;
  readonly form: ExtendedJson;
  readonly #pool: BufferPool;
  readonly #output: ByteWriter;
  readonly #stored: StoredJsonWriter;

  constructor(form: ExtendedJson, pool: BufferPool) {
    this.form = form;
    this.#pool = pool;
    this.#output = newOutput(pool, 1);
    this.#stored = new StoredJsonWriter(this.#output, form);
    this.#output.string('{"items":[');
  }

  get byteLength(): number {
    return this.#output.position;
  }

  addDocument({ id, data }: FoundDocument): void {
    this.take(data, 0, data.length, id);
  }

  take(bytes: Uint8Array, from: number, to: number, id: string | undefined): true {
    this.#beginItem();
    this.#stored.write(bytes, from, to, id);
    return true;
  }

  /** Adds a value as `jsonOf` writes it. */
  addValue(value: unknown): void {
    this.#beginItem();
    this.#output.string(jsonOf(value));
  }

  /** Ends the page with the members that follow `items`. */
  finish(members: { readonly cursor: string | null; readonly next?: unknown }): Reply {
    this.#output.string(`],${jsonOf(members).slice(1)}`);
    return replyOf(this.#output, this.#pool);
  }

  #beginItem(): void {
    if (this.length++ > 0) this.#output.string(",");
  }
}

function newOutput(pool: BufferPool, initialBytes: number): ByteWriter {
  return new ByteWriter({ initialBytes, maxBytes: BODY_BYTES_MAX, pool });
}

function replyOf(output: ByteWriter, pool: BufferPool): Reply {
  output.string("\n");
  return { body: output.view(), onSent: () => pool.giveBack(output.buffer) };
}
