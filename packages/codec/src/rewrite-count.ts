import { assert } from "@kvs/env/internal";
import { type ByteWriter } from "./byte-writer.ts";
import { SHAPE_OF, Shape, Token, WIDTH_OF } from "./msgpack.ts";

/**
 * Changes the count in the header of the array or object that `writer` holds at `position`, for code that adds or removes
 * encoded members. The header gets its shortest form; if that has another length, all bytes behind it move.
 *
 * @throws {KvsError} `CODEC_TOO_LARGE` at the writer's limit.
 */
export function rewriteCount(writer: ByteWriter, position: number, count: number): void {
  const token = writer.buffer[position]!;
  const isArray = SHAPE_OF[token] === Shape.ARRAY;
  assert(isArray || SHAPE_OF[token] === Shape.MAP, "only arrays and objects have a count");
  const width = count < 16 ? 0 : count < 0x1_0000 ? 2 : 4;
  const growth = width - WIDTH_OF[token]!;
  if (growth !== 0) {
    const end = writer.position;
    if (growth > 0) writer.claim(growth);
    else writer.truncate(end + growth);
    writer.buffer.copyWithin(position + 1 + width, position + 1 + width - growth, end);
  }
  const { buffer } = writer;
  if (width === 0) buffer[position] = (isArray ? Token.ARRAY : Token.MAP) | count;
  else buffer[position] = (isArray ? Token.ARRAY_16 : Token.MAP_16) + (width >> 2);
  for (let at = 0; at < width; at++) buffer[position + width - at] = count >>> (8 * at);
}
