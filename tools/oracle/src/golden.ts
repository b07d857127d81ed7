/** Recordings in a file: BSON, compressed with Brotli. It holds the calls, too, so the generators may change. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { BSON } from "bson";
import { fromBson, toBson } from "./bson-values.ts";
import { type Recording } from "./scenario.ts";

export const GOLDEN_FILE: string = join(import.meta.dirname, "../test/fixtures/golden.bson.br");

export interface Golden {
  /** Of the MongoDB that answered. */
  readonly version: string;
  readonly seed: number;
  /** By the number of their scenario. */
  readonly recordings: readonly Recording[];
}

export function writeGolden(path: string, golden: Golden): void {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 10, [constants.BROTLI_PARAM_LGWIN]: 24 };
  writeFileSync(path, brotliCompressSync(BSON.serialize(toBson(golden) as object), { params }));
}

export function readGolden(path: string): Golden {
  return fromBson(brotliDecompressSync(readFileSync(path))) as unknown as Golden;
}
