/** What a search index holds of a document. The result is stored, so it stays the same for ever. */
import {
  type AnyDocument,
  Binary,
  type DocumentValue,
  bsonTypeOf,
  encodeValueKey,
  isDocument,
  memberOf,
  toHex,
} from "@kvs/codec/internal";
import { type Sliced } from "@kvs/env";
import type { AnalyzedDocument, AnalyzedField, TokenSink } from "@kvs/search";
import { unstemmedNumberOf } from "@kvs/search/internal";
import { membersOf } from "../index-keys.ts";
import {
  type Mapping,
  PATHS_MAX,
  PATH_CHARACTERS_MAX,
  type TextMapping,
  type ValueType,
  storesStopWords,
} from "./mappings.ts";

/** What a document has at one path, with its arrays flattened. */
export interface PathValues {
  readonly path: string;
  readonly mapping: Mapping;
  readonly texts: string[];
  /** Those of the field `value:PATH`. */
  readonly values: DocumentValue[];
}

/** The most text that is indexed of one document. Its terms take about 45 MB while they are packed. */
const CHARACTERS_MAX: number = 4 << 20;
/** A number, a date or an id counts as a word. */
const VALUE_CHARACTERS = 8;
/** Only a text with far more terms than its analyzer's cost allows for reaches this. The rest of such a field is left out. */
const FIELD_TERMS_MAX: number = 2 << 20;
/** The different stop words of one field. No language has so many, but Turkish attaches any ending to one with an apostrophe. */
const STOP_WORDS_MAX = 1024;
/** As in Atlas. A longer token is cut. */
const TOKEN_CHARACTERS_MAX = 8181;
/** Between the strings of an array, so that no phrase spans two of them. */
const POSITION_GAP = 100;
/** A dynamic mapping takes a longer array of numbers for an embedding, each of whose numbers would be a term of its own. */
const DYNAMIC_NUMBERS_MAX = 100;
/** A shorter text is analyzed without a pause. */
const SLICE_CHARACTERS = 4096;

/** Finds the indexed values of a document, and whether the index can hold them. */
export class DocumentValues {
  readonly paths: Map<string, PathValues> = new Map();
  /** Why the index cannot hold the document. `paths` is then incomplete. */
  problem: string | undefined;
  /** About the work of analyzing it. */
  characters = 0;

  constructor(root: Mapping, members: AnyDocument) {
    this.#addMembers(members, root, "");
  }

  #addMembers(object: AnyDocument, { fields, dynamic }: Mapping, prefix: string): void {
    if (dynamic === undefined) {
      for (const [name, mapping] of fields ?? [])
        this.#add(memberOf(object, name), mapping, prefix + name);
      return;
    }
    for (const [name, value] of membersOf(object)) {
      if (this.problem !== undefined) return;
      const mapping = fields?.get(name);
      if (mapping !== undefined || !isEmbedding(value))
        this.#add(value, mapping ?? dynamic, prefix + name);
    }
  }

  /** The depth of documents bounds the recursion. */
  #add(value: DocumentValue | undefined, mapping: Mapping, path: string): void {
    if (value === undefined || this.problem !== undefined) return;
    if (typeof value === "string") this.#addText(value, mapping, path);
    else if (Array.isArray(value))
      for (const element of value as DocumentValue[]) this.#add(element, mapping, path);
    else if (isDocument(value)) this.#addMembers(value, mapping, `${path}.`);
    else if (value === null || mapping.values.has(valueTypeOf(value)!))
      this.#at(path, mapping, VALUE_CHARACTERS).values.push(value);
  }

  #addText(text: string, mapping: Mapping, path: string): void {
    if (mapping.texts.length > 0) {
      let characters = 1;
      for (const { charactersMax, cost } of mapping.texts)
        if (text.length <= charactersMax) characters += text.length * cost;
      this.#at(path, mapping, characters).texts.push(text);
    }
    if (mapping.token === undefined) return;
    const token = tokenOf(text, mapping);
    this.#at(path, mapping, Math.max(token.length, VALUE_CHARACTERS)).values.push(token);
  }

  #at(path: string, mapping: Mapping, characters: number): PathValues {
    this.characters += characters;
    if (this.characters > CHARACTERS_MAX)
      this.problem =
        `its indexed fields exceed ${CHARACTERS_MAX} characters (autocomplete, bigrams, n-grams and shingles ` +
        "count several times)";
    let found = this.paths.get(path);
    if (found !== undefined) return found;
    this.paths.set(path, (found = { path, mapping, texts: [], values: [] }));
    if (this.paths.size > PATHS_MAX)
      this.problem =
        `it has more than ${PATHS_MAX} distinct field paths; ` +
        "list the fields to index instead of using a dynamic mapping";
    if (path.length > PATH_CHARACTERS_MAX)
      this.problem = `one of its field paths has more than ${PATH_CHARACTERS_MAX} characters`;
    return found;
  }
}

