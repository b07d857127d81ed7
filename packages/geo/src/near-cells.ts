/** The tree of cells as a search for the nearest shapes sees it: each cell knows how near and how far its points can be. */
import {
  type CellRange,
  type Grid,
  LEAF_LEVEL,
  type Square,
  cellAt,
  cellInGrid,
  cellOfPoint,
  vectorOnFace,
} from "./cells.ts";
import { CELL_RADIUS_MAX } from "./covering.ts";
import { type Position, RADIANS_PER_DEGREE, angleBetween, vectorOf } from "./vector.ts";

export interface NearCell extends Square {
  /** No point of the cell is nearer to the center. It is an angle on the sphere, and has the grid's units in the plane. */
  readonly nearest: number;
  /** No point of the cell is further. */
  readonly furthest: number;
}

/** More than rounding can add to an angle. */
const ANGLE_MARGIN = 1e-12;

/** The cells around one center. */
export class NearCells {
  /** The smallest cell that holds the center. */
  readonly centerCell: number;
  readonly #faceCount: number;
  readonly #measure: (square: Square) => NearCell;

  /** @param grid Without one, the cells are those of the sphere, and so is the space. */
  constructor(center: Position, space: "sphere" | "plane", grid?: Grid) {
    this.centerCell = grid === undefined ? cellOfPoint(center) : cellInGrid(grid, center);
    this.#faceCount = grid === undefined ? 6 : 1;
    this.#measure = grid === undefined ? onSphere(center) : inGrid(center, space, grid);
  }

  /** The largest cells. */
  faces(): NearCell[] {
    return Array.from({ length: this.#faceCount }, (_, face) =>
      this.#measure({ face, i: 0, j: 0, level: 0 }),
    );
  }

  /** The cell must not be a leaf. */
  quartersOf({ face, i, j, level }: NearCell): NearCell[] {
    return [0, 1, 2, 3].map((at) =>
      this.#measure({ face, i: 2 * i + (at >> 1), j: 2 * j + (at & 1), level: level + 1 }),
    );
  }

  isLeaf({ level }: NearCell): boolean {
    return level === LEAF_LEVEL;
  }

  /** The numbers of a cell and of all cells within it. Its own number is in the middle. */
  rangeOf({ face, i, j, level }: NearCell): CellRange {
    const cell = cellAt(face, i, j, level);
    const size = sizeAt(level);
    return { first: cell - size + 1, last: cell + size - 1 };
  }

  /** The level of the smallest cell that holds both the center and this cell, or -1. */
  levelSharedWith(cell: number): number {
    const isShared = (width: number): boolean =>
      Math.floor(cell / width) === Math.floor(this.centerCell / width);
    let level = -1;
    while (level < LEAF_LEVEL && isShared(2 * sizeAt(level + 1))) level++;
    return level;
  }
}

function sizeAt(level: number): number {
  const side = 1 << (LEAF_LEVEL - level);
  return side * side;
}

function onSphere(center: Position): (square: Square) => NearCell {
  const axis = vectorOf(center);
  return (square) => {
    const width = 1 / (1 << square.level);
    const middle = vectorOnFace(square.face, (square.i + 0.5) * width, (square.j + 0.5) * width);
    return inCircle(square, angleBetween(axis, middle), CELL_RADIUS_MAX * width + ANGLE_MARGIN);
  };
}

function inGrid(
  center: Position,
  space: "sphere" | "plane",
  { min, max }: Grid,
): (square: Square) => NearCell {
  // Rounding may put a point into the cell next to its own.
  const margin = 16 * Number.EPSILON * Math.max(Math.abs(min), Math.abs(max));
  const axis = vectorOf(center);
  return (square) => {
    const width = (max - min) / (1 << square.level);
    const middle = { x: min + (square.i + 0.5) * width, y: min + (square.j + 0.5) * width };
    const radius = width * Math.SQRT1_2 + margin;
    if (space === "plane")
      return inCircle(square, Math.hypot(middle.x - center.x, middle.y - center.y), radius);
    // No way is longer on the sphere than on the map of longitudes and latitudes.
    const angle = radius * RADIANS_PER_DEGREE + ANGLE_MARGIN;
    return inCircle(square, angle < Math.PI ? angleBetween(axis, vectorOf(middle)) : 0, angle);
  };
}

function inCircle({ face, i, j, level }: Square, distance: number, radius: number): NearCell {
  return {
    face,
    i,
    j,
    level,
    nearest: Math.max(0, distance - radius),
    furthest: distance + radius,
  };
}
