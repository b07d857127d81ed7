import {
  Decimal128,
  type DocumentValue,
  Double,
  MemberWalk,
  bsonTypeOf,
  decodeExactAt,
  encodeDocument,
  isEncodedArray,
  isEncodedObject,
  joinMembers,
  readLength,
} from "@kvs/codec/internal";
import { type KvsError, quote } from "@kvs/env/internal";
import type { Command, CommandBody } from "../command.ts";
import { sharedWriter } from "../wire/shared-writer.ts";
import { mongoError, unsupported } from "./errors.ts";

/** No statement or option has a tenth as many. */
const MEMBERS_MAX = 256;
/** A longer number, text or list of names is a mistake, and decoding it could take more than a turn. */
const VALUE_BYTES_MAX: number = 1 << 20;
const NULL = encodeDocument(null)[0];

type Body = Pick<CommandBody, "names" | "scalar" | "stored">;

/**
 * The members of a command, or of a document within one, checked for their types. A member that is null is absent.
 * All methods throw {KvsError} for a member of another type.
 */
export class Members {
  readonly #body: Body;
  readonly #place: string;

  /** @param place What messages call the whole, such as `update.updates`. */
  constructor(body: Body, place: string) {
    this.#body = body;
    this.#place = place;
  }

  /** The members of a value in the stored encoding, which has to be a document. */
  static within(bytes: Uint8Array, place: string): Members {
    if (!isEncodedObject(bytes)) throw mongoError("TypeMismatch", `${place} must be a document`);
    const walk = new MemberWalk(bytes);
    if (walk.count > MEMBERS_MAX) throw mongoError("BadValue", `${place} has too many fields`);
    return new Members(new StoredBody(bytes, walk), place);
  }

  get names(): readonly string[] {
    return this.#body.names;
  }

  /** Refuses every other member: it could be meant to change the result. */
  only(known: ReadonlySet<string>): this {
    for (const name of this.#body.names) {
      if (known.has(name)) continue;
      throw mongoError("IDLUnknownField", `unknown field ${quote(name)} in ${this.#place}`);
    }
    return this;
  }

  /** Refuses options of MongoDB that KVS lacks, unless they are false or empty. */
  refuse(...names: readonly string[]): void {
    const given = names.find((name) => this.isGiven(name));
    if (given !== undefined) throw unsupported(`the option "${given}" of ${this.#place}`);
  }

  /** Whether a member is present, and neither false nor empty. */
  isGiven(name: string): boolean {
    const bytes = this.stored(name);
    return bytes !== undefined && !isEmpty(bytes) && this.value(name) !== false;
  }

  stored(name: string): Uint8Array | undefined {
    const bytes = this.#body.stored(name);
    return bytes?.[0] === NULL ? undefined : bytes;
  }

  /** In the stored encoding. */
  document(name: string): Uint8Array | undefined {
    const bytes = this.stored(name);
    if (bytes === undefined || isEncodedObject(bytes)) return bytes;
    throw this.#wrongType(name, "a document");
  }

  /** As `document`, where an empty one means the same as none. */
  filled(name: string): Uint8Array | undefined {
    const bytes = this.document(name);
    return bytes === undefined || isEmpty(bytes) ? undefined : bytes;
  }

  /** In the stored encoding. */
  array(name: string): Uint8Array | undefined {
    const bytes = this.stored(name);
    if (bytes === undefined || isEncodedArray(bytes)) return bytes;
    throw this.#wrongType(name, "an array");
  }

  /** Exact. */
  value(name: string): DocumentValue | undefined {
    const scalar = this.#body.scalar?.(name);
    if (scalar !== undefined) return scalar;
    const bytes = this.stored(name);
    if (bytes === undefined || bytes.length <= VALUE_BYTES_MAX)
      return bytes && decodeExactAt(bytes, 0);
    throw mongoError("BadValue", `${this.#place}.${name} is too long`);
  }

