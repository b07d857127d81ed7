/**
 * One compression method, synchronous. The bytes name neither method nor length: whoever stores
 * them stores both, and gives the length back as the bound.
 *
 * - `CODEC_COMPRESSED`: compressed data are corrupt, or have the wrong length.
 */
export interface Compressor {
  /** Its name in formats and settings: `zstd`, `fast`. Never changes its meaning. */
  readonly name: string;
  /** Compresses `plain` into fresh bytes; they may be longer than the input. */
  compress(plain: Uint8Array): Uint8Array;
  /**
   * Restores what `compress` made.
   *
   * @param plainBytes The exact length of the result; nothing longer is ever allocated.
   * @throws {KvsError} `CODEC_COMPRESSED` if the bytes are damaged or of another length.
   */
  decompress(packed: Uint8Array, plainBytes: number): Uint8Array;
}

/** A method of `Environment.compressors`. */
export type CompressionMethod = "zstd" | "fast";

export interface Compressors {
  /** Dense: values at rest, backups. RFC 8878. */
  readonly zstd: Compressor;
  /** Cheap: the log, the network. */
  readonly fast: Compressor;
  /** For protocols of others: RFC 1950 and RFC 8878, with nothing around them. Absent in simulations. */
  readonly standard?: { readonly zlib: StandardCompressor; readonly zstd: StandardCompressor };
  /** Absent where there is no core to spare. */
  readonly thread?: CompressionThread;
}

/** Another thread that compresses. What it leaves undone, its caller does. */
export interface CompressionThread {
  /**
   * @param done Is called in a later turn, with one result for each input, or with none if anything has failed. The
   *   results are valid during that call only.
   * @returns `false` if the thread does not take the work; then `done` is not called.
   */
  compress(
    method: CompressionMethod,
    plains: readonly Uint8Array[],
    done: (results: readonly Uint8Array[]) => void,
  ): boolean;
}

/** As `Compressor`, but it works outside the event loop, and notices only the damage that its format shows. */
export interface StandardCompressor {
  /** @param isFast Asks zstd for its level 1, which is two to four times as fast, and whose result is up to a third longer. */
  compress(plain: Uint8Array, isFast?: boolean): Promise<Uint8Array>;
  decompress(packed: Uint8Array, plainBytes: number): Promise<Uint8Array>;
}
