import { ByteWriter, type ExtendedJson, StoredJsonWriter } from "@kvs/codec/internal";
import { type BufferPool } from "@kvs/env/internal";
import { type FoundDocument, type ResultSink } from "@kvs/protocol/internal";
import { type Reply, jsonOf } from "./reply.ts";

/** The canonical form of 16 MiB of one-byte integers takes 21 times as much. */
const PAGE_BYTES_MAX: number = 512 << 20;
const INITIAL_BYTES = 1024;

/** Builds a response body that begins with `items`. Documents are written without being decoded. */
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
    this.#output = new ByteWriter({ initialBytes: INITIAL_BYTES, maxBytes: PAGE_BYTES_MAX, pool });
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
    this.#output.string(`],${jsonOf(members).slice(1)}\n`);
    const { buffer } = this.#output;
    return { body: this.#output.view(), onSent: () => this.#pool.giveBack(buffer) };
  }

  #beginItem(): void {
    if (this.length++ > 0) this.#output.string(",");
  }
}
