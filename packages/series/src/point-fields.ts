import { WIDTH_OF, encodeUtf8, encodedValueEnd, readLength, tokenEnd } from "@kvs/codec/internal";
import { dateAt } from "./tokens.ts";

/** Finds the time and the meta value of encoded points. It allocates nothing: each `read` overwrites the fields. */
export class PointFields {
  /** NaN if the point has no date in its time field. */
  timeMs: number = Number.NaN;
  /** The encoded meta value is in [metaFrom, metaTo). Both are equal if the point has none. */
  metaFrom = 0;
  metaTo = 0;
  /** The offset behind the point. */
  end = 0;
  readonly #timeName: Uint8Array;
  readonly #metaName: Uint8Array | undefined;

  constructor(timeField: string, metaField?: string) {
    this.#timeName = encodeUtf8(timeField);
    this.#metaName = metaField === undefined ? undefined : encodeUtf8(metaField);
  }

  /** Reads the point that begins at `from`, an object that `checkDocument` accepted. */
  read(bytes: Uint8Array, from = 0): void {
    this.timeMs = Number.NaN;
    this.metaFrom = this.metaTo = from;
    let at = from + 1 + WIDTH_OF[bytes[from]!]!;
    for (let left = readLength(bytes, from); left > 0; left--) {
      const nameFrom = at + 1 + WIDTH_OF[bytes[at]!]!;
      const valueFrom = tokenEnd(bytes, at);
      at = encodedValueEnd(bytes, valueFrom);
      if (isName(bytes, nameFrom, valueFrom, this.#timeName)) {
        this.timeMs = dateAt(bytes, valueFrom);
      } else if (isName(bytes, nameFrom, valueFrom, this.#metaName)) {
        this.metaFrom = valueFrom;
        this.metaTo = at;
      }
    }
    this.end = at;
  }
}

function isName(bytes: Uint8Array, from: number, to: number, name?: Uint8Array): boolean {
  if (name?.length !== to - from) return false;
  for (let at = 0; at < name.length; at++) if (bytes[from + at] !== name[at]) return false;
  return true;
}
