import { type ByteReader, type ByteWriter } from "@kvs/codec";
import { damaged } from "./damage.ts";

/**
 * Sequences of integers, on which every kind of column builds. The reader knows the count.
 *
 *   integers = order:1 start:signed*order divisor:varint ( base:signed | base:signed block* )
 *   block    = least:varint width:1 bits
 *
 * The sequence is replaced by its differences `order` times, and each time its first integer is set aside as a `start`.
 * Order 1 suits counters, and order 2 clocks that drift. Each remaining integer is `base + divisor * (least + bits)`. A divisor of 0
 * says that all equal `base`, and then no blocks follow. A block has 64 integers, so an outlier widens only those.
 *
 * Sources: Pelkonen et al., "Gorilla" (VLDB 2015), for differences of differences; Parquet's DELTA_BINARY_PACKED for the blocks.
 */
const BLOCK = 64;

/** The greatest magnitude of an integer. Two rounds of differences and a sign bit then stay below 2^53. */
export const INTEGER_MAX: number = 2 ** 49;

const ORDER_MAX = 2;
const WIDTH_MAX = 53;
/** Bits that are moved at once. With the seven that may wait for their byte, they fit a signed 32-bit integer. */
const PIECE_BITS = 24;
const PIECE = 2 ** PIECE_BITS;

/** Appends integers of at most `INTEGER_MAX` in magnitude, and overwrites `values`. */
export function writeIntegers(writer: ByteWriter, values: Float64Array): void {
  if (values.length === 0) return;
  const order = bestOrder(values);
  writer.u8(order);
  for (let round = 0; round < order; round++) {
    writeSigned(writer, values[round]!);
    for (let at = values.length - 1; at > round; at--) values[at]! -= values[at - 1]!;
  }
  let base = values[order]!;
  for (let at = order; at < values.length; at++) if (values[at]! < base) base = values[at]!;
  let divisor = 0;
  for (let at = order; at < values.length && divisor !== 1; at++) {
    divisor = commonDivisor(values[at]! - base, divisor);
  }
  writer.varint(divisor);
  writeSigned(writer, base);
  if (divisor === 0) return;
  for (let at = order; at < values.length; at++) values[at] = (values[at]! - base) / divisor;
  for (let from = order; from < values.length; from += BLOCK) {
    writeBlock(writer, values, from, Math.min(from + BLOCK, values.length));
  }
}

/** @throws {KvsError} `SERIES_BUCKET_DAMAGED`, or an error of the codec. */
export function readIntegers(reader: ByteReader, count: number): Float64Array {
  const values = new Float64Array(count);
  if (count === 0) return values;
  const order = reader.u8();
  if (order > ORDER_MAX || order >= count)
    throw damaged(`an integer column has an invalid delta order of ${order}`);
  for (let round = 0; round < order; round++) values[round] = readSigned(reader);
  const divisor = reader.varint();
  const base = readSigned(reader);
  if (divisor === 0) {
    values.fill(base, order);
  } else {
    for (let from = order; from < count; from += BLOCK) {
      readBlock(reader, values, from, Math.min(from + BLOCK, count));
    }
    for (let at = order; at < count; at++) values[at] = base + divisor * values[at]!;
  }
  for (let round = order - 1; round >= 0; round--) {
    for (let at = round + 1; at < count; at++) values[at]! += values[at - 1]!;
  }
  return values;
}

/** Reads integers that each choose one of `choices` things. */
export function readChoices(reader: ByteReader, count: number, choices: number): Float64Array {
  const values = readIntegers(reader, count);
  for (let at = 0; at < count; at++) {
    const value = values[at]!;
    if (value < 0 || value >= choices)
      throw damaged(`the index ${value} is out of range for ${choices} entries`);
  }
  return values;
}

export function writeSigned(writer: ByteWriter, value: number): void {
  writer.varint(value < 0 ? -2 * value - 1 : 2 * value);
}

export function readSigned(reader: ByteReader): number {
  const value = reader.varint();
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}

