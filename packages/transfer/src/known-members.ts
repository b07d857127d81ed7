import {
  type AnyDocument,
  Binary,
  type BsonType,
  type DocumentValue,
  bsonTypeOf,
  entriesOf,
  isDocument,
  toJson,
} from "@kvs/codec/internal";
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
  /** Of the documents, by name: one value of each type. */
  readonly #known: ReadonlyMap<string, readonly Value[]>;
  readonly #new = new Set<string>();
  /** By name: the first value of a type that no document has. */
  readonly #others = new Map<string, Value & { readonly line: number }>();
  #recordsLeft = RECORDS_SEEN;

  private constructor(known: ReadonlyMap<string, readonly Value[]>) {
    this.#known = known;
  }

  /** Looks at the first documents of a collection. */
  static async of(first: (limit: number) => AsyncIterable<object>): Promise<KnownMembers> {
    const known = new Map<string, Value[]>();
    const endMs = performance.now() + LOOK_MS;
    for await (const document of first(DOCUMENTS_SEEN)) {
      for (const [name, member] of entriesOf(document as AnyDocument)) {
        const type = typeOf(member);
        const values = known.get(name) ?? [];
        if (values.some((each) => each.type === type) || known.size >= NAMES_MAX) continue;
        const value = type === undefined ? [] : [{ type, shown: show(member) }];
        known.set(name, [...values, ...value]);
      }
      if (performance.now() > endMs) break;
    }
    return new KnownMembers(known);
  }

  /** Passes records on, and looks at the first of them. */
  async *compare(records: AsyncIterable<SourceRecord>): AsyncGenerator<SourceRecord> {
    for await (const record of records) {
      if (this.#known.size > 0 && this.#recordsLeft-- > 0) this.#note(record);
      yield record;
    }
  }

  #note({ document = {}, line }: SourceRecord): void {
    for (const [name, member] of entriesOf(document as AnyDocument)) {
      if (this.#others.has(name) || this.#new.has(name)) continue;
      const values = this.#known.get(name);
      const type = typeOf(member);
      if (values === undefined) {
        if (this.#new.size < NAMES_MAX) this.#new.add(name);
      } else if (
        type !== undefined &&
        values.length > 0 &&
        !values.some((each) => each.type === type)
      ) {
        this.#others.set(name, { type, shown: show(member), line });
      }
    }
  }

  /**
   * What differs, and the options that change it.
   *
   * @param hasTextIds Whether the ids of the records were stored as texts.
   */
  hints(hasTextIds: boolean): string[] {
    if (hasTextIds) this.#others.delete("_id");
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
