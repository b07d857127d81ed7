import { type DocumentValue, entriesIn, isDocument } from "@kvs/codec/internal";
import { type Sliced, atOnce, unreachable } from "@kvs/env/internal";
import { TOUCH } from "./edge.ts";
import { FlatPolygon } from "./flat-polygon.ts";
import {
  POSITIONS_MAX,
  isPair,
  membersOf,
  numberOf,
  offEarth,
  readPair,
  readQueryShape,
} from "./read-shape.ts";
import { type Figure, type Shape, figureOf, flatDistance } from "./shape.ts";
import { WorkLimit } from "./work-limit.ts";
import {
  type Position,
  type Vector,
  angleOfChord,
  chordBetween,
  chordOfAngle,
  isOnEarth,
  scale,
  vectorOf,
} from "./vector.ts";

/** What `$geoWithin` or `$geoIntersects` asks about. */
export type Region = SphereRegion | FlatRegion;

export type SphereRegion =
  | { readonly type: "geometry"; readonly figure: Figure }
  | {
      readonly type: "cap";
      readonly center: Vector;
      readonly radians: number;
      /** The chord of the radius and the border's tolerance. */
      readonly chord: number;
    };

/** These hold only points, and take longitudes and latitudes as coordinates of a plane. */
export type FlatRegion =
  | { readonly type: "box"; readonly min: Position; readonly max: Position }
  | { readonly type: "circle"; readonly center: Position; readonly radius: number }
  | { readonly type: "polygon"; readonly polygon: FlatPolygon };

export type Relation = "within" | "intersects";

export function isOnSphere(region: Region): region is SphereRegion {
  return region.type === "geometry" || region.type === "cap";
}

/**
 * Reads the operand of `$geoWithin` or `$geoIntersects`, such as `{$box: [[0, 0], [1, 1]]}`.
 *
 * @param workLimit Bounds the validation of several regions together.
 * @returns The region, or what is wrong with the operand.
 * @throws {KvsError} `GEO_TOO_COMPLEX`.
 */
export function readRegion(
  relation: Relation,
  operand: DocumentValue,
  workLimit?: WorkLimit,
): Region | string {
  return atOnce(readRegionInSlices(relation, operand, workLimit));
}

/** As `readRegion`, with pauses. */
export function* readRegionInSlices(
  relation: Relation,
  operand: DocumentValue,
  workLimit?: WorkLimit,
): Sliced<Region | string> {
  // Old applications still send this option, which MongoDB ignores.
  const [first, second] = entriesIn(operand).filter(([name]) => name !== "$uniqueDocs");
  if (first === undefined || second !== undefined)
    return `the operand must be an object with exactly one of ${SPECIFIERS}`;
  const [name, value] = first;
  const region =
    (name === "$geometry" ? yield* readGeometry(value, workLimit) : READERS.get(name)?.(value)) ??
    `unknown geo specifier ${JSON.stringify(name.slice(0, 40))}; expected one of ${SPECIFIERS}`;
  if (typeof region === "string") return region;
  if (relation === "intersects")
    return region.type === "geometry" ? region : "$geoIntersects supports only $geometry";
  return region.type === "geometry" && region.figure.polygons.length === 0
    ? "$geoWithin requires a Polygon or a MultiPolygon; use $geoIntersects for points and lines"
    : region;
}

/**
 * Whether a stored shape lies within the region, or intersects it. A border belongs to its region.
 *
 * @throws {KvsError} `GEO_TOO_COMPLEX`.
 */
export function relates(shape: Shape, relation: Relation, region: Region): boolean {
  if (!isOnSphere(region)) return shape.type === "point" && holdsFlat(region, shape);
  if (shape.type === "point" ? !isOnEarth(shape) : shape.isBig) return false;
  const workLimit = new WorkLimit();
  if (region.type === "cap") {
    if (shape.type === "point") return chordBetween(region.center, vectorOf(shape)) <= region.chord;
    // The furthest point from the center is the nearest one to its antipode.
    const furthest = Math.PI - angleOfChord(shape.chordTo(scale(region.center, -1), workLimit));
    return furthest <= region.radians + TOUCH;
  }
  const { figure } = region;
  if (shape.type === "figure")
    return relation === "within"
      ? figure.contains(shape, workLimit)
      : figure.intersects(shape, workLimit);
  const point = vectorOf(shape);
  return relation === "within" ? figure.covers(point, workLimit) : figure.touches(point, workLimit);
}

