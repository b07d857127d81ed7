import { EdgeList, type Path } from "./edge-list.ts";
import { EdgeTree } from "./edge-tree.ts";
import { TOUCH, contacts } from "./edge.ts";
import { BORDER, INSIDE, OUTSIDE, type Polygon } from "./polygon.ts";
import { SLICE_EDGES, Steps, type Work, atOnce } from "./steps.ts";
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
  *prepare(): Work<void> {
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
  covers(point: Vector, steps: Steps): boolean {
    for (const polygon of this.polygons) if (polygon.locate(point, steps) !== OUTSIDE) return true;
    return false;
  }

  /** Whether a point, a line or a border comes within this chord of the point. */
  hasEdgeWithin(point: Vector, chord: number, steps: Steps): boolean {
    steps.take(this.polygons.length);
    for (const polygon of this.polygons)
      if (polygon.mayReach(point, chord) && polygon.tree.reaches(point, chord, steps)) return true;
    return this.#pathTree()?.reaches(point, chord, steps) === true;
  }

  /** The chord to its nearest point. It is 0 inside a polygon. */
  chordTo(point: Vector, steps: Steps): number {
    if (this.covers(point, steps)) return 0;
    let least = this.#pathTree()?.chordTo(point) ?? Infinity;
    for (const polygon of this.polygons)
      if (polygon.mayReach(point, least)) least = Math.min(least, polygon.tree.chordTo(point));
    return least;
  }

  touches(point: Vector, steps: Steps): boolean {
    return this.covers(point, steps) || this.#pathTree()?.reaches(point, TOUCH, steps) === true;
  }

  /** Whether each part of the other lies within one of the polygons. As in MongoDB, a part cannot span two. */
  contains(other: Figure, steps: Steps): boolean {
    return atOnce(this.containsInSlices(other, steps));
  }

  intersects(other: Figure, steps: Steps): boolean {
    return atOnce(this.intersectsInSlices(other, steps));
  }

  *containsInSlices(other: Figure, steps: Steps): Work<boolean> {
    for (const path of other.paths)
      if (!(yield* this.#somePolygon((polygon) => holds(polygon, path, steps), steps)))
        return false;
    for (const part of other.polygons)
      if (!(yield* this.#somePolygon((polygon) => polygon.contains(part, steps), steps)))
        return false;
    return true;
  }

  *intersectsInSlices(other: Figure, steps: Steps): Work<boolean> {
    if (yield* this.#meetsPaths(other.paths, steps)) return true;
    for (const part of other.polygons) {
      if (yield* meets(part, this.paths, steps)) return true;
      if (yield* this.#somePolygon((polygon) => polygon.overlaps(part, steps), steps)) return true;
    }
    return false;
  }

  *#meetsPaths(paths: readonly Path[], steps: Steps): Work<boolean> {
    if (yield* this.#somePolygon((polygon) => meets(polygon, paths, steps), steps)) return true;
    const tree = this.#pathTree();
    if (tree === undefined) return false;
    for (const { edges, from, to } of paths) {
      for (let at = from; at < to; at++) {
        if (steps.isPauseDue()) yield;
        const edge = edges.at(at);
        if (tree.someNear(edge, (own) => contacts(edge, own).length > 0, steps)) return true;
      }
    }
    return false;
  }

  *#somePolygon(isFound: (polygon: Polygon) => Work<boolean>, steps: Steps): Work<boolean> {
    for (const polygon of this.polygons) {
      if (steps.isPauseDue()) yield;
      if (yield* isFound(polygon)) return true;
    }
    return false;
  }

  #pathTree(): EdgeTree | undefined {
    return this.paths.length === 0 ? undefined : (this.#tree ??= atOnce(EdgeTree.of(this.paths)));
  }
}

function* holds(polygon: Polygon, path: Path, steps: Steps): Work<boolean> {
  return ((yield* polygon.trace([path], OUTSIDE, steps)) & OUTSIDE) === 0;
}

function* meets(polygon: Polygon, paths: readonly Path[], steps: Steps): Work<boolean> {
  return ((yield* polygon.trace(paths, INSIDE | BORDER, steps)) & (INSIDE | BORDER)) !== 0;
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
    if (shape.type === "figure") return angleOfChord(shape.chordTo(from, new Steps()));
    return isOnEarth(shape) ? angleBetween(from, vectorOf(shape)) : undefined;
  };
}

/** The distance in the plane, in the units of the coordinates. */
export function flatDistance(a: Position, b: Position): number {
  const x = Math.abs(a.x - b.x);
  const y = Math.abs(a.y - b.y);
  return x === 0 || y === 0 ? x + y : Math.sqrt(x * x + y * y);
}
