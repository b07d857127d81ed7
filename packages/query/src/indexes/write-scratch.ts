import { ByteSlabs, ByteWriter } from "@kvs/codec";
import { IndexKeys } from "./index-keys.ts";

/**
 * The buffers that all writes of a store share. A buffer of more than 64 bytes lies outside V8's heap, and getting one for each
 * write or transaction would take longer than filling it.
 */
export class WriteScratch {
  /** The memory for new rows. */
  readonly memory: ByteSlabs = new ByteSlabs();
  readonly indexKeys: IndexKeys = new IndexKeys();
  #spareEncoder: ByteWriter | undefined;

  /** Lends an insert its encoder. Inserts that do not pause all get the same one. */
  borrowEncoder(): ByteWriter {
    const encoder = this.#spareEncoder ?? new ByteWriter({ initialBytes: 1024 });
    this.#spareEncoder = undefined;
    return encoder;
  }

  returnEncoder(encoder: ByteWriter): void {
    this.#spareEncoder = encoder;
  }
}
