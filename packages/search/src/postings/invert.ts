import { ByteWriter, type Turns } from "@kvs/codec";
import { assert } from "@kvs/env";
import { normOf } from "../scoring/bm25.ts";
import { type AnalyzedField, type DocumentChange, lengthOf } from "./analyzed-document.ts";
import { termCountOf, writeRecordFields } from "./document-record.ts";
import type { SegmentWriter } from "./segment-writer.ts";
import type { StatisticsChange } from "./statistics.ts";
import { KeyBuffer, decodeText, encodeText, fieldKey, idKey, termKeys } from "./term-key.ts";

/** So many terms are handled between two looks at the clock. */
const TERMS_PER_LOOK = 4096;
/** An occurrence has four numbers: the next occurrence of its term (0 for none), its ordinal, its position and its norm. */
const STRIDE = 4;

/** Turns documents into the postings of one new segment, in memory. */
export class Inverter {
  readonly #turns: Turns;
  /** The ordinal of each id's key, or -1 for an id without a document. */
  readonly #ordinals = new Map<string, number>();
  readonly #fields = new Map<string, FieldTerms>();
  /** The occurrences of a term are a linked list in one array, so that no object is made for a term or an occurrence. */
  #occurrences = new Int32Array(0);
  #used = STRIDE;
  /** For each list, its first and its last occurrence. */
  readonly #firsts: number[] = [];
  readonly #lasts: number[] = [];
  #unitsLeft = TERMS_PER_LOOK;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  /**
   * Writes the documents in the order given. No id may come twice.
   *
   * @returns The keys of all ids in ascending order, also of those without a document.
   */
  async write(
    changes: readonly DocumentChange[],
    firstNumber: number,
    writer: SegmentWriter,
    statistics: StatisticsChange,
  ): Promise<string[]> {
    await this.#addDocuments(changes, firstNumber, writer);
    const key = new KeyBuffer();
    const ids = await sortInTurns([...this.#ordinals.keys()], this.#turns);
    for (const id of ids) {
      const ordinal = this.#ordinals.get(id)!;
      if (ordinal >= 0) writer.addPosting(ordinal, 1, 0);
      key.spliceText(0, id);
      writer.endTerm(key);
      if (this.#isDue(1)) await this.#turns.wait();
    }
    const fields = [...this.#fields.values()];
    for (const field of fields.toSorted((left, right) => (left.key < right.key ? -1 : 1))) {
      key.spliceText(0, field.key);
      this.#writeList(field.list, writer);
      writer.endTerm(key);
      statistics.add(field.key.slice(1), field.documentCount, field.termCount);
    }
    for (const field of fields.toSorted((left, right) => (left.prefix < right.prefix ? -1 : 1))) {
      await this.#writeTerms(field, writer);
    }
    return ids;
  }

  async #addDocuments(
    changes: readonly DocumentChange[],
    firstNumber: number,
    writer: SegmentWriter,
  ): Promise<void> {
    let total = 1;
    for (const { document } of changes) {
      for (const { terms } of document?.fields ?? []) total += terms.length + 1;
    }
    this.#occurrences = new Int32Array(total * STRIDE);
    const record = new ByteWriter();
    let ordinal = 0;
    for (const { id, document } of changes) {
      this.#ordinals.set(idKey(id), document === undefined ? -1 : ordinal);
      if (document === undefined) continue;
      record.reset();
      record.varint(firstNumber + ordinal);
      record.varBytes(id);
      writeRecordFields(record, document);
      writer.addDocument(record.buffer, record.position);
      for (const field of document.fields) {
        const terms = this.#addField(field, ordinal);
        for (let from = 0; from < field.terms.length; from += TERMS_PER_LOOK) {
          if (this.#isDue(this.#addTerms(field, terms, from))) await this.#turns.wait();
        }
      }
      ordinal++;
    }
    assert(this.#ordinals.size === changes.length, "no id is changed twice in one call");
  }

  #addField(field: AnalyzedField, ordinal: number): FieldTerms {
    let terms = this.#fields.get(field.name);
    if (terms === undefined) {
      terms = new FieldTerms(field.name, this.#newList());
      this.#fields.set(field.name, terms);
    }
    assert(terms.ordinal < ordinal, "no two fields of a document have the same name");
    terms.ordinal = ordinal;
    terms.norm = normOf(lengthOf(field));
    terms.termCount += termCountOf(field);
    if (termCountOf(field) > 0) terms.documentCount++;
    this.#append(terms.list, ordinal, 0, 0);
    return terms;
  }

  /** @returns How many terms it has added. */
  #addTerms({ terms, positions }: AnalyzedField, field: FieldTerms, from: number): number {
    const { lists, ordinal, norm } = field;
    const to = Math.min(terms.length, from + TERMS_PER_LOOK);
    for (let at = from; at < to; at++) {
      let list = lists.get(terms[at]!);
      if (list === undefined) lists.set(terms[at]!, (list = this.#newList()));
      this.#append(list, ordinal, positions === undefined ? 0 : positions[at]!, norm);
    }
    return to - from;
  }

  #newList(): number {
    this.#lasts.push(0);
    return this.#firsts.push(this.#used) - 1;
  }

  #append(list: number, ordinal: number, position: number, norm: number): void {
    const occurrences = this.#occurrences;
    const at = this.#used;
    this.#used += STRIDE;
    occurrences[this.#lasts[list]!] = at; // for a new list this writes to the unused first occurrence
    this.#lasts[list] = at;
    occurrences[at + 1] = ordinal;
    occurrences[at + 2] = position;
    occurrences[at + 3] = norm;
  }

  async #writeTerms({ prefix, lists }: FieldTerms, writer: SegmentWriter): Promise<void> {
    const key = new KeyBuffer();
    key.spliceText(0, prefix);
    for (const term of await sortInTurns([...lists.keys()].map(encodeText), this.#turns)) {
      key.spliceText(prefix.length, term);
      const postings = this.#writeList(lists.get(decodeText(term))!, writer);
      writer.endTerm(key);
      if (this.#isDue(postings)) await this.#turns.wait();
    }
  }

  /** @returns How many postings it has written. */
  #writeList(list: number, writer: SegmentWriter): number {
    const occurrences = this.#occurrences;
    let count = 0;
    for (let at = this.#firsts[list]!; at !== 0; count++) {
      const ordinal = occurrences[at + 1]!;
      const norm = occurrences[at + 3]!;
      let frequency = 0;
      for (let last = 0; at !== 0 && occurrences[at + 1] === ordinal; at = occurrences[at]!) {
        const position = occurrences[at + 2]!;
        assert(position >= last, "the positions of a field never fall");
        if (norm !== 0) writer.addPosition(position - last);
        last = position;
        frequency++;
      }
      writer.addPosting(ordinal, norm === 0 ? 1 : frequency, norm);
    }
    return count;
  }

  #isDue(units: number): boolean {
    if ((this.#unitsLeft -= units) > 0) return false;
    this.#unitsLeft = TERMS_PER_LOOK;
    return true;
  }
}

class FieldTerms {
  readonly key: string;
  readonly prefix: string;
  /** The list of the documents that have the field, and that of each term. */
  readonly list: number;
  readonly lists = new Map<string, number>();
  documentCount = 0;
  termCount = 0;
  /** Of the latest document. */
  ordinal = -1;
  norm = 0;

  constructor(name: string, list: number) {
    this.key = fieldKey(name);
    this.prefix = termKeys(name);
    this.list = list;
  }
}

/** A merge sort over runs that are short enough to be sorted in one turn. */
async function sortInTurns(keys: string[], turns: Turns): Promise<string[]> {
  if (keys.length <= 2 * TERMS_PER_LOOK) return keys.toSorted();
  const left = await sortInTurns(keys.slice(0, keys.length >> 1), turns);
  await turns.wait();
  const right = await sortInTurns(keys.slice(keys.length >> 1), turns);
  for (let at = 0, nextLeft = 0, nextRight = 0; at < keys.length; at++) {
    if (at % (4 * TERMS_PER_LOOK) === 0) await turns.wait();
    const isLeft =
      nextRight === right.length || (nextLeft < left.length && left[nextLeft]! < right[nextRight]!);
    keys[at] = isLeft ? left[nextLeft++]! : right[nextRight++]!;
  }
  return keys;
}
