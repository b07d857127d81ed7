/** Distances and regions. Points are worked out here; lines and areas by `@kvs/geo`, as a scan without an index does it. */
import {
  type Region,
  type Relation,
  type Shape,
  anglesFrom,
  readRegion,
  readShape,
  relates,
} from "@kvs/geo";
import { type Fields, isFields } from "./values.ts";

export type Pair = readonly [x: number, y: number];

/** A point within 3 mm of a border belongs to the region. */
const BORDER_RADIANS = 5e-10;

/** The coordinates of a pair or a GeoJSON point; `undefined` for anything else. */
export function pairOf(location: unknown): Pair | undefined {
  if (Array.isArray(location)) return location as unknown as Pair;
  const isPoint = isFields(location) && location["type"] === "Point";
  return isPoint ? (location["coordinates"] as Pair) : undefined;
}

/** The angle from a point to the nearest point of a location, in radians. */
export function angleBetween(center: Pair, location: unknown): number {
  const pair = pairOf(location);
  if (pair === undefined)
    return anglesFrom({ x: center[0], y: center[1] })(readShape(location as never) as Shape)!;
  const [one, other] = [unitVectorOf(center), unitVectorOf(pair)];
  const lengthOf = (sign: number): number =>
    Math.hypot(...one.map((it, at) => it + sign * other[at]!));
  return 2 * Math.atan2(lengthOf(-1), lengthOf(1));
}

function unitVectorOf(pair: Pair): number[] {
  const [x, y] = [(pair[0] * Math.PI) / 180, (pair[1] * Math.PI) / 180];
  return [Math.cos(y) * Math.cos(x), Math.cos(y) * Math.sin(x), Math.sin(y)];
}

export function flatDistance([x, y]: Pair, other: Pair): number {
  return Math.hypot(x - other[0], y - other[1]);
}

/** Whether a stored value matches the operand of `$geoWithin` or `$geoIntersects`. */
export function isInRegion(location: unknown, relation: Relation, region: Fields): boolean {
  if (location === undefined) return false;
  const pair = pairOf(location);
  const [name, [first, second] = []] = Object.entries(region).map(
    ([key, value]) => [key, Array.isArray(value) ? value : undefined] as const,
  )[0]!;
  if (pair !== undefined && name === "$centerSphere")
    return angleBetween(first, pair) <= second + BORDER_RADIANS;
  if (pair !== undefined && name === "$center") return flatDistance(first, pair) <= second;
  if (pair !== undefined && name === "$box")
    return pair.every(
      (it, at) => it >= Math.min(first[at], second[at]) && it <= Math.max(first[at], second[at]),
    );
  const shape = readShape(location as never) as Shape;
  return relates(shape, relation, readRegion(relation, region as never) as Region);
}
