import { type Region, type Relation, readRegion, readShape, relates } from "@kvs/geo";
import { type ValueQuestion } from "../document-path.ts";
import { type FilterNode, type GeoTest, type ValueTest } from "./filter-node.ts";
import { type QueryReader, badOperand } from "./query-reader.ts";

/** The operators that relate a stored shape to a region. `$within` is the old name of `$geoWithin`. */
export const GEO_RELATIONS: ReadonlyMap<string, Relation> = new Map([
  ["$geoIntersects", "intersects"],
  ["$geoWithin", "within"],
  ["$within", "within"],
] as const);

export function operatorOfGeo({ relation }: GeoTest): string {
  return relation === "within" ? "$geoWithin" : "$geoIntersects";
}

export function hasGeoTest(part: FilterNode | ValueTest): boolean {
  if ("filters" in part) return part.filters.some(hasGeoTest);
  if ("filter" in part) return hasGeoTest(part.filter);
  return "test" in part ? hasGeoTest(part.test) : part.type === "geo";
}

/** @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_TOO_LARGE`, `GEO_TOO_COMPLEX`. */
export function parseGeo(
  reader: QueryReader,
  relation: Relation,
  operand: unknown,
  at: string,
): GeoTest {
  const test: GeoTest = { type: "geo", relation, operand: reader.shape(operand, at) };
  const value = validRegion(readRegion(relation, test.operand, reader.shapeSteps), at);
  // Validating a large polygon twice would be costly. The region is not enumerable, so the test stays plain data.
  return Object.defineProperty(test, "region", { value });
}

/** The region of a test, ready to be compared and covered. */
export function regionOf(test: GeoTest & { readonly region?: Region }): Region {
  return test.region ?? validRegion(readRegion(test.relation, test.operand), "filter");
}

function validRegion(region: Region | string, at: string): Region {
  if (typeof region === "string") throw badOperand(at, region, "correct the shape");
  return region;
}

/** As in MongoDB, a value that is no valid shape does not match. */
export function compileGeo(test: GeoTest): ValueQuestion {
  const { relation } = test;
  const region = regionOf(test);
  return (value) => {
    const shape = readShape(value, true);
    if (typeof shape === "string" || !relates(shape, relation, region)) return false;
    // Most polygons are far away, so only those that match are validated.
    return (
      shape.type === "point" || shape.polygons.length === 0 || typeof readShape(value) !== "string"
    );
  };
}
