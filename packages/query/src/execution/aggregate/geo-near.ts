/**
 * The stage `$geoNear`. Its search becomes the query of the pipeline, and what is left of the stage writes the distance and
 * the location of each document into its fields.
 */
import { type DocumentValue, encodeDocument, isDocument, memberOf } from "@kvs/codec/internal";
import { SPHERE_KIND } from "../../indexes/geo/geo-kinds.ts";
import { NearSearch } from "../../indexes/geo/near-search.ts";
import type { Nearness } from "../../indexes/geo/nearness.ts";
import { centerOf } from "../../indexes/geo/parse-near.ts";
import { asDouble, metaOf } from "../../language/document-meta.ts";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import {
  Evaluation,
  type Value,
  isArray,
  isNullish,
} from "../../language/expression/evaluation.ts";
import { readExpression } from "../../language/expression/expression-compiler.ts";
import { describe, errorAt } from "../../language/expression/operator.ts";
import { wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type Conditions, parseConditions } from "../../plans/query-plan.ts";
import { EncodedPath } from "./encoded-parts.ts";
import { type Stage, type StageCall, mapped } from "./stage.ts";

export const GEO_NEAR = "$geoNear";

const OPTIONS =
  "distanceField distanceMultiplier includeLocs key maxDistance minDistance query spherical uniqueDocs".split(
    " ",
  );

/** Options that MongoDB has removed, each with the error code by which MongoDB refuses it. */
const FORMER_LIMITS = [
  ["limit", 50_858],
  ["num", 50_857],
] as const;

/** The filter and the search of the query that a `$geoNear` stands for. */
export function geoNearConditions(call: StageCall): Conditions {
  const members = membersOf(call);
  const [query = {}, path] = [members.get("query"), members.get("key")];
  if (!isDocument(query))
    throw call.malformed(`"query" must be a filter object, but got ${describe(query)}`, 14);
  if (path !== undefined && (typeof path !== "string" || path === ""))
    throw call.malformed(
      '"key" must be the path of a field with a geospatial index',
      path === "" ? 2 : 14,
    );
  const { indexSearch, ...parsed } = parseConditions(
    [query],
    [...call.within.scope.variables.keys()],
  );
  refuseNear(indexSearch, call.at);
  if (indexSearch !== undefined)
    throw call.malformed(
      `${indexSearch.operator} cannot be used in $geoNear, because it needs a different index`,
      2,
    );
  const nearness = nearnessOf(call, members);
  const search = new NearSearch(SPHERE_KIND, { operator: GEO_NEAR, path, nearness });
  if (members.has("includeLocs")) search.prepareMeta({ $meta: "geoNearPoint" });
  return { ...parsed, indexSearch: search };
}

/** @throws {KvsError} `QUERY_BAD_OPERAND` if a filter of a pipeline has `$near`, which would sort its documents. */
export function refuseNear(search: Conditions["indexSearch"], at: string): void {
  if (!(search instanceof NearSearch)) return;
  const problem =
    `${search.operator} is not allowed in a pipeline; ` +
    "begin the pipeline with $geoNear, or use $geoWithin with $centerSphere";
  throw errorAt("QUERY_BAD_OPERAND", at, problem, 5_626_500);
}

export function geoNearStage(call: StageCall): Stage {
  const members = membersOf(call);
  const fieldOf = (name: string, mongoCode: number): EncodedPath | undefined =>
    members.has(name)
      ? new EncodedPath(call.outputPath(members.get(name), name, mongoCode))
      : undefined;
  const distanceField = fieldOf("distanceField", 16_606);
  const locationField = fieldOf("includeLocs", 16_607);
  const multiplier = numberOf(call, "distanceMultiplier", members.get("distanceMultiplier")) ?? 1;
  if ((distanceField ?? locationField) === undefined) return (input) => input;
  return (input) =>
    mapped(input, call.run, (document) => {
      const { geoNearDistance, geoNearPoint } = metaOf(document)!;
      const distance = asDouble(geoNearDistance! * multiplier);
      const data = withField(wholeBytes(document), distanceField, distance);
      return call.run.checked(withField(data, locationField, geoNearPoint!), call.at);
    });
}

function withField(
  document: Uint8Array,
  field: EncodedPath | undefined,
  value: DocumentValue,
): Uint8Array {
  return field?.setterFor(document)(encodeDocument(value)) ?? document;
}

function membersOf(call: StageCall): Map<string, DocumentValue> {
  const { operand } = call;
  for (const [name, mongoCode] of FORMER_LIMITS) {
    if (isDocument(operand) && memberOf(operand, name) !== undefined)
      throw call.malformed(
        `the option "${name}" is not supported; add a $limit stage instead`,
        mongoCode,
      );
  }
  return call.members(["near"], OPTIONS);
}

/** The center and the distances are expressions, which may read variables. */
function nearnessOf(call: StageCall, members: Map<string, DocumentValue>): () => Nearness {
  const [near, min, max] = ["near", "minDistance", "maxDistance"].map((name) => {
    const given = members.get(name);
    return given === undefined ? undefined : call.compile(readExpression(given, call.at), name);
  });
  if (call.fields === "all" || call.fields.size > 0)
    throw call.malformed(
      '"near" and the distance options must be constants or variables, and cannot refer to a field',
      5_860_402,
    );
  const spherical = members.get("spherical");
  const isSpherical = isNumber(spherical)
    ? toDouble(spherical) !== 0
    : !isNullish(spherical) && spherical !== false;
  const nearness = (): Nearness => {
    const evaluation = new Evaluation({}, call.within.scope);
    const center = near!(evaluation);
    if (!isDocument(center) && !isArray(center))
      throw call.malformed(
        `"near" must be a GeoJSON Point or [x, y], but got ${describe(center)}`,
        5_860_401,
      );
    return {
      ...centerOf(center, isSpherical, `${call.at}.near`),
      minDistance: numberOf(call, "minDistance", min?.(evaluation)) ?? 0,
      maxDistance: numberOf(call, "maxDistance", max?.(evaluation)) ?? Infinity,
    };
  };
  // Within a join, the variables get their values only when an outer document arrives, so the evaluation has to wait.
  if (call.within.join !== undefined) return nearness;
  const constant = nearness();
  return () => constant;
}

function numberOf(call: StageCall, name: string, value: Value): number | undefined {
  if (value === undefined) return undefined;
  if (isNumber(value) && toDouble(value) >= 0) return toDouble(value);
  const problem = `"${name}" must be a non-negative number, but got ${describe(value)}`;
  throw call.malformed(problem, isNumber(value) ? 2 : 14);
}
