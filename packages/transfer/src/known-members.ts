import {
  type AnyDocument,
  Binary,
  type BsonType,
  type DocumentValue,
  bsonTypeOf,
  entriesOf,
  isDocument,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { chosenType } from "./column-typing.ts";
import type { ColumnWishes } from "./csv-columns.ts";
import { rowNumberOf } from "./earlier-rows.ts";
import { columnTypeOf } from "./field-values.ts";
import type { ColumnType } from "./source-format.ts";
import type { SourceRecord } from "./source-record.ts";
import { shellWord } from "./shell-word.ts";

/** Documents of the collection, and records of the file, that are compared. */
const DOCUMENTS_SEEN = 100;
const RECORDS_SEEN = 10_000;
/** Documents may be of 16 MiB each: nobody waits longer for a hint. */
const LOOK_MS = 1000;
/** Members that are followed: documents may use their names as keys. */
const NAMES_MAX = 1000;
/** Characters of a value in a message. */
const SHOWN_CHARACTERS = 40;

interface Value {
  readonly type: string;
  readonly shown: string;
}

/**
 * Compares what a file brings with the documents that a collection had before. A member under another name, or
 * of another type, is a second member to every filter: whoever imports wants to know, and only they know which
 * one is right.
 */
export class KnownMembers {
  /** Of the documents, by path: one value of each type. */
  readonly #known = new Map<string, readonly Value[]>();
  /** By path: the types of all documents, and those that a file without ids takes over. */
  readonly #types = new Map<string, Record<"all" | "meant", Set<ColumnType>>>();
  readonly #new = new Set<string>();
  /** By name: the first value of a type that no document has. */
  readonly #others = new Map<string, Value & { readonly line: number }>();
  #recordsLeft = RECORDS_SEEN;

  /**
   * Looks at the first documents of a collection.
   *
   * @param name What the ids of the file's records begin with.
   */
  async load(first: (limit: number) => AsyncIterable<object>, name: string): Promise<void> {
    const endMs = performance.now() + LOOK_MS;
    for await (const document of first(DOCUMENTS_SEEN)) {
      const isOwn = rowNumberOf(memberOf(document as AnyDocument, "_id"), name) !== undefined;
      for (const [path, member] of membersOf(document)) this.#learn(path, member, isOwn);
      if (performance.now() > endMs) break;
    }
  }

  /** @param isOwn Whether an earlier import of this file has stored the value. */
  #learn(path: string, member: DocumentValue, isOwn: boolean): void {
    if (!this.#known.has(path) && this.#known.size >= NAMES_MAX) return;
    const type = typeOf(member);
    const values = this.#known.get(path) ?? [];
    const isNew = type !== undefined && !values.some((each) => each.type === type);
    this.#known.set(path, isNew ? [...values, { type, shown: show(member) }] : values);
    if (member === null || member === "") return;
    const types = this.#types.get(path) ?? { all: new Set(), meant: new Set() };
    this.#types.set(path, types);
    types.all.add(columnTypeOf(member));
    // One "n/a" may have made strings of a column, and the file may be here again to correct that.
    if (!isOwn || typeof member !== "string") types.meant.add(columnTypeOf(member));
  }

  /** The types of a field, for the option `storedTypes` of `readSource`. */
  readonly storedTypes = (field: string, isExport: boolean): ColumnType[] => [
    ...(this.#types.get(field)?.[isExport ? "all" : "meant"] ?? []),
  ];

  /** Passes records on, and looks at the first of them. */
  async *compare(records: AsyncIterable<SourceRecord>): AsyncGenerator<SourceRecord> {
    for await (const record of records) {
      if (this.#known.size > 0 && this.#recordsLeft-- > 0) this.#note(record);
      yield record;
    }
  }

  #note({ document = {}, line, untyped }: SourceRecord): void {
    for (const [name, member, parent] of membersOf(document)) {
      // The importer matches the ids of CSV with the stored ones.
      if (name === "_id" && untyped !== undefined) continue;
      if (this.#known.has(name)) this.#compareType(name, member, line);
      // Of a new object, only the name is reported.
      else if (this.#new.size < NAMES_MAX && (parent === undefined || this.#known.has(parent)))
        this.#new.add(name);
    }
  }

  #compareType(name: string, member: DocumentValue, line: number): void {
    const values = this.#known.get(name)!;
    const type = typeOf(member);
    if (type === undefined || values.length === 0 || this.#others.has(name)) return;
    if (!values.some((each) => each.type === type))
      this.#others.set(name, { type, shown: show(member), line });
  }

  /**
   * What differs, and the options that change it.
   *
   * @param hasTextIds Whether the ids of the records were stored as texts.
   * @param replacing Present if the records replace documents. Such a file may bring new fields, and the types that its caller has chosen.
   */
  hints(hasTextIds: boolean, replacing?: Partial<ColumnWishes>): string[] {
    if (hasTextIds) this.#others.delete("_id");
    if (replacing !== undefined) {
      const { types = new Map(), renames = new Map() } = replacing;
      const oldNames = new Map([...renames].map(([old, name]) => [name, old]));
      for (const name of this.#others.keys()) {
        const chosen = chosenType(oldNames.get(name) ?? name, { types, renames });
        if (chosen !== undefined) this.#others.delete(name);
      }
      this.#new.clear();
    }
    const byLetters = new Map([...this.#known.keys()].map((name) => [lettersOf(name), name]));
    const renames: string[] = [];
    const added: string[] = [];
    for (const name of this.#new) {
      const like = byLetters.get(lettersOf(name));
      if (like === undefined) added.push(name);
      else renames.push(`--rename ${shellWord(`${name}=${like}`)}`);
    }
    const hints = [...this.#others].map(([name, { type, shown, line }]) => {
      const there = this.#known.get(name)!.map((each) => `${each.type} (${each.shown})`);
      const advice =
        name === "_id" && type !== "a string" ? "; --type _id=text stores ids as strings" : "";
      return `${name} is ${type} in line ${line} (${shown}), but existing documents have ${there.join(" or ")}${advice}`;
    });
    if (renames.length > 0) {
      const what = "existing documents spell some field names differently";
      hints.push(`${what}; to match them, pass ${renames.join(" ")}`);
    }
    if (added.length > 0) hints.push(`fields that are new to the collection: ${added.join(", ")}`);
    return hints;
  }
}

/** The fields of a document and of the objects in it, each with its path and that of its object. */
function* membersOf(
  document: object,
  parent?: string,
): Generator<[path: string, value: DocumentValue, parent: string | undefined]> {
  for (const [name, value] of entriesOf(document as AnyDocument)) {
    const path = parent === undefined ? name : `${parent}.${name}`;
    yield [path, value, parent];
    if (isDocument(value)) yield* membersOf(value, path);
  }
}

/** The same for `birth_date`, `Birth Date` and `birthDate`. */
function lettersOf(name: string): string {
  return name.toLowerCase().replaceAll(/[\s_.-]/g, "");
}

/** Short enough for a message; lists and objects may be long, and are not written out. */
function show(value: unknown): string {
  if (Array.isArray(value)) return "[…]";
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (isDocument(value)) return "{…}";
  if (value instanceof Binary) return `${value.bytes.length} bytes`;
  const isLong = typeof value === "string" && value.length > SHOWN_CHARACTERS;
  return toJson(isLong ? `${value.slice(0, SHOWN_CHARACTERS)}…` : value);
}

const TYPE_NAMES: Readonly<Record<BsonType, string | undefined>> = {
  null: undefined, // it goes with every type
  array: "an array",
  date: "a date",
  binData: "bytes",
  object: "an object",
  string: "a string",
  bool: "a boolean",
  int: "a number",
  long: "a number",
  double: "a number",
  decimal: "a number",
  objectId: "an ObjectId",
  regex: "a regular expression",
  timestamp: "a Timestamp",
  minKey: "MinKey",
  maxKey: "MaxKey",
};

function typeOf(value: DocumentValue): string | undefined {
  return TYPE_NAMES[bsonTypeOf(value)];
}
