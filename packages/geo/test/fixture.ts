import { type DocumentValue } from "@kvs/codec";
import { type Random } from "@kvs/env";
import {
  type Position,
  type Region,
  type Relation,
  type Shape,
  readRegion,
  readShape,
  relates,
} from "../src/index.ts";

export type Ring = number[][];

export const STRICT = {
  crs: { type: "name", properties: { name: "urn:x-mongodb:crs:strictwinding:EPSG:4326" } },
};

export const point = (...coordinates: number[]) => ({ type: "Point", coordinates });
export const line = (...numbers: number[]) => ({
  type: "LineString",
  coordinates: pairs(...numbers),
});
export const polygon = (...coordinates: Ring[]) => ({ type: "Polygon", coordinates });
export const ring = (...numbers: number[]): Ring => pairs(...numbers, numbers[0]!, numbers[1]!);
export const square = (x: number, y: number, side: number): Ring =>
  ring(x, y, x + side, y, x + side, y + side, x, y + side);

export function pairs(...numbers: number[]): Ring {
  return Array.from({ length: numbers.length / 2 }, (_, at) => numbers.slice(2 * at, 2 * at + 2));
}

export function valid<T>(read: T | string): T {
  if (typeof read === "string") throw new Error(read);
  return read;
}

export const shapeOf = (value: DocumentValue): Shape => valid(readShape(value));
export const regionOf = (operand: DocumentValue, relation: Relation = "within"): Region =>
  valid(readRegion(relation, operand));

export function isWithin(stored: DocumentValue, $geometry: DocumentValue): boolean {
  return relates(shapeOf(stored), "within", regionOf({ $geometry }));
}

export function intersects(stored: DocumentValue, $geometry: DocumentValue): boolean {
  return relates(shapeOf(stored), "intersects", regionOf({ $geometry }, "intersects"));
}

/** Where one arrives after this angle in the direction `bearing`, both in radians. */
export function travel({ x, y }: Position, bearing: number, angle: number): [number, number] {
  const [longitude, latitude] = [(x * Math.PI) / 180, (y * Math.PI) / 180];
  const north = Math.sin(angle) * Math.cos(bearing);
  const east = Math.sin(angle) * Math.sin(bearing);
  const out = Math.cos(angle) * Math.cos(latitude) - north * Math.sin(latitude);
  const up = Math.cos(angle) * Math.sin(latitude) + north * Math.cos(latitude);
  const turned = longitude + Math.atan2(east, out);
  return [
    (Math.atan2(Math.sin(turned), Math.cos(turned)) * 180) / Math.PI,
    (Math.atan2(up, Math.hypot(east, out)) * 180) / Math.PI,
  ];
}

/** A ring that runs clockwise around the center, with a vertex at each of these angles from it. */
export function star(center: Position, angles: readonly number[]): Ring {
  const vertices = angles.map((angle, at) =>
    travel(center, (2 * Math.PI * at) / angles.length, angle),
  );
  return [...vertices, vertices[0]!];
}

/** The date line, the poles, and an edge and a corner of the cube. */
const HARD_PLACES = pairs(
  180,
  0,
  -180,
  30,
  0,
  90,
  70,
  -90,
  0,
  0,
  45,
  0,
  45,
  35.264_389_682_754_654,
);

export function drawPlace(random: Random): Position {
  const hard = HARD_PLACES[Math.floor(random.nextFloat() * 2 * HARD_PLACES.length)];
  return {
    x: hard?.[0] ?? random.nextFloat() * 360 - 180,
    y: hard?.[1] ?? random.nextFloat() * 180 - 90,
  };
}

/** From about a meter to a sixth of a turn. */
export function drawAngle(random: Random): number {
  return 10 ** (-6.5 * random.nextFloat());
}
