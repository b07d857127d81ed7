/** The types of BSON that a document can hold, by the names that MongoDB's `$type` gives them. */
export type BsonType =
  | "double"
  | "string"
  | "object"
  | "array"
  | "binData"
  | "objectId"
  | "bool"
  | "date"
  | "null"
  | "regex"
  | "int"
  | "timestamp"
  | "long"
  | "decimal"
  | "minKey"
  | "maxKey";

/**
 * The base class for values that JavaScript has no type for. A single `instanceof` test
 * distinguishes them from documents. Instances are immutable, and keep their state in public
 * properties so that deep comparisons and `console.log` see it.
 */
export abstract class TypedValue {
  /** The name that the package `bson` gives the type. By it another copy of this package recognizes the value. */
  abstract get _bsontype(): string;
}
