import { isDate } from "./date-value.ts";
import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  type ValueClass,
} from "./document-value.ts";
import { ListedObject } from "./listed-object.ts";
import { type BsonType, TypedValue } from "./typed-value.ts";

export const TYPE_OF_CLASS: Readonly<Record<ValueClass["_bsontype"], BsonType>> = {
  ObjectId: "objectId",
  Decimal128: "decimal",
  Long: "long",
  Double: "double",
  Binary: "binData",
  Timestamp: "timestamp",
  MinKey: "minKey",
  MaxKey: "maxKey",
  BSONRegExp: "regex",
};

/** The type that a value is stored as. A number is an `int` if it is a signed integer of 32 bits and not -0. */
export function bsonTypeOf(value: DocumentValue): BsonType {
  if (typeof value === "string") return "string";
  if (typeof value === "number") return isInt(value) ? "int" : "double";
  if (typeof value === "boolean") return "bool";
  if (typeof value === "bigint") return "long";
  return value === null ? "null" : typeOfObject(value);
}

function typeOfObject(value: object): BsonType {
  if (Array.isArray(value)) return "array";
  if (isDate(value)) return "date";
  if (value instanceof TypedValue) return TYPE_OF_CLASS[(value as ValueClass)._bsontype];
  if (value instanceof Uint8Array) return "binData";
  return value instanceof RegExp ? "regex" : "object";
}

/** Whether a number is stored as an `int`. */
export function isInt(value: number): boolean {
  return (value | 0) === value && (value !== 0 || 1 / value > 0);
}

/** Whether a value has names and members: a plain object, a `Map` or a `ListedObject`. */
export function isDocument(value: unknown): value is AnyDocument {
  if (typeof value !== "object" || value === null) return false;
  return value.constructor === Object || typeOfObject(value) === "object";
}

/** The members of a document in their order, without those that are `undefined`. */
export function entriesOf(document: AnyDocument): [string, DocumentValue][] {
  const lists = ListedObject.listsOf(document);
  if (lists !== undefined) return lists.names.map((name, at) => [name, lists.values[at]!]);
  if (isMap(document)) return [...document].filter(isPresent);
  // `Object.entries` takes several times as long.
  const entries: [string, DocumentValue][] = [];
  for (const name of Object.keys(document)) {
    const value = document[name];
    if (value !== undefined) entries.push([name, value]);
  }
  return entries;
}

/** As `entriesOf`. A value that is no document has none. */
export function entriesIn(value: unknown): [string, DocumentValue][] {
  return isDocument(value) ? entriesOf(value) : [];
}

function isPresent(entry: [string, DocumentValue | undefined]): entry is [string, DocumentValue] {
  return entry[1] !== undefined;
}

/** One member of a document; never something that it inherits. */
export function memberOf(document: AnyDocument, name: string): DocumentValue | undefined {
  if (isMap(document)) return document.get(name);
  if (Object.hasOwn(document, name)) return document[name];
  const lists = ListedObject.listsOf(document);
  return lists?.values[lists.names.indexOf(name)];
}

/**
 * A document with these members in this order: a plain object, or a `Map` if a plain object would list them in another.
 * A name that occurs again keeps its first place and gets its last value.
 */
export function documentOf(entries: Iterable<readonly [string, DocumentValue]>): AnyDocument {
  const builder = new DocumentBuilder();
  for (const [name, value] of entries) builder.add(name, value);
  return builder.document;
}

/** The rank of all names but array indexes. */
const LAST_RANK = 2 ** 32 - 1;

/** `documentOf`, member by member. */
export class DocumentBuilder {
  #document: Record<string, DocumentValue> | Map<string, DocumentValue>;
  #rank: number;

  /** @param first Members that come before all others. Their names are no array indexes. */
  constructor(first?: Record<string, DocumentValue>) {
    this.#document = first ?? {};
    this.#rank = first === undefined || Object.keys(first).length === 0 ? 0 : LAST_RANK;
  }

  get document(): AnyDocument {
    return this.#document;
  }

  add(name: string, value: DocumentValue): void {
    const document = this.#document;
    if (document instanceof Map) {
      document.set(name, value);
      return;
    }
    const rank = nameRank(name);
    if (rank >= this.#rank) {
      this.#rank = rank;
    } else if (!Object.hasOwn(document, name)) {
      this.#document = new Map(Object.entries(document)).set(name, value);
      return;
    }
    setMember(document, name, value);
  }
}

/** JavaScript lists array indexes first, in ascending order. All other names share the last rank. */
function nameRank(name: string): number {
  if (name.charCodeAt(0) > 0x39) return LAST_RANK;
  return /^(?:0|[1-9]\d{0,9})$/u.test(name) ? Math.min(Number(name), LAST_RANK) : LAST_RANK;
}

/** Sets a member of a new object, whatever its name. */
export function setMember(
  object: Record<string, DocumentValue>,
  name: string,
  value: DocumentValue,
): void {
  if (name === "__proto__") defineMember(object, name, value);
  else object[name] = value;
}

/** Assignment to `__proto__` would replace the object's prototype. */
export function defineMember(object: object, name: string, value: DocumentValue): void {
  Object.defineProperty(object, name, {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

export function isMap(
  document: DocumentObject | ReadonlyMap<string, DocumentValue>,
): document is ReadonlyMap<string, DocumentValue> {
  return document instanceof Map;
}
