import { type Sliced, atOnce } from "@kvs/env";
import { type Path } from "./edge-list.ts";
import { EdgeTree } from "./edge-tree.ts";
import { type Edge, TOUCH, contacts, isSameEdge, middleOf, passage } from "./edge.ts";
import { SLICE_EDGES, type WorkLimit } from "./work-limit.ts";
import { type Vector, add, chordBetween, cross, dot, isSame, normalize, scale } from "./vector.ts";

/** Where a point lies. Where a path runs is a sum of these bits. */
export const INSIDE = 1;
export const OUTSIDE = 2;
export const BORDER = 4;

/**
 * A point of which each ring knows whether it lies inside. Any other point is on the same side if the way between the
 * two crosses the ring an even number of times. No border that people draw runs through it, as many do through a pole.
 */
const REFERENCE = normalize({
  x: -0.412_739_561_803,
  y: -0.538_196_274_911,
  z: -0.734_871_093_457,
});

/** Finding the contacts of two edges takes as long as so many looks at a box. */
const CONTACT_STEPS = 4;

/** An area of the sphere: what its first ring encloses, without what the other rings enclose. */
export class Polygon {
  readonly rings: readonly Path[];
  /** Whether the area is the one to the left of its only ring, as MongoDB's strict winding asks. Else a ring encloses its smaller side. */
  readonly isBig: boolean;
  readonly #center: Vector;
  /** No point of the polygon is further from `#center` than this chord. */
  readonly #reach: number;
  #tree: EdgeTree | undefined;
  #aroundReference: readonly number[] | undefined;

