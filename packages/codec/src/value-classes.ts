import { describeValue } from "@kvs/env/internal";
import { codecError } from "./codec-error.ts";
import { toDate } from "./date-value.ts";
import { bytesOfHex, readHex } from "./hex.ts";
import { TypedValue } from "./typed-value.ts";

// Every constructor here throws {KvsError} `CODEC_UNSUPPORTED` for an argument that its type cannot hold.

export const OBJECT_ID_BYTES = 12;

/** A 12-byte MongoDB identifier. */
export class ObjectId extends TypedValue {
  /** The id as 24 lowercase hexadecimal digits. */
  readonly hex: string;

  /**
   * Wraps an existing id. It does not generate one, so the argument is required.
   *
   * @param id 24 hexadecimal digits, or 12 bytes.
   */
  constructor(id: string | Uint8Array) {
    super();
    if (id instanceof Uint8Array && id.length === OBJECT_ID_BYTES) {
      this.hex = readHex(id, 0, OBJECT_ID_BYTES);
    } else if (typeof id === "string" && /^[\da-fA-F]{24}$/u.test(id)) {
      this.hex = id.toLowerCase();
    } else {
      throw refused("an ObjectId", "24 hexadecimal digits or 12 bytes", id);
    }
  }

  get _bsontype(): "ObjectId" {
    return "ObjectId";
  }

  /** Returns a copy of the id's 12 bytes. */
  get bytes(): Uint8Array {
    return bytesOfHex(this.hex);
  }

  /** Returns the time in the id's first four bytes, which is when a generated id was created. */
  getTimestamp(): Date {
    return toDate(Number.parseInt(this.hex.slice(0, 8), 16) * 1000);
  }

  equals(other: unknown): boolean {
    return other instanceof ObjectId && other.hex === this.hex;
  }

  toHexString(): string {
    return this.hex;
  }

  override toString(): string {
    return this.hex;
  }

  toJSON(): string {
    return this.hex;
  }
}

/**
 * A signed integer that is stored with 64 bits, like a `bigint`. It is read back as a number if it
 * is a safe integer, and otherwise as a `bigint`.
 */
export class Long extends TypedValue {
  readonly value: bigint;

  /** Creates a long from an integer in [-2^63, 2^63), or from a string of its decimal digits. */
  constructor(value: bigint | number | string) {
    super();
    const isInteger =
      typeof value === "string"
        ? /^[-+]?\d{1,40}$/u.test(value)
        : typeof value === "bigint" || Number.isInteger(value);
    if (!isInteger || BigInt.asIntN(64, BigInt(value)) !== BigInt(value)) {
      throw refused("a Long", "an integer from -2^63 to 2^63 - 1", value);
    }
    this.value = BigInt(value);
  }

  get _bsontype(): "Long" {
    return "Long";
  }

  override toString(): string {
    return String(this.value);
  }

  toJSON(): string {
    return String(this.value);
  }
}

/** A number that is stored as a double even if it is a small integer. It comes back as a number. */
export class Double extends TypedValue {
  readonly value: number;

  constructor(value: number) {
    super();
    if (typeof value !== "number") throw refused("a Double", "a number", value);
    this.value = value;
  }

  get _bsontype(): "Double" {
    return "Double";
  }

  override valueOf(): number {
    return this.value;
  }

  override toString(): string {
    return String(this.value);
  }

  toJSON(): number {
    return this.value;
  }
}

/** Binary data with a BSON subtype. Data of subtype 0 is read back as a `Uint8Array`. */
export class Binary extends TypedValue {
  /** The bytes. They are not copied, so do not change them. */
  readonly bytes: Uint8Array;
  readonly subtype: number;

  /** Wraps bytes with a subtype from 0 to 255. The default subtype is 0. */
  constructor(bytes: Uint8Array, subtype = 0) {
    super();
    if (!(bytes instanceof Uint8Array)) throw refused("a Binary", "a Uint8Array", bytes);
    if ((subtype & 0xff) !== subtype) throw refused("a Binary", "a subtype from 0 to 255", subtype);
    this.bytes = bytes;
    this.subtype = subtype;
  }

  get _bsontype(): "Binary" {
    return "Binary";
  }
}

const UUID_SUBTYPE = 4;
const UUID_BYTES = 16;

/** A UUID, which is stored as a `Binary` of 16 bytes with subtype 4. */
export class UUID extends Binary {
  /**
   * Creates a UUID from 32 hexadecimal digits, with or without the four hyphens, or from 16 bytes.
   */
  constructor(id: string | Uint8Array) {
    super(uuidBytes(id), UUID_SUBTYPE);
  }

  /** Formats the UUID in lowercase, with hyphens. */
  override toString(): string {
    return readHex(this.bytes, 0, UUID_BYTES).replace(/^(.{8})(.{4})(.{4})(.{4})/u, "$1-$2-$3-$4-");
  }

