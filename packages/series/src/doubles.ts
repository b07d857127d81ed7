import { type ByteReader, type ByteWriter } from "@kvs/codec";
import { damaged } from "./damage.ts";
import { INTEGER_MAX, readChoices, readIntegers, writeIntegers } from "./integers.ts";

/**
 * Sequences of doubles, bit for bit. The reader knows the count.
 *
 *   doubles = digits:1 exceptions:varint places:integers words scaled:integers | ff words
 *   words   = high:integers low:integers
 *
 * Measurements mostly have a few decimal digits, so 21.37 is stored as the integer 2137. The doubles that this would change are
 * exceptions. They are stored as the two halves of their bits, and so is the whole sequence if it has many exceptions. The high
 * halves of close values differ little, and the low halves of widened floats share a divisor.
 *
 * Source: Afroozeh, Kuffó and Boncz, "ALP: Adaptive Lossless floating-Point Compression" (SIGMOD 2024).
 */
const AS_WORDS = 0xff;

/** Written out, because the language does not promise that `10 ** n` is exact. */
const POWERS_OF_TEN = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12];

/** An exception takes about as many bits as this many decimal digits add to one value. */
const EXCEPTION_DIGITS = 20;

export function writeDoubles(writer: ByteWriter, values: Float64Array): void {
  const digits = bestDigits(values);
  writer.u8(digits);
  if (digits === AS_WORDS) return writeWords(writer, values);
  const power = POWERS_OF_TEN[digits]!;
  const scaled = new Float64Array(values.length);
  const places: number[] = [];
  for (let at = 0; at < values.length; at++) {
    if (isScalable(values[at]!, power)) {
      scaled[at] = Math.round(values[at]! * power);
    } else {
      scaled[at] = at === 0 ? 0 : scaled[at - 1]!;
      places.push(at);
    }
  }
  writer.varint(places.length);
  if (places.length > 0) {
    const exceptions = Float64Array.from(places, (at) => values[at]!);
    writeIntegers(writer, Float64Array.from(places));
    writeWords(writer, exceptions);
  }
  writeIntegers(writer, scaled);
}

/** @throws {KvsError} `SERIES_BUCKET_DAMAGED`, or an error of the codec. */
export function readDoubles(reader: ByteReader, count: number): Float64Array {
  const digits = reader.u8();
  if (digits === AS_WORDS) return readWords(reader, count);
  const power = POWERS_OF_TEN[digits];
  const exceptionCount = reader.varint();
  if (power === undefined || exceptionCount > count)
    throw damaged("a column of doubles has an invalid header");
  const places = readChoices(reader, exceptionCount, count);
  const exceptions = readWords(reader, exceptionCount);
  const values = readIntegers(reader, count);
  if (digits > 0) for (let at = 0; at < count; at++) values[at]! /= power;
  for (let at = 0; at < exceptionCount; at++) values[places[at]!] = exceptions[at]!;
  return values;
}

function isScalable(value: number, power: number): boolean {
  const scaled = Math.round(value * power);
  return scaled / power === value && Math.abs(scaled) <= INTEGER_MAX && !Object.is(value, -0);
}

/** The count of digits that costs least, judged by a sample of the values. */
function bestDigits(values: Float64Array): number {
  const step = 1 + 2 * (values.length >> 8);
  const needs = POWERS_OF_TEN.map(() => 0);
  let sampled = 0;
  for (let at = 0; at < values.length; at += step, sampled++) {
    let digits = 0;
    while (digits < needs.length && !isScalable(values[at]!, POWERS_OF_TEN[digits]!)) digits++;
    if (digits < needs.length) needs[digits]!++;
  }
  let best = AS_WORDS;
  let bestCost = sampled * POWERS_OF_TEN.length;
  for (let digits = 0, exceptions = sampled; digits < needs.length; digits++) {
    exceptions -= needs[digits]!;
    const cost = sampled * digits + exceptions * EXCEPTION_DIGITS;
    if (cost < bestCost) [best, bestCost] = [digits, cost];
  }
  return best;
}

function writeWords(writer: ByteWriter, values: Float64Array): void {
  const view = new DataView(new ArrayBuffer(8));
  const high = new Float64Array(values.length);
  const low = new Float64Array(values.length);
  for (let at = 0; at < values.length; at++) {
    view.setFloat64(0, values[at]!);
    // Which bits a NaN has depends on the machine.
    const isNaN = Number.isNaN(values[at]);
    high[at] = isNaN ? 0x7ff8_0000 : view.getUint32(0);
    low[at] = isNaN ? 0 : view.getUint32(4);
  }
  writeIntegers(writer, high);
  writeIntegers(writer, low);
}

function readWords(reader: ByteReader, count: number): Float64Array {
  const values = readIntegers(reader, count);
  if (count === 0) return values;
  const low = readIntegers(reader, count);
  const view = new DataView(new ArrayBuffer(8));
  for (let at = 0; at < count; at++) {
    view.setUint32(0, values[at]!);
    view.setUint32(4, low[at]!);
    values[at] = view.getFloat64(0);
  }
  return values;
}