/** Yields where the caller may pause. @param field May serve many documents, one after the other. */
export function* analyze(
  { paths }: DocumentValues,
  field: FieldBuilder = new FieldBuilder(),
): Sliced<AnalyzedDocument> {
  const fields: AnalyzedField[] = [];
  for (const { path, mapping, texts, values } of paths.values()) {
    for (const textMapping of texts.length > 0 ? mapping.texts : []) {
      field.begin(textMapping);
      for (const text of texts) {
        if (text.length > textMapping.charactersMax) continue;
        if (text.length <= SLICE_CHARACTERS)
          field.end(textMapping.analyzer.analyze(text, field.add, field.addStopWord));
        else
          field.end(
            yield* textMapping.analyzer.analyzeInSlices(text, field.add, field.addStopWord),
          );
        if (texts.length > 1) yield;
      }
      field.addTo(fields, path);
    }
    if (values.length > 0) fields.push(yield* valuesField(path, values));
  }
  return { fields };
}

/** Gathers the terms of all strings of one field, and then of the next. */
export class FieldBuilder {
  #mapping!: TextMapping;
  #terms!: string[];
  #positions!: number[];
  #unstemmed!: string[];
  #stopWords!: string[];
  #termNumbers!: number[];
  #unstemmedNumbers!: number[];
  #stopWordNumbers!: number[];
  #firstPosition = 0;
  #fieldNumber = 0;
  /** The number of the last field that had each stop word. */
  readonly #lastUses = new Map<string, { fieldNumber: number }>();
  /** By prefix and path. A name that is joined anew must be copied and hashed anew. */
  readonly #names = new Map<string, Map<string, FieldNames>>();