  toJSON(): string {
    return this.toString();
  }
}

function uuidBytes(id: string | Uint8Array): Uint8Array {
  if (id instanceof Uint8Array && id.length === UUID_BYTES) return id;
  if (typeof id === "string" && /^[\da-f]{8}(-?)(?:[\da-f]{4}\1){3}[\da-f]{12}$/iu.test(id)) {
    return bytesOfHex(id.replaceAll("-", ""));
  }
  throw refused("a UUID", "32 hexadecimal digits or 16 bytes", id);
}

/** Bytes of a subtype in the class that decoding gives them. */
export function binaryOf(bytes: Uint8Array, subtype: number): Uint8Array | Binary {
  if (subtype === 0) return bytes;
  const isUuid = subtype === UUID_SUBTYPE && bytes.length === UUID_BYTES;
  return isUuid ? new UUID(bytes) : new Binary(bytes, subtype);
}

/** BSON's timestamp: seconds since 1970, and a counter within the second. For points in time use `Date`. */
export class Timestamp extends TypedValue {
  readonly t: number;
  readonly i: number;

  /** Creates a timestamp from the seconds `t` and the counter `i`, both integers in [0, 2^32). */
  constructor(parts: { readonly t: number; readonly i: number });
  constructor(t: number, i: number);
  constructor(first: number | { readonly t: number; readonly i: number }, second?: number) {
    super();
    const { t, i } = typeof first === "object" && first !== null ? first : { t: first, i: second };
    this.t = timestampPart(t);
    this.i = timestampPart(i);
  }

  get _bsontype(): "Timestamp" {
    return "Timestamp";
  }
}

function timestampPart(part: unknown): number {
  if (typeof part === "number" && part >>> 0 === part) return part >>> 0;
  throw refused("a Timestamp", "integers t and i from 0 to 2^32 - 1", part);
}

/** A value that sorts before every other value. */
export class MinKey extends TypedValue {
  get _bsontype(): "MinKey" {
    return "MinKey";
  }
}

/** A value that sorts after every other value. */
export class MaxKey extends TypedValue {
  get _bsontype(): "MaxKey" {
    return "MaxKey";
  }
}

/**
 * A regular expression in MongoDB's syntax. The class only holds the pattern, and does not compile
 * it.
 */
export class RegularExpression extends TypedValue {
  readonly pattern: string;
  /**
   * The flags, in alphabetical order and without duplicates. Only `i`, `l`, `m`, `s`, `u` and `x`
   * can be stored.
   */
  readonly options: string;

  constructor(pattern: string, options = "") {
    super();
    if (typeof pattern !== "string") throw refused("a RegularExpression", "a text", pattern);
    if (typeof options !== "string") throw refused("a RegularExpression", "letters", options);
    this.pattern = pattern;
    this.options = options.length < 2 ? options : [...new Set(options)].toSorted().join("");
  }

  get _bsontype(): "BSONRegExp" {
    return "BSONRegExp";
  }

  override toString(): string {
    return `/${this.pattern}/${this.options}`;
  }
}

/** Whether these are options of a stored regular expression, in their order. */
export function areStoredOptions(options: string): boolean {
  return /^i?l?m?s?u?x?$/u.test(options);
}

/** The flags `d`, `g` and `y` steer `exec` and have no option in BSON. They are left out. */
export function fromRegExp({ source, flags }: RegExp): RegularExpression {
  return new RegularExpression(source, flags.replaceAll(/[dgy]/gu, ""));
}

/** MongoDB runs no longer pattern, and V8 parses one in a step that cannot be interrupted. */
const REG_EXP_UNITS_MAX = 32_764;

/** The expression as a `RegExp`, or unchanged if JavaScript lacks one of its options or refuses its syntax. */
export function toRegExp(expression: RegularExpression): RegExp | RegularExpression {
  const { pattern, options } = expression;
  if (pattern.length > REG_EXP_UNITS_MAX || /[lx]/u.test(options)) return expression;
  try {
    return new RegExp(pattern, options);
  } catch {
    return expression;
  }
}

function refused(type: string, wanted: string, given: unknown): Error {
  const message = `${type} requires ${wanted}, but got ${describeValue(given)}`;
  return codecError("CODEC_UNSUPPORTED", message);
}

/** The bytes in the class that decoding gives them. */
export function withSubtype(
  bytes: Uint8Array | undefined,
  subtype: number,
): Uint8Array | Binary | undefined {
  if (bytes === undefined || subtype === 0) return bytes;
  return subtype === UUID_SUBTYPE && bytes.length === 16
    ? new UUID(bytes)
    : new Binary(bytes, subtype);
}
