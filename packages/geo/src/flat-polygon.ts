import { type Position } from "./vector.ts";

/** So many edges in a row share one range of `y`, by which a test passes over them. */
const RUN_EDGES = 256;

/** The legacy `$polygon`: an area of the plane, whose last vertex is joined to its first. Its edges may cross. */
export class FlatPolygon {
  /** The corners of the box around it. */
  readonly min: Position;
  readonly max: Position;
  readonly #runs: {
    readonly vertices: Position[];
    readonly min: Position;
    readonly max: Position;
  }[] = [];

  constructor(vertices: readonly Position[]) {
    const closed = [...vertices, vertices[0]!];
    for (let from = 0; from < vertices.length; from += RUN_EDGES) {
      const run = closed.slice(from, from + RUN_EDGES + 1);
      this.#runs.push({ vertices: run, min: corner(run, Math.min), max: corner(run, Math.max) });
    }
    this.min = corner(vertices, Math.min);
    this.max = corner(vertices, Math.max);
  }

  /** Whether the point lies on an edge, or an odd number of edges pass to its right. */
  holds({ x, y }: Position): boolean {
    let isInside = false;
    for (const { vertices, min, max } of this.#runs) {
      if (y < min.y || y > max.y || x > max.x) continue;
      for (let at = 1; at < vertices.length; at++) {
        const side = sideOf(vertices[at - 1]!, vertices[at]!, x, y);
        if (side === "on") return true;
        if (side === "left") isInside = !isInside;
      }
    }
    return isInside;
  }
}

/** "left" if the edge passes to the right of the point. Of two edges that meet at the point's height, one counts. */
function sideOf(a: Position, b: Position, x: number, y: number): "on" | "left" | "elsewhere" {
  if (y < Math.min(a.y, b.y) || y > Math.max(a.y, b.y) || x > Math.max(a.x, b.x))
    return "elsewhere";
  const area = (b.x - a.x) * (y - a.y) - (b.y - a.y) * (x - a.x);
  if (area === 0 && x >= Math.min(a.x, b.x)) return "on";
  return a.y > y !== b.y > y && area > 0 === b.y > a.y ? "left" : "elsewhere";
}

function corner(points: readonly Position[], pick: (a: number, b: number) => number): Position {
  let { x, y } = points[0]!;
  for (const point of points) {
    x = pick(x, point.x);
    y = pick(y, point.y);
  }
  return { x, y };
}
