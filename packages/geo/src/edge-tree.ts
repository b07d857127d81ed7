import { type Edge, type Path, TOUCH, chordToEdge } from "./edge.ts";
import { cellOfVector } from "./cells.ts";
import { type Steps } from "./steps.ts";
import { type Vector, chordBetween } from "./vector.ts";

/**
 * Finds the edges near a point, an edge or a plane without looking at the others. It is a binary tree of boxes in three
 * dimensions, so neither the date line nor the poles are special. Neighbors in a path are neighbors in space, so halving
 * the list of edges makes small boxes without a sort.
 */
export class EdgeTree {
  readonly edges: readonly Edge[];
  readonly #root: Node;

  /** @param paths At least one. */
  constructor(paths: readonly Path[]) {
    this.edges = paths.length === 1 ? paths[0]! : inOrderOfCells(paths).flat();
    this.#root = build(this.edges, 0, this.edges.length);
  }

  /** Whether `isFound` holds for an edge. It is asked only of edges within boxes that pass `mayHold`. */
  some(mayHold: (box: Box) => boolean, isFound: (edge: Edge) => boolean, steps: Steps): boolean {
    const search = (node: Node): boolean => {
      steps.take(1);
      if (!mayHold(node)) return false;
      if (node.left !== undefined) return search(node.left) || search(node.right!);
      steps.take(node.to - node.from);
      for (let at = node.from; at < node.to; at++) if (isFound(this.edges[at]!)) return true;
      return false;
    };
    return search(this.#root);
  }

  /** As `some`, for the edges that may touch this one. */
  someNear(edge: Edge, isFound: (edge: Edge) => boolean, steps: Steps): boolean {
    const around = build([edge], 0, 1);
    return this.some((box) => overlap(box, around) && meetsPlane(box, edge.normal), isFound, steps);
  }

  /** Whether an edge comes within this chord of the point. */
  reaches(point: Vector, chord: number, steps: Steps): boolean {
    return this.some(
      (box) => distanceToBox(point, box) <= chord,
      (edge) => chordToEdge(point, edge) <= chord,
      steps,
    );
  }

  /** Stretches of the paths, among which are all edges that come within this chord of the point. */
  pathsWithin(point: Vector, chord: number, steps: Steps): Path[] {
    const paths: Edge[][] = [];
    const collect = (edge: Edge): boolean => {
      const last = paths.at(-1);
      if (last?.at(-1)!.b === edge.a) last.push(edge);
      else paths.push([edge]);
      return false;
    };
    this.some((box) => distanceToBox(point, box) <= chord, collect, steps);
    return paths;
  }

  /** The chord from the point to the nearest edge. */
  chordTo(point: Vector): number {
    let least = Infinity;
    const search = (node: Node): void => {
      if (distanceToBox(point, node) >= least) return;
      const { left, right } = node;
      if (left === undefined || right === undefined) {
        for (let at = node.from; at < node.to; at++)
          least = Math.min(least, chordToEdge(point, this.edges[at]!));
        return;
      }
      const isLeftNearer = distanceToBox(point, left) <= distanceToBox(point, right);
      search(isLeftNearer ? left : right);
      search(isLeftNearer ? right : left);
    };
    search(this.#root);
    return least;
  }

  /** Whether `isFound` holds for two of the edges. It is asked once of each pair that may touch. */
  somePair(isFound: (first: Edge, second: Edge) => boolean, steps: Steps): boolean {
    const search = (first: Node, second: Node): boolean => {
      steps.take(1);
      if (!overlap(first, second)) return false;
      const { left, right } = first;
      if (left !== undefined && right !== undefined) {
        if (first === second)
          return search(left, left) || search(right, right) || search(left, right);
        return search(second, left) || search(second, right);
      }
      return second.left === undefined ? searchLeaves(first, second) : search(second, first);
    };
    const searchLeaves = (first: Node, second: Node): boolean => {
      for (let at = first.from; at < first.to; at++) {
        const from = first === second ? at + 1 : second.from;
        steps.take(second.to - from);
        for (let other = from; other < second.to; other++)
          if (isFound(this.edges[at]!, this.edges[other]!)) return true;
      }
      return false;
    };
    return search(this.#root, this.#root);
  }
}

/** It holds its edges, and all that touches them. */
export interface Box {
  readonly minX: number;
  readonly minY: number;
  readonly minZ: number;
  readonly maxX: number;
  readonly maxY: number;
  readonly maxZ: number;
}

interface Node extends Box {
  /** Its edges are those from this place up to, but without, `to`. */
  readonly from: number;
  readonly to: number;
  /** A leaf has neither. */
  readonly left: Node | undefined;
  readonly right: Node | undefined;
}

const LEAF_EDGES_MAX = 4;

function inOrderOfCells(paths: readonly Path[]): Path[] {
  return paths
    .map((path) => ({ path, cell: cellOfVector(path[0]!.a) }))
    .toSorted((first, second) => first.cell - second.cell)
    .map(({ path }) => path);
}

function build(edges: readonly Edge[], from: number, to: number): Node {
  if (to - from <= LEAF_EDGES_MAX) return buildLeaf(edges, from, to);
  const left = build(edges, from, (from + to) >>> 1);
  const right = build(edges, left.to, to);
  return {
    minX: Math.min(left.minX, right.minX),
    minY: Math.min(left.minY, right.minY),
    minZ: Math.min(left.minZ, right.minZ),
    maxX: Math.max(left.maxX, right.maxX),
    maxY: Math.max(left.maxY, right.maxY),
    maxZ: Math.max(left.maxZ, right.maxZ),
    from,
    to,
    left,
    right,
  };
}

function buildLeaf(edges: readonly Edge[], from: number, to: number): Node {
  let minX = Infinity;
  let minY = Infinity;
  let minZ = Infinity;
  let maxX = -Infinity;
  let maxY = -Infinity;
  let maxZ = -Infinity;
  for (let at = from; at < to; at++) {
    const { a, b } = edges[at]!;
    const chord = chordBetween(a, b);
    // An arc rises above its chord by less than a quarter of the chord's square.
    const margin = (chord * chord) / 4 + TOUCH;
    minX = Math.min(minX, a.x - margin, b.x - margin);
    minY = Math.min(minY, a.y - margin, b.y - margin);
    minZ = Math.min(minZ, a.z - margin, b.z - margin);
    maxX = Math.max(maxX, a.x + margin, b.x + margin);
    maxY = Math.max(maxY, a.y + margin, b.y + margin);
    maxZ = Math.max(maxZ, a.z + margin, b.z + margin);
  }
  return { minX, minY, minZ, maxX, maxY, maxZ, from, to, left: undefined, right: undefined };
}

function overlap(a: Box, b: Box): boolean {
  return (
    a.minX <= b.maxX &&
    b.minX <= a.maxX &&
    a.minY <= b.maxY &&
    b.minY <= a.maxY &&
    a.minZ <= b.maxZ &&
    b.minZ <= a.maxZ
  );
}

/** Whether the plane through the sphere's center with this normal passes through the box. */
export function meetsPlane(box: Box, { x, y, z }: Vector): boolean {
  const height = x * (box.minX + box.maxX) + y * (box.minY + box.maxY) + z * (box.minZ + box.maxZ);
  const reach =
    Math.abs(x) * (box.maxX - box.minX) +
    Math.abs(y) * (box.maxY - box.minY) +
    Math.abs(z) * (box.maxZ - box.minZ);
  return Math.abs(height) <= reach;
}

function distanceToBox(point: Vector, box: Box): number {
  const x = Math.max(0, box.minX - point.x, point.x - box.maxX);
  const y = Math.max(0, box.minY - point.y, point.y - box.maxY);
  const z = Math.max(0, box.minZ - point.z, point.z - box.maxZ);
  return Math.sqrt(x * x + y * y + z * z);
}