  begin(mapping: TextMapping): void {
    this.#mapping = mapping;
    this.#terms = [];
    this.#positions = [];
    this.#unstemmed = [];
    this.#stopWords = [];
    this.#termNumbers = [];
    this.#unstemmedNumbers = [];
    this.#stopWordNumbers = [];
    this.#firstPosition = 0;
    this.#fieldNumber++;
    if (this.#lastUses.size > STOP_WORDS_MAX) this.#lastUses.clear();
  }

  // oxlint-disable-next-line eslint/max-params -- those of a sink
  readonly add: TokenSink = (term, position, _start, _end, unstemmed, number = 0) => {
    if (this.#terms.length >= FIELD_TERMS_MAX) return;
    this.#terms.push(term);
    this.#termNumbers.push(number);
    this.#positions.push(this.#firstPosition + position);
    if (unstemmed === undefined || !this.#mapping.isStemmed) return;
    this.#unstemmed.push(unstemmed);
    this.#unstemmedNumbers.push(unstemmedNumberOf(number));
  };

  // oxlint-disable-next-line eslint/max-params -- those of a sink
  readonly addStopWord: TokenSink = (word, _position, _start, _end, _unstemmed, number = 0) => {
    if (!storesStopWords(this.#mapping) || this.#stopWords.length >= STOP_WORDS_MAX) return;
    let use = this.#lastUses.get(word);
    if (use === undefined) this.#lastUses.set(word, (use = { fieldNumber: 0 }));
    if (use.fieldNumber === this.#fieldNumber) return;
    use.fieldNumber = this.#fieldNumber;
    this.#stopWords.push(word);
    this.#stopWordNumbers.push(number);
  };

  end(positions: number): void {
    this.#firstPosition += positions + POSITION_GAP;
  }

  addTo(fields: AnalyzedField[], path: string): void {
    if (this.#firstPosition === 0) return; // no text was analyzed
    const names = this.#namesOf(path);
    fields.push({
      name: names.terms,
      terms: this.#terms,
      numbers: this.#termNumbers,
      positions: this.#positions,
    });
    if (this.#unstemmed.length > 0)
      fields.push({
        name: names.unstemmed,
        terms: this.#unstemmed,
        numbers: this.#unstemmedNumbers,
      });
    if (this.#stopWords.length > 0)
      fields.push({
        name: names.stopWords,
        terms: this.#stopWords,
        numbers: this.#stopWordNumbers,
      });
  }

  #namesOf(path: string): FieldNames {
    const { prefix } = this.#mapping;
    let byPath = this.#names.get(prefix);
    if (byPath === undefined || byPath.size > PATHS_MAX)
      this.#names.set(prefix, (byPath = new Map()));
    let names = byPath.get(path);
    if (names !== undefined) return names;
    const terms = prefix + path;
    byPath.set(
      path,
      (names = { terms, unstemmed: UNSTEMMED + terms, stopWords: STOP_WORDS + terms }),
    );
    return names;
  }
}

type FieldNames = Readonly<Record<"terms" | "unstemmed" | "stopWords", string>>;

function* valuesField(path: string, all: readonly DocumentValue[]): Sliced<AnalyzedField> {
  const byTerm = new Map<string, Uint8Array>();
  for (const [at, value] of all.entries()) {
    const key = encodeValueKey(value);
    byTerm.set(typeof value === "string" ? termOf(value) : toHex(key), key);
    if (at % 256 === 255) yield;
  }
  return { name: VALUE + path, terms: [...byTerm.keys()], values: [...byTerm.values()] };
}

/** The beginnings of the names of fields; mappings.ts lists them. */
export const VALUE = "value:";
export const UNSTEMMED = "words:";
export const STOP_WORDS = "stop:";

/** The terms of one type sort as their values do. That of a string begins with `@`, and every other with a digit. */
export function termOf(value: DocumentValue): string {
  return typeof value === "string" ? `@${value}` : toHex(encodeValueKey(value));
}

/** A string as a field of the type `token` holds it. */
export function tokenOf(text: string, { token }: Mapping): string {
  const cut = text.slice(0, TOKEN_CHARACTERS_MAX).toWellFormed();
  return token?.normalizer?.normalize(cut) ?? cut;
}

/** `undefined` for a string, for null, and for what no index holds. */
export function valueTypeOf(value: DocumentValue): ValueType | undefined {
  if (value instanceof Binary) return value.subtype === UUID_SUBTYPE ? "uuid" : undefined;
  return VALUE_TYPE_OF[bsonTypeOf(value)];
}

const UUID_SUBTYPE = 4;
const VALUE_TYPE_OF: Readonly<Record<string, ValueType>> = {
  int: "number",
  long: "number",
  double: "number",
  decimal: "number",
  date: "date",
  bool: "boolean",
  objectId: "objectId",
};

function isEmbedding(value: DocumentValue | undefined): boolean {
  if (!Array.isArray(value) || value.length <= DYNAMIC_NUMBERS_MAX) return false;
  return valueTypeOf(value[0] as DocumentValue) === "number";
}
