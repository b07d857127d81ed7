import {
  type AnyDocument,
  type DocumentValue,
  Double,
  Long,
  type ReadNotes,
  UnfitValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import { TransferFailure } from "./transfer-failure.ts";
import { ColumnNotes, type ColumnWishes } from "./csv-columns.ts";
import { chosenType } from "./column-typing.ts";
import { DATE_EXAMPLES } from "./field-dates.ts";
import { isNumberType } from "./field-numbers.ts";
import { type FieldReading, columnTypeOf, describeType, fieldOf, valueOf } from "./field-values.ts";
import { shellWord, typeOption } from "./shell-word.ts";
import type { ColumnType } from "./source-format.ts";

/** Records whose texts are looked at: what they hold shows early, and JSON is read once. */
const RECORDS_SEEN = 10_000;
/** Names that are followed: documents may use them as keys. */
const NAMES_MAX = 1000;
/** Digits that nobody adds up. */
const CODE_NAME = /(?:id|no|nr|code|zip|postal|postcode|phone|mobile|fax|key|sku|ean|isbn)$/i;

/**
 * Texts among the members of JSON documents. JSON tells texts and numbers apart and has no dates, and many
 * programs write all of them as texts: they stay so unless the caller wants something else.
 */
export class JsonMembers {
  /** As of `fromJson`. */
  readonly isStrict: boolean;
  readonly #wishes: ColumnWishes;
  readonly #notes = new Map<string, ColumnNotes>();
  readonly #missing: Set<string>;
  /** The objects that have a field whose type the caller has chosen, such as `a` for `a.b`. */
  readonly #parents = new Set<string>();
  #recordsLeft = RECORDS_SEEN;
  #hasFeatures = false;
  /** The hint for the first record, as long as it is the only one. */
  #wrapperHint: string | undefined;

  /** @throws {TransferFailure} if other values are to become texts: their spelling in the file is lost by then. */
  constructor(given: ColumnWishes & { readonly isStrict?: boolean }) {
    // The importer makes texts of ids, once members have their new names.
    const types = new Map(
      [...given.types].filter(
        ([name, type]) => (given.renames.get(name) ?? name) !== "_id" || type !== "text",
      ),
    );
    const wishes = { ...given, types };
    this.isStrict = given.isStrict ?? false;
    const [asText] = [...wishes.types].find(([, type]) => type === "text") ?? [];
    if (asText !== undefined) {
      const reason = "JSON strings and numbers keep their types";
      throw new TransferFailure(`${typeOption(asText, "text")} applies only to CSV; ${reason}`);
    }
    this.#wishes = wishes;
    this.#missing = new Set([...wishes.types.keys(), ...wishes.renames.keys()]);
    this.#missing.delete("*");
    for (const name of wishes.types.keys()) {
      const parts = name.split(".");
      for (let at = 1; at < parts.length; at++) this.#parents.add(parts.slice(0, at).join("."));
    }
  }

  /**
   * The document with its texts as the caller wants them.
   *
   * @throws {UnfitValue} if a text is none of the type wanted.
   */
  read(document: AnyDocument, line: number, notes: ReadNotes): object {
    this.#wrapperHint = this.#recordsLeft === RECORDS_SEEN ? wrapperHintOn(document) : undefined;
    const isSeen = this.#recordsLeft-- > 0;
    if (!isSeen && this.#wishes.types.size === 0) return document;
    this.#hasFeatures ||=
      memberOf(document, "type") === "FeatureCollection" && memberOf(document, "_id") === undefined;
    const members = entriesOf(document).flatMap(([name, value]): [string, DocumentValue][] => {
      if (isSeen && name !== "_id") this.#note(name, value, line);
      const converted = this.#convert(name, value, notes, true);
      return converted === undefined ? [] : [[name, converted]];
    });
    return this.#wishes.types.size === 0 ? document : documentOf(members);
  }

  /** What the caller may want to know. */
  hints(): string[] {
    const texts = [...this.#notes.values()].flatMap((notes) =>
      chosenType(notes.name, this.#wishes) === undefined
        ? [...notes.unixHints(), ...notes.textHints(CODE_NAME.test(notes.name))]
        : [],
    );
    const missing = [...this.#missing].map((name) => {
      const closest = closestName(name, [...this.#notes.keys()]);
      const hint = closest === undefined ? "" : `; did you mean ${closest}?`;
      return `no document has a field named ${name}${hint}`;
    });
    const map =
      "a FeatureCollection is stored as one document; --format geojson stores each of its features";
    const wrapper = this.#hasFeatures ? map : this.#wrapperHint;
    return [...(wrapper === undefined ? [] : [wrapper]), ...missing, ...texts];
  }

  #note(name: string, value: DocumentValue, line: number): void {
    const digits = digitsOf(value);
    if (digits !== undefined) this.#notesOf(name)?.noteUnix(digits, line);
    else if (typeof value === "string" && value.trim() !== "")
      this.#notesOf(name)?.note(value.trim(), line);
  }

  #notesOf(name: string): ColumnNotes | undefined {
    const found = this.#notes.get(name);
    if (found !== undefined || this.#notes.size >= NAMES_MAX) return found;
    const notes = new ColumnNotes(name);
    this.#notes.set(name, notes);
    return notes;
  }

  /** @returns `undefined` for an empty string that is to have another type, as for an empty field of CSV. */
  #convert(
    name: string,
    value: DocumentValue,
    notes: ReadNotes,
    isTopLevel: boolean,
  ): DocumentValue | undefined {
    const { types, renames } = this.#wishes;
    const newName = renames.get(name) ?? name;
    if (isTopLevel || types.has(name)) this.#missing.delete(name);
    if (!renames.has(newName)) this.#missing.delete(newName);
    const type = types.get(name) ?? types.get(newName);
    if (type !== undefined) return this.#asType(name, value, type, notes);
    if (this.#parents.has(name)) return this.#convertInside(name, value, notes);
    // `*` stands for the strings at the top level, and not for every value.
    const isText = isTopLevel && typeof value === "string" && value.trim() !== "";
    const other = isText ? chosenType(name, this.#wishes) : undefined;
    return other === undefined ? value : this.#asType(name, value, other, notes);
  }

  #convertInside(parent: string, value: DocumentValue, notes: ReadNotes): DocumentValue {
    if (Array.isArray(value))
      return value.map((each: DocumentValue) => this.#convertInside(parent, each, notes));
    if (!isDocument(value)) return value;
    return documentOf(
      entriesOf(value).flatMap(([name, member]): [string, DocumentValue][] => {
        const converted = this.#convert(`${parent}.${name}`, member, notes, false);
        return converted === undefined ? [] : [[name, converted]];
      }),
    );
  }

  /** @throws {UnfitValue} if the value cannot have that type. */
  #asType(
    name: string,
    value: DocumentValue,
    type: ColumnType,
    notes: ReadNotes,
  ): DocumentValue | undefined {
    if (typeof value === "string") return this.#readString(name, value, type, notes);
    const own = columnTypeOf(value);
    const wanted = type in DATE_EXAMPLES ? "date" : type;
    if (value === null || type === "json" || own === wanted) return value;
    if (type === "number" && isNumberType(own)) return value;
    if (Array.isArray(value))
      return value.map((each: DocumentValue) => this.#asType(name, each, type, notes) ?? null);
    if (isNumberType(own))
      return valueOf(fieldOf(value), { ...this.#readingOf(name, type), decimal: "." }, notes);
    throw new UnfitValue(`${toJson(value).slice(0, 60)} in ${name} is not ${describeType(type)}`);
  }

  #readString(
    name: string,
    value: string,
    type: ColumnType,
    notes: ReadNotes,
  ): DocumentValue | undefined {
    if (isNumberType(type) && this.#wishes.decimal === undefined && value.includes(",")) {
      const advice = "specify the decimal separator with --decimal . or --decimal ,";
      throw new UnfitValue(`${JSON.stringify(value)} in ${name} is ambiguous; ${advice}`);
    }
    const text = value.trim();
    return text === "" ? undefined : valueOf(text, this.#readingOf(name, type), notes);
  }

  #readingOf(name: string, type: ColumnType): FieldReading {
    const { decimal = ".", timeZone } = this.#wishes;
    return { name, type, decimal, timeZone, wholes: "as-written" };
  }
}

/** Many APIs wrap their records in one object, such as `{"elements": [...]}`. */
function wrapperHintOn(document: AnyDocument): string | undefined {
  if (memberOf(document, "_id") !== undefined) return undefined;
  const lists = entriesOf(document).flatMap(([name, value]) =>
    Array.isArray(value) && value.length > 1 && value.every(isDocument)
      ? [{ name, count: value.length }]
      : [],
  );
  const [longest] = lists.toSorted((a, b) => b.count - a.count);
  if (longest === undefined) return undefined;
  const { name, count } = longest;
  const path = /^[a-z_]\w*$/i.test(name) ? `.${name}` : `.[${JSON.stringify(name)}]`;
  return (
    `the whole file is one document; to store each of the ${count} objects in ${name}, ` +
    `import the output of: jq -c ${shellWord(`${path}[]`)} FILE`
  );
}

function digitsOf(value: DocumentValue): string | undefined {
  if (typeof value === "number" || typeof value === "bigint") return String(value);
  return value instanceof Double || value instanceof Long ? String(value.value) : undefined;
}

/**
 * A document whose members have the names that the caller wants.
 *
 * @throws {UnfitValue} if it has a member of the new name, too.
 */
export function renameMembers(document: object, renames: ReadonlyMap<string, string>): object {
  const names = new Set<string>();
  const members = entriesOf(document as AnyDocument).map(
    ([name, value]): [string, DocumentValue] => {
      const newName = renames.get(name) ?? name;
      if (names.has(newName)) throw new UnfitValue(`two fields would be named ${newName}`);
      names.add(newName);
      return [newName, value];
    },
  );
  return documentOf(members);
}
