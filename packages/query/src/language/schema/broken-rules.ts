/**
 * All rules of a schema that a document breaks, as MongoDB's `schemaRulesNotSatisfied` lists them. A check stops at the first, so
 * this walks the schema once more, and only for a document that is refused. Whether a rule holds is decided by the compiled rules.
 */
import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  bsonTypeOf,
  documentOf,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Compilation } from "./schema-reader.ts";
import { type Failure, type SchemaNode, type Validation, membersOf } from "./validation.ts";

/** More broken subschemas, and more names in one rule, than an `errInfo` has room for. It also bounds the depth of the walk. */
const FINDINGS_MAX = 256;

/** MongoDB's order, and then the keywords that it lacks. */
const KEYWORDS: readonly string[] = (
  "pattern maxLength minLength multipleOf maximum minimum minItems maxItems uniqueItems items additionalItems properties " +
  "additionalProperties patternProperties required minProperties maxProperties dependencies allOf anyOf oneOf not enum type bsonType " +
  "const format exclusiveMaximum exclusiveMinimum prefixItems contains propertyNames dependentRequired dependentSchemas then else $ref"
).split(" ");
/** The failure of these names the element or member that breaks them. */
const OF_PARTS: ReadonlySet<string> = new Set(["uniqueItems", "propertyNames"]);

/** MongoDB's words, which programs compare. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^(?:bsonT|t)ype$/u, "type did not match"],
  [/^(?:min|max|exclusiveM..)imum$/u, "comparison failed"],
  [/^(?:min|max)Length$/u, "specified string length was not satisfied"],
  [/^(?:min|max)Items$/u, "array did not match specified length"],
  [/^(?:min|max)Properties$/u, "specified number of properties was not satisfied"],
  [/^(?:pattern|format)$/u, "regular expression did not match"],
  [/^(?:enum|const)$/u, "value was not found in enum"],
  [/^multipleOf$/u, "considered value is not a multiple of the specified value"],
  [/^uniqueItems$/u, "found a duplicate item"],
];
/** The flags that MongoDB shows with their bounds. */
const FLAGS: Readonly<Record<string, string>> = {
  minimum: "exclusiveMinimum",
  maximum: "exclusiveMaximum",
};

/** One keyword of a subschema, applied to one value. */
interface Use<Value = DocumentValue> {
  readonly node: SchemaNode;
  readonly keyword: string;
  readonly operand: DocumentValue;
  readonly value: Value;
}

/** What MongoDB says of a keyword beside its name; `undefined` if it holds. */
type Finding = Steps<DocumentObject | undefined>;

/** Describes one document. Its methods throw {KvsError} as `Validation.apply`. */
export class BrokenRules {
  readonly #compilation: Compilation;
  readonly #validation: Validation;
  #findingCount = 0;

  constructor(compilation: Compilation, validation: Validation) {
    this.#compilation = compilation;
    this.#validation = validation;
  }

  /** The `details` of the operator `$jsonSchema`; `undefined` if the document fits the schema. */
  *ofRoot(root: SchemaNode, document: DocumentValue): Finding {
    const schemaRulesNotSatisfied = yield* this.#rulesOf(root, document);
    if (schemaRulesNotSatisfied.length === 0) return undefined;
    return { operatorName: "$jsonSchema", ...annotationsOf(root), schemaRulesNotSatisfied };
  }

  /** Empty if the value fits the subschema, or there are findings enough. */
  *#rulesOf(node: SchemaNode, value: DocumentValue): Steps<DocumentObject[]> {
    if (this.#findingCount >= FINDINGS_MAX || (yield* this.#fits(node, value))) return [];
    this.#findingCount++;
    const { schema } = node;
    if (!isDocument(schema))
      return [{ operatorName: "$alwaysFalse", reason: "expression always evaluates to false" }];
    const failures = yield* this.#ownFailures(node, value);
    const rules: DocumentObject[] = [];
    for (const keyword of KEYWORDS) {
      const operand = memberOf(schema, keyword);
      if (operand === undefined) continue;
      const use = { node, keyword, operand, value };
      const applying = this.#ofSubschemas(use);
      const failure = failures.get(keyword);
      const finding = applying === undefined ? failure && ofValue(use, failure) : yield* applying;
      if (finding === undefined) continue;
      rules.push({ operatorName: keyword, ...finding });
    }
    return rules;
  }

  *#fits(node: SchemaNode, value: DocumentValue): Steps<boolean> {
    return (yield* this.#validation.apply(node, value)) === undefined;
  }

