/** Reads the stages `$search` and `$searchMeta`, as far as that needs no index. */
import type { AnyDocument } from "@kvs/codec";
import { queryError } from "../../language/query-error.ts";
import { type Completion, parseCompletion } from "./completion.ts";
import { type Facet, parseFacets } from "./facets.ts";
import { type Highlighting, parseHighlighting } from "./highlights.ts";
import { OPERATOR_NAMES, UNSUPPORTED_OPERATORS, operatorOf } from "./operators.ts";
import { Options, type Refusal } from "./options.ts";
import { type Order, parseOrder } from "./order.ts";

export interface SearchStage {
  /** Has the operator. Without one, every document matches. */
  readonly holder: Options | undefined;
  readonly facets: readonly Facet[] | undefined;
  readonly completion: Completion | undefined;
  /** Matches are counted up to `limit`. */
  readonly count: { readonly type: "lowerBound" | "total"; readonly limit: number };
  readonly order: Order;
  readonly highlighting: Highlighting | undefined;
  readonly returnsStoredSource: boolean;
  readonly hasScoreDetails: boolean;
  /** For messages. */
  readonly options: Options;
}

const OPTIONS = [
  ..."index filter facet count highlight sort searchAfter searchBefore".split(" "),
  ..."returnStoredSource scoreDetails concurrent".split(" "),
];

/** As in Atlas. */
const COUNT_THRESHOLD = 1000;

/** Atlas answers every bad search with MongoDB's code 8, `UnknownError`. */
const refuse: Refusal = (at, problem, isUnsupported) =>
  queryError(isUnsupported ? "QUERY_UNSUPPORTED" : "QUERY_BAD_OPERAND", `at ${at}: ${problem}`, {
    mongoCode: 8,
  });

/** @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_UNSUPPORTED`. */
export function parseSearchStage(name: string, operand: AnyDocument, at: string): SearchStage {
  const options = new Options(operand, at, refuse, "absent");
  options.only(
    [...OPERATOR_NAMES, ...OPTIONS, ...(name === "$searchMeta" ? ["complete"] : [])],
    [...UNSUPPORTED_OPERATORS, "returnScope", "tracking"],
  );
  options.accept({ concurrent: [true, false] });
  const facet = options.object("facet")?.only(["operator", "facets"]);
  const completion = parseCompletion(options);
  return {
    holder: completion?.holder ?? holderOf(options, facet),
    facets: facet && parseFacets(facet.object("facets") ?? facet.missing("facets")),
    completion,
    count: countOf(options),
    order: parseOrder(options),
    highlighting: parseHighlighting(options),
    returnsStoredSource: options.flag("returnStoredSource") ?? false,
    hasScoreDetails: options.flag("scoreDetails") ?? false,
    options,
  };
}

function holderOf(options: Options, facet: Options | undefined): Options | undefined {
  const beside = options.names.find((name) => OPERATOR_NAMES.includes(name));
  if (facet !== undefined && beside !== undefined)
    throw options.error(beside, 'when "facet" is used, the operator must be inside facet.operator');
  const holder =
    facet === undefined
      ? options
      : facet.object("operator")?.only(OPERATOR_NAMES, UNSUPPORTED_OPERATORS);
  if (holder !== undefined) operatorOf(holder);
  return holder;
}

function countOf(options: Options): SearchStage["count"] {
  const count = options.object("count")?.only(["type", "threshold"]);
  const type = count?.choice("type", ["lowerBound", "total"]) ?? "lowerBound";
  const threshold = count?.integer("threshold", 0) ?? COUNT_THRESHOLD;
  return { type, limit: type === "total" ? Infinity : threshold + 1 };
}
