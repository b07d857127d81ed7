/**
 * Turns documents into one new segment, in memory and without an object for a term or an occurrence:
 *
 *   list      each occurrence of a key, in the order of the documents; ids and names of fields are keys as well
 *   sort      the distinct keys, and then the occurrences by counting, which keeps those of one key in order
 *   write     the postings of each key
 */
import { ByteWriter, type Turns } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import { normOf } from "../scoring/bm25.ts";
import { TermTable } from "../term-table.ts";
import {
  type AnalyzedDocument,
  type AnalyzedField,
  type DocumentChanges,
  lengthOf,
} from "./analyzed-document.ts";
import { termCountOf, writeRecordFields } from "./document-record.ts";
import type { SegmentWriter } from "./segment-writer.ts";
import type { StatisticsChange } from "./statistics.ts";
import { FIELD_KEYS, ID_KEYS, KeyBuffer, encodeText, termKeys } from "./term-key.ts";

/** So many occurrences are handled between two looks at the clock. */
const OCCURRENCES_PER_LOOK = 8192;
/** An ordinal and a norm share 31 bits. */
const DOCUMENTS_MAX = 1 << 23;
/** The groups of the table before those of the fields. */
const IDS = 0;
const FIELDS = 1;
/** The most slots of the entries that are known by number. They take 1 MiB. */
const KNOWN_SLOTS_MAX = 1 << 16;
/** The slots of each field begin at another offset, since fields have many words in common. */
const GROUP_STRIDE = 40_503;

interface Field {
  readonly group: number;
  /** That of its name. */
  readonly entry: number;
  documentCount: number;
  termCount: number;
  /** Of the latest document that has it. */
  ordinal: number;
}

export class Inverter {
  readonly #turns: Turns;
  readonly #writer: SegmentWriter;
  /** The number of an entry first counts its occurrences. Later it says where the next of them goes, and so at last where they end. */
  readonly #table = new TermTable();
  readonly #fields = new Map<string, Field>();
  /** For each group, what its keys begin with. */
  readonly #prefixes = [ID_KEYS, FIELD_KEYS];
  /** Three numbers for each occurrence: its entry, `256 × ordinal + norm`, and its position. */
  #listed = new Int32Array(0);
  /** A direct-mapped cache. Each slot has the number of a term, and its entry in one field. */
  #known = new Float64Array(2);
  #count = 0;
  #size = 0;
  readonly #record = new ByteWriter();
  readonly #ids: string[] = [];

  constructor(turns: Turns, writer: SegmentWriter) {
    this.#turns = turns;
    this.#writer = writer;
  }

