import { type Vector, add, chordBetween, cross, dot, isSame, normalize, scale } from "./vector.ts";

/** The shortest way from `a` to `b` on the sphere, of at most a third of a turn. A point is an edge from itself to itself. */
export interface Edge {
  readonly a: Vector;
  readonly b: Vector;
  /** Of length 1. It points to the left of the way. */
  readonly normal: Vector;
  /** The number of its ring in a polygon. */
  readonly ring: number;
  /** The place of `a` among the coordinates as they were given. */
  readonly index: number;
}

/**
 * Things that are closer than this angle touch: 3 mm on the Earth. Coordinates are rounded, so without a tolerance
 * hardly any point would lie on an edge. MongoDB's tolerance is the point's smallest cell, which is up to 1 cm wide.
 */
export const TOUCH = 5e-10;

/** A few times what rounding may move a point. */
const ROUNDING = 2e-15;

export function middleOf(a: Vector, b: Vector): Vector {
  return normalize(add(a, b));
}

/** The chord from a point to the nearest point of an edge. */
export function chordToEdge(point: Vector, edge: Edge): number {
  if (!isBeside(point, edge))
    return Math.min(chordBetween(point, edge.a), chordBetween(point, edge.b));
  const height = dot(edge.normal, point);
  const square = Math.min(1, height * height);
  return Math.sqrt((2 * square) / (1 + Math.sqrt(1 - square)));
}

/** Whether the nearest point of the edge's great circle lies between the ends of the edge. */
function isBeside(point: Vector, { a, b, normal }: Edge): boolean {
  const ahead = cross(point, normal);
  return dot(ahead, a) > 0 && dot(ahead, b) < 0 && dot(point, a) + dot(point, b) > 0;
}

/**
 * Where `edge` passes through the plane with this normal, if it does. A vertex in the plane counts as below it, so a
 * path that passes through the plane at a vertex does so with exactly one of its edges.
 */
export function passage({ a, b }: Edge, normal: Vector): Vector | undefined {
  const heightOfA = dot(normal, a);
  const heightOfB = dot(normal, b);
  if (heightOfA > 0 === heightOfB > 0) return undefined;
  return normalize(add(scale(a, Math.abs(heightOfB)), b, Math.abs(heightOfA)));
}

/** The points at which `other` crosses or touches `edge`. Of a stretch that they share, its ends. */
export function contacts(edge: Edge, other: Edge): Vector[] {
  const points = [];
  const crossing = passage(other, edge.normal);
  if (crossing !== undefined && isBeside(crossing, edge)) points.push(crossing);
  if (chordToEdge(other.a, edge) <= TOUCH) points.push(other.a);
  if (chordToEdge(other.b, edge) <= TOUCH) points.push(other.b);
  if (chordToEdge(edge.a, other) <= TOUCH) points.push(edge.a);
  if (chordToEdge(edge.b, other) <= TOUCH) points.push(edge.b);
  return points;
}

/** Whether two edges cross, however their coordinates were rounded. */
export function crossClearly(edge: Edge, other: Edge): boolean {
  if (!straddles(edge, other) || !straddles(other, edge)) return false;
  return isBeside(passage(other, edge.normal)!, edge);
}

function straddles({ a, b }: Edge, { normal }: Edge): boolean {
  const heightOfA = dot(normal, a);
  const heightOfB = dot(normal, b);
  return Math.min(heightOfA, heightOfB) < -ROUNDING && Math.max(heightOfA, heightOfB) > ROUNDING;
}

/** Whether two edges have the same ends, in either direction. */
export function isSameEdge(edge: Edge, { a, b }: Edge): boolean {
  return (isSame(edge.a, a) && isSame(edge.b, b)) || (isSame(edge.a, b) && isSame(edge.b, a));
}