  text(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "string") return value;
    throw this.#wrongType(name, "a string");
  }

  /** A number stands for whether it is not zero. */
  flag(name: string): boolean | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "boolean") return value;
    const number = numberIn(value);
    if (number === undefined) throw this.#wrongType(name, "true or false");
    return number !== 0;
  }

  /** As `flag`, where MongoDB takes no number. */
  boolean(name: string): boolean | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "boolean") return value;
    throw this.#wrongType(name, "true or false");
  }

  /** The name of an index or its fields, in the stored encoding. */
  hint(): Uint8Array | undefined {
    const bytes = this.stored("hint");
    if (bytes === undefined || isEncodedObject(bytes) || typeof this.value("hint") === "string")
      return bytes;
    throw mongoError("FailedToParse", `${this.#place}.hint must be a string or a document`);
  }

  /** A number of any type, without its fraction. */
  integer(name: string, least = 0): number | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    const number = numberIn(value);
    if (number === undefined) throw this.#wrongType(name, "a number");
    if (number >= least) return Math.min(Math.trunc(number), Number.MAX_SAFE_INTEGER) + 0;
    throw mongoError(
      "BadValue",
      `${this.#place}.${name} must be at least ${least}, but got ${number}`,
    );
  }

  /** Throws the error of a required member: `members.text("key") ?? members.missing("key")`. */
  missing(name: string): never {
    throw mongoError("IDLFailedToParse", `the required field ${this.#place}.${name} is missing`);
  }

  #wrongType(name: string, wanted: string): KvsError {
    const type = bsonTypeOf(this.value(name)!);
    return mongoError(
      "TypeMismatch",
      `${this.#place}.${name} must be ${wanted}, but got a value of type ${type}`,
    );
  }
}

/** The members of a document in the stored encoding. */
class StoredBody implements Body {
  readonly names: string[] = [];
  readonly #bytes: Uint8Array;
  /** Where the value of each name begins and ends. */
  readonly #bounds: number[] = [];

  constructor(bytes: Uint8Array, walk: MemberWalk) {
    this.#bytes = bytes;
    while (walk.find() === "found") {
      this.names.push(walk.name());
      this.#bounds.push(walk.from, walk.to);
    }
  }

  stored(name: string): Uint8Array | undefined {
    const at = 2 * this.names.indexOf(name);
    return at < 0 ? undefined : this.#bytes.subarray(this.#bounds[at], this.#bounds[at + 1]);
  }
}

export function membersOf({ body, name }: Command): Members {
  return new Members(body, name);
}

/** The collection that a command names in its first member. The database checks the name. */
export function collectionOf({ body, name }: Pick<Command, "body" | "name">): string {
  const collection = new Members(body, name).value(name);
  if (typeof collection === "string") return collection;
  throw mongoError("InvalidNamespace", `the collection name for ${name} must be a string`);
}

/** The value of a number of any type; `undefined` for other values. */
export function numberIn(value: DocumentValue): number | undefined {
  if (typeof value === "number" || typeof value === "bigint") return Number(value);
  if (value instanceof Double) return value.value;
  return value instanceof Decimal128 ? Number(value.toString()) : undefined;
}

/** An encoded document of members that are encoded already. Those that are `undefined` are left out. */
export function documentFrom(
  members: Readonly<Record<string, Uint8Array | undefined>>,
): Uint8Array {
  return joinMembers(Object.entries(members), sharedWriter);
}

/** Decoding a longer filter in one piece would hold up other commands. */
const GLANCE_BYTES_MAX: number = 32 << 10;

/** Decodes a filter for a look that the command can do without. Returns `undefined` if the filter is absent or long. */
export function glanceAt(filter: Uint8Array | undefined): DocumentValue | undefined {
  if (filter === undefined || filter.length > GLANCE_BYTES_MAX) return undefined;
  return decodeExactAt(filter, 0);
}

/** The first name of an encoded document. */
export function firstName(document: Uint8Array): string | undefined {
  const walk = new MemberWalk(document);
  return walk.find() === "found" ? walk.name() : undefined;
}

/** The first stage of the pipeline of an `aggregate`, encoded, if it has this name. */
export function firstStage(command: Command, name: string): Uint8Array | undefined {
  const stages = membersOf(command).array("pipeline");
  const first = stages?.subarray(new MemberWalk(stages).to);
  return first && isEncodedObject(first) && firstName(first) === name ? first : undefined;
}

function isEmpty(bytes: Uint8Array): boolean {
  return (isEncodedObject(bytes) || isEncodedArray(bytes)) && readLength(bytes, 0) === 0;
}

/** The `cursor.batchSize` of a command. */
export function batchSizeOf(members: Members): number | undefined {
  const cursor = members.document("cursor");
  return cursor && Members.within(cursor, "cursor").integer("batchSize");
}
