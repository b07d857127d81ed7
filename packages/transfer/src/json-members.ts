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
} from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import { TransferFailure } from "./transfer-failure.ts";
import { ColumnNotes, type ColumnWishes, valueOf } from "./csv-columns.ts";
import { isUnixType } from "./field-dates.ts";
import { shellWord, typeOption } from "./shell-word.ts";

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
  #recordsLeft = RECORDS_SEEN;
  #hasFeatures = false;
  /** The hint for the first record, as long as it is the only one. */
  #wrapperHint: string | undefined;

  /** @throws {TransferFailure} if other values are to become texts: their spelling in the file is lost by then. */
  constructor(given: ColumnWishes & { readonly isStrict?: boolean }) {
    // The importer makes texts of ids, once members have their new names.
    const types = new Map(
      [...given.types].filter(([name, type]) => name !== "_id" || type !== "text"),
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
    const members = entriesOf(document).map(([name, value]): [string, DocumentValue] => {
      this.#missing.delete(name);
      const digits = name === "_id" ? undefined : digitsOf(value);
      if (digits !== undefined) {
        if (isSeen) this.#notesOf(name)?.noteUnix(digits, line);
        // `*` stands for the texts, and not for every number.
        const type = this.#wishes.types.get(name);
        if (isUnixType(type))
          return [name, valueOf(digits, { name, type, decimal: "." }, notes) as Date];
      }
      if (typeof value !== "string" || value.trim() === "" || name === "_id") return [name, value];
      if (isSeen) this.#notesOf(name)?.note(value.trim(), line);
      return [name, this.#convert(name, value, notes) as DocumentValue];
    });
    return this.#wishes.types.size === 0 ? document : documentOf(members);
  }

  /** What the caller may want to know. */
  hints(): string[] {
    const texts = [...this.#notes.values()].flatMap((notes) =>
      this.#typeOf(notes.name) === undefined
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

  #notesOf(name: string): ColumnNotes | undefined {
    const found = this.#notes.get(name);
    if (found !== undefined || this.#notes.size >= NAMES_MAX) return found;
    const notes = new ColumnNotes(name);
    this.#notes.set(name, notes);
    return notes;
  }

  #typeOf(name: string) {
    return this.#wishes.types.get(name) ?? this.#wishes.types.get("*");
  }

  #convert(name: string, text: string, notes: ReadNotes): unknown {
    const type = this.#typeOf(name);
    if (type === undefined) return text;
    const { decimal } = this.#wishes;
    if (type === "number" && decimal === undefined && text.includes(",")) {
      const advice = "specify the decimal separator with --decimal . or --decimal ,";
      throw new UnfitValue(`${JSON.stringify(text)} in ${name} is ambiguous; ${advice}`);
    }
    return valueOf(text.trim(), { name, type, decimal: decimal ?? "." }, notes);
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
