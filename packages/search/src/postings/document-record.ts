/**
 * What a segment keeps of a document beside its postings:
 *
 *   number, id, then for each field that has text or values: name, count of terms (0 for keywords), count of values, values
 *
 * The counts of terms let a delete correct the statistics exactly. A record names its fields itself, so a merge copies it unread.
 */
import type { ByteWriter } from "@kvs/codec";
import type { AnalyzedDocument, AnalyzedField } from "./analyzed-document.ts";
import { VarintReader } from "./segment.ts";
import { byteString, encodeText } from "./term-key.ts";

const NO_VALUES: readonly Uint8Array[] = [];

/** The terms that a field adds to the statistics. */
export function termCountOf({ terms, positions }: AnalyzedField): number {
  return positions === undefined ? 0 : terms.length;
}

/** Writes what follows the number and the id. */
export function writeRecordFields(writer: ByteWriter, { fields }: AnalyzedDocument): void {
  for (const field of fields) {
    const { values = NO_VALUES } = field;
    const termCount = termCountOf(field);
    if (termCount === 0 && values.length === 0) continue;
    const name = encodeText(field.name);
    writer.varint(name.length);
    const start = writer.claim(name.length);
    for (let at = 0; at < name.length; at++) writer.buffer[start + at] = name.charCodeAt(at);
    writer.varint(termCount);
    writer.varint(values.length);
    for (const value of values) writer.varBytes(value);
  }
}

/** Ids and values are views of the record. Names of fields are byte strings. */
export class DocumentRecord {
  readonly number: number;
  readonly id: Uint8Array;
  readonly #reader: VarintReader;
  readonly #fieldsAt: number;

  constructor(bytes: Uint8Array) {
    this.#reader = new VarintReader(bytes);
    this.number = this.#reader.next();
    this.id = this.#reader.varBytes();
    this.#fieldsAt = this.#reader.at;
  }

  /** What `writeRecordFields` wrote. */
  get fieldBytes(): Uint8Array {
    return this.#reader.bytes.subarray(this.#fieldsAt);
  }

  forEachText(visit: (name: string, termCount: number) => void): void {
    const reader = this.#reader;
    for (reader.at = this.#fieldsAt; reader.at < reader.bytes.length; this.#skipValues()) {
      const length = reader.next();
      const name = byteString(reader.bytes, reader.at, (reader.at += length));
      const termCount = reader.next();
      if (termCount > 0) visit(name, termCount);
    }
  }

  values(name: string): readonly Uint8Array[] {
    const reader = this.#reader;
    for (reader.at = this.#fieldsAt; reader.at < reader.bytes.length; this.#skipValues()) {
      const isWanted = this.#readName(name);
      reader.next();
      if (!isWanted) continue;
      const values: Uint8Array[] = [];
      for (let left = reader.next(); left > 0; left--) values.push(reader.varBytes());
      return values;
    }
    return NO_VALUES;
  }

  /** Moves past a name, and tells whether it is this one. */
  #readName(name: string): boolean {
    const reader = this.#reader;
    const length = reader.next();
    const from = reader.at;
    reader.at += length;
    if (length !== name.length) return false;
    let at = 0;
    while (at < length && reader.bytes[from + at] === name.charCodeAt(at)) at++;
    return at === length;
  }

  #skipValues(): void {
    for (let left = this.#reader.next(); left > 0; left--) this.#reader.skipBytes();
  }
}
