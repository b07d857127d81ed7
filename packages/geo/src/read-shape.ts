/**
 * Reads GeoJSON and legacy pairs from the values of documents, by MongoDB's rules.
 *
 * A function here returns a string in place of a shape that is invalid. The string names the cause and the coordinates.
 * A scan meets many values that are no shapes, and an exception for each would cost more than the test.
 */
import {
  type AnyDocument,
  Decimal128,
  type DocumentValue,
  Double,
  Long,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec";
import { type Edge, type Path, appendEdge, pathOfPoint } from "./edge.ts";
import { Polygon } from "./polygon.ts";
import { polygonProblem } from "./polygon-problem.ts";
import { Figure, type Point, type Shape } from "./shape.ts";
import { Steps, tooComplex } from "./steps.ts";
import { type Position, type Vector, isOnEarth, isSame, scale, vectorOf } from "./vector.ts";

type Value = DocumentValue | undefined;

/** Positions in one shape. Reading and validating cannot pause, and take a few microseconds for each. */
export const POSITIONS_MAX = 250_000;

/**
 * Reads what a document holds: GeoJSON, or an array or object that begins with two numbers.
 *
 * @param isTrusted Leaves out the costly checks of how rings lie, for a value that passed them before.
 * @param steps Bounds the validation of several shapes together.
 * @returns The shape, or why the value is none.
 * @throws {KvsError} `GEO_TOO_COMPLEX`.
 */
export function readShape(value: Value, isTrusted = false, steps?: Steps): Shape | string {
  if (Array.isArray(value)) return readPair(value, true);
  if (!isDocument(value)) return "a shape must be an array or an object";
  if (beginsWithNumber(value)) return readPair(value, true);
  if (memberOf(value, "type") === "Point") return readGeoJsonPoint(value);
  const reader = new FigureReader(isTrusted ? undefined : (steps ?? new Steps()));
  return reader.read(value) ?? new Figure(reader.paths, reader.polygons);
}

/** Reads the center of a search: a pair of exactly two numbers, or a GeoJSON point, whose `type` MongoDB does not check. */
export function readPoint(value: Value): Point | string {
  return isDocument(value) && !beginsWithNumber(value) ? readGeoJsonPoint(value) : readPair(value);
}

/** Reads `[x, y]`, or an object with two numbers under any names. */
export function readPair(value: Value, mayHaveMore = false): Point | string {
  const members = membersOf(value);
  if (members === undefined) return "a point must be an array or an object";
  const x = numberOf(members[0]);
  const y = numberOf(members[1]);
  if (x === undefined || y === undefined) return "a point must begin with two numbers";
  if (members.length > 2 && !mayHaveMore)
    return `the point [${x}, ${y}, …] must have only two numbers`;
  if (!Number.isFinite(x) || !Number.isFinite(y)) return `the point [${x}, ${y}] must be finite`;
  return { type: "point", x, y, isLegacy: true };
}

/** The elements of an array, or the values of an object. MongoDB takes either for most lists. */
export function membersOf(value: Value): readonly DocumentValue[] | undefined {
  if (Array.isArray(value)) return value;
  return isDocument(value) ? entriesOf(value).map(([, member]) => member) : undefined;
}

/** A number of any type, as a double. */
export function numberOf(value: Value): number | undefined {
  if (typeof value === "number") return value;
  if (typeof value === "bigint") return Number(value);
  if (value instanceof Double || value instanceof Long) return Number(value.value);
  return value instanceof Decimal128 ? Number(value.toString()) : undefined;
}

export function beginsWithNumber(document: AnyDocument): boolean {
  if (!(document instanceof Map))
    for (const name in document) return numberOf(memberOf(document, name)) !== undefined;
  return numberOf(entriesOf(document)[0]?.[1]) !== undefined;
}

export function offEarth({ x, y }: Position): string {
  return `longitude/latitude is out of bounds in [${x}, ${y}]: the longitude comes first, from -180 to 180, then the latitude, from -90 to 90`;
}

function readGeoJsonPoint(geometry: AnyDocument): Point | string {
  const crs = readCrs(geometry, false);
  if (typeof crs === "string") return crs;
  const pair = readPair(memberOf(geometry, "coordinates"), true);
  if (typeof pair === "string") return `in the coordinates of a Point, ${pair}`;
  return isOnEarth(pair)
    ? { type: "point", x: pair.x, y: pair.y, isLegacy: false }
    : offEarth(pair);
}

const USUAL_CRS = ["urn:ogc:def:crs:OGC:1.3:CRS84", "EPSG:4326"];
const STRICT_WINDING = "urn:x-mongodb:crs:strictwinding:EPSG:4326";

/** Whether the geometry asks for strict winding. */
function readCrs(geometry: AnyDocument, mayBeBig: boolean): boolean | string {
  const crs = memberOf(geometry, "crs");
  if (crs === undefined) return false;
  const isNamed = isDocument(crs) && memberOf(crs, "type") === "name";
  const properties = isNamed ? memberOf(crs, "properties") : undefined;
  const name = isDocument(properties) ? memberOf(properties, "name") : undefined;
  if (typeof name !== "string") return 'a crs must be {type: "name", properties: {name: "…"}}';
  if (USUAL_CRS.includes(name)) return false;
  if (name === STRICT_WINDING)
    return mayBeBig || "only a Polygon by itself can have strict winding order";
  return `the crs ${JSON.stringify(name.slice(0, 60))} is unknown; known are ${USUAL_CRS.join(", ")} and ${STRICT_WINDING}`;
}

const SIMPLE_TYPES = [
  "Point",
  "LineString",
  "Polygon",
  "MultiPoint",
  "MultiLineString",
  "MultiPolygon",
];

/** Collects the parts of one geometry. Each method returns the first problem, if there is one. */
class FigureReader {
  readonly paths: Path[] = [];
  readonly polygons: Polygon[] = [];
  /** Absent if polygons are not validated. */
  readonly #steps: Steps | undefined;
  #positions = 0;

  constructor(steps: Steps | undefined) {
    this.#steps = steps;
  }

  read(geometry: AnyDocument): string | undefined {
    if (memberOf(geometry, "type") !== "GeometryCollection") return this.#simple(geometry, true);
    return eachOf(memberOf(geometry, "geometries"), "geometries", (part, at) => {
      if (!isDocument(part)) return `${at} must be an object`;
      const isNested = memberOf(part, "type") === "GeometryCollection";
      const problem = isNested
        ? "a GeometryCollection cannot hold another"
        : this.#simple(part, false);
      return problem === undefined ? undefined : `in ${at}, ${problem}`;
    });
  }

  #simple(geometry: AnyDocument, isAlone: boolean): string | undefined {
    const type = memberOf(geometry, "type");
    if (typeof type !== "string" || !SIMPLE_TYPES.includes(type)) {
      const given = typeof type === "string" ? ` ${JSON.stringify(type.slice(0, 40))}` : "";
      return `unknown GeoJSON type${given}: the type must be ${SIMPLE_TYPES.join(", ")} or GeometryCollection`;
    }
    const isBig = readCrs(geometry, isAlone && type === "Polygon");
    if (typeof isBig === "string") return isBig;
    const coordinates = memberOf(geometry, "coordinates");
    const readPart = (part: Value, at: string): string | undefined => {
      if (type.endsWith("Polygon")) return this.#polygon(part, at, isBig);
      if (type.endsWith("LineString")) return this.#line(part, at);
      const point = this.#position(type === "Point" ? membersOf(part) : part);
      if (typeof point === "string") return `at ${at}, ${point}`;
      this.paths.push(pathOfPoint(point));
      return undefined;
    };
    return type.startsWith("Multi")
      ? eachOf(coordinates, "coordinates", readPart)
      : readPart(coordinates, "coordinates");
  }

  #line(coordinates: Value, at: string): string | undefined {
    const path = this.#path(coordinates, at, 0);
    if (typeof path === "string") return path;
    if (path.length === 0) return `the line at ${at} must have at least 2 different vertices`;
    this.paths.push(path);
    return undefined;
  }

  #polygon(coordinates: Value, at: string, isBig: boolean): string | undefined {
    const rings: Path[] = [];
    const problem = eachOf(coordinates, at, (given, place) => {
      const ring = this.#path(given, place, rings.length);
      if (typeof ring === "string") return ring;
      if (ring.length > 0 && !isSame(ring[0]!.a, ring.at(-1)!.b))
        return `the loop at ${place} is not closed: it must end with its first vertex, ${showVertex(given, 0)}`;
      if (!ring.some(({ index }) => index > ring[0]!.index && index < ring.at(-1)!.index))
        return `the loop at ${place} must have at least 3 different vertices`;
      rings.push(ring);
      return undefined;
    });
    if (problem !== undefined) return problem;
    if (isBig && rings.length > 1)
      return "a polygon with strict winding order can have only one loop";
    const polygon = new Polygon(rings, isBig);
    this.polygons.push(polygon);
    if (this.#steps === undefined) return undefined;
    const show = ({ ring, index }: Edge): string =>
      `${showVertex(membersOf(coordinates)![ring], index)} (${at}[${ring}][${index}])`;
    return polygonProblem(polygon, show, this.#steps);
  }

  /** A vertex that repeats the one before it is left out. */
  #path(coordinates: Value, at: string, ring: number): Path | string {
    if (!Array.isArray(coordinates)) return `${at} must be an array of positions`;
    const path: Edge[] = [];
    let a: Vector | undefined;
    for (let index = 0; index < coordinates.length; index++) {
      const b = this.#position(coordinates[index]);
      if (typeof b === "string") return `at ${at}[${index}], ${b}`;
      if (a !== undefined && isSame(a, b)) continue;
      if (a !== undefined && isSame(a, scale(b, -1)))
        return `at ${at}[${index}], ${showVertex(coordinates, index)} is the antipode of the vertex before it; put a vertex between them`;
      if (a !== undefined) appendEdge(path, { a, b, ring, index: index - 1 });
      a = b;
    }
    return path;
  }

  #position(value: Value): Vector | string {
    // Such a shape may be valid, so a query must not pass over it as it does over invalid ones.
    if (++this.#positions > POSITIONS_MAX) throw tooComplex("positions", POSITIONS_MAX);
    if (!Array.isArray(value)) return "a position must be an array: [longitude, latitude]";
    const pair = readPair(value, true);
    if (typeof pair === "string") return pair;
    return isOnEarth(pair) ? vectorOf(pair) : offEarth(pair);
  }
}

function eachOf(
  list: Value,
  at: string,
  read: (element: DocumentValue, at: string) => string | undefined,
): string | undefined {
  if (!Array.isArray(list) || list.length === 0)
    return `${at} must be an array of at least 1 element`;
  for (let index = 0; index < list.length; index++) {
    const problem = read(list[index], `${at}[${index}]`);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function showVertex(positions: Value, index: number): string {
  const [x, y] = membersOf(membersOf(positions)![index])!;
  return `[${numberOf(x)}, ${numberOf(y)}]`;
}
