import { ByteWriter } from "@kvs/codec";

/** The storage that short values share. It is small, because one value that is kept keeps all of it. */
const SLAB_BYTES: number = 8 << 10;
/** A longer value gets a writer of its own. */
export const SHARED_BYTES_MAX: number = 1 << 10;

/**
 * Gives short values of many commands one writer, so that their views lie side by side. Storage of its own costs a short
 * value more than its conversion does, and so does the first view of an array that the engine keeps on its heap.
 */
class SharedWriter {
  #writer = new ByteWriter({ initialBytes: SLAB_BYTES });

  /**
   * A writer for one value of about this length. The caller appends the value without a pause, takes a `view` of it, and
   * never resets the writer. The view stays valid.
   */
  withRoom(bytes: number): ByteWriter {
    if (bytes > SHARED_BYTES_MAX) return new ByteWriter({ initialBytes: bytes });
    if (this.#writer.position + bytes > SLAB_BYTES)
      this.#writer = new ByteWriter({ initialBytes: SLAB_BYTES });
    return this.#writer;
  }
}

export const sharedWriter: Pick<SharedWriter, "withRoom"> = new SharedWriter();
