import { type Sliced } from "@kvs/env";
import { cellOfVector } from "./cells.ts";
import { type EdgeList, type Path, roomFor } from "./edge-list.ts";
import { type Edge, TOUCH, chordToEdge } from "./edge.ts";
import { SLICE_EDGES, type WorkLimit } from "./work-limit.ts";
import { type Vector, chordBetween } from "./vector.ts";

/**
 * The nodes of a tree lie in one list of numbers, and a node is the place of its first number:
 *
 *   minX minY minZ maxX maxY maxZ   a box that holds its edges, and all that touches them
 *   from to                         its edges are those from this place in the tree's order up to, but without, `to`
 *   left right                      both `NO_NODE` in a leaf
 */
type Nodes = number[];
const MAX = 3;
const FROM = 6;
const TO = 7;
const LEFT = 8;
const RIGHT = 9;
const NODE_NUMBERS = 10;
/** The first node is no part of the tree. It has the box of the edge that `someNear` asks about. */
const AROUND = 0;
const NO_NODE = -1;
const LEAF_EDGES_MAX = 4;

/**
 * Finds the edges near a point, an edge or a plane without looking at the others. It is a binary tree of boxes in three
 * dimensions, so neither the date line nor the poles are special. Neighbors in a path are neighbors in space, so halving
 * the list of edges makes small boxes without a sort.
 */
export class EdgeTree {
  readonly #edges: EdgeList;
  /** The numbers of the edges in the tree's order. The edges of a single path need none, and begin at `#first`. */
  readonly #order: readonly number[] | undefined;
  readonly #first: number;
  readonly #nodes: Nodes;
  /** The node that was added last. A node is added after its children. */
  #root = AROUND;

  private constructor({ edges, from }: Path, order: readonly number[] | undefined, count: number) {
    this.#nodes = roomFor(2 * leavesOf(count) * NODE_NUMBERS);
    this.#edges = edges;
    this.#first = from;
    this.#order = order;
  }

  /** @param paths At least one, and all of the same list. */
  static *of(paths: readonly Path[]): Sliced<EdgeTree> {
    const first = paths[0]!;
    const order = paths.length === 1 ? undefined : yield* inOrderOfCells(paths);
    const count = order?.length ?? first.to - first.from;
    const tree = new EdgeTree(first, order, count);
    yield* tree.#buildInSlices(0, count);
    return tree;
  }

