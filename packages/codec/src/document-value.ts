import { type Decimal128 } from "./decimal128.ts";
import {
  type Binary,
  type Double,
  type Long,
  type MaxKey,
  type MinKey,
  type ObjectId,
  type RegularExpression,
  type Timestamp,
} from "./value-classes.ts";

/**
 * A value that a document may hold: any BSON value, except for JavaScript code and the deprecated
 * types. A field that is `undefined` counts as absent.
 *
 * Values are decoded in one of two ways. Plain decoding gives ordinary JavaScript values, and exact
 * decoding gives values that encode to the same bytes again.
 *
 * | stored | plain | exact |
 * |---|---|---|
 * | int | number | number |
 * | double | number | number, or `Double` if a number would be stored as an int |
 * | long | number, or `bigint` if it is not a safe integer | `bigint` |
 * | regular expression | `RegExp` if JavaScript can represent it | `RegularExpression` |
 * | object | plain object | plain object, or `Map` if an object would reorder the fields |
 */
export type DocumentValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Date
  | RegExp
  | ValueClass
  | readonly DocumentValue[]
  | DocumentObject
  | ReadonlyMap<string, DocumentValue>;

export type ValueClass =
  | ObjectId
  | Decimal128
  | Long
  | Double
  | Binary
  | Timestamp
  | MinKey
  | MaxKey
  | RegularExpression;

/** A value with names and members. `entriesOf` and `memberOf` read both kinds. */
export type AnyDocument = DocumentObject | ReadonlyMap<string, DocumentValue>;

export interface DocumentObject {
  readonly [name: string]: DocumentValue | undefined;
}

/** What is refused before memory is taken for it. */
export interface DocumentLimits {
  /** Arrays and objects within each other, 0 to 1000; a lone number has depth 0. Default: 100. */
  readonly depthMax?: number;
  /** Encoded bytes. Default: 16 MiB. */
  readonly maxBytes?: number;
}

export interface EncodeOptions extends DocumentLimits {
  /**
   * A member that the object gets as its last one, in place of one with this name. To put it into a copy of the object
   * first takes twice as long as to encode it.
   */
  readonly added?: { readonly name: string; readonly value: DocumentValue };
}

export const DOCUMENT_DEPTH_MAX = 100;
export const DOCUMENT_MAX_BYTES: number = 16 << 20;

/** The deepest nesting that can be asked for: it still fits a stack of 1 MB many times over. */
export const NESTING_MAX = 1000;
