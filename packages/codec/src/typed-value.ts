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
 * The base of the classes for values that JavaScript has no type for, so that one `instanceof` tells them from documents.
 * Instances never change. Their state is in public properties, where deep comparisons and `console.log` find it.
 */
export abstract class TypedValue {
  /** The name that the package `bson` gives the type. By it another copy of this package recognizes the value. */
  abstract get _bsontype(): string;
}