  constructor(rings: readonly Path[], isBig: boolean) {
    this.rings = rings;
    this.isBig = isBig;
    const { edges, from, to } = rings[0]!;
    this.#center = middleOf(edges.startOf(from), edges.startOf((from + to) >>> 1));
    let reach = 0;
    for (let at = from; at < to; at++)
      reach = Math.max(reach, chordBetween(this.#center, edges.startOf(at)));
    // Only a cap of less than a hemisphere holds the edges between its points, and the smaller side of their ring.
    this.#reach = isBig || reach >= 0.99 ? Infinity : reach + 2 * TOUCH;
  }

  get tree(): EdgeTree {
    return (this.#tree ??= atOnce(EdgeTree.of(this.rings)));
  }

  /** Computes with pauses what the first question would otherwise compute at once. */
  *prepare(): Sliced<void> {
    this.#tree ??= yield* EdgeTree.of(this.rings);
    this.#aroundReference ??= yield* ringsAroundReference(this);
  }

  /** False if the first ring only runs along a line and back, so that it has no side of its own. */
  *hasArea(): Sliced<boolean> {
    const ring = this.rings[0]!;
    return !isNoArea(yield* areaOf(ring), ring);
  }

  /** False only if all of the polygon is further from the point than this chord. It costs next to nothing. */
  mayReach(point: Vector, chord: number): boolean {
    return chordBetween(this.#center, point) <= this.#reach + chord;
  }

  /** `INSIDE`, `OUTSIDE` or `BORDER`. */
  locate(point: Vector, workLimit: WorkLimit): number {
    workLimit.take(1);
    if (!this.mayReach(point, 0)) return OUTSIDE;
    if (this.tree.reaches(point, TOUCH, workLimit)) return BORDER;
    let count = this.#ringsAroundReference().length;
    this.#crossings(point, () => count++, workLimit);
    return count % 2 === 1 ? INSIDE : OUTSIDE;
  }

  /** The numbers of the rings that enclose a point. A ring on which the point lies may be among them or not. */
  ringsAround(point: Vector, workLimit: WorkLimit): Set<number> {
    const rings = new Set(this.#ringsAroundReference());
    this.#crossings(point, ({ ring }) => rings.delete(ring) || rings.add(ring), workLimit);
    return rings;
  }

  /**
   * Where the paths run, as a sum of bits. A line has `BORDER` only if it runs along the border, not if it meets it at a
   * point. The search ends once it has found one of the bits in `enough`.
   */
  *trace(paths: readonly Path[], enough: number, workLimit: WorkLimit): Sliced<number> {
    let found = 0;
    for (const { edges, from, to } of paths) {
      let isKnown = false;
      for (let at = from; at < to; at++) {
        if (workLimit.isPauseDue()) yield;
        const edge = edges.at(at);
        const cuts = isSame(edge.a, edge.b) ? [] : this.#cutsOf(edge, workLimit);
        // A path that meets no border stays on its side, so one point tells for all such edges in a row.
        if (cuts === "shared") found |= BORDER;
        else if (cuts.length > 0) found |= yield* this.#tracePieces(edge, cuts, enough, workLimit);
        else if (!isKnown) found |= this.locate(edge.a, workLimit);
        isKnown = cuts !== "shared" && cuts.length === 0;
        if ((found & enough) !== 0) return found;
      }
    }
    return found;
  }

  /** Whether no part of the other polygon is outside. They may share borders. */
  *contains(other: Polygon, workLimit: WorkLimit): Sliced<boolean> {
    workLimit.take(1);
    if (!this.mayReach(other.#center, other.#reach)) return false;
    const found = yield* this.trace(other.rings, OUTSIDE, workLimit);
    if ((found & OUTSIDE) !== 0 || (yield* other.#isEnteredBy(this, workLimit))) return false;
    // A polygon that has its whole border on ours is either this one or one of its holes.
    return (found & INSIDE) !== 0 || (yield* this.#holdsInteriorOf(other, workLimit));
  }

  /** Whether the two share some area. As in MongoDB, neighbors that share only a border do not. */
  *overlaps(other: Polygon, workLimit: WorkLimit): Sliced<boolean> {
    workLimit.take(1);
    if (!this.mayReach(other.#center, other.#reach)) return false;
    return (
      (yield* this.#isEnteredBy(other, workLimit)) ||
      (yield* other.#isEnteredBy(this, workLimit)) ||
      (yield* this.#holdsInteriorOf(other, workLimit))
    );
  }

  /** Whether the other's border runs through our interior. Only edges within our reach are looked at. */
  *#isEnteredBy(other: Polygon, workLimit: WorkLimit): Sliced<boolean> {
    const paths =
      other.#reach <= this.#reach
        ? other.rings
        : other.tree.pathsWithin(this.#center, this.#reach, workLimit);
    return ((yield* this.trace(paths, INSIDE, workLimit)) & INSIDE) !== 0;
  }

  /** Asks about one point that lies just inside the other polygon. */
  *#holdsInteriorOf(other: Polygon, workLimit: WorkLimit): Sliced<boolean> {
    const { edges, from, to } = other.rings[0]!;
    for (let at = from; at < to; at++) {
      if (workLimit.isPauseDue()) yield;
      const { a, b, normal } = edges.at(at);
      for (const side of [3 * TOUCH, -3 * TOUCH]) {
        const point = normalize(add(middleOf(a, b), normal, side));
        if (other.locate(point, workLimit) === INSIDE)
          return this.locate(point, workLimit) === INSIDE;
      }
    }
    // The other polygon has no area, so its border stands for it.
    return this.locate(edges.startOf(from), workLimit) !== OUTSIDE;
  }

  /** Where the edge meets the border. Neighbors have many edges in common, which need no further look. */
  #cutsOf(edge: Edge, workLimit: WorkLimit): Vector[] | "shared" {
    const cuts: Vector[] = [];
    const collect = (other: Edge): boolean => {
      if (isSameEdge(edge, other)) return true;
      workLimit.take(CONTACT_STEPS);
      cuts.push(...contacts(edge, other));
      return false;
    };
    return this.tree.someNear(edge, collect, workLimit) ? "shared" : cuts;
  }

  /** Between two cuts an edge stays on one side, so the middle of each piece tells. */
  *#tracePieces(
    { a, b }: Edge,
    cuts: readonly Vector[],
    enough: number,
    workLimit: WorkLimit,
  ): Sliced<number> {
    const ends = cuts.toSorted((first, second) => chordBetween(a, first) - chordBetween(a, second));
    let found = 0;
    let start = a;
    for (const end of [...ends, b]) {
      if (workLimit.isPauseDue()) yield;
      if (chordBetween(start, end) > TOUCH) found |= this.locate(middleOf(start, end), workLimit);
      if ((found & enough) !== 0) break;
      start = end;
    }
    return found === 0 ? BORDER : found;
  }

  /** Visits the edges that the way from the reference to the point crosses. */
  #crossings(point: Vector, visit: (edge: Edge) => unknown, workLimit: WorkLimit): void {
    const normal = cross(REFERENCE, point);
    const afterStart = cross(normal, REFERENCE);
    const beforeEnd = cross(point, normal);
    const look = (edge: Edge): void => {
      const at = passage(edge, normal);
      if (at !== undefined && dot(at, afterStart) > 0 && dot(at, beforeEnd) > 0) visit(edge);
    };
    this.tree.visitAlong(normal, look, workLimit);
  }

  #ringsAroundReference(): readonly number[] {
    return (this.#aroundReference ??= atOnce(ringsAroundReference(this)));
  }
}

/** Rings whose sides differ by less than this area are great circles, which enclose their left side. */
const HEMISPHERE_TOLERANCE = 1e-9;

/** The numbers of the rings that enclose the reference. A big ring without an area encloses the whole sphere. */
function* ringsAroundReference({ rings, isBig }: Polygon): Sliced<number[]> {
  const around = [];
  for (const [number, ring] of rings.entries()) {
    if (number % SLICE_EDGES === SLICE_EDGES - 1) yield;
    const area = yield* areaOf(ring);
    const excess = Math.abs(area) - 2 * Math.PI;
    const isOnLeft = area < 0 || (isBig && isNoArea(area, ring));
    if (isBig || Math.abs(excess) < HEMISPHERE_TOLERANCE ? isOnLeft : excess > 0)
      around.push(number);
  }
  return around;
}

/**
 * The triangles from the reference's antipode to the edges of a ring add up to the area of the side without the reference.
 * The sum is positive if that is the left side.
 */
function* areaOf({ edges, from, to }: Path): Sliced<number> {
  let area = 0;
  for (let at = from; at < to; at += SLICE_EDGES) {
    if (at > from) yield;
    area = addTriangles(area, { edges, from: at, to: Math.min(to, at + SLICE_EDGES) });
  }
  return area;
}

/** The mean width below which the area of a ring is only rounding: less than a micrometer on the Earth. */
const WIDTH_MIN = 1e-13;

function isNoArea(area: number, { edges, from, to }: Path): boolean {
  // No edge is longer than 2, so most rings need not be measured.
  if (Math.abs(area) > 2 * (to - from) * WIDTH_MIN) return false;
  let length = 0;
  for (let at = from; at < to; at++) length += chordBetween(edges.startOf(at), edges.endOf(at));
  return Math.abs(area) <= length * WIDTH_MIN;
}

/** The formula of a triangle is Van Oosterom and Strackee's (1983). */
function addTriangles(areaBefore: number, { edges, from, to }: Path): number {
  const apex = scale(REFERENCE, -1);
  let area = areaBefore;
  for (let at = from; at < to; at++) {
    const a = edges.startOf(at);
    const b = edges.endOf(at);
    const volume = dot(apex, cross(a, add(b, a, -1)));
    area += 2 * Math.atan2(volume, 1 + dot(apex, a) + dot(apex, b) + dot(a, b));
  }
  return area;
}
