import { type DocumentObject } from "@kvs/codec";
import { INDEX_SYNTAX, type IndexDefinition } from "@kvs/protocol/internal";
import { parseCollation } from "../../language/collation/collation.ts";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { NEAR_OPERATORS } from "../../language/filter/operator-names.ts";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";
import type { IndexKind } from "../index-kind.ts";
import { compileGeoIndex, gridOf } from "./geo-index.ts";
import { nearSearchOf } from "./parse-near.ts";

/** The index of points, lines and polygons on the Earth. It also parses `$near`, which either kind may answer. */
export const SPHERE_KIND: IndexKind = {
  name: "2dsphere",
  syntax: INDEX_SYNTAX["2dsphere"],
  inheritsCollation: true,
  isOnePerCollection: false,
  fieldOperators: NEAR_OPERATORS,
  isPattern: () => false,
  check(key, given) {
    checkShared("2dsphere", key, given);
    return { key };
  },
  compile: compileGeoIndex,
  parseOperator: (operator, operand, at) => nearSearchOf(SPHERE_KIND, operator, operand, at),
};

/** The index of points in a square. */
export const PLANE_KIND: IndexKind = {
  name: "2d",
  syntax: INDEX_SYNTAX["2d"],
  inheritsCollation: false,
  isOnePerCollection: false,
  isPattern: () => false,
  check: checkPlane,
  compile: compileGeoIndex,
};

function checkShared(name: string, key: IndexDefinition["key"], given: DocumentObject): void {
  const other = key.find(([, order]) => typeof order === "string" && order !== name);
  if (other !== undefined)
    throw badDefinition(`a ${name} index cannot have a ${other[1]} field; create two indexes`);
  if (given["expireAfterSeconds"] !== undefined)
    throw badDefinition(
      `a ${name} index does not support "expireAfterSeconds"; set it on another index`,
    );
}

/** As in MongoDB. */
const BITS_MAX = 32;

function checkPlane(key: IndexDefinition["key"], given: DocumentObject): IndexDefinition {
  checkShared("2d", key, given);
  if (key.filter(([, order]) => order === "2d").length > 1)
    throw badDefinition("an index can have only one 2d field; create two indexes", 16_800);
  if (key[0]![1] !== "2d")
    throw badDefinition("the 2d field must be the first field of the index", 16_801);
  if (parseCollation(given["collation"]) !== undefined)
    throw badDefinition("a 2d index does not support a collation");
  const definition: { -readonly [Name in keyof IndexDefinition]: IndexDefinition[Name] } = { key };
  for (const name of ["bits", "min", "max"] as const) {
    const value = given[name];
    if (value === undefined) continue;
    if (!isNumber(value))
      throw badDefinition(`"${name}" must be a number, but got ${showValue(value)}`, 14);
    definition[name] = toDouble(value);
  }
  const { bits = BITS_MAX } = definition;
  if (!(bits >= 1 && bits <= BITS_MAX))
    throw badDefinition(`"bits" must be from 1 to ${BITS_MAX}, but got ${bits}`, 72);
  const { min, max } = gridOf(definition);
  if (!(min < max && Number.isFinite(max - min)))
    throw badDefinition(
      `"min" and "max" must be finite, with "min" less than "max", but got ${min} and ${max}`,
      72,
    );
  return definition;
}