  /** The failures of the node's own keywords, by name. A `$ref` may apply the same keywords to a value further down. */
  *#ownFailures(
    node: SchemaNode,
    value: DocumentValue,
  ): Steps<Map<string, Pick<Failure, "value">>> {
    const failures = new Map<string, Pick<Failure, "value">>();
    for (const rule of node.quick) if (!rule.holds(value)) failures.set(rule.name, { value });
    for (const rule of node.deep) {
      const failure = yield* rule(value, this.#validation);
      if (failure === undefined) continue;
      const { name, at } = failure.keyword;
      const isOwn =
        at === `${node.at}.${name}` && failure.names.length === Number(OF_PARTS.has(name));
      if (isOwn) failures.set(name, failure);
    }
    return failures;
  }

  /** `undefined` for a keyword about the value itself. */
  #ofSubschemas(use: Use): Finding | undefined {
    const { keyword, value } = use;
    if (/^(?:all|any|one)Of$/u.test(keyword)) return this.#combination(use);
    if (keyword === "then" || keyword === "else" || keyword === "$ref") return this.#inPlace(use);
    if (Array.isArray(value))
      return /^(?:prefixI|additionalI|i)tems$/u.test(keyword)
        ? this.#items({ ...use, value })
        : undefined;
    return isDocument(value) ? this.#ofMembers({ ...use, value }) : undefined;
  }

  #ofMembers(use: Use<AnyDocument>): Finding | undefined {
    const { keyword } = use;
    if (keyword === "properties") return this.#properties(use);
    if (keyword === "patternProperties") return this.#patternProperties(use);
    if (keyword === "additionalProperties") return this.#additionalProperties(use);
    if (keyword === "required") return this.#required(use);
    return keyword.startsWith("dependen") ? this.#dependencies(use) : undefined;
  }

  *#properties(use: Use<AnyDocument>): Finding {
    const propertiesNotSatisfied: DocumentObject[] = [];
    for (const [propertyName] of entriesIn(use.operand)) {
      const [part, member] = [
        this.#part(use, propertyName),
        this.#validation.member(use.value, propertyName),
      ];
      const details = member === undefined ? [] : yield* this.#rulesOf(part, member);
      if (details.length > 0)
        propertiesNotSatisfied.push({ propertyName, ...annotationsOf(part), details });
    }
    return unlessEmpty({ propertiesNotSatisfied });
  }

  *#patternProperties(use: Use<AnyDocument>): Finding {
    const { names, values } = membersOf(use.value);
    const found: DocumentObject[] = [];
    for (const [regexMatched] of entriesIn(use.operand)) {
      const part = this.#part(use, regexMatched);
      for (const [at, propertyName] of names.entries()) {
        if (!(yield* this.#matches(regexMatched, propertyName))) continue;
        const details = yield* this.#rulesOf(part, values[at]!);
        if (details.length === 0) continue;
        found.push({ ...annotationsOf(part), propertyName, regexMatched, details });
        break; // as in MongoDB, a pattern names only the first member that breaks it
      }
    }
    return unlessEmpty({ details: found });
  }

  *#additionalProperties(use: Use<AnyDocument>): Finding {
    const { names, values } = membersOf(use.value);
    const named = new Set(entriesIn(siblingOf(use, "properties")).map(([name]) => name));
    const patterns = entriesIn(siblingOf(use, "patternProperties"));
    const additionalProperties: string[] = [];
    for (const [at, name] of names.entries()) {
      const pause = this.#validation.spend(1);
      if (pause !== undefined) yield pause;
      let isKnown = named.has(name);
      for (const [source] of patterns) isKnown ||= yield* this.#matches(source, name);
      if (isKnown) continue;
      if (use.operand === false) {
        if (additionalProperties.push(name) === FINDINGS_MAX) break;
        continue;
      }
      const details = yield* this.#rulesOf(this.#part(use), values[at]!);
      const reason = "at least one additional property did not match the subschema";
      if (details.length > 0) return { reason, failingProperty: name, details };
    }
    return unlessEmpty({ additionalProperties }, specified(use));
  }

  *#required(use: Use<AnyDocument>): Finding {
    return unlessEmpty(
      { missingProperties: yield* this.#missing(use.operand, use.value) },
      specified(use),
    );
  }

  *#dependencies(use: Use<AnyDocument>): Finding {
    const failingDependencies: DocumentObject[] = [];
    for (const [conditionalProperty, needed] of entriesIn(use.operand)) {
      if (this.#validation.member(use.value, conditionalProperty) === undefined) continue;
      const found = Array.isArray(needed)
        ? { missingProperties: yield* this.#missing(needed, use.value) }
        : { details: yield* this.#rulesOf(this.#part(use, conditionalProperty), use.value) };
      if (unlessEmpty(found)) failingDependencies.push({ conditionalProperty, ...found });
    }
    return unlessEmpty({ failingDependencies });
  }

  /** As in MongoDB, one subschema for many elements names only the first that breaks it. */
  *#items(use: Use<readonly DocumentValue[]>): Finding {
    const { keyword, operand, value } = use;
    if (Array.isArray(operand)) {
      const details: DocumentObject[] = [];
      for (let index = 0; index < Math.min(operand.length, value.length); index++)
        details.push(...(yield* this.#listed(use, index, value[index]!)));
      return unlessEmpty({ details });
    }
    const tuple = siblingOf(use, keyword === "items" ? "prefixItems" : "items");
    const from = Array.isArray(tuple) ? tuple.length : 0;
    if (operand === false)
      return unlessEmpty(
        { additionalItems: value.slice(from, from + FINDINGS_MAX) },
        { ...specified(use), reason: "found additional items" },
      );
    const reason = `At least one ${keyword === "items" ? "" : "additional "}item did not match the sub-schema`;
    const part = this.#part(use);
    for (
      let itemIndex = from;
      itemIndex < value.length && this.#findingCount < FINDINGS_MAX;
      itemIndex++
    ) {
      const details = yield* this.#rulesOf(part, value[itemIndex]!);
      if (details.length > 0) return { reason, itemIndex, details };
    }
    return undefined;
  }

  *#combination(use: Use): Finding {
    const { keyword, value } = use;
    const indexes = [...(use.operand as readonly DocumentValue[]).keys()];
    const matchingSchemaIndexes: number[] = [];
    for (const index of indexes)
      if (yield* this.#fits(this.#part(use, String(index)), value))
        matchingSchemaIndexes.push(index);
    if (keyword === "oneOf" && matchingSchemaIndexes.length > 1)
      return { reason: "more than one subschema matched", matchingSchemaIndexes };
    if (keyword !== "allOf" && matchingSchemaIndexes.length > 0) return undefined;
    const schemasNotSatisfied: DocumentObject[] = [];
    for (const index of indexes)
      schemasNotSatisfied.push(...(yield* this.#listed(use, index, value)));
    return unlessEmpty({ schemasNotSatisfied });
  }

  /** `$ref`, `then` and `else`, which MongoDB lacks. */
  *#inPlace(use: Use): Finding {
    const { keyword, operand, value } = use;
    if (keyword !== "$ref") {
      const isMet = yield* this.#fits(this.#part({ ...use, keyword: "if" }), value);
      if (isMet !== (keyword === "then")) return undefined;
    }
    const part =
      keyword === "$ref" ? this.#compilation.nodes.get(operand as string)! : this.#part(use);
    return unlessEmpty({ details: yield* this.#rulesOf(part, value) });
  }

  /** The entry for one of a list of subschemas; none if the value fits it. */
  *#listed(use: Use<unknown>, index: number, value: DocumentValue): Steps<DocumentObject[]> {
    const part = this.#part(use, String(index));
    const place = use.keyword.endsWith("Of") ? "index" : "itemIndex";
    const details = yield* this.#rulesOf(part, value);
    return details.length === 0 ? [] : [{ [place]: index, ...annotationsOf(part), details }];
  }

  *#missing(names: DocumentValue, document: AnyDocument): Steps<string[]> {
    const missing: string[] = [];
    for (const name of names as readonly string[]) {
      if (this.#validation.member(document, name) === undefined) missing.push(name);
      const pause = this.#validation.spend(0);
      if (pause !== undefined) yield pause;
    }
    return missing.toSorted();
  }

  *#matches(source: string, name: string): Steps<boolean> {
    const pause = this.#validation.spend(1);
    if (pause !== undefined) yield pause;
    return yield* this.#compilation.pattern(source, "").matches(name, this.#validation);
  }

  #part({ node, keyword }: Use<unknown>, ...names: string[]): SchemaNode {
    return this.#compilation.nodeAt([...node.path, keyword, ...names]);
  }
}

/** A keyword about the value itself. */
function ofValue(use: Use, failure: Pick<Failure, "value">): DocumentObject {
  const { keyword, value } = use;
  if (keyword === "not") return { reason: "child expression matched" };
  const reason = REASONS.find(([names]) => names.test(keyword))?.[1];
  const rule = { ...specified(use), reason };
  if (/^m..Properties$/u.test(keyword))
    return { ...rule, numberOfProperties: membersOf(value as AnyDocument).names.length };
  return {
    ...rule,
    consideredValue: value,
    consideredType: keyword.endsWith("ype") ? bsonTypeOf(value) : undefined,
    numberOfItems: /^m..Items$/u.test(keyword) ? (value as readonly unknown[]).length : undefined,
    duplicatedValue: keyword === "uniqueItems" ? failure.value : undefined,
  };
}

function specified(use: Use<unknown>): DocumentObject {
  const flag = FLAGS[use.keyword];
  const isExclusive = flag === undefined ? undefined : siblingOf(use, flag);
  const entries: [string, DocumentValue][] = [[use.keyword, use.operand]];
  if (typeof isExclusive === "boolean") entries.push([flag!, isExclusive]);
  return { specifiedAs: documentOf(entries) };
}

function siblingOf({ node }: Use<unknown>, keyword: string): DocumentValue | undefined {
  return memberOf(node.schema as AnyDocument, keyword);
}

/** A finding with one list; `undefined` if that is empty. @param first The members before the list. */
function unlessEmpty(
  listing: Readonly<Record<string, readonly DocumentValue[] | undefined>>,
  first?: DocumentObject,
): DocumentObject | undefined {
  return Object.values(listing)[0]!.length === 0 ? undefined : { ...first, ...listing };
}

function annotationsOf({ schema }: SchemaNode): DocumentObject {
  return Object.fromEntries(
    entriesIn(schema).filter(([name]) => name === "title" || name === "description"),
  );
}
