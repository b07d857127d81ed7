import {
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  type DocumentValue,
  decodeExactAt,
  encodeDocument,
  isEncodedArray,
  isEncodedObject,
  toExact,
} from "@kvs/codec/internal";
import {
  type KvsError,
  type Steps,
  describeValue,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { type GivenMember, givenMembers } from "@kvs/protocol/internal";
import { type Collation } from "../collation/collation.ts";

import { type Rewrite } from "./rewrite.ts";
import { Mongo, describeType, malformed, updateError } from "./update-error.ts";

/** What one operator does at one path. */
export interface Operation {
  readonly operator: string;
  /** As written in the update. */
  readonly path: string;
  /**
   * - `write`: it writes a value, and creates the path if that is missing.
   * - `edit`: it writes a value only in place of an old one. A path that cannot exist, such as one through a number, is
   *   an error.
   * - `remove`: it removes the member, if there is one.
   */
  readonly effect: "write" | "edit" | "remove";
  /** Whether it does anything in this document. Default: always. */
  readonly applies?: (rewrite: Rewrite) => boolean;
  /** Appends the new value, which may be the old one, and sets `rewrite.isModified` if it counts as a change. */
  write(rewrite: Rewrite, old: Uint8Array | undefined, place: Place): Steps;
}

/** Where a value lies in a document. The document itself has no place. */
export interface Place {
  readonly parent: Place | undefined;
  /** A number is a position in an array. */
  readonly name: string | number;
}

/** A place as a dotted path. */
export function pathOf({ parent, name }: Place): string {
  return parent === undefined ? String(name) : `${pathOf(parent)}.${name}`;
}

/** A longer value is not decoded only to name its type in a message. */
const DESCRIBED_BYTES_MAX: number = 32 << 10;

/** The type of an encoded value, as messages name it. */
export function describeEncoded(value: Uint8Array): string {
  if (isEncodedObject(value)) return "an object";
  if (isEncodedArray(value)) return "an array";
  return value.length > DESCRIBED_BYTES_MAX
    ? "a long string or binary data"
    : describeType(decodeExactAt(value, 0));
}

/** `UPDATE_WRONG_TYPE` for an operator that finds another type than it needs. */
export function wrongType(
  { operator }: Pick<Operation, "operator">,
  found: { readonly place: Place; readonly value: Uint8Array },
  needed: string,
  mongoCode: number,
): Error {
  return updateError(
    "UPDATE_WRONG_TYPE",
    mongoCode,
    `${operator} requires ${needed} at ${JSON.stringify(pathOf(found.place))}, but the document has ` +
      `${describeEncoded(found.value)} there; overwrite the field with $set, or filter by its $type`,
  );
}

/** What all operands of one update share. */
export interface OperandScope {
  readonly collation: Collation | undefined;
  /** Encoded so far. One long value may stand at many paths. */
  bytes: number;
}

/** One member of an operator's object, such as `n: 1` in `{$inc: {n: 1}}`, with ways to read it. */
export class Operand {
  readonly operator: string;
  readonly path: string;
  readonly names: readonly string[];
  readonly value: unknown;
  readonly scope: OperandScope;

  constructor(parts: Pick<Operand, "operator" | "path" | "names" | "value" | "scope">) {
    this.operator = parts.operator;
    this.path = parts.path;
    this.names = parts.names;
    this.value = parts.value;
    this.scope = parts.scope;
    if (parts.value === undefined) {
      throw this.malformed(
        "the value must not be undefined; use null or $unset, or omit the field",
      );
    }
  }

  /** Where it stands in the update. */
  get at(): string {
    return `update.${this.operator}.${this.path}`;
  }

  /** `QUERY_BAD_OPERAND`. `problem` ends with what to do. */
  malformed(problem: string, mongoCode?: number): Error {
    return malformed(this.at, problem, mongoCode);
  }

  /** Encodes a value that will be stored at the path. */
  encode(value: unknown): Uint8Array {
    const limits = {
      depthMax: DOCUMENT_DEPTH_MAX - this.names.length,
      maxBytes: DOCUMENT_MAX_BYTES - this.scope.bytes,
    };
    try {
      const bytes = encodeDocument(value as DocumentValue, limits);
      this.scope.bytes += bytes.length;
      return bytes;
    } catch (error) {
      throw isKvsError(error) ? unstorable(error, this.at) : error;
    }
  }

  /** A copy of a value as the engine sees it. */
  exact(value: unknown): DocumentValue {
    if (typeof value === "number" || typeof value === "boolean") return value;
    try {
      return toExact(value);
    } catch (error) {
      throw isKvsError(error) ? unstorable(error, this.at) : error;
    }
  }

  /** The members of the operand if it is an object, none of them `undefined`. */
  clauses(value: unknown = this.value): readonly GivenMember[] | undefined {
    const members = givenMembers(value);
    const unset = members?.find(([, clause]) => clause === undefined);
    if (unset === undefined) return members;
    throw malformed(
      `${this.at}.${unset[0]}`,
      "the value must not be undefined; set a value, or omit the key",
    );
  }
}

/** An error of the encoder, with the place of the value. */
function unstorable(error: KvsError, at: string): Error {
  if (error.code === "CODEC_TOO_LARGE") {
    const message =
      `at ${at}: the values in the update exceed the document size limit of ${DOCUMENT_MAX_BYTES} bytes; ` +
      "split the data into several documents";
    return updateError("UPDATE_TOO_LARGE", Mongo.BSON_OBJECT_TOO_LARGE, message);
  }
  if (error.code === "CODEC_TOO_DEEP") return tooDeep(at);
  return malformed(at, withoutCode(error));
}

/** `QUERY_TOO_DEEP` for an update whose result would nest too deeply. */
export function tooDeep(at: string): Error {
  const message =
    `at ${at}: the document would be nested more than ${DOCUMENT_DEPTH_MAX} levels deep, ` +
    "or contain a circular reference; flatten it";
  return updateError("QUERY_TOO_DEEP", Mongo.OVERFLOW, message);
}

/** What a caller gave, as messages name it; never the value itself. */
export function describeGiven(value: unknown): string {
  if (typeof value === "string") return "a string";
  if (typeof value === "number" || typeof value === "bigint") return "a number";
  return typeof value === "boolean" ? "a boolean" : describeValue(value);
}
