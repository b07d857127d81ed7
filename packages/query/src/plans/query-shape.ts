import { type FilterNode, type ValueTest } from "../language/filter/filter-node.ts";
import { operatorOfGeo } from "../language/filter/geo-test.ts";
import { type SortSpec } from "../language/sort/sort-spec.ts";
import { comparisonOf } from "./expression-bounds.ts";

/** A longer shape is cut. */
const SHAPE_CHARACTERS_MAX = 500;

/** The paths and operators of a query, without its values: `$and(age $gt, city $eq) sort name 1`. */
export function shapeOf(filter: FilterNode, sort: SortSpec): string {
  let shape = textOf(filter);
  if (sort.length > 0)
    shape += ` sort ${sort.map(({ path, direction }) => `${path.text} ${direction}`).join(", ")}`;
  return shape.length > SHAPE_CHARACTERS_MAX
    ? `${shape.slice(0, SHAPE_CHARACTERS_MAX - 1)}…`
    : shape;
}

function textOf(part: FilterNode | ValueTest): string {
  if (part.type === "field") return `${part.path} ${textOf(part.test)}`;
  if (part.type === "element") return textOf(part.test);
  if (part.type === "compare") return part.operator;
  if (part.type === "not" || part.type === "elemMatch")
    return `$${part.type}(${textOf(part.filter)})`;
  const comparison = part.type === "expr" ? comparisonOf(part) : undefined;
  if (comparison !== undefined) return `$expr(${comparison.path} ${comparison.operator})`;
  if (part.type === "geo") return operatorOfGeo(part);
  return "filters" in part ? `$${part.type}(${listOf(part.filters)})` : `$${part.type}`;
}

function listOf(filters: readonly FilterNode[]): string {
  let parts = "";
  for (const filter of filters) {
    if (parts.length > SHAPE_CHARACTERS_MAX) break;
    parts += `${parts === "" ? "" : ", "}${textOf(filter)}`;
  }
  return parts;
}
