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
 * What a document may hold: the values of BSON, without its code and its deprecated types. A member that is `undefined` is absent.
 *
 * There are two ways to decode them:
 *
 *   stored               plain, for users                           exact, which encodes to the same again
 *   int                  number                                     number
 *   double               number                                     number, or `Double` if that would be an int
 *   long                 number, or `bigint` if it is not safe      `bigint`
 *   regular expression   `RegExp` if JavaScript can hold it         `RegularExpression`
 *   object               plain object                               plain object, or `Map` if that would reorder names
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
