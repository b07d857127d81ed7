import { codeUnitAt } from "./code-unit.ts";
import { CheckedDecoder, decodeDocument } from "./document-decode.ts";
import { checkDocument } from "./document-scan.ts";
import { DOCUMENT_MAX_BYTES, type DocumentLimits, type DocumentValue } from "./document-value.ts";
import { SHAPE_OF, Shape, Token, WIDTH_OF, tokenEnd } from "./msgpack.ts";
import { setMember } from "./value-type.ts";

/** Names that are remembered. Those behind them are checked in each document. */
const NAMES_MAX = 64;
/** A text of up to so many bytes has its length in its first byte. */
const NAME_BYTES_MAX = 31;

/**
 * Decodes documents one after the other, with the results and errors of `decodeDocument`. It is faster where they have
 * the same names in the same order, as the results of a query mostly do.
 *
 * A member that has the name of the previous document's member in its place, and a text or a scalar as its value, is checked
 * while it is decoded. At the first other member the whole document is checked, as `decodeDocument` does.
 *
 * 1. The remembered names are the first names of one checked object. So they differ, and a document that repeats them
 *    has none twice.
 * 2. They are short and in ASCII, so a name with the same codes as its bytes is that name.
 */
export class SeriesDecoder {
  readonly #limits: DocumentLimits | undefined;
  /** Of a document that may be decoded before it is checked. */
  readonly #bytesMax: number;
  readonly #names: string[] = [];

  constructor(limits?: DocumentLimits) {
    this.#limits = limits;
    this.#bytesMax = limits?.depthMax === 0 ? 0 : (limits?.maxBytes ?? DOCUMENT_MAX_BYTES);
  }

  /**
   * @param object Where the members go if the document is an object. After an error it may have some of them.
   * @throws {KvsError} as `checkDocument`.
   */
  decode(bytes: Uint8Array, object: Record<string, DocumentValue> = {}): DocumentValue {
    if (SHAPE_OF[bytes[0]!] !== Shape.MAP || bytes.length > this.#bytesMax)
      return decodeDocument(bytes, this.#limits);
    const decoder = new CheckedDecoder(bytes);
    const count = decoder.length();
    const names = this.#names;
    const known = 2 * count < bytes.length - decoder.position ? Math.min(count, names.length) : 0;
    let member = 0;
    let at = decoder.position;
    for (; member < known; member++) {
      const name = names[member]!;
      const from = at + 1 + name.length;
      if (!isNameAt(bytes, at, name) || !isSimpleAt(bytes, from)) break;
      object[name] = decoder.valueAt(from);
      at = decoder.position;
    }
    if (member === count && at === bytes.length) return object;
    checkDocument(bytes, this.#limits);
    for (const rest = new CheckedDecoder(bytes, at); member < count; member++) {
      const name = rest.name();
      this.#remember(member, name);
      setMember(object, name, rest.value());
    }
    return object;
  }

  #remember(member: number, name: string): void {
    const names = this.#names;
    if (member > names.length || names[member] === name) return;
    names.length = member;
    const isPlain = name.length <= NAME_BYTES_MAX && name !== "__proto__" && isAscii(name);
    if (isPlain && member < NAMES_MAX) names.push(name);
  }
}

/** Whether this name, which is short and in ASCII, begins there. */
export function isNameAt(bytes: Uint8Array, at: number, name: string): boolean {
  const { length } = name;
  if (bytes[at] !== (Token.STRING | length)) return false;
  for (let unit = 0; unit < length; unit++) {
    if (bytes[at + 1 + unit] !== codeUnitAt(name, unit)) return false;
  }
  return true;
}

/** Whether a scalar or a text begins there and ends within the bytes. Decoding a text checks it. */
export function isSimpleAt(bytes: Uint8Array, at: number): boolean {
  const token = bytes[at];
  if (token === undefined) return false;
  if (SHAPE_OF[token] === Shape.SCALAR) return at + WIDTH_OF[token]! < bytes.length;
  return SHAPE_OF[token] === Shape.STRING && tokenEnd(bytes, at) <= bytes.length;
}

function isAscii(name: string): boolean {
  for (let unit = 0; unit < name.length; unit++) if (name.charCodeAt(unit) >= 0x80) return false;
  return true;
}
