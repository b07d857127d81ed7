/**
 * Cells of the sphere and of a square, numbered along Hilbert's curve. A cell is a number of 52 bits:
 *
 *     face (3 bits) | 2 bits for each level, 0 to 24 | 1 | zeros
 *
 * 1. The cells within a cell have the numbers from `cell - size + 1` to `cell + size - 1`, where `size` is its lowest bit.
 * 2. On the sphere these are the cells of Google's S2, without their last 12 bits. One of level 24 is half a meter wide.
 *    A square is face 0.
 * 3. Indexes store cells, so the cell of a point never changes.
 */
import { type Position, type Vector, normalize, vectorOf } from "./vector.ts";

export const LEAF_LEVEL = 24;
const LEAVES_PER_SIDE = 1 << LEAF_LEVEL;

/** The square of a `2d` index. */
export interface Grid {
  readonly min: number;
  readonly max: number;
  /** Coverings use no level finer than this. */
  readonly bits: number;
}

/** Cells from `first` to `last`, both included. */
export interface CellRange {
  readonly first: number;
  readonly last: number;
}

/** The smallest cell around a longitude and latitude. */
export function cellOfPoint(point: Position): number {
  return cellOfVector(vectorOf(point));
}

/** The smallest cell of the grid around a point. A point outside gets the nearest cell. */
export function cellInGrid({ min, max }: Grid, { x, y }: Position): number {
  return cellAt(0, leafOf((x - min) / (max - min)), leafOf((y - min) / (max - min)), LEAF_LEVEL);
}

/** Projects onto the cube around the sphere. */
export function cellOfVector({ x, y, z }: Vector): number {
  const [sizeX, sizeY, sizeZ] = [Math.abs(x), Math.abs(y), Math.abs(z)];
  if (sizeX > sizeY && sizeX > sizeZ)
    return x > 0 ? cellOnFace(0, y / x, z / x) : cellOnFace(3, z / x, y / x);
  if (sizeY > sizeZ) return y > 0 ? cellOnFace(1, -x / y, z / y) : cellOnFace(4, z / y, -x / y);
  return z > 0 ? cellOnFace(2, -x / z, -y / z) : cellOnFace(5, -y / z, -x / z);
}

/** The inverse of the projection. `s` and `t` go from 0 to 1 across the face. */
export function vectorOnFace(face: number, s: number, t: number): Vector {
  const u = stretch(s);
  const v = stretch(t);
  if (face === 0) return normalize({ x: 1, y: u, z: v });
  if (face === 1) return normalize({ x: -u, y: 1, z: v });
  if (face === 2) return normalize({ x: -u, y: -v, z: 1 });
  if (face === 3) return normalize({ x: -1, y: -v, z: -u });
  return normalize(face === 4 ? { x: v, y: -1, z: -u } : { x: v, y: u, z: -1 });
}

function cellOnFace(face: number, u: number, v: number): number {
  return cellAt(face, leafOf(shrink(u)), leafOf(shrink(v)), LEAF_LEVEL);
}

/** S2's quadratic transform, which makes the cells of a level about equally large. */
function shrink(u: number): number {
  return u >= 0 ? Math.sqrt(1 + 3 * u) / 2 : 1 - Math.sqrt(1 - 3 * u) / 2;
}

function stretch(s: number): number {
  return s >= 0.5 ? (4 * s * s - 1) / 3 : (1 - 4 * (1 - s) * (1 - s)) / 3;
}

function leafOf(share: number): number {
  return Math.max(0, Math.min(LEAVES_PER_SIDE - 1, Math.floor(share * LEAVES_PER_SIDE)));
}

/** A quadrant's place on the curve, for each of the curve's four orientations. */
const PLACES = [0, 1, 3, 2, 0, 3, 1, 2, 2, 3, 1, 0, 2, 1, 3, 0];
/** How the orientation changes within the quadrant at each place. */
const TURNS = [1, 0, 0, 3];

/** The cell in column `i` and row `j` of a level. */
export function cellAt(face: number, i: number, j: number, level: number): number {
  let orientation = face & 1;
  let cell = face;
  for (let bit = level - 1; bit >= 0; bit--) {
    const place = PLACES[4 * orientation + 2 * ((i >> bit) & 1) + ((j >> bit) & 1)]!;
    cell = 4 * cell + place;
    orientation ^= TURNS[place]!;
  }
  const side = LEAVES_PER_SIDE >> level;
  return (2 * cell + 1) * side * side;
}

/** The lowest bit of a cell. */
function sizeOf(cell: number): number {
  let size = 1;
  while (size < FACE_SIZE && Number.isInteger(cell / (2 * size))) size *= 4;
  return size;
}

const FACE_SIZE = LEAVES_PER_SIDE * LEAVES_PER_SIDE;

/** The ranges that hold these cells and all cells within them, in order. Neighbors are joined. */
export function rangesOf(cells: readonly number[]): CellRange[] {
  const ranges: CellRange[] = [];
  const unjoined = cells.map((cell) => {
    const size = sizeOf(cell);
    return { first: cell - size + 1, last: cell + size - 1 };
  });
  for (const range of unjoined.toSorted((a, b) => a.first - b.first)) {
    const before = ranges.at(-1);
    // The one number between two neighbors is a cell around them, or no cell.
    if (before === undefined || range.first > before.last + 2) ranges.push(range);
    else if (range.last > before.last) ranges.splice(-1, 1, { ...before, last: range.last });
  }
  return ranges;
}

/** The larger cells around these cells that are not in `rangesOf(cells)`, in order. Only lines and areas have such entries. */
export function ancestorsOf(cells: readonly number[]): number[] {
  const ancestors = new Set<number>();
  for (const cell of cells) {
    for (let size = 4 * sizeOf(cell); size <= FACE_SIZE; size *= 4)
      ancestors.add(Math.floor(cell / (2 * size)) * 2 * size + size);
  }
  const ranges = rangesOf(cells);
  return [...ancestors]
    .filter((cell) => !ranges.some(({ first, last }) => first <= cell && cell <= last))
    .toSorted((a, b) => a - b);
}

/** The cell in column `i` and row `j` of a level. */
export interface Square {
  readonly face: number;
  readonly i: number;
  readonly j: number;
  readonly level: number;
}