/** As `relates`, with pauses while two figures are compared. */
export function* relatesInSlices(
  shape: Shape,
  relation: Relation,
  region: Region,
): Sliced<boolean> {
  if (shape.type === "point" || shape.isBig || region.type !== "geometry")
    return relates(shape, relation, region);
  return yield* relation === "within"
    ? region.figure.containsInSlices(shape, new WorkLimit())
    : region.figure.intersectsInSlices(shape, new WorkLimit());
}

function holdsFlat(region: FlatRegion, point: Position): boolean {
  switch (region.type) {
    case "box": {
      const { min, max } = region;
      return point.x >= min.x && point.x <= max.x && point.y >= min.y && point.y <= max.y;
    }
    case "circle":
      return flatDistance(region.center, point) <= region.radius;
    case "polygon":
      return region.polygon.holds(point);
    default:
      return unreachable(region, "kind of region");
  }
}

const READERS = new Map<string, (value: DocumentValue) => Region | string>([
  ["$box", readBox],
  ["$polygon", readPolygon],
  ["$center", readCircle],
  ["$centerSphere", readCap],
]);

const SPECIFIERS = ["$geometry", ...READERS.keys()].join(", ");

function* readGeometry(value: DocumentValue, workLimit?: WorkLimit): Sliced<Region | string> {
  const isGeoJson = isDocument(value) && !isPair(value);
  const shape = isGeoJson ? yield* readQueryShape(value, workLimit) : readPair(value);
  if (typeof shape === "string") return shape;
  if (shape.type === "point" && !isOnEarth(shape)) return offEarth(shape);
  return { type: "geometry", figure: figureOf(shape) };
}

function readBox(value: DocumentValue): Region | string {
  const [first, second] = membersOf(value) ?? [];
  const corners = readPairs([first, second]);
  if (typeof corners === "string") return `$box must have two corner points: ${corners}`;
  const xs = corners.map(({ x }) => x);
  const ys = corners.map(({ y }) => y);
  const min = { x: Math.min(...xs), y: Math.min(...ys) };
  return { type: "box", min, max: { x: Math.max(...xs), y: Math.max(...ys) } };
}

function readPolygon(value: DocumentValue): Region | string {
  const members = membersOf(value) ?? [];
  if (members.length < 3 || members.length > POSITIONS_MAX)
    return `$polygon must have 3 to ${POSITIONS_MAX} points`;
  const vertices = readPairs(members);
  if (typeof vertices === "string") return `in $polygon, ${vertices}`;
  return { type: "polygon", polygon: new FlatPolygon(vertices) };
}

function readPairs(values: readonly (DocumentValue | undefined)[]): Position[] | string {
  const pairs = values.map((value) => readPair(value));
  return pairs.find((pair) => typeof pair === "string") ?? (pairs as Position[]);
}

function readCircle(value: DocumentValue): Extract<Region, { type: "circle" }> | string {
  const members = membersOf(value);
  if (members?.length !== 2) return "a circle must have the form [[x, y], radius]";
  const center = readPair(members[0]);
  if (typeof center === "string") return `in the center of a circle, ${center}`;
  const radius = numberOf(members[1]) ?? Number.NaN;
  return radius >= 0
    ? { type: "circle", center, radius }
    : "the radius must be a non-negative number";
}

function readCap(value: DocumentValue): Region | string {
  const circle = readCircle(value);
  if (typeof circle === "string") return circle;
  const { center, radius } = circle;
  if (!isOnEarth(center)) return offEarth(center);
  // The tolerance widens the angle, because a chord hardly grows near the antipode. There only the rounding is left.
  const chord = chordOfAngle(radius + TOUCH) + 4 * Number.EPSILON;
  return { type: "cap", center: vectorOf(center), radians: radius, chord };
}