  /**
   * Writes the documents in the order given.
   *
   * @returns The keys of all ids in ascending order, also of those without a document.
   */
  async write(
    changes: DocumentChanges,
    firstNumber: number,
    statistics: StatisticsChange,
  ): Promise<string[]> {
    const idCount = await this.#list(changes, firstNumber);
    for (const [name, { documentCount, termCount }] of this.#fields)
      statistics.add(encodeText(name), documentCount, termCount);

    const prefixes = this.#prefixes;
    const groups = [...prefixes.keys()].toSorted((left, right) =>
      prefixes[left]! < prefixes[right]! ? -1 : 1,
    );
    const entries = await this.#table.sorted(groups, this.#turns);
    countsToStarts(this.#table.words, entries);
    const occurrences = new Int32Array(2 * this.#count);
    for (let from = 0; from < this.#count; from += 4 * OCCURRENCES_PER_LOOK) {
      this.#scatter(occurrences, from, Math.min(this.#count, from + 4 * OCCURRENCES_PER_LOOK));
      await this.#turns.wait();
    }

    for (let next = 0; next < entries.length; await this.#turns.wait())
      next = this.#writeSome(entries, occurrences, next);
    assert(this.#ids.length === idCount, "no id is changed twice in one call");
    return this.#ids;
  }

  /** @returns The number of ids. */
  async #list(changes: DocumentChanges, firstNumber: number): Promise<number> {
    let due = OCCURRENCES_PER_LOOK;
    let idCount = 0;
    for (const change of changes) {
      if (change === undefined) {
        await this.#turns.wait();
        continue;
      }
      const { id, document } = change;
      assert(
        ++idCount <= DOCUMENTS_MAX,
        "the documents of one call are few enough for one segment",
      );
      const entry = this.#table.entryOfBytes(IDS, id);
      if (document === undefined) continue;
      this.#makeRoom(document);
      this.#addRecord(firstNumber + this.#size, id, document);
      this.#add(entry, this.#size << 8, 0);
      for (const field of document.fields) {
        const group = this.#addField(field);
        const code = (this.#size << 8) | normOf(lengthOf(field));
        for (let from = 0; from < field.terms.length; from += OCCURRENCES_PER_LOOK) {
          this.#addTerms(field, group, code, from);
          if (this.#count < due) continue;
          due = this.#count + OCCURRENCES_PER_LOOK;
          await this.#turns.wait();
        }
      }
      this.#size++;
    }
    return idCount;
  }

  #makeRoom({ fields }: AnalyzedDocument): void {
    let count = this.#count + 1;
    for (const { terms } of fields) count += 1 + terms.length;
    // Growing forgets the slots, so they grow in few steps.
    let slots = this.#known.length / 2;
    while (slots < Math.min(count, KNOWN_SLOTS_MAX)) slots *= 16;
    if (2 * slots > this.#known.length) this.#known = new Float64Array(2 * slots);
    if (3 * count <= this.#listed.length) return;
    const grown = new Int32Array(Math.max(3 * count, 2 * this.#listed.length));
    grown.set(this.#listed);
    this.#listed = grown;
  }

  #addRecord(number: number, id: Uint8Array, document: AnalyzedDocument): void {
    const record = this.#record;
    record.reset();
    record.varint(number);
    record.varBytes(id);
    writeRecordFields(record, document);
    this.#writer.addDocument(record.buffer, record.position);
  }

  /** @returns The group of its terms. */
  #addField(given: AnalyzedField): number {
    let field = this.#fields.get(given.name);
    if (field === undefined) {
      const group = this.#prefixes.push(termKeys(given.name)) - 1;
      field = {
        group,
        entry: this.#table.entryOf(FIELDS, given.name),
        documentCount: 0,
        termCount: 0,
        ordinal: -1,
      };
      this.#fields.set(given.name, field);
    }
    assert(field.ordinal < this.#size, "no two fields of a document have the same name");
    field.ordinal = this.#size;
    field.termCount += termCountOf(given);
    if (termCountOf(given) > 0) field.documentCount++;
    this.#add(field.entry, this.#size << 8, 0);
    return field.group;
  }

  #addTerms(field: AnalyzedField, group: number, code: number, from: number): void {
    const { terms, numbers, positions } = field;
    const to = Math.min(terms.length, from + OCCURRENCES_PER_LOOK);
    for (let at = from; at < to; at++) {
      this.#add(
        this.#entryOf(group, terms[at]!, numbers === undefined ? 0 : numbers[at]!),
        code,
        positions === undefined ? 0 : positions[at]!,
      );
    }
  }

  /** Looks a term up only if its number is not known in this field. */
  #entryOf(group: number, term: string, number: number): number {
    const table = this.#table;
    if (number === 0) return table.entryOf(group, term);
    const known = this.#known;
    // The numbers of terms are even, so halving them leaves no slot unused.
    const slot = 2 * (((number >> 1) + Math.imul(group, GROUP_STRIDE)) & ((known.length >> 1) - 1));
    const knownEntry = known[slot + 1]! | 0;
    if (known[slot] === number && table.groupOf(knownEntry) === group) return knownEntry;
    const entry = table.entryOf(group, term);
    known[slot] = number;
    known[slot + 1] = entry;
    return entry;
  }

  #add(entry: number, code: number, position: number): void {
    const listed = this.#listed;
    const at = 3 * this.#count++;
    listed[at] = entry;
    listed[at + 1] = code;
    listed[at + 2] = position;
    this.#table.words[entry]!++;
  }

  #scatter(occurrences: Int32Array, from: number, to: number): void {
    const listed = this.#listed;
    const { words } = this.#table;
    for (let at = 3 * from; at < 3 * to; at += 3) {
      const place = 2 * words[listed[at]!]!++;
      occurrences[place] = listed[at + 1]!;
      occurrences[place + 1] = listed[at + 2]!;
    }
  }

  /** Writes some keys from the index `first` on. @returns Where to go on. */
  #writeSome(entries: Int32Array, occurrences: Int32Array, first: number): number {
    const table = this.#table;
    const key = new KeyBuffer();
    let start = first === 0 ? 0 : table.words[entries[first - 1]!]!;
    const due = start + first + OCCURRENCES_PER_LOOK;
    let next = first;
    for (let group = -1; next < entries.length && start + next < due; next++) {
      const entry = entries[next]!;
      if (table.groupOf(entry) !== group)
        key.spliceText(0, this.#prefixes[(group = table.groupOf(entry))]!);
      key.splice(this.#prefixes[group]!.length, table.bytes, table.from(entry), table.to(entry));
      if (group === IDS) this.#ids.push(key.slice(0));
      this.#writePostings(occurrences, 2 * start, 2 * (start = table.words[entry]!));
      this.#writer.endTerm(key);
    }
    return next;
  }

  #writePostings(occurrences: Int32Array, from: number, to: number): void {
    const writer = this.#writer;
    for (let at = from; at < to;) {
      const code = occurrences[at]!;
      const norm = code & 0xff;
      let frequency = 0;
      for (let last = 0; at < to && occurrences[at] === code; at += 2, frequency++) {
        const position = occurrences[at + 1]!;
        assert(position >= last, "the positions of a field never fall");
        if (norm !== 0) writer.addPosition(position - last);
        last = position;
      }
      writer.addPosting(code >> 8, norm === 0 ? 1 : frequency, norm);
    }
  }
}

function countsToStarts(words: Int32Array, entries: Int32Array): void {
  for (let at = 0, start = 0; at < entries.length; at++) {
    const count = words[entries[at]!]!;
    words[entries[at]!] = start;
    start += count;
  }
}
