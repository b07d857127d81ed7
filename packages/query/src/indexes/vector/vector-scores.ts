/**
 * The scores of a search by a vector. Both kinds fall as the distance grows, so they agree in the order of the results.
 *
 * Source of Atlas's: its engine mongot scores bits itself, and leaves floats and bytes to Lucene's `VectorSimilarityFunction`.
 */
import type { DocumentValue } from "@kvs/codec";
import { binaryFrom } from "../../language/expression/conversions.ts";
import { VectorType, scoreOfDistance, scoreOfProduct } from "../../language/expression/vectors.ts";
import type { VectorField } from "./vector-definition.ts";

/** Takes a distance as `VectorSpace.distance` gives it: the squared Euclidean one, 1 − cosine, or the negated dot product. */
export type Scorer = (distance: number) => number;

/** Twice the largest product of two bytes, so that the score of two int8 vectors lies between 0 and 1. */
const INT8_SCALE = 2 * 128 * 128;

/** Those of `collection.search`, which are also those of MongoDB's operators `$similarity…`. */
export function nativeScorer({ similarity }: VectorField): Scorer {
  if (similarity === "euclidean") return (distance) => scoreOfDistance(Math.sqrt(distance));
  return (distance) => scoreOfProduct(similarity === "cosine" ? 1 - distance : -distance);
}

/**
 * Those of `$vectorSearch`. Atlas compares only vectors of one type, so the type of the query chooses the formula.
 *
 * @param query A valid vector of the field.
 */
export function atlasScorer(field: VectorField, query: DocumentValue): Scorer {
  const score = formulaOf(field, binaryFrom(query)?.bytes[0]);
  return (distance) => Math.max(0, score(distance));
}

function formulaOf(field: VectorField, type: number | undefined): Scorer {
  const { similarity, dimensions } = field;
  // The squared distance of two vectors of bits is the number of bits in which they differ.
  if (similarity === "euclidean")
    return type === VectorType.BIT ? (distance) => 1 - distance / dimensions : scoreOfDistance;
  if (similarity === "dotProduct" && type === VectorType.INT8)
    return (distance) => 0.5 - distance / (INT8_SCALE * dimensions);
  return nativeScorer(field);
}
