import { type Edge } from "./edge.ts";
import { type Vector, add, cross, dot, normalize } from "./vector.ts";

/** Some edges of a list, of which each begins where the one before it ends: a point, a line or a ring. */
export interface Path {
  readonly edges: EdgeList;
  /** Its edges are those from this number up to, but without, `to`. */
  readonly from: number;
  readonly to: number;
}

/** The numbers of one edge: three each for `a`, `b` and `normal`, then `ring` and `index`. */
const EDGE_NUMBERS = 11;
/** So many edges are kept as objects once they were asked for. A small region is tested against many documents. */
const KEPT_EDGES_MAX = 256;
const NO_NORMAL: Vector = { x: 0, y: 0, z: 0 };

/**
 * The edges of one shape, as a flat list of numbers. An `Edge` with its vectors is nine objects, and collecting those of a
 * long border would cost several times as much as reading it.
 */
export class EdgeList {
  count = 0;
  #numbers: number[] = [];
  readonly #kept: (Edge | undefined)[] = [];

  /** The edges for which it has room. That exceeds `count` if vertices were repeated. */
  get capacity(): number {
    return this.#numbers.length / EDGE_NUMBERS;
  }

  /** Spares an empty list the copies with which it would grow to so many edges. */
  expect(count: number): void {
    if (this.count === 0) this.#numbers = roomFor(count * EDGE_NUMBERS);
  }

  /** Appends the way from `a` to `b`. A long way is halved, because sums of nearly opposite vectors have no precision. */
  appendWay(a: Vector, b: Vector, ring: number, index: number): void {
    const normal = normalOf(a, b);
    const way = { ring, index };
    if (dot(a, b) >= -0.5) return this.#append(a, b, normal, way);
    const middle = normalize(cross(normal, add(a, b, -1)));
    this.#append(a, middle, normal, way);
    this.#append(middle, b, normal, way);
  }

  appendPoint(point: Vector): Path {
    this.#append(point, point, NO_NORMAL, { ring: 0, index: 0 });
    return this.pathFrom(this.count - 1);
  }

  /** The edges from this number to the last one so far. */
  pathFrom(from: number): Path {
    return { edges: this, from, to: this.count };
  }

  at(number: number): Edge {
    if (number >= KEPT_EDGES_MAX) return this.#edgeAt(number);
    return (this.#kept[number] ??= this.#edgeAt(number));
  }

  /** The `a` of an edge. */
  startOf(number: number): Vector {
    return this.#vectorAt(number * EDGE_NUMBERS);
  }

  /** The `b` of an edge. */
  endOf(number: number): Vector {
    return this.#vectorAt(number * EDGE_NUMBERS + 3);
  }

  #append(
    a: Vector,
    b: Vector,
    normal: Vector,
    { ring, index }: Pick<Edge, "ring" | "index">,
  ): void {
    const numbers = this.#numbers;
    const at = this.count++ * EDGE_NUMBERS;
    numbers[at] = a.x;
    numbers[at + 1] = a.y;
    numbers[at + 2] = a.z;
    numbers[at + 3] = b.x;
    numbers[at + 4] = b.y;
    numbers[at + 5] = b.z;
    numbers[at + 6] = normal.x;
    numbers[at + 7] = normal.y;
    numbers[at + 8] = normal.z;
    numbers[at + 9] = ring;
    numbers[at + 10] = index;
  }

  #edgeAt(number: number): Edge {
    const at = number * EDGE_NUMBERS;
    return {
      a: this.#vectorAt(at),
      b: this.#vectorAt(at + 3),
      normal: this.#vectorAt(at + 6),
      ring: this.#numbers[at + 9]! | 0,
      index: this.#numbers[at + 10]! | 0,
    };
  }

  #vectorAt(at: number): Vector {
    const numbers = this.#numbers;
    return { x: numbers[at]!, y: numbers[at + 1]!, z: numbers[at + 2]! };
  }
}

/** A list that is to be filled with so many numbers. A `Float64Array` would make small shapes half as fast. */
export function roomFor(length: number): number[] {
  return new Array<number>(length); // oxlint-disable-line unicorn/no-new-array -- the argument is a length
}

/** The direction of (b + a) × (b − a). That equals 2(a × b), but keeps its precision for points that are very close. */
function normalOf(a: Vector, b: Vector): Vector {
  // Written out, because the four vectors on the way would double the time for reading a border.
  const x = (b.y + a.y) * (b.z - a.z) - (b.z + a.z) * (b.y - a.y);
  const y = (b.z + a.z) * (b.x - a.x) - (b.x + a.x) * (b.z - a.z);
  const z = (b.x + a.x) * (b.y - a.y) - (b.y + a.y) * (b.x - a.x);
  const square = x * x + y * y + z * z;
  const factor = square === 0 ? 1 : 1 / Math.sqrt(square);
  return { x: x * factor, y: y * factor, z: z * factor };
}
