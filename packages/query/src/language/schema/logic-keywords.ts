/** The keywords that apply other subschemas to the same value. */
import { showValue } from "../show-value.ts";
import { type SchemaReader, badSchema } from "./schema-reader.ts";
import { type Failure, type SchemaNode, failure } from "./validation.ts";

export function readCombinations(schema: SchemaReader): void {
  for (const node of readParts(schema, "allOf") ?? []) {
    schema.node.deep.push((value, validation) => validation.apply(node, value));
  }
  readAlternatives(schema, "anyOf");
  readAlternatives(schema, "oneOf");
  const forbidden = readPart(schema, "not");
  if (forbidden === undefined) return;
  const keyword = schema.keyword("not", "not match the subschema");
  schema.node.deep.push(function* (value, validation) {
    return (yield* validation.apply(forbidden, value)) === undefined
      ? failure(keyword, value)
      : undefined;
  });
}

function readAlternatives(schema: SchemaReader, name: "anyOf" | "oneOf"): void {
  const nodes = readParts(schema, name);
  if (nodes === undefined) return;
  const none = schema.keyword(name, `match one of ${nodes.length} alternatives`);
  const several = schema.keyword(name, "match only one of the alternatives");
  schema.node.deep.push(function* (value, validation) {
    const failures: Failure[] = [];
    for (const node of nodes) {
      const found = yield* validation.apply(node, value);
      if (found !== undefined) failures.push(found);
      else if (name === "anyOf") return undefined;
    }
    if (failures.length === nodes.length) return closestOf(failures) ?? failure(none, value);
    return failures.length === nodes.length - 1 ? undefined : failure(several, value);
  });
}

/** The failure of the alternative that was evidently meant: all others fail by their type or by a constant member. */
function closestOf(failures: readonly Failure[]): Failure | undefined {
  const meant = failures.filter(({ names, keyword: { name } }) =>
    name === "const"
      ? names.length > 1
      : names.length > 0 || (name !== "type" && name !== "bsonType"),
  );
  return meant.length === 1 ? meant[0] : undefined;
}

export function readCondition(schema: SchemaReader): void {
  if (schema.peek("then") === undefined && schema.peek("else") === undefined) return;
  const condition = readPart(schema, "if");
  if (condition === undefined) return;
  const [then, otherwise] = [readPart(schema, "then"), readPart(schema, "else")];
  schema.node.deep.push(function* (value, validation) {
    const node = (yield* validation.apply(condition, value)) === undefined ? then : otherwise;
    return node === undefined ? undefined : yield* validation.apply(node, value);
  });
}

export function readReferences(schema: SchemaReader): void {
  for (const name of ["$defs", "definitions"]) {
    for (const [id, each] of schema.members(name)) schema.compile(each, name, id);
  }
  const pointer = schema.text("$ref");
  if (pointer === undefined) return;
  const { nodes, links } = schema.compilation;
  links.push(() => {
    const target = nodes.get(pointer);
    if (target === undefined) {
      throw badSchema(
        `${schema.at}.$ref`,
        `must point to a subschema of this schema, such as "#/$defs/name", but got ${showValue(pointer)}`,
      );
    }
    schema.node.inPlace.push(target);
    schema.node.deep.push((value, validation) => validation.apply(target, value));
  });
}

function readPart(schema: SchemaReader, name: string): SchemaNode | undefined {
  const node = schema.subschema(name);
  if (node !== undefined) schema.node.inPlace.push(node);
  return node;
}

function readParts(schema: SchemaReader, name: string): SchemaNode[] | undefined {
  const nodes = schema.list(name)?.map((each, at) => schema.compile(each, name, String(at)));
  if (nodes?.length === 0) throw schema.wrong(name, "a non-empty array of subschemas");
  schema.node.inPlace.push(...(nodes ?? []));
  return nodes;
}
