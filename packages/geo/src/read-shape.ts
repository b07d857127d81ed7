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
} from "@kvs/codec/internal";
import { type Sliced, atOnce } from "@kvs/env";
import { EdgeList, type Path } from "./edge-list.ts";
import { type Edge } from "./edge.ts";
import { Polygon } from "./polygon.ts";
import { polygonProblem } from "./polygon-problem.ts";
import { Figure, type Point, type Shape } from "./shape.ts";
import { SLICE_EDGES, WorkLimit, tooComplex } from "./work-limit.ts";
import { type Position, type Vector, isOnEarth, isSame, scale, vectorOf } from "./vector.ts";

type Value = DocumentValue | undefined;

/** Positions in one shape. Each takes about 150 bytes, and up to two microseconds to read and validate. */
export const POSITIONS_MAX = 250_000;

/**
 * Reads what a document holds: GeoJSON, or else an array or object that begins with two numbers.
 *
 * @param isTrusted Leaves out the costly checks of how rings lie, for a value that passed them before.
 * @param workLimit Bounds the validation of several shapes together.
 * @returns The shape, or why the value is none.
 * @throws {KvsError} `GEO_TOO_COMPLEX`.
 */
export function readShape(value: Value, isTrusted = false, workLimit?: WorkLimit): Shape | string {
  return (
    readIfNoFigure(value) ??
    atOnce(new FigureReader(isTrusted, workLimit).read(value as AnyDocument))
  );
}

/** As `readShape`, with pauses. A large shape is also prepared, so that no question about it begins with long work. */
export function readShapeInSlices(
  value: Value,
  isTrusted = false,
  workLimit?: WorkLimit,
): Sliced<Shape | string> {
  return readPrepared(value, () => new FigureReader(isTrusted, workLimit));
}

/** As `readShapeInSlices`, for the geometry of a query. It also refuses rings that have lost the area that their author meant. */
export function readQueryShape(value: Value, workLimit?: WorkLimit): Sliced<Shape | string> {
  return readPrepared(value, () => new FigureReader(false, workLimit, true));
}

function* readPrepared(value: Value, newReader: () => FigureReader): Sliced<Shape | string> {
  const simple = readIfNoFigure(value);
  if (simple !== undefined) return simple;
  const reader = newReader();
  const figure = yield* reader.read(value as AnyDocument);
  if (typeof figure !== "string" && reader.isLarge) yield* figure.prepare();
  return figure;
}

/** @returns `undefined` for an object that is no point. */
function readIfNoFigure(value: Value): Point | string | undefined {
  if (Array.isArray(value)) return readPair(value, true);
  if (!isDocument(value)) return "a shape must be an array or an object";
  if (isPair(value)) return readPair(value, true);
  return memberOf(value, "type") === "Point" ? readGeoJsonPoint(value) : undefined;
}

/**
 * Reads an object that begins with a number as a pair, even if it is GeoJSON. Outdated indexes have that rule.
 *
 * @returns `undefined` for any other value. `readShape` reads those.
 */
export function readLeadingPair(value: Value): Point | string | undefined {
  return isDocument(value) && beginsWithNumber(value) ? readPair(value, true) : undefined;
}

