import { type Sliced } from "@kvs/env";
import { type Path } from "./edge-list.ts";
import { type Edge, TOUCH, chordToEdge, crossClearly, isSameEdge, middleOf } from "./edge.ts";
import { type Polygon } from "./polygon.ts";
import { type WorkLimit } from "./work-limit.ts";
import { isSame } from "./vector.ts";

/**
 * Why MongoDB would refuse a polygon whose rings are closed, if it would:
 *
 * 1. No two edges cross, and no ring has a vertex twice.
 * 2. No two rings share an edge, and a hole shares at most one vertex with the first ring.
 * 3. Each hole lies within the first ring, and within no other hole.
 *
 * Where a vertex lies on another edge, the rounding of its coordinates decides in MongoDB whether they cross. Here they
 * do not, so that what MongoDB has stored can be restored.
 *
 * @param show Names the vertex at which an edge begins.
 */
export function* polygonProblem(
  polygon: Polygon,
  show: (edge: Edge) => string,
  workLimit: WorkLimit,
): Sliced<string | undefined> {
  const touchingHoles = new Set<number>();
  const problemOf = (first: Edge, second: Edge): string | undefined => {
    if (crossClearly(first, second))
      return `the edges starting at ${show(first)} and ${show(second)} cross`;
    if (first.ring === second.ring)
      return isSame(first.a, second.a)
        ? `a loop has duplicate vertices: ${show(first)} and ${show(second)}`
        : undefined;
    if (isSameEdge(first, second))
      return `two loops share an edge, which starts at ${show(first)} in one and at ${show(second)} in the other`;
    if (Math.min(first.ring, second.ring) > 0 || !isSame(first.a, second.a)) return undefined;
    const hole = first.ring > 0 ? first : second;
    if (touchingHoles.has(hole.ring))
      return `a hole shares more than one vertex with the outer loop, including ${show(hole)}`;
    touchingHoles.add(hole.ring);
    return undefined;
  };
  let problem: string | undefined;
  yield* polygon.prepare();
  yield* polygon.tree.somePair(
    (first, second) => (problem = problemOf(first, second)) !== undefined,
    workLimit,
  );
  for (const hole of polygon.rings.slice(1))
    problem ??= yield* holeProblem(polygon, hole, show, workLimit);
  return problem;
}

/** No rings cross, so one point of the hole that touches no other ring tells where all of it lies. */
function* holeProblem(
  polygon: Polygon,
  { edges, from, to }: Path,
  show: (edge: Edge) => string,
  workLimit: WorkLimit,
): Sliced<string | undefined> {
  for (let at = from; at < to; at++) {
    if (workLimit.isPauseDue()) yield;
    const edge = edges.at(at);
    const point = middleOf(edge.a, edge.b);
    const touches = (other: Edge): boolean =>
      other.ring !== edge.ring && chordToEdge(point, other) <= TOUCH;
    if (polygon.tree.someNear(edge, touches, workLimit)) continue;
    const around = polygon.ringsAround(point, workLimit);
    around.delete(edge.ring);
    if (!around.has(0))
      return (
        `the loop with the vertex ${show(edge)} is not inside the first loop; ` +
        "additional loops must be holes, so use a MultiPolygon for separate areas"
      );
    return around.size > 1
      ? `the hole with the vertex ${show(edge)} is inside another hole`
      : undefined;
  }
  return undefined;
}
