import { closestName, quote } from "@kvs/env/internal";
import { ARRAY_OPERATORS } from "./array-operators.ts";
import { CONTROL_OPERATORS } from "./control-operators.ts";
import { DATE_OPERATORS } from "./date-operators.ts";
import { HASH_OPERATORS } from "./hash-operators.ts";
import { JSON_OPERATORS } from "./json.ts";
import { NUMBER_OPERATORS } from "./number-operators.ts";
import { OBJECT_OPERATORS } from "./object-operators.ts";
import { REGEX_OPERATORS } from "./regex-operators.ts";
import { STATISTIC_OPERATORS } from "./statistic-operators.ts";
import { TEXT_OPERATORS } from "./text-operators.ts";
import { TYPE_OPERATORS } from "./type-operators.ts";
import { VECTOR_OPERATORS } from "./vectors.ts";
import { type Evaluator } from "./evaluation.ts";
import { type Call, type Operator, errorAt } from "./operator.ts";
import { META_READERS } from "../document-meta.ts";

/** Every operator of expressions but `$literal`, which the compiler knows itself. */
export const OPERATORS: ReadonlyMap<string, Operator> = new Map(
  Object.entries({
    ...ARRAY_OPERATORS,
    ...CONTROL_OPERATORS,
    ...DATE_OPERATORS,
    ...HASH_OPERATORS,
    ...JSON_OPERATORS,
    ...NUMBER_OPERATORS,
    ...OBJECT_OPERATORS,
    ...REGEX_OPERATORS,
    ...STATISTIC_OPERATORS,
    ...TEXT_OPERATORS,
    ...TYPE_OPERATORS,
    ...VECTOR_OPERATORS,
    $meta: meta,
  }),
);

/** What MongoDB has and KVS refuses, with what to do instead. */
export const UNSUPPORTED_OPERATORS: ReadonlyMap<string, string> = new Map(
  (
    [
      ["$function $accumulator", "the database does not run JavaScript; use other operators"],
      [
        "$encStrContains $encStrEndsWith $encStrNormalizedEq $encStrStartsWith",
        "KVS has no field-level encryption",
      ],
    ] as const
  ).flatMap(([names, advice]) => names.split(" ").map((name) => [name, advice] as const)),
);

/** @throws {KvsError} `QUERY_UNSUPPORTED`; `QUERY_UNKNOWN_OPERATOR`, with the nearest name. */
export function operatorNamed(name: string, at: string): Operator {
  const operator = OPERATORS.get(name);
  if (operator !== undefined) return operator;
  const instead = UNSUPPORTED_OPERATORS.get(name);
  if (instead !== undefined) {
    throw errorAt("QUERY_UNSUPPORTED", at, `${name} is not supported: ${instead}`, 238);
  }
  const nearest = closestName(name, ["$literal", ...OPERATORS.keys()]);
  const advice = nearest === undefined ? "see docs/expressions.md" : `did you mean ${nearest}?`;
  const problem = `unknown expression operator ${quote(name)}; ${advice}`;
  throw errorAt("QUERY_UNKNOWN_OPERATOR", at, problem, 168);
}

function meta({ operand, at }: Call): Evaluator {
  const read = Object.entries(META_READERS).find(([name]) => name === operand)?.[1];
  if (read !== undefined) return (run) => read(run.root);
  const names = Object.keys(META_READERS).join(", ");
  throw errorAt("QUERY_UNSUPPORTED", at, `$meta must be one of ${names}`, 17_308);
}
