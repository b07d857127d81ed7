/** Takes BSON apart one level at a time, and puts changed parts together again. */
import { ByteWriter, DOCUMENT_DEPTH_MAX, decodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { Bson, conversionError, textEnd, valueEnd } from "./bson-element.ts";

/** A value as it was sent, or a document or array that was made from such values. */
export type BsonNode =
  | { readonly type: number; readonly bytes: Uint8Array; readonly depth?: number }
  | { readonly type: number; readonly fields: readonly BsonField[] };

export type BsonField = readonly [name: string, value: BsonNode];

/** The fields that one reader returns in total. They are read and written within one turn. */
const FIELDS_MAX = 20_000;

export class BsonTreeReader {
  #fieldCount = 0;

  /**
   * The fields of a document, or the elements of an array.
   *
   * @throws {KvsError} `CODEC_MALFORMED`, `CODEC_TOO_DEEP`; `CODEC_TOO_LARGE` beyond `FIELDS_MAX`.
   */
  fieldsOf(node: BsonNode): readonly BsonField[] {
    if ("fields" in node) return node.fields;
    const { bytes, depth = 0 } = node;
    if (depth > DOCUMENT_DEPTH_MAX) throw conversionError("CODEC_TOO_DEEP", [], "is too deep");
    const last = bytes.length - 1;
    const fields: BsonField[] = [];
    for (let at = 4; at < last;) {
      if (++this.#fieldCount > FIELDS_MAX)
        throw conversionError("CODEC_TOO_LARGE", [], "has too many fields");
      const type = bytes[at]!;
      const from = textEnd(bytes, at + 1, last);
      const to = from < 0 ? -1 : valueEnd(bytes, type, from, last);
      if (to < 0 || !isUtf8(bytes, at + 1, from))
        throw conversionError("CODEC_MALFORMED", [], "is not valid BSON");
      const value = { type, bytes: bytes.subarray(from, to), depth: depth + 1 };
      fields.push([decodeUtf8(bytes, at + 1, from - 1), value]);
      at = to;
    }
    return fields;
  }
}

export function documentNode(fields: readonly BsonField[]): BsonNode {
  return { type: Bson.DOCUMENT, fields };
}

export function arrayNode(elements: readonly BsonNode[]): BsonNode {
  return { type: Bson.ARRAY, fields: elements.map((element, at) => [String(at), element]) };
}

/** The BSON of a value, without its type. */
export function encodeNode(node: BsonNode): Uint8Array {
  const writer = new ByteWriter();
  writeNode(writer, node);
  return writer.view();
}

function writeNode(writer: ByteWriter, node: BsonNode): void {
  if ("bytes" in node) {
    writer.bytes(node.bytes);
    return;
  }
  const start = writer.claim(4);
  for (const [name, value] of node.fields) {
    writer.u8(value.type);
    writer.string(`${name}\0`);
    writeNode(writer, value);
  }
  writer.u8(0);
  writer.patchU32(start, writer.position - start);
}
