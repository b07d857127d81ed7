/**
 * Which locations a document has at a path, and which values there a geo index refuses. The rules and codes are MongoDB's.
 * geo-rule.ts explains the parameter `readsPairsFirst`.
 */
import { type AnyDocument, type DocumentValue } from "@kvs/codec/internal";
import { type Sliced, atOnce } from "@kvs/env";
import {
  type Grid,
  type Shape,
  isOnEarth,
  membersOf,
  readLeadingPair,
  readPair,
  readShapeInSlices,
} from "@kvs/geo/internal";
import { type DocumentPath, valuesAt } from "../../language/document-path.ts";
import { isNumber } from "../../language/expression/arithmetic.ts";
import { isArray } from "../../language/filter/value-kind.ts";
import { showValue } from "../../language/show-value.ts";
import { follow } from "../index-keys.ts";

export interface Location {
  readonly shape: Shape;
  /** As the document has it. */
  readonly value: DocumentValue;
}

type Problem = readonly [why: string, mongoCode: number];

/** The values that a path reaches. An array at its end is one value, because it may be a pair. */
export function valuesOfPath(members: AnyDocument, path: DocumentPath): readonly DocumentValue[] {
  const { value, at } = follow(members, path.names, 0);
  if (value === undefined) return [];
  return at === path.names.length ? [value] : valuesAt(members, path, "whole");
}

/** The locations in values that an index has accepted. They include all shapes that a filter finds in these values. */
export function* locationsIn(
  values: readonly DocumentValue[],
  readsPairsFirst: boolean,
): Sliced<Location[]> {
  const locations: Location[] = [];
  for (const value of values) {
    const shape = yield* readStoredShape(value, true, readsPairsFirst);
    if (typeof shape !== "string") locations.push({ shape, value });
    // An outdated index accepts invalid GeoJSON that begins with two numbers. That is no list of locations.
    const isList = typeof shape === "string" && readLeadingPair(value) === undefined;
    // A filter also looks at the elements that follow the numbers of a pair.
    const hasMore = isList || (isArray(value) && value.length > 2);
    for (const member of (hasMore ? membersOf(value) : undefined) ?? []) {
      const inner = yield* readStoredShape(member, true, readsPairsFirst);
      if (typeof inner !== "string") locations.push({ shape: inner, value: member });
    }
    if (isFigure(shape)) yield;
  }
  return locations;
}

/** Why a `2dsphere` index cannot hold these values. One that is null or empty stands for no location. */
export function* problemOnSphere(
  values: readonly DocumentValue[],
  readsPairsFirst: boolean,
): Sliced<Problem | undefined> {
  if (values.length === 1 && isEmpty(values[0]!)) return undefined;
  for (const value of values) {
    for (const each of [value, ...shapesBehindPair(value, readsPairsFirst)]) {
      const shape = yield* readStoredShape(each, false, readsPairsFirst);
      const why = whyNotOnSphere(each, shape);
      if (why !== undefined) return [why, 16_755];
      if (isFigure(shape)) yield;
    }
  }
  return undefined;
}

function* readStoredShape(
  value: DocumentValue,
  isTrusted: boolean,
  readsPairsFirst: boolean,
): Sliced<Shape | string> {
  const pair = readsPairsFirst ? readLeadingPair(value) : undefined;
  return pair ?? (yield* readShapeInSlices(value, isTrusted));
}

/** A pause follows each figure, because a document may have thousands that are too small to pause. */
function isFigure(shape: Shape | string): boolean {
  return typeof shape !== "string" && shape.type === "figure";
}

function whyNotOnSphere(value: DocumentValue, shape: Shape | string): string | undefined {
  if (typeof shape === "string") {
    const isList = isArray(value) && membersOf(value[0]) !== undefined;
    return isList
      ? "an array of locations is not a valid shape; " +
          "use a MultiPoint, or an array of documents with one location each"
      : shape;
  }
  if (shape.type === "figure")
    return shape.isBig
      ? "a polygon with strict winding order is only allowed in a query"
      : undefined;
  return isOnEarth(shape)
    ? undefined
    : `longitude/latitude is out of bounds in [${shape.x}, ${shape.y}]: the longitude comes first, from -180 to 180, then the latitude, from -90 to 90`;
}

/** Why a `2d` index cannot hold these values. Each is a pair, a list or object of pairs, or a scalar, which is left out. */
export function problemInGrid(
  values: readonly DocumentValue[],
  grid: Grid,
  readsPairsFirst: boolean,
): Problem | undefined {
  for (const value of values) {
    const members = membersOf(value) ?? [];
    const isPair = members.length > 0 && isNumber(members[0]);
    for (const pair of isPair ? [value, ...shapesBehindPair(value, readsPairsFirst)] : members) {
      const problem = problemOfPair(pair, grid, readsPairsFirst);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function problemOfPair(
  value: DocumentValue,
  { min, max }: Grid,
  readsPairsFirst: boolean,
): Problem | undefined {
  const members = membersOf(value);
  if (members?.length === 0) return undefined;
  // A GeoJSON point that begins with numbers is accepted under both rules. It lies where a filter finds it.
  const point =
    readLeadingPair(value) === undefined
      ? readPair(value, true)
      : atOnce(readStoredShape(value, true, readsPairsFirst));
  if (members === undefined || (typeof point !== "string" && point.type === "figure"))
    return [
      `${showValue(value)} is not a coordinate pair [x, y]; GeoJSON requires a 2dsphere index`,
      16_804,
    ];
  if (typeof point === "string") return [point, members.length === 1 ? 13_068 : 13_026];
  const { x, y } = point;
  if (Math.min(x, y) >= min && Math.max(x, y) <= max) return undefined;
  return [`the point [${x}, ${y}] is outside of the index's range, from ${min} to ${max}`, 13_027];
}

function shapesBehindPair(
  value: DocumentValue,
  readsPairsFirst: boolean,
): readonly DocumentValue[] {
  if (!isArray(value) || value.length <= 2) return [];
  return value.filter(
    (element) => typeof atOnce(readStoredShape(element, true, readsPairsFirst)) !== "string",
  );
}

function isEmpty(value: DocumentValue): boolean {
  return value === null || membersOf(value)?.length === 0;
}