  /** Whether `isFound` holds for an edge. It is asked only of those that may touch this one. */
  someNear(edge: Edge, isFound: (edge: Edge) => boolean, workLimit: WorkLimit): boolean {
    const nodes = this.#nodes;
    empty(nodes, AROUND);
    widen(nodes, AROUND, edge.a, edge.b);
    return this.#some(
      (node) => overlap(nodes, node, AROUND) && meetsPlane(nodes, node, edge.normal),
      isFound,
      workLimit,
    );
  }

  /** Visits some edges, among which are all that pass through the plane with this normal. */
  visitAlong(normal: Vector, visit: (edge: Edge) => void, workLimit: WorkLimit): void {
    const look = (edge: Edge): boolean => {
      visit(edge);
      return false;
    };
    this.#some((node) => meetsPlane(this.#nodes, node, normal), look, workLimit);
  }

  /** Whether an edge comes within this chord of the point. */
  reaches(point: Vector, chord: number, workLimit: WorkLimit): boolean {
    return this.#some(
      (node) => distanceToBox(point, this.#nodes, node) <= chord,
      (edge) => chordToEdge(point, edge) <= chord,
      workLimit,
    );
  }

  /** Stretches of a polygon's rings, among which are all edges that come within this chord of the point. */
  pathsWithin(point: Vector, chord: number, workLimit: WorkLimit): Path[] {
    const paths: { edges: EdgeList; from: number; to: number }[] = [];
    let lastRing = -1;
    const collect = ({ ring }: Edge, number: number): boolean => {
      const last = paths.at(-1);
      if (last?.to === number && ring === lastRing) last.to++;
      else paths.push({ edges: this.#edges, from: number, to: number + 1 });
      lastRing = ring;
      return false;
    };
    this.#some((node) => distanceToBox(point, this.#nodes, node) <= chord, collect, workLimit);
    return paths;
  }

  /** The chord from the point to the nearest edge. */
  chordTo(point: Vector): number {
    const nodes = this.#nodes;
    let least = Infinity;
    const search = (node: number): void => {
      if (distanceToBox(point, nodes, node) >= least) return;
      const left = nodes[node + LEFT]!;
      const right = nodes[node + RIGHT]!;
      if (left === NO_NODE) {
        for (let at = nodes[node + FROM]!; at < nodes[node + TO]!; at++)
          least = Math.min(least, chordToEdge(point, this.#edges.at(this.#numberAt(at))));
        return;
      }
      const isLeftNearer = distanceToBox(point, nodes, left) <= distanceToBox(point, nodes, right);
      search(isLeftNearer ? left : right);
      search(isLeftNearer ? right : left);
    };
    search(this.#root);
    return least;
  }

  /** Whether `isFound` holds for two of the edges. It is asked once of each pair that may touch. */
  *somePair(
    isFound: (first: Edge, second: Edge) => boolean,
    workLimit: WorkLimit,
  ): Sliced<boolean> {
    // Pairs of nodes, of which the last is looked at first.
    const open = [this.#root, this.#root];
    while (open.length > 0) {
      if (this.#searchPairs(open, isFound, workLimit)) return true;
      if (open.length > 0) yield;
    }
    return false;
  }

  /** Takes pairs from `open` until a pause is due. */
  #searchPairs(
    open: number[],
    isFound: (first: Edge, second: Edge) => boolean,
    workLimit: WorkLimit,
  ): boolean {
    const nodes = this.#nodes;
    while (open.length > 0 && !workLimit.isPauseDue()) {
      const second = open.pop()!;
      const first = open.pop()!;
      workLimit.take(1);
      if (!overlap(nodes, first, second)) continue;
      const left = nodes[first + LEFT]! | 0;
      const right = nodes[first + RIGHT]! | 0;
      if (left !== NO_NODE && first === second) open.push(left, right, right, right, left, left);
      else if (left !== NO_NODE) open.push(second, right, second, left);
      else if (nodes[second + LEFT] !== NO_NODE) open.push(second, first);
      else if (this.#searchLeaves(first, second, isFound, workLimit)) return true;
    }
    return false;
  }

  #searchLeaves(
    first: number,
    second: number,
    isFound: (first: Edge, second: Edge) => boolean,
    workLimit: WorkLimit,
  ): boolean {
    const edges = this.#edgesOfLeaf(first);
    const others = first === second ? edges : this.#edgesOfLeaf(second);
    for (let at = 0; at < edges.length; at++) {
      const from = first === second ? at + 1 : 0;
      workLimit.take(others.length - from);
      for (let other = from; other < others.length; other++)
        if (isFound(edges[at]!, others[other]!)) return true;
    }
    return false;
  }

  #edgesOfLeaf(node: number): Edge[] {
    const edges = [];
    for (let at = this.#nodes[node + FROM]!; at < this.#nodes[node + TO]!; at++)
      edges.push(this.#edges.at(this.#numberAt(at)));
    return edges;
  }

  /** Whether `isFound` holds for an edge. It is asked only of edges within nodes that pass `mayHold`. */
  #some(
    mayHold: (node: number) => boolean,
    isFound: (edge: Edge, number: number) => boolean,
    workLimit: WorkLimit,
  ): boolean {
    const nodes = this.#nodes;
    const search = (node: number): boolean => {
      workLimit.take(1);
      if (!mayHold(node)) return false;
      const left = nodes[node + LEFT]! | 0;
      if (left !== NO_NODE) return search(left) || search(nodes[node + RIGHT]! | 0);
      const from = nodes[node + FROM]! | 0;
      const to = nodes[node + TO]! | 0;
      workLimit.take(to - from);
      for (let at = from; at < to; at++) {
        const number = this.#numberAt(at);
        if (isFound(this.#edges.at(number), number)) return true;
      }
      return false;
    };
    return search(this.#root);
  }

  #numberAt(place: number): number {
    return this.#order === undefined ? this.#first + (place | 0) : this.#order[place | 0]!;
  }

  *#buildInSlices(from: number, to: number): Sliced<number> {
    if (to - from <= SLICE_EDGES) return this.#build(from, to);
    const left = yield* this.#buildInSlices(from, (from + to) >>> 1);
    yield;
    return this.#join(left, yield* this.#buildInSlices((from + to) >>> 1, to));
  }

  #build(from: number, to: number): number {
    const middle = (from + to) >>> 1;
    if (to - from > LEAF_EDGES_MAX)
      return this.#join(this.#build(from, middle), this.#build(middle, to));
    const nodes = this.#nodes;
    const leaf = this.#add(from, to, NO_NODE, NO_NODE);
    empty(nodes, leaf);
    for (let at = from; at < to; at++) {
      const number = this.#numberAt(at);
      widen(nodes, leaf, this.#edges.startOf(number), this.#edges.endOf(number));
    }
    return leaf;
  }

  #join(left: number, right: number): number {
    const nodes = this.#nodes;
    const node = this.#add(nodes[left + FROM]!, nodes[right + TO]!, left, right);
    for (let at = 0; at < MAX; at++) {
      nodes[node + at] = Math.min(nodes[left + at]!, nodes[right + at]!);
      nodes[node + MAX + at] = Math.max(nodes[left + MAX + at]!, nodes[right + MAX + at]!);
    }
    return node;
  }

  #add(from: number, to: number, left: number, right: number): number {
    const node = (this.#root += NODE_NUMBERS);
    this.#nodes[node + FROM] = from;
    this.#nodes[node + TO] = to;
    this.#nodes[node + LEFT] = left;
    this.#nodes[node + RIGHT] = right;
    return node;
  }
}

function leavesOf(edges: number): number {
  if (edges <= LEAF_EDGES_MAX) return 1;
  const half = edges >>> 1;
  return edges % 2 === 0 ? 2 * leavesOf(half) : leavesOf(half) + leavesOf(half + 1);
}

/** The numbers of the edges of these paths, with the paths in the order of their first cells. */
function* inOrderOfCells(paths: readonly Path[]): Sliced<number[]> {
  const cells: number[] = [];
  for (const { edges, from } of paths)
    if (cells.push(cellOfVector(edges.startOf(from))) % SLICE_EDGES === 0) yield;
  const order: number[] = [];
  for (const place of [...cells.keys()].toSorted((a, b) => cells[a]! - cells[b]!)) {
    const { from, to } = paths[place]!;
    for (let number = from; number < to; number++) order.push(number);
  }
  return order;
}

function empty(boxes: Nodes, box: number): void {
  for (let at = box; at < box + MAX; at++) {
    boxes[at] = Infinity;
    boxes[at + MAX] = -Infinity;
  }
}

/** Makes a box hold the edge from `a` to `b`. */
function widen(boxes: Nodes, box: number, a: Vector, b: Vector): void {
  const chord = chordBetween(a, b);
  // An arc rises above its chord by less than a quarter of the chord's square.
  const margin = (chord * chord) / 4 + TOUCH;
  boxes[box] = Math.min(boxes[box]!, a.x - margin, b.x - margin);
  boxes[box + 1] = Math.min(boxes[box + 1]!, a.y - margin, b.y - margin);
  boxes[box + 2] = Math.min(boxes[box + 2]!, a.z - margin, b.z - margin);
  boxes[box + MAX] = Math.max(boxes[box + MAX]!, a.x + margin, b.x + margin);
  boxes[box + MAX + 1] = Math.max(boxes[box + MAX + 1]!, a.y + margin, b.y + margin);
  boxes[box + MAX + 2] = Math.max(boxes[box + MAX + 2]!, a.z + margin, b.z + margin);
}

function overlap(nodes: Nodes, first: number, second: number): boolean {
  for (let axis = 0; axis < MAX; axis++) {
    if (nodes[first + axis]! > nodes[second + MAX + axis]!) return false;
    if (nodes[second + axis]! > nodes[first + MAX + axis]!) return false;
  }
  return true;
}

/** Whether the plane through the sphere's center with this normal passes through the box. */
function meetsPlane(nodes: Nodes, node: number, { x, y, z }: Vector): boolean {
  const max = node + MAX;
  const height =
    x * (nodes[node]! + nodes[max]!) +
    y * (nodes[node + 1]! + nodes[max + 1]!) +
    z * (nodes[node + 2]! + nodes[max + 2]!);
  const reach =
    Math.abs(x) * (nodes[max]! - nodes[node]!) +
    Math.abs(y) * (nodes[max + 1]! - nodes[node + 1]!) +
    Math.abs(z) * (nodes[max + 2]! - nodes[node + 2]!);
  return Math.abs(height) <= reach;
}

function distanceToBox(point: Vector, nodes: Nodes, node: number): number {
  const x = Math.max(0, nodes[node]! - point.x, point.x - nodes[node + MAX]!);
  const y = Math.max(0, nodes[node + 1]! - point.y, point.y - nodes[node + MAX + 1]!);
  const z = Math.max(0, nodes[node + 2]! - point.z, point.z - nodes[node + MAX + 2]!);
  return Math.sqrt(x * x + y * y + z * z);
}
