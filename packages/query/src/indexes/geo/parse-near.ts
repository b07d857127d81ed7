/** Reads `$near` and `$nearSphere` in the forms that MongoDB takes. */
import {
  type AnyDocument,
  type DocumentValue,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { isOnEarth, readPoint } from "@kvs/geo/internal";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { badOperand } from "../../language/filter/query-reader.ts";
import { showValue } from "../../language/show-value.ts";
import type { IndexKind } from "../index-kind.ts";
import type { Nearness } from "./nearness.ts";
import { NearSearch } from "./near-search.ts";

/** @param filter One field with its operators, such as `{place: {$near: [1, 2], $maxDistance: 3}}`. */
export function nearSearchOf(
  kind: IndexKind,
  operator: string,
  filter: DocumentValue,
  at: string,
): NearSearch {
  const [path, operators] = entriesIn(filter)[0]!;
  const nearness = parseNear(operator, new Map(entriesIn(operators)), at);
  return new NearSearch(kind, {
    operator,
    filter: filter as AnyDocument,
    path,
    nearness: () => nearness,
  });
}

function parseNear(operator: string, beside: Map<string, DocumentValue>, at: string): Nearness {
  const operand = beside.get(operator);
  const isSpherical = operator === "$nearSphere";
  const place = `${at}.${operator}`;
  beside.delete(operator);
  if (isDocument(operand) && memberOf(operand, "$geometry") !== undefined) {
    const [other] = beside.keys();
    if (other !== undefined) {
      const advice = "put distances next to $geometry, and other conditions in $and";
      throw badOperand(at, `${other} is not allowed next to ${operator}`, advice);
    }
    const within = new Map(entriesIn(operand));
    const center = centerOf(within.get("$geometry"), true, place);
    if (center.unit !== "meters")
      throw badOperand(
        place,
        "$geometry must be a GeoJSON Point, but got a coordinate pair",
        'write {type: "Point", coordinates: […]}',
      );
    within.delete("$geometry");
    return { ...center, ...distancesIn(within, place, false) };
  }
  beside.delete("$uniqueDocs"); // old applications send this option, which MongoDB ignores
  const hasDistance = Array.isArray(operand) && operand.length === 3;
  if (hasDistance && !beside.has("$maxDistance")) beside.set("$maxDistance", operand[2]);
  const center = centerOf(hasDistance ? operand.slice(0, 2) : operand, isSpherical, place);
  return { ...center, ...distancesIn(beside, at, true) };
}

/** @throws {KvsError} `QUERY_BAD_OPERAND` unless the value is a point, and on the Earth if the search is. */
export function centerOf(
  value: DocumentValue | undefined,
  isSpherical: boolean,
  at: string,
): Pick<Nearness, "center" | "unit"> {
  const center = readPoint(value);
  if (typeof center === "string") throw badOperand(at, center, "use a GeoJSON Point or [x, y]");
  if (!center.isLegacy) return { center, unit: "meters" };
  if (isSpherical && !isOnEarth(center)) {
    const problem = `longitude/latitude is out of bounds in [${center.x}, ${center.y}]`;
    throw badOperand(at, problem, "the longitude must come first");
  }
  return { center, unit: isSpherical ? "radians" : "plane" };
}

/** MongoDB's numbers for a distance beside the operator that is no number. That of a negative one is the next. */
const LEGACY_CODES: Readonly<Record<string, number>> = {
  $minDistance: 16_893,
  $maxDistance: 16_895,
};

function distancesIn(
  members: ReadonlyMap<string, DocumentValue>,
  at: string,
  isLegacy: boolean,
): Pick<Nearness, "minDistance" | "maxDistance"> {
  const distances = { minDistance: 0, maxDistance: Infinity };
  for (const [name, value] of members) {
    if (name !== "$minDistance" && name !== "$maxDistance") {
      const advice = "use only $minDistance and $maxDistance, and put other conditions in $and";
      throw badOperand(at, `${showValue(name)} is not allowed here`, advice, isLegacy ? 34_413 : 2);
    }
    if (!isNumber(value) || !(toDouble(value) >= 0)) {
      const code = isLegacy ? LEGACY_CODES[name]! + Number(isNumber(value)) : 2;
      throw badOperand(
        at,
        `invalid ${name} ${showValue(value)}`,
        "it must be a non-negative number",
        code,
      );
    }
    distances[name === "$minDistance" ? "minDistance" : "maxDistance"] = toDouble(value);
  }
  return distances;
}
