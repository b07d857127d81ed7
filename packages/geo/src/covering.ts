/**
 * Coverings: a few cells that together hold a shape, and little else. Each function returns them in order, and none lies
 * within another. Two shapes that touch have a cell each of which one lies within the other, so a query reads `rangesOf`
 * and `ancestorsOf` its covering.
 *
 * A cell is judged by the circle around it. That takes one distance, and errs only toward keeping a cell.
 */
import { type Sliced, atOnce } from "@kvs/env";
import { type Grid, LEAF_LEVEL, type Square, cellAt, cellOfPoint, vectorOnFace } from "./cells.ts";
import { TOUCH } from "./edge.ts";
import { type FlatRegion, type Region, type SphereRegion, isOnSphere } from "./region.ts";
import { type Figure, type Shape, flatDistance } from "./shape.ts";
import { WorkLimit } from "./work-limit.ts";
import {
  type Position,
  RADIANS_PER_DEGREE,
  type Vector,
  chordBetween,
  vectorOf,
} from "./vector.ts";

/** Indexes store the cells of shapes, so this number and all that `coverShape` computes must never change. */
const STORED_CELLS_MAX = 8;

/** Each range costs a query one seek, and fewer cells cost it more entries that do not match. */
const QUERY_CELLS_MAX = 16;

/**
 * The cells under which an index stores a shape: one for a point, which must be on the Earth, and at most 8 for others.
 *
 * @throws {KvsError} `GEO_TOO_COMPLEX`.
 */
export function coverShape(shape: Shape): number[] {
  if (shape.type === "point") return [cellOfPoint(shape)];
  return atOnce(coverShapeInSlices(shape));
}

/** As `coverShape`, with pauses. */
export function* coverShapeInSlices(shape: Shape): Sliced<number[]> {
  if (shape.type === "point") return coverShape(shape);
  const workLimit = new WorkLimit();
  const covering = coverSphere(judgeFigure(shape, workLimit), STORED_CELLS_MAX);
  for (;;) {
    const step = covering.next();
    if (step.done === true) return step.value;
    if (workLimit.isPauseDue()) yield;
  }
}

/** @throws {KvsError} `GEO_TOO_COMPLEX`. */
export function coverRegion(region: SphereRegion, cellsMax: number = QUERY_CELLS_MAX): number[] {
  return atOnce(coverSphere(judgeRegion(region), cellsMax));
}

/** Cells of a grid. For a region on the sphere, the grid's coordinates are longitudes and latitudes. */
export function coverRegionInGrid(
  grid: Grid,
  region: Region,
  cellsMax: number = QUERY_CELLS_MAX,
): number[] {
  const judge = isOnSphere(region) ? inDegrees(judgeRegion(region)) : judgeFlat(region);
  return atOnce(coverGrid(grid, judge, cellsMax));
}

/** How much of a cell belongs to what is covered. "some" is never wrong. */
type Share = "none" | "some" | "all";

/** Judges all within a chord of `center`. */
type SphereJudge = (center: Vector, chord: number) => Share;

/** Judges the square that reaches `half` to each side of `center`. */
type FlatJudge = (center: Position, half: number) => Share;

/** Judges the cell in column `i` and row `j` of a level. */
type CellJudge = (face: number, i: number, j: number, level: number) => Share;

/** Splits the largest cells first, as long as their parts fit into `cellsMax`. The faces are kept in any case. It yields after each cell that it judges. */
function* cover(
  faces: number,
  judge: CellJudge,
  levelMax: number,
  cellsMax: number,
): Sliced<number[]> {
  const queue: (Square & { readonly isFinal: boolean })[] = [];
  const offer = (face: number, i: number, j: number, level: number): undefined => {
    const share = judge(face, i, j, level);
    if (share !== "none")
      queue.push({ face, i, j, level, isFinal: share === "all" || level >= levelMax });
  };
  for (let face = 0; face < faces; face++) yield offer(face, 0, 0, 0);
  const cells: number[] = [];
  for (let next = 0; next < queue.length; next++) {
    const { face, i, j, level, isFinal } = queue[next]!;
    if (!isFinal) {
      const before = queue.length;
      for (let at = 0; at < 4; at++)
        yield offer(face, 2 * i + (at >> 1), 2 * j + (at & 1), level + 1);
      const count = cells.length + queue.length - next - 1;
      if (queue.length <= before + 1 || count <= cellsMax) continue;
      queue.length = before;
    }
    cells.push(cellAt(face, i, j, level));
  }
  return cells.toSorted((a, b) => a - b);
}

/** No point of a cell is further from its center than this angle times 2^-level. S2's longest diagonal is 2.44 times that. */
export const CELL_RADIUS_MAX = 1.25;

function coverSphere(judge: SphereJudge, cellsMax: number): Sliced<number[]> {
  const judgeSquare: CellJudge = (face, i, j, level) => {
    const width = 1 / (1 << level);
    const center = vectorOnFace(face, (i + 0.5) * width, (j + 0.5) * width);
    return judge(center, CELL_RADIUS_MAX * width + 2 * TOUCH);
  };
  return cover(6, judgeSquare, LEAF_LEVEL, cellsMax);
}

function coverGrid({ min, max, bits }: Grid, judge: FlatJudge, cellsMax: number): Sliced<number[]> {
  // Rounding may put a point into the cell next to its own.
  const margin = 8 * Number.EPSILON * Math.max(Math.abs(min), Math.abs(max));
  const judgeSquare: CellJudge = (_face, i, j, level) => {
    const width = (max - min) / (1 << level);
    return judge({ x: min + (i + 0.5) * width, y: min + (j + 0.5) * width }, width / 2 + margin);
  };
  return cover(1, judgeSquare, Math.min(bits, LEAF_LEVEL), cellsMax);
}

function judgeRegion(region: SphereRegion): SphereJudge {
  if (region.type === "geometry") return judgeFigure(region.figure, new WorkLimit());
  return (center, chord) => shareOfDisc(chordBetween(region.center, center), chord, region.chord);
}

function judgeFigure(figure: Figure, workLimit: WorkLimit): SphereJudge {
  return (center, chord) => {
    if (figure.hasEdgeWithin(center, chord, workLimit)) return "some";
    return figure.covers(center, workLimit) ? "all" : "none";
  };
}

/** @param distance From the center of a disc to that of a cell, which reaches as far as `cellRadius`. */
function shareOfDisc(distance: number, cellRadius: number, radius: number): Share {
  if (distance - cellRadius > radius) return "none";
  return distance + cellRadius <= radius ? "all" : "some";
}

function judgeFlat(region: FlatRegion): FlatJudge {
  if (region.type === "circle")
    return (center, half) =>
      shareOfDisc(flatDistance(region.center, center), half * Math.SQRT2, region.radius);
  const { min, max } = region.type === "box" ? region : region.polygon;
  return ({ x, y }, half) => {
    const outside = Math.max(min.x - x, x - max.x, min.y - y, y - max.y);
    if (outside > half) return "none";
    return outside <= -half ? "all" : "some";
  };
}

/** No way is longer on the sphere than on the map of longitudes and latitudes, so a square's circle holds it there too. */
function inDegrees(judge: SphereJudge): FlatJudge {
  return (center, half) => {
    if (Math.abs(center.x) - half > 180 || Math.abs(center.y) - half > 90) return "none";
    if (half > 90) return "some";
    return judge(vectorOf(center), half * Math.SQRT2 * RADIANS_PER_DEGREE + 2 * TOUCH);
  };
}
