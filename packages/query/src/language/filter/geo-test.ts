import { type DocumentValue, type Turns } from "@kvs/codec";
import { type Sliced, atOnce, inTurns } from "@kvs/env/internal";
import {
  type Region,
  type Relation,
  type Shape,
  type WorkLimit,
  readRegionInSlices,
  readShape,
  readShapeInSlices,
  relates,
  relatesInSlices,
} from "@kvs/geo";
import { type ValueQuestion } from "../document-path.ts";
import { type FilterNode, type GeoTest } from "./filter-node.ts";
import { type Preparation } from "./membership.ts";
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

/** The conditions of a filter that test a shape at one of these paths of the document. */
export function geoTestsAt(paths: readonly string[], node: FilterNode): GeoTest[] {
  if ("filters" in node) return node.filters.flatMap((filter) => geoTestsAt(paths, filter));
  if (node.type === "not") return geoTestsAt(paths, node.filter);
  const isAtPath = node.type === "field" && paths.includes(node.path);
  return isAtPath && node.test.type === "geo" ? [node.test] : [];
}

/** @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_TOO_LARGE`, `GEO_TOO_COMPLEX`. */
export function parseGeo(
  reader: QueryReader,
  relation: Relation,
  operand: unknown,
  at: string,
): GeoTest {
  const test: GeoTest = { type: "geo", relation, operand: reader.shape(operand, at) };
  const region = new PreparedRegion(test, at, reader.shapeWorkLimit);
  if (!reader.defersShapes) region.index();
  // Validating a large polygon twice would be costly. The region is not enumerable, so the test stays plain data.
  return Object.defineProperty(test, "region", { value: region });
}

/** The region of a test, ready to be compared and covered. */
export function regionOf(test: GeoTest): Region {
  return preparedRegionOf(test).region;
}

/** As in MongoDB, a value that is no valid shape does not match. @param lists Takes the region if it is still to be read. */
export function compileGeo(test: GeoTest, lists: Preparation[]): ValueQuestion {
  const prepared = preparedRegionOf(test);
  if (!prepared.isRead) lists.push(prepared);
  return (value) => {
    const shape = readShape(value, true);
    if (typeof shape === "string" || !relates(shape, test.relation, prepared.region)) return false;
    // Most polygons are far away, so only those that match are validated.
    return !hasPolygon(shape) || typeof readShape(value) !== "string";
  };
}

/** Answers as `compileGeo` does, with pauses. @param isValid Whether an index has validated the value. */
export function* geoHolds(
  test: GeoTest,
  value: DocumentValue | undefined,
  isValid: boolean,
): Sliced<boolean> {
  const shape = yield* readShapeInSlices(value, true);
  if (typeof shape === "string") return false;
  if (!(yield* relatesInSlices(shape, test.relation, regionOf(test)))) return false;
  return isValid || !hasPolygon(shape) || typeof (yield* readShapeInSlices(value)) !== "string";
}

export function isRegion(preparation: Preparation): boolean {
  return preparation instanceof PreparedRegion;
}

function hasPolygon(shape: Shape): boolean {
  return shape.type === "figure" && shape.polygons.length > 0;
}

function preparedRegionOf(test: GeoTest & { readonly region?: PreparedRegion }): PreparedRegion {
  return test.region ?? new PreparedRegion(test, "filter", undefined);
}

/** Reads and validates a region once: in turns before a query begins, or else when it is first used. */
class PreparedRegion implements Preparation {
  readonly expressions = [];
  readonly #test: GeoTest;
  readonly #at: string;
  readonly #workLimit: WorkLimit | undefined;
  #region: Region | undefined;

  constructor(test: GeoTest, at: string, workLimit: WorkLimit | undefined) {
    this.#test = test;
    this.#at = at;
    this.#workLimit = workLimit;
  }

  get isRead(): boolean {
    return this.#region !== undefined;
  }

  get region(): Region {
    return (this.#region ??= atOnce(this.#read()));
  }

  index(): void {
    void this.region;
  }

  async indexInTurns(turns: Turns): Promise<void> {
    this.#region ??= await inTurns(this.#read(), turns);
  }

  *#read(): Sliced<Region> {
    const { relation, operand } = this.#test;
    const region = yield* readRegionInSlices(relation, operand, this.#workLimit);
    if (typeof region === "string") throw badOperand(this.#at, region, "correct the shape");
    return region;
  }
}