/** Reads the center of a search: a pair of exactly two numbers, or a GeoJSON point, whose `type` MongoDB does not check. */
export function readPoint(value: Value): Point | string {
  return isDocument(value) && !isPair(value) ? readGeoJsonPoint(value) : readPair(value);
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

/** Whether an object is meant as a pair. GeoJSON may have further members, such as an accuracy, also before its own. */
export function isPair(document: AnyDocument): boolean {
  if (!beginsWithNumber(document)) return false;
  const type = memberOf(document, "type");
  if (type === "GeometryCollection") return memberOf(document, "geometries") === undefined;
  const isSimple = typeof type === "string" && SIMPLE_TYPES.includes(type);
  return !isSimple || memberOf(document, "coordinates") === undefined;
}

function beginsWithNumber(document: AnyDocument): boolean {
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
    return mayBeBig || "only a standalone Polygon can have strict winding order";
  return (
    `unknown crs ${JSON.stringify(name.slice(0, 60))}; ` +
    `the supported names are ${USUAL_CRS.join(", ")} and ${STRICT_WINDING}`
  );
}

const SIMPLE_TYPES = [
  "Point",
  "LineString",
  "Polygon",
  "MultiPoint",
  "MultiLineString",
  "MultiPolygon",
];

type Problem = string | undefined;

/** Collects the parts of one geometry. Each method returns the first problem, if there is one. */
class FigureReader {
  readonly #edges = new EdgeList();
  readonly #paths: Path[] = [];
  readonly #polygons: Polygon[] = [];
  /** Absent if polygons are not validated. */
  readonly #workLimit: WorkLimit | undefined;
  readonly #isOfQuery: boolean;
  #positions = 0;
  /** A pause follows when so many positions are read. */
  #pauseAt = SLICE_EDGES;

  constructor(isTrusted: boolean, workLimit: WorkLimit | undefined, isOfQuery = false) {
    this.#isOfQuery = isOfQuery;
    this.#workLimit = isTrusted ? undefined : (workLimit ?? new WorkLimit());
  }

  get isLarge(): boolean {
    return this.#positions > SLICE_EDGES;
  }

  *read(geometry: AnyDocument): Sliced<Figure | string> {
    const problem =
      memberOf(geometry, "type") === "GeometryCollection"
        ? yield* this.#each(memberOf(geometry, "geometries"), "geometries", (part, at) =>
            this.#member(part, at),
          )
        : yield* this.#simple(geometry, true);
    return problem ?? new Figure(this.#paths, this.#polygons);
  }

  *#member(part: Value, at: string): Sliced<Problem> {
    if (!isDocument(part)) return `${at} must be an object`;
    const isNested = memberOf(part, "type") === "GeometryCollection";
    const problem = isNested
      ? "a GeometryCollection cannot contain another GeometryCollection"
      : yield* this.#simple(part, false);
    return problem === undefined ? undefined : `in ${at}, ${problem}`;
  }

  *#simple(geometry: AnyDocument, isAlone: boolean): Sliced<Problem> {
    const type = memberOf(geometry, "type");
    if (typeof type !== "string" || !SIMPLE_TYPES.includes(type)) {
      const given = typeof type === "string" ? ` ${JSON.stringify(type.slice(0, 40))}` : "";
      return `unknown GeoJSON type${given}: the type must be ${SIMPLE_TYPES.join(", ")} or GeometryCollection`;
    }
    const isBig = readCrs(geometry, isAlone && type === "Polygon");
    if (typeof isBig === "string") return isBig;
    const coordinates = memberOf(geometry, "coordinates");
    const readPart = (part: Value, at: string): Sliced<Problem> =>
      this.#part(type, part, at, isBig);
    return yield* type.startsWith("Multi")
      ? this.#each(coordinates, "coordinates", readPart)
      : readPart(coordinates, "coordinates");
  }

  *#part(type: string, part: Value, at: string, isBig: boolean): Sliced<Problem> {
    if (type.endsWith("Polygon")) return yield* this.#polygon(part, at, isBig);
    if (type.endsWith("LineString")) return yield* this.#line(part, at);
    const point = this.#position(type === "Point" ? membersOf(part) : part);
    if (typeof point === "string") return `at ${at}, ${point}`;
    this.#paths.push(this.#edges.appendPoint(point));
    return undefined;
  }

  *#line(coordinates: Value, at: string): Sliced<Problem> {
    const path = yield* this.#path(coordinates, at, 0);
    if (typeof path === "string") return path;
    if (path.from === path.to) return `the line at ${at} must have at least 2 different vertices`;
    this.#paths.push(path);
    return undefined;
  }

  *#polygon(coordinates: Value, at: string, isBig: boolean): Sliced<Problem> {
    const rings: Path[] = [];
    const problem = yield* this.#each(coordinates, at, (given, place) =>
      this.#ring(given, place, rings),
    );
    if (problem !== undefined) return problem;
    if (isBig && rings.length > 1)
      return "a polygon with strict winding order can have only one loop";
    const polygon = new Polygon(rings, isBig);
    this.#polygons.push(polygon);
    if (this.#workLimit === undefined) return undefined;
    const lost = this.#isOfQuery ? yield* lostArea(polygon, coordinates, at) : undefined;
    if (lost !== undefined) return lost;
    const show = ({ ring, index }: Edge): string =>
      `${showVertex(membersOf(coordinates)![ring], index)} (${at}[${ring}][${index}])`;
    return yield* polygonProblem(polygon, show, this.#workLimit);
  }

  /** Adds a ring to `rings`. */
  *#ring(coordinates: Value, at: string, rings: Path[]): Sliced<Problem> {
    const ring = yield* this.#path(coordinates, at, rings.length);
    if (typeof ring === "string") return ring;
    const { edges, from, to } = ring;
    if (to > from && !isSame(edges.startOf(from), edges.endOf(to - 1)))
      return `the loop at ${at} is not closed: it must end with its first vertex, ${showVertex(coordinates, 0)}`;
    if (!hasThreeWays(ring)) return `the loop at ${at} must have at least 3 different vertices`;
    rings.push(ring);
    return undefined;
  }

  *#path(coordinates: Value, at: string, ring: number): Sliced<Path | string> {
    if (!Array.isArray(coordinates)) return `${at} must be an array of positions`;
    const from = this.#edges.count;
    this.#edges.expect(Math.min(coordinates.length, POSITIONS_MAX));
    const path: PathReading = { coordinates, at, ring, index: 0, last: undefined };
    while (path.index < coordinates.length) {
      if (this.#isPauseDue()) yield;
      const problem = this.#slice(path);
      if (problem !== undefined) return problem;
    }
    return this.#edges.pathFrom(from);
  }

  /** Reads the next positions of a path. A vertex that repeats the one before it is left out. */
  #slice(path: PathReading): Problem {
    const { coordinates, at, ring } = path;
    const end = Math.min(coordinates.length, path.index + SLICE_EDGES);
    let a = path.last;
    for (let { index } = path; index < end; index++) {
      const b = this.#position(coordinates[index]);
      if (typeof b === "string") return `at ${at}[${index}], ${b}`;
      if (a !== undefined && isSame(a, b)) continue;
      if (a !== undefined && isSame(a, scale(b, -1)))
        return `at ${at}[${index}], ${showVertex(coordinates, index)} is the antipode of the vertex before it; put a vertex between them`;
      if (a !== undefined) this.#edges.appendWay(a, b, ring, index - 1);
      a = b;
    }
    path.index = end;
    path.last = a;
    return undefined;
  }

  *#each(
    list: Value,
    at: string,
    read: (element: DocumentValue, at: string) => Sliced<Problem>,
  ): Sliced<Problem> {
    if (!Array.isArray(list) || list.length === 0) return `${at} must be a non-empty array`;
    for (let index = 0; index < list.length; index++) {
      if (this.#isPauseDue()) yield;
      const problem = yield* read(list[index], `${at}[${index}]`);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #isPauseDue(): boolean {
    if (this.#positions < this.#pauseAt) return false;
    this.#pauseAt = this.#positions + SLICE_EDGES;
    return true;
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

/** Web maps end at about this latitude. */
const MAP_LATITUDE = 85;

/**
 * A map that is zoomed out asks for a box from the longitude -180 to 180. On the sphere these are one meridian, so the ring runs
 * up and down a line, and the query would find nothing. With strict winding, rounding would decide between nothing and all.
 * Only the box of a whole world map with strict winding has one meaning, which is the whole sphere, as in MongoDB.
 */
function* lostArea(polygon: Polygon, coordinates: Value, at: string): Sliced<Problem> {
  const positions = membersOf(membersOf(coordinates)![0])!;
  const reaches = (axis: number, end: number): boolean =>
    [-1, 1].every((sign) =>
      positions.some((position) => sign * numberOf(membersOf(position)![axis])! >= end),
    );
  const spansAll = reaches(0, 180);
  if (!(spansAll || polygon.isBig) || (yield* polygon.hasArea())) return undefined;
  if (!spansAll)
    return `the loop at ${at}[0] has no area, so strict winding order cannot determine its interior`;
  if (polygon.isBig && reaches(1, MAP_LATITUDE)) return undefined;
  return (
    `the loop at ${at}[0] has no area, because the longitudes -180 and 180 are the same; ` +
    "to cover all longitudes, use $box, a MultiPolygon of narrower parts, or a condition without this shape"
  );
}

/** How far the positions of a line or a ring are read. */
interface PathReading {
  readonly coordinates: readonly DocumentValue[];
  readonly at: string;
  readonly ring: number;
  /** Of the next position. */
  index: number;
  last: Vector | undefined;
}

/** A long way is two edges with the same `index`. */
function hasThreeWays({ edges, from, to }: Path): boolean {
  if (to - from > 4) return true;
  for (let at = from + 1; at < to - 1; at++) {
    const { index } = edges.at(at);
    if (index > edges.at(from).index && index < edges.at(to - 1).index) return true;
  }
  return false;
}

function showVertex(positions: Value, index: number): string {
  const [x, y] = membersOf(membersOf(positions)![index])!;
  return `[${numberOf(x)}, ${numberOf(y)}]`;
}
