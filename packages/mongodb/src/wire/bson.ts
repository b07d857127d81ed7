/** Whole documents, from BSON to the stored encoding and back. */
import { ByteSlabs, SHORT_LIVED_SLAB_BYTES, type Turns, isShortDocument } from "@kvs/codec";
import { type Soon } from "@kvs/env";
import { type FoundDocument } from "@kvs/protocol";
import { BsonConverter } from "./bson-converter.ts";
import { Bson, conversionError, valueEnd } from "./bson-element.ts";
import { BsonDocument, BsonWriter } from "./bson-writer.ts";

/**
 * A found document as a value of a `Reply`. It is converted when it is made, so a batch pays for each document as it
 * grows, and `bson.length` is what the document adds to it.
 */
export class Found extends BsonDocument {
  /** @throws {KvsError} as `BsonWriter`. */
  constructor(document: FoundDocument) {
    const { output } = scratch;
    output.reset();
    scratch.found(document);
    super(results.copy(output.buffer, 0, output.position));
  }
}

/** As `Found`. A long document takes several turns, and gives a promise. */
export function foundSoon(document: FoundDocument, turns: Turns): Soon<BsonDocument> {
  if (isShortDocument(document.data.length, turns)) return new Found(document);
  const writer = new BsonWriter(document.data.length + 4096);
  return writer.foundInTurns(document, turns).then(() => new BsonDocument(writer.output.view()));
}

/** Emptied before each use: nothing passes from one document to the next. */
const scratch = new BsonWriter(4096);
const results = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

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
