import { type Sliced, atOnce } from "@kvs/env";
import { EdgeList, type Path } from "./edge-list.ts";
import { EdgeTree } from "./edge-tree.ts";
import { TOUCH, contacts } from "./edge.ts";
import { BORDER, INSIDE, OUTSIDE, type Polygon } from "./polygon.ts";
import { SLICE_EDGES, WorkLimit } from "./work-limit.ts";
import {
  type Position,
  type Vector,
  angleBetween,
  angleOfChord,
  isOnEarth,
  vectorOf,
} from "./vector.ts";

/** What a document holds, or a query's `$geometry`. A single point is the common case, and stays two numbers. */
export type Shape = Point | Figure;

export interface Point extends Position {
  readonly type: "point";
  /** Whether it is a pair and no GeoJSON. A pair may lie outside of longitudes and latitudes. */
  readonly isLegacy: boolean;
}

/** Any number of points, lines and polygons on the sphere, but at least one. */
export class Figure {
  readonly type = "figure";
  /** Its lines and its points. */
  readonly paths: readonly Path[];
  readonly polygons: readonly Polygon[];
  #tree: EdgeTree | undefined;

  constructor(paths: readonly Path[], polygons: readonly Polygon[]) {
    this.paths = paths;
    this.polygons = polygons;
  }

  /** Whether it is a polygon with MongoDB's strict winding, which only queries may use. */
  get isBig(): boolean {
    return this.polygons[0]?.isBig === true;
  }

  /** Computes with pauses what questions would otherwise compute at once, when they first need it. */
  *prepare(): Sliced<void> {
    if (this.paths.length > 0) this.#tree ??= yield* EdgeTree.of(this.paths);
    let edges = 0;
    for (const polygon of this.polygons) {
      yield* polygon.prepare();
      edges += polygon.rings.at(-1)!.to - polygon.rings[0]!.from;
      if (edges < SLICE_EDGES) continue;
      edges = 0;
      yield;
    }
  }

  /** Whether a polygon holds the point, inside or on its border. */
  covers(point: Vector, workLimit: WorkLimit): boolean {
    for (const polygon of this.polygons)
      if (polygon.locate(point, workLimit) !== OUTSIDE) return true;
    return false;
  }

  /** Whether a point, a line or a border comes within this chord of the point. */
  hasEdgeWithin(point: Vector, chord: number, workLimit: WorkLimit): boolean {
    workLimit.take(this.polygons.length);
    for (const polygon of this.polygons)
      if (polygon.mayReach(point, chord) && polygon.tree.reaches(point, chord, workLimit))
        return true;
    return this.#pathTree()?.reaches(point, chord, workLimit) === true;
  }

  /** The chord to its nearest point. It is 0 inside a polygon. */
  chordTo(point: Vector, workLimit: WorkLimit): number {
    if (this.covers(point, workLimit)) return 0;
    let least = this.#pathTree()?.chordTo(point) ?? Infinity;
    for (const polygon of this.polygons)
      if (polygon.mayReach(point, least)) least = Math.min(least, polygon.tree.chordTo(point));
    return least;
  }

  touches(point: Vector, workLimit: WorkLimit): boolean {
    return (
      this.covers(point, workLimit) || this.#pathTree()?.reaches(point, TOUCH, workLimit) === true
    );
  }

  /** Whether each part of the other lies within one of the polygons. As in MongoDB, a part cannot span two. */
  contains(other: Figure, workLimit: WorkLimit): boolean {
    return atOnce(this.containsInSlices(other, workLimit));
  }

  intersects(other: Figure, workLimit: WorkLimit): boolean {
    return atOnce(this.intersectsInSlices(other, workLimit));
  }

  *containsInSlices(other: Figure, workLimit: WorkLimit): Sliced<boolean> {
    for (const path of other.paths)
      if (!(yield* this.#somePolygon((polygon) => holds(polygon, path, workLimit), workLimit)))
        return false;
    for (const part of other.polygons)
      if (!(yield* this.#somePolygon((polygon) => polygon.contains(part, workLimit), workLimit)))
        return false;
    return true;
  }

  *intersectsInSlices(other: Figure, workLimit: WorkLimit): Sliced<boolean> {
    if (yield* this.#meetsPaths(other.paths, workLimit)) return true;
    for (const part of other.polygons) {
      if (yield* meets(part, this.paths, workLimit)) return true;
      if (yield* this.#somePolygon((polygon) => polygon.overlaps(part, workLimit), workLimit))
        return true;
    }
    return false;
  }

  *#meetsPaths(paths: readonly Path[], workLimit: WorkLimit): Sliced<boolean> {
    if (yield* this.#somePolygon((polygon) => meets(polygon, paths, workLimit), workLimit))
      return true;
    const tree = this.#pathTree();
    if (tree === undefined) return false;
    for (const { edges, from, to } of paths) {
      for (let at = from; at < to; at++) {
        if (workLimit.isPauseDue()) yield;
        const edge = edges.at(at);
        if (tree.someNear(edge, (own) => contacts(edge, own).length > 0, workLimit)) return true;
      }
    }
    return false;
  }

  *#somePolygon(
    isFound: (polygon: Polygon) => Sliced<boolean>,
    workLimit: WorkLimit,
  ): Sliced<boolean> {
    for (const polygon of this.polygons) {
      if (workLimit.isPauseDue()) yield;
      if (yield* isFound(polygon)) return true;
    }
    return false;
  }

  #pathTree(): EdgeTree | undefined {
    return this.paths.length === 0 ? undefined : (this.#tree ??= atOnce(EdgeTree.of(this.paths)));
  }
}

function* holds(polygon: Polygon, path: Path, workLimit: WorkLimit): Sliced<boolean> {
  return ((yield* polygon.trace([path], OUTSIDE, workLimit)) & OUTSIDE) === 0;
}

function* meets(polygon: Polygon, paths: readonly Path[], workLimit: WorkLimit): Sliced<boolean> {
  return ((yield* polygon.trace(paths, INSIDE | BORDER, workLimit)) & (INSIDE | BORDER)) !== 0;
}

/** @param shape A point must be on the Earth. */
export function figureOf(shape: Shape): Figure {
  return shape.type === "figure"
    ? shape
    : new Figure([new EdgeList().appendPoint(vectorOf(shape))], []);
}

/**
 * Makes a function that gives the angle in radians from `center` to the nearest point of a shape. The angle is 0 inside a
 * polygon, and `undefined` for a pair that is not on the Earth. Times `EARTH_RADIUS_METERS` it is MongoDB's distance.
 */
export function anglesFrom(center: Position): (shape: Shape) => number | undefined {
  const from = vectorOf(center);
  return (shape) => {
    if (shape.type === "figure") return angleOfChord(shape.chordTo(from, new WorkLimit()));
    return isOnEarth(shape) ? angleBetween(from, vectorOf(shape)) : undefined;
  };
}

/** The distance in the plane, in the units of the coordinates. */
export function flatDistance(a: Position, b: Position): number {
  const x = Math.abs(a.x - b.x);
  const y = Math.abs(a.y - b.y);
  return x === 0 || y === 0 ? x + y : Math.sqrt(x * x + y * y);
}
