/**
 * A synchronous compression method. The compressed bytes record neither the method nor the original
 * length, so the caller must store both, and pass the length to `decompress`.
 *
 * - `CODEC_COMPRESSED`: compressed data is corrupt, or has the wrong length.
 */
export interface Compressor {
  /** The method's name in formats and settings: `zstd` or `fast`. Its meaning never changes. */
  readonly name: string;
  /** Compresses `plain` into a new buffer, which may be longer than the input. */
  compress(plain: Uint8Array): Uint8Array;
  /**
   * Decompresses a result of `compress`.
   *
   * @param plainBytes The exact length of the result. No larger buffer is ever allocated.
   * @throws {KvsError} `CODEC_COMPRESSED` if the bytes are corrupt, or decompress to another
   *   length.
   */
  decompress(packed: Uint8Array, plainBytes: number): Uint8Array;
}

/** The name of a compression method in `Environment.compressors`. */
export type CompressionMethod = "zstd" | "fast";

export interface Compressors {
  /** Zstandard (RFC 8878), which compresses well. It is used for stored values and backups. */
  readonly zstd: Compressor;
  /** A method that needs little CPU time. It is used for the log and the network. */
  readonly fast: Compressor;
  /**
   * Standard zlib (RFC 1950) and Zstandard (RFC 8878) without extra framing, for third-party
   * protocols. Absent in simulations.
   */
  readonly standard?: { readonly zlib: StandardCompressor; readonly zstd: StandardCompressor };
  /** A background thread for compression. Absent if there is no spare CPU core. */
  readonly thread?: CompressionThread;
}

/**
 * A background thread for compression. If the thread declines or fails a job, the caller must
 * compress the data itself.
 */
export interface CompressionThread {
  /**
   * Compresses the inputs on the thread.
   *
   * @param done Called in a later turn with one result for each input, or with no results if
   *   anything failed. The results are valid only during that call.
   * @returns `false` if the thread does not accept the work. `done` is then not called.
   */
  compress(
    method: CompressionMethod,
    plains: readonly Uint8Array[],
    done: (results: readonly Uint8Array[]) => void,
  ): boolean;
}

/**
 * An asynchronous counterpart of `Compressor`, which works off the event loop. It detects only the
 * corruption that its format can reveal.
 */
export interface StandardCompressor {
  /**
   * Compresses `plain`.
   *
   * @param isFast Selects level 1 of zstd, which is two to four times as fast, and whose result is
   *   up to a third larger.
   */
  compress(plain: Uint8Array, isFast?: boolean): Promise<Uint8Array>;
  decompress(packed: Uint8Array, plainBytes: number): Promise<Uint8Array>;
}