/** The order whose blocks have the smallest ranges. */
function bestOrder(values: Float64Array): number {
  if (values.length <= ORDER_MAX) return values.length - 1;
  const bits = [0, 0, 0];
  for (let from = ORDER_MAX; from < values.length; from += BLOCK) {
    addWidths(bits, values, from, Math.min(from + BLOCK, values.length));
  }
  return bits.indexOf(Math.min(...bits));
}

/** Adds to `bits` the width that a block has in each order. */
function addWidths(bits: number[], values: Float64Array, from: number, to: number): void {
  let [min0, min1, min2] = [Infinity, Infinity, Infinity];
  let [max0, max1, max2] = [-Infinity, -Infinity, -Infinity];
  for (let at = from; at < to; at++) {
    const value = values[at]!;
    const delta = value - values[at - 1]!;
    const second = delta - (values[at - 1]! - values[at - 2]!);
    if (value < min0) min0 = value;
    if (value > max0) max0 = value;
    if (delta < min1) min1 = delta;
    if (delta > max1) max1 = delta;
    if (second < min2) min2 = second;
    if (second > max2) max2 = second;
  }
  bits[0]! += widthOf(max0 - min0);
  bits[1]! += widthOf(max1 - min1);
  bits[2]! += widthOf(max2 - min2);
}

function commonDivisor(first: number, second: number): number {
  let a = first;
  let b = second;
  while (b !== 0) {
    const rest = a % b;
    a = b;
    b = rest;
  }
  return a;
}

function widthOf(value: number): number {
  return value < 2 ** 32 ? 32 - Math.clz32(value) : 64 - Math.clz32(value / 2 ** 32);
}

function writeBlock(writer: ByteWriter, values: Float64Array, from: number, to: number): void {
  let least = Infinity;
  let most = 0;
  for (let at = from; at < to; at++) {
    if (values[at]! < least) least = values[at]!;
    if (values[at]! > most) most = values[at]!;
  }
  const width = widthOf(most - least);
  writer.varint(least);
  writer.u8(width);
  if (width === 0) return;
  let position = writer.claim(Math.ceil(((to - from) * width) / 8));
  const bytes = writer.buffer;
  let held = 0;
  let heldBits = 0;
  for (let at = from; at < to; at++) {
    let rest = values[at]! - least;
    for (let left = width; left > 0; left -= PIECE_BITS) {
      held |= (rest & (PIECE - 1)) << heldBits;
      heldBits += Math.min(left, PIECE_BITS);
      rest = Math.floor(rest / PIECE);
      for (; heldBits >= 8; heldBits -= 8, held >>>= 8) bytes[position++] = held;
    }
  }
  if (heldBits > 0) bytes[position] = held;
}

function readBlock(reader: ByteReader, values: Float64Array, from: number, to: number): void {
  const least = reader.varint();
  const width = reader.u8();
  if (width > WIDTH_MAX) throw damaged(`an integer column has an invalid width of ${width} bits`);
  const bytes = reader.bytes(Math.ceil(((to - from) * width) / 8));
  let position = 0;
  let held = 0;
  let heldBits = 0;
  if (width <= PIECE_BITS) {
    // The loop below does the same for any width, in twice the time.
    for (let at = from; at < to; at++, held >>>= width, heldBits -= width) {
      for (; heldBits < width; heldBits += 8) held |= bytes[position++]! << heldBits;
      values[at] = least + (held & ((1 << width) - 1));
    }
    return;
  }
  for (let at = from; at < to; at++) {
    let value = least;
    for (let left = width, weight = 1; left > 0; left -= PIECE_BITS, weight *= PIECE) {
      const bits = Math.min(left, PIECE_BITS);
      for (; heldBits < bits; heldBits += 8) held |= bytes[position++]! << heldBits;
      value += (held & ((1 << bits) - 1)) * weight;
      held >>>= bits;
      heldBits -= bits;
    }
    values[at] = value;
  }
}
