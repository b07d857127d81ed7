import { assert } from "@kvs/env/internal";
import { BlockCache } from "./block-cache.ts";
import { ADDRESS, DIMENSIONS_MAX, type Kernels, SCAN_ROWS, plainKernels } from "./kernels.ts";
import { simdKernels } from "./simd-kernels.ts";

export interface VectorMemoryOptions {
  /** The size of `cache`, at most 1 GiB; 0 by default. The system provides the memory only as the cache fills. */
  readonly cacheBytes?: number;
}

/**
 * The memory in which vectors are computed. Any number of spaces can share one, and should: Node.js reserves up to 10 GB of
 * address space for each WebAssembly memory.
 *
 *     │ regions of the kernels │ the staged block │ cache │ room for a scan to read past its end │
 *
 * The memory never grows, since growing would detach every view of it.
 */
export class VectorMemory {
  /** Blocks that stay between queries. A scan reads them in place, and has to copy any other block first. */
  readonly cache: BlockCache;
  /** False where the process has no WebAssembly or no address space for it. Results are then the same, but take longer. */
  readonly usesSimd: boolean;
  /** @internal */
  readonly kernels: Kernels;
  /** @internal */
  readonly view: DataView;
  readonly #bytes: Uint8Array;
  readonly #floats: Float32Array;
  /** The staged block, if it cannot have changed since. */
  #constant: Uint8Array | undefined;
  /** The scratch buffers that are not lent. Each is made at its first use. */
  readonly #scratch: (Uint8Array | undefined)[] = Array.from({ length: SCRATCH_COUNT });

  constructor({ cacheBytes = 0 }: VectorMemoryOptions = {}) {
    assert(Number.isInteger(cacheBytes), "the size of a cache is a whole number");
    assert(cacheBytes >= 0 && cacheBytes <= CACHE_BYTES_MAX, "a cache has at most 1 GiB");
    const cacheAddress = ADDRESS.end + STAGE_BYTES;
    const memoryBytes = cacheAddress + cacheBytes + SCAN_ROWS * 2 * DIMENSIONS_MAX;
    const simd = simdKernels(memoryBytes);
    this.usesSimd = simd !== undefined;
    this.kernels = simd ?? plainKernels(memoryBytes);
    const { buffer } = this.kernels;
    this.view = new DataView(buffer);
    this.#bytes = new Uint8Array(buffer);
    this.#floats = new Float32Array(buffer, 0, 2 * DIMENSIONS_MAX);
    this.cache = new BlockCache(new Uint8Array(buffer, cacheAddress, cacheBytes));
  }

  /**
   * Lends memory for blocks on their way into the cache, until the body has ended. `take` gives pieces of it with any content, or
   * `undefined` if there is not enough left.
   */
  async withScratch<T>(
    body: (take: (length: number) => Uint8Array | undefined) => Promise<T>,
  ): Promise<T> {
    if (this.#scratch.length === 0) return body(() => undefined);
    let buffer = this.#scratch.pop();
    let end = 0;
    try {
      return await body((length) => {
        if (end + length > SCRATCH_BYTES) return undefined;
        buffer ??= new Uint8Array(SCRATCH_BYTES);
        return buffer.subarray(end, (end += length));
      });
    } finally {
      this.#scratch.push(buffer);
    }
  }

  /** @internal Copies a vector to `ADDRESS.first` or `ADDRESS.second`, and pads it to `length`. No vector stands for zeros. */
  load(address: number, vector: Float32Array | undefined, length: number): void {
    const start = address / 4;
    const end = start + (vector?.length ?? 0);
    if (vector !== undefined) this.#floats.set(vector, start);
    if (end < start + length) this.#floats.fill(0, end, start + length);
  }

  /** @internal The address of a block of at most `STAGE_BYTES`. A block from outside is copied, and stays until the next one. */
  stage(block: Uint8Array): number {
    if (block.buffer === this.kernels.buffer) return block.byteOffset;
    this.#bytes.set(block, ADDRESS.end);
    this.#constant = undefined;
    return ADDRESS.end;
  }

  /** @internal As `stage`, for a block from outside that never changes. It is not copied twice in a row. */
  stageConstant(block: Uint8Array): number {
    if (this.#constant !== block) this.stage(block);
    this.#constant = block;
    return ADDRESS.end;
  }
}

/** A longer block is scanned in parts. */
export const STAGE_BYTES: number = 2 << 20;
/** A list of an index with a million vectors of 1,536 dimensions fits, and Node.js has four threads that read. */
const SCRATCH_BYTES = 1 << 20;
const SCRATCH_COUNT = 4;
/** Addresses stay positive as 32-bit integers. */
const CACHE_BYTES_MAX = 1 << 30;
