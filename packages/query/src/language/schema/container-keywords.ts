/** The keywords about the members of objects and the elements of arrays. */
import {
  type AnyDocument,
  type DocumentValue,
  chunksOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { showValue } from "../show-value.ts";
import { type SchemaReader } from "./schema-reader.ts";
import {
  type Failure,
  type SchemaNode,
  type Validation,
  failure,
  membersOf,
  within,
} from "./validation.ts";
import { ValueSet } from "./value-set.ts";

type Rule<T> = (value: T, validation: Validation) => Steps<Failure | undefined>;

function forObjects(schema: SchemaReader, rule: Rule<AnyDocument>): void {
  schema.node.deep.push(function* (value, validation) {
    return isDocument(value) ? yield* rule(value, validation) : undefined;
  });
}

function forArrays(schema: SchemaReader, rule: Rule<readonly DocumentValue[]>): void {
  schema.node.deep.push(function* (value, validation) {
    return Array.isArray(value) ? yield* rule(value, validation) : undefined;
  });
}

export function readProperties(schema: SchemaReader): void {
  const given = schema.members("properties");
  // A constant tells the alternatives of a union apart, so its failure says most.
  const properties = [
    ...given.filter(isConstant),
    ...given.filter((each) => !isConstant(each)),
  ].map(([name, each]) => ({ name, node: schema.compile(each, "properties", name) }));
  if (properties.length > 0) {
    forObjects(schema, function* (document, validation) {
      for (const { name, node } of properties) {
        const member = validation.member(document, name);
        const found = member === undefined ? undefined : yield* validation.apply(node, member);
        if (found !== undefined) return within(name, found);
      }
      return undefined;
    });
  }
  const required = schema.take("required");
  if (required !== undefined)
    forObjects(schema, requiring(schema, "required", required, "be present"));
  readOtherProperties(schema, new Set(given.map(([name]) => name)));
}

function isConstant([, schema]: readonly [string, DocumentValue]): boolean {
  return isDocument(schema) && memberOf(schema, "const") !== undefined;
}

function requiring(
  schema: SchemaReader,
  name: string,
  list: DocumentValue,
  demand: string,
): Rule<AnyDocument> {
  const [names, keyword] = [schema.names(name, list), schema.keyword(name, demand)];
  return function* (document, validation) {
    for (const each of names) {
      if (validation.member(document, each) === undefined)
        return within(each, failure(keyword, undefined));
      const pause = validation.spend(0);
      if (pause !== undefined) yield pause;
    }
    return undefined;
  };
}

function readOtherProperties(schema: SchemaReader, named: ReadonlySet<string>): void {
  const patterns = schema.members("patternProperties").map(([source, each]) => ({
    pattern: schema.compilation.pattern(source, `${schema.at}.patternProperties`),
    node: schema.compile(each, "patternProperties", source),
  }));
  const others = readRest(
    schema,
    "additionalProperties",
    "be absent: the schema does not allow additional properties",
  );
  const ofNames = schema.subschema("propertyNames");
  if (patterns.length === 0 && others === undefined && ofNames === undefined) return;
  const badName = schema.keyword("propertyNames", "have a name that the schema allows");
  const isSettled = patterns.length === 0 && ofNames === undefined;
  function* checkMember(
    name: string,
    value: DocumentValue,
    validation: Validation,
  ): Steps<Failure | undefined> {
    if (ofNames !== undefined && (yield* validation.apply(ofNames, name)) !== undefined)
      return failure(badName, value);
    let isKnown = named.has(name);
    for (const { pattern, node } of patterns) {
      if (!(yield* pattern.matches(name, validation))) continue;
      isKnown = true;
      const found = yield* validation.apply(node, value);
      if (found !== undefined) return found;
    }
    return isKnown || others === undefined ? undefined : yield* validation.apply(others, value);
  }
  forObjects(schema, function* (document, validation) {
    const { names, values } = membersOf(document);
    for (let at = 0; at < names.length; at++) {
      const [name, value] = [names[at]!, values[at]!];
      const pause = validation.spend(1);
      if (pause !== undefined) yield pause;
      if (name === "_id" && document === validation.ownerOfId) continue;
      if (isSettled && named.has(name)) continue;
      const found = yield* checkMember(name, value, validation);
      if (found !== undefined) return within(name, found);
    }
    return undefined;
  });
}

/** The subschema for what the others leave. If it is `false`, a violation names this keyword. */
function readRest(schema: SchemaReader, name: string, demand: string): SchemaNode | undefined {
  if (schema.peek(name) !== false) return schema.subschema(name);
  schema.take(name);
  const node = schema.compile(true, name);
  node.quick.push({ ...schema.keyword(name, demand), holds: () => false });
  return node;
}

export function readDependencies(schema: SchemaReader): void {
  for (const name of ["dependencies", "dependentRequired", "dependentSchemas"]) {
    for (const [trigger, needed] of schema.members(name)) {
      const isList = name === "dependencies" ? Array.isArray(needed) : name === "dependentRequired";
      let rule: Rule<AnyDocument>;
      if (isList)
        rule = requiring(schema, name, needed, `be present when ${showValue(trigger)} is present`);
      else {
        const node = schema.compile(needed, name, trigger);
        schema.node.inPlace.push(node);
        rule = (document, validation) => validation.apply(node, document);
      }
      forObjects(schema, function* (document, validation) {
        return validation.member(document, trigger) === undefined
          ? undefined
          : yield* rule(document, validation);
      });
    }
  }
}

export function readSizes(schema: SchemaReader): void {
  for (const [prefix, words, side] of [
    ["min", "at least", 1],
    ["max", "at most", -1],
  ] as const) {
    const elements = schema.count(`${prefix}Items`);
    if (elements !== undefined) {
      const holds = (value: DocumentValue): boolean =>
        !Array.isArray(value) || (value.length - elements) * side >= 0;
      schema.demand(`${prefix}Items`, `have ${words} ${elements} elements`, holds);
    }
    const members = schema.count(`${prefix}Properties`);
    if (members === undefined) continue;
    const keyword = schema.keyword(`${prefix}Properties`, `have ${words} ${members} members`);
    forObjects(schema, function* (document, validation) {
      const { length } = membersOf(document).names;
      const pause = validation.spend(length >> 2);
      if (pause !== undefined) yield pause;
      return (length - members) * side >= 0 ? undefined : failure(keyword, document);
    });
  }
}

/** MongoDB's `items` as a list with `additionalItems` is the `prefixItems` with `items` of later drafts. */
export function readItems(schema: SchemaReader): void {
  const isOldTuple = Array.isArray(schema.peek("items"));
  const [firstName, restName] = isOldTuple
    ? ["items", "additionalItems"]
    : ["prefixItems", "items"];
  const first = (schema.list(firstName) ?? []).map((each, at) =>
    schema.compile(each, firstName, String(at)),
  );
  const rest = readRest(
    schema,
    restName,
    `be absent: the array can have at most ${first.length} elements`,
  );
  if (first.length === 0 && rest === undefined) return;
  forArrays(schema, function* (array, validation) {
    let at = 0;
    for (const chunk of chunksOf(array)) {
      for (const element of chunk) {
        const node = first[at] ?? rest;
        if (node === undefined) return undefined;
        const found = yield* validation.apply(node, element);
        if (found !== undefined) return within(at, found);
        at++;
      }
    }
    return undefined;
  });
}

export function readUniqueItems(schema: SchemaReader): void {
  if (schema.takeIf("uniqueItems", "true or false", (value) => typeof value === "boolean") !== true)
    return;
  const keyword = schema.keyword("uniqueItems", "differ from the elements before it");
  forArrays(schema, function* (array, validation) {
    const seen = new ValueSet(array.length);
    for (let at = 0; at < array.length; at++) {
      if (!(yield* seen.add(array[at]!, validation)))
        return within(at, failure(keyword, array[at]));
    }
    return undefined;
  });
}

export function readContains(schema: SchemaReader): void {
  const node = schema.subschema("contains");
  if (node === undefined) return;
  const [least, most] = [schema.count("minContains") ?? 1, schema.count("maxContains") ?? Infinity];
  const range = most === Infinity ? `at least ${least}` : `${least} to ${most}`;
  const keyword = schema.keyword("contains", `have ${range} elements that match the subschema`);
  forArrays(schema, function* (array, validation) {
    let count = 0;
    for (const element of array)
      if ((yield* validation.apply(node, element)) === undefined) count++;
    return count >= least && count <= most ? undefined : failure(keyword, array);
  });
}
