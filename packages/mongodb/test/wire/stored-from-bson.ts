import { BsonConverter } from "../../src/wire/bson-converter.ts";
import { Bson, conversionError, valueEnd } from "../../src/wire/bson-element.ts";

/**
 * The stored encoding of exactly one document of BSON.
 *
 * @throws {KvsError} as `BsonConverter.convert`.
 */
export function storedFromBson(bson: Uint8Array): Uint8Array {
  if (valueEnd(bson, Bson.DOCUMENT, 0, bson.length) !== bson.length) {
    throw conversionError("CODEC_MALFORMED", [], "is not valid BSON: its length is wrong");
  }
  return new BsonConverter(bson).convert({ type: Bson.DOCUMENT, from: 0, to: bson.length });
}
