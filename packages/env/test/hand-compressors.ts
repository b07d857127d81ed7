import { crc32, deflateRawSync, inflateRawSync } from "node:zlib";
import {
  type CompressionThread,
  type Compressor,
  type Compressors,
  KvsError,
  createRandom,
} from "../src/index.ts";

/** DEFLATE behind a checksum, under both names. @param used Is told the plain bytes of each call. */
export function deflaters(used: (plain: Uint8Array) => void = () => undefined): Compressors {
  const compressor: Compressor = {
    name: "deflate",
    compress(plain) {
      used(plain);
      const stream = deflateRawSync(plain);
      return Buffer.concat([checksumOf(stream), stream]);
    },
    decompress(packed, plainBytes) {
      const stream = packed.subarray(4);
      const plain = checksumOf(stream).equals(packed.subarray(0, 4)) && inflateRawSync(stream);
      if (plain === false || plain.length !== plainBytes) {
        throw new KvsError("CODEC_COMPRESSED", "it is damaged", { outcome: "none" });
      }
      used(plain);
      return plain;
    },
  };
  return { fast: compressor, zstd: compressor };
}

/** A thread of `deflaters`. `answer` answers its oldest question, and tells whether there was one. */
export function handThread(): CompressionThread & { answer(mode?: "failed"): boolean } {
  const { fast } = deflaters();
  const questions: [readonly Uint8Array[], (results: Uint8Array[]) => void][] = [];
  return {
    compress: (_method, plains, done) => questions.push([plains, done]) > 0,
    answer(mode) {
      const [plains = [], done] = questions.shift() ?? [];
      const results = mode === "failed" ? [] : plains.map((plain) => fast.compress(plain));
      done?.(results);
      for (const result of results) result.fill(0);
      return done !== undefined;
    },
  };
}

function checksumOf(bytes: Uint8Array): Buffer {
  return Buffer.from(Uint32Array.of(crc32(bytes)).buffer);
}

/** Bytes that do not shrink. */
export function noise(length: number, seed = 1): Uint8Array {
  return createRandom(seed).fill(new Uint8Array(length));
}

export function isSame(one: Uint8Array | undefined, other: Uint8Array): boolean {
  return one !== undefined && Buffer.compare(one, other) === 0;
}
