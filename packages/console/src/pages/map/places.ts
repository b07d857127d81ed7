/** Finds the locations in documents, and the center of a `$near` in a filter. Stored values may be anything, so nothing here throws. */
import {
  type AnyDocument,
  type DocumentValue,
  Double,
  bsonTypeOf,
  entriesIn,
} from "@kvs/codec/internal";
import { NUMBER_TYPES } from "../../values/numbers.ts";
import { type Fields } from "../../values/completions.ts";
import { preview } from "../../values/print-value.ts";

/** The projection adds the distance under this name. A likelier name could hide a stored field. */
export const DISTANCE = "kvs console distance";
export const EARTH_RADIUS_METERS = 6_378_100;
const NAME_CHARACTERS_MAX = 60;
const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export type Position = [x: number, y: number];

/** One point, one line, or the rings of one area. */
export interface Figure {
  readonly type: "point" | "line" | "area";
  readonly paths: readonly Position[][];
}

export interface Place {
  readonly document: AnyDocument;
  readonly name: string;
  readonly figures: readonly Figure[];
  readonly distance: number | undefined;
}

export interface Near {
  readonly field: string;
  readonly center: Position;
  /** The meters in one unit of the query's distances. `undefined` in a plane. */
  readonly unitMeters: number | undefined;
}

/** Leaves out the documents that have no location in the field. */
export function placesOf(documents: readonly AnyDocument[], field: string, label: string): Place[] {
  const places = documents.map((document): Place => {
    const name =
      label.split(".").reduce<Value>(member, document) ?? member(document, "_id") ?? null;
    const isShortText =
      typeof name === "string" && name.trim() !== "" && name.length <= NAME_CHARACTERS_MAX;
    return {
      document,
      name: isShortText ? name : preview(name, NAME_CHARACTERS_MAX),
      figures: valuesAt(document, field.split(".")).flatMap(figuresOf),
      distance: numberOf(member(document, DISTANCE)),
    };
  });
  return places.filter(({ figures }) => figures.length > 0);
}

/** The paths at which a sample has GeoJSON. A pair of numbers may mean anything, so only an index makes it a location. */
export function geoJsonFields(fields: Fields): string[] {
  const has = (path: string, type: "string" | "array"): boolean =>
    fields.get(path)?.has(type) === true;
  return [...fields.keys()].filter(
    (path) =>
      has(`${path}.type`, "string") &&
      (has(`${path}.coordinates`, "array") || has(`${path}.geometries`, "array")),
  );
}

export function nearOf(filter: Value): Near | undefined {
  for (const [field, condition] of entriesIn(filter ?? null)) {
    const near =
      field === "$and" ? listOf(condition).map(nearOf).find(Boolean) : nearIn(field, condition);
    if (near !== undefined) return near;
  }
  return undefined;
}

function nearIn(field: string, condition: DocumentValue): Near | undefined {
  const onSphere = member(condition, "$nearSphere");
  const operand = onSphere ?? member(condition, "$near");
  const pair = positionOf(operand);
  if (pair !== undefined)
    return {
      field,
      center: pair,
      unitMeters: onSphere === undefined ? undefined : EARTH_RADIUS_METERS,
    };
  const center = positionOf(member(member(operand, "$geometry") ?? operand, "coordinates"));
  return center && { field, center, unitMeters: 1 };
}

/** 850 m, 54.2 km, or a bare number in a plane. */
export function formatDistance(distance: number, unitMeters: number | undefined): string {
  if (unitMeters === undefined) return SHORT.format(distance);
  const meters = Math.round(10 * distance * unitMeters) / 10;
  return meters < 999.5 ? `${SHORT.format(meters)} m` : `${SHORT.format(meters / 1000)} km`;
}

type Value = DocumentValue | undefined;

function valuesAt(value: Value, names: readonly string[]): Value[] {
  if (names.length === 0) return [value];
  if (Array.isArray(value)) return listOf(value).flatMap((each) => valuesAt(each, names));
  return valuesAt(member(value, names[0]!), names.slice(1));
}

function figuresOf(value: Value): Figure[] {
  const [type, coordinates] = [member(value, "type"), member(value, "coordinates")];
  if (type === "GeometryCollection") return listOf(member(value, "geometries")).flatMap(figuresOf);
  if (typeof type !== "string" || coordinates === undefined)
    return positionOf(value) ? figureOf("Point", value) : listOf(value).flatMap(figuresOf);
  if (!type.startsWith("Multi")) return figureOf(type, coordinates);
  return listOf(coordinates).flatMap((each) => figureOf(type.slice("Multi".length), each));
}

function figureOf(geoJsonType: string, coordinates: Value): Figure[] {
  const checked = (
    type: Figure["type"],
    given: (readonly Value[])[],
    positionsMin: number,
  ): Figure[] => {
    const paths = given.map((path) => path.map(positionOf));
    const isValid = paths.every((path) => path.length >= positionsMin && !path.includes(undefined));
    return isValid && paths.length > 0 ? [{ type, paths: paths as Position[][] }] : [];
  };
  if (geoJsonType === "Point") return checked("point", [[coordinates]], 1);
  if (geoJsonType === "LineString") return checked("line", [listOf(coordinates)], 2);
  return geoJsonType === "Polygon" ? checked("area", listOf(coordinates).map(listOf), 4) : [];
}

/** An array or an object that begins with two numbers. */
function positionOf(value: Value): Position | undefined {
  const parts = Array.isArray(value)
    ? listOf(value)
    : entriesIn(value ?? null).map(([name, each]) => (name.startsWith("$") ? null : each));
  const [x, y] = [numberOf(parts[0]), numberOf(parts[1])];
  return x === undefined || y === undefined ? undefined : [x, y];
}

function numberOf(value: Value = null): number | undefined {
  if (!NUMBER_TYPES.has(bsonTypeOf(value))) return undefined;
  const number = value instanceof Double ? value.value : Number(value);
  return Number.isFinite(number) ? number : undefined;
}

function member(value: Value, name: string): Value {
  return entriesIn(value ?? null).find(([each]) => each === name)?.[1];
}

function listOf(value: Value): readonly DocumentValue[] {
  return Array.isArray(value) ? (value as DocumentValue[]) : [];
}
