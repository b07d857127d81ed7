/**
 * Applies a collection's schema to updates, upserts and replacements. Whatever is malformed stays as
 * it is, for the plain call to refuse.
 */
import { isDocument } from "@kvs/codec/internal";
import { givenMembers } from "../../data/query-spelling.ts";
import type { Collection } from "../collections/collection.ts";
import { isUpdate } from "../collections/document-input.ts";
import type { WriteOptions } from "../collections/write-options.ts";
import { FieldParser, below } from "./field-parser.ts";
import type { ParseOptions, SchemaParser } from "./schema-parser.ts";
import type { SchemaParts } from "./schema-parts.ts";

type Members = Record<string, unknown>;

/** A call's filter, and its update or replacement. */
type Write = [filter: object, change: object];

interface UpdateParseOptions extends ParseOptions {
  readonly upsert?: unknown;
}

/**
 * The methods of a collection that take an update or a replacement, except `bulkWrite`.
 *
 * @param isLenient Whether the collection stores invalid documents too.
 */
export function parsingUpdates(
  plain: Collection<object>,
  parser: SchemaParser,
  isLenient: boolean,
): Partial<Collection<object>> {
  const parse = (write: Write, options: WriteOptions | undefined): Write =>
    parseWrite(parser, write, {
      upsert: options?.upsert,
      isLenient: isLenient || options?.bypassValidation === true,
    });
  const methods = BY_FILTER.map((name) => [
    name,
    async (filter: object, change: object, options: never) =>
      await plain[name](...parse([filter, change], options), options),
  ]);
  return {
    ...(Object.fromEntries(methods) as object),
    async update(_id, given, options) {
      const [filter, change] = parse([{ _id }, given], options);
      if (Object.is((filter as Members)["_id"], _id))
        return await plain.update(_id, change, options);
      await plain.updateOne(filter, change, options); // an upsert whose id was normalized
      return true;
    },
  };
}

const BY_FILTER = [
  "updateOne",
  "updateMany",
  "replaceOne",
  "findOneAndUpdate",
  "findOneAndReplace",
] as const;

/** Parses an entry of `bulkWrite`, if it is an update or a replacement. */
export function parseBulkUpdate<T>(parser: SchemaParser, entry: T, options: ParseOptions): T {
  return mapMembers(entry, (name, fields) => {
    const part = name === "replaceOne" ? "replacement" : "update";
    const { filter, [part]: given, upsert } = (fields ?? {}) as Record<string, object | undefined>;
    if (filter === undefined || given === undefined) return fields;
    const parsed = parseWrite(parser, [filter, given], { ...options, upsert });
    return { ...(fields as object), filter: parsed[0], [part]: parsed[1] };
  });
}

function parseWrite(parser: SchemaParser, write: Write, options: UpdateParseOptions): Write {
  const { parts } = parser;
  return parts && isDocument(write[1])
    ? new WriteParser(parser, parts, options).parse(write)
    : write;
}

/** These operators never create the object that holds their field. */
const REMOVING = /^\$(?:unset|rename|pop|pull|pullAll)$/u;

/** Parses one write. */
class WriteParser {
  readonly #parser: SchemaParser;
  readonly #parts: SchemaParts;
  readonly #fields: FieldParser;
  readonly #options: UpdateParseOptions;
  /** The paths that the write names, and whether it creates each. */
  readonly #paths = new Map<string, boolean>();
  /** What an upsert adds to `$setOnInsert`. */
  readonly #onInsert = new Map<string, unknown>();

  constructor(parser: SchemaParser, parts: SchemaParts, options: UpdateParseOptions) {
    this.#parser = parser;
    this.#parts = parts;
    this.#fields = new FieldParser(parts, parser);
    this.#options = options;
  }

  parse([filter, change]: Write): Write {
    if (!isUpdate(change)) return [filter, this.#value([], change) as object];
    const update = mapMembers(change, (operator, fields) =>
      mapMembers(fields, (path, operand) => this.#operand(operator, path, operand)),
    );
    if (this.#options.upsert !== true) return [filter, update];
    const parsedFilter = this.#filter(filter, [...this.#paths.keys()]);
    this.#addDefaults(this.#parts.root, "");
    const operators = new Map(givenMembers(update));
    const given = operators.has("$setOnInsert") ? givenMembers(operators.get("$setOnInsert")) : [];
    if (given === undefined || this.#onInsert.size === 0) return [parsedFilter, update];
    return [parsedFilter, operators.set("$setOnInsert", new Map([...given, ...this.#onInsert]))];
  }

  #operand(operator: string, path: string, operand: unknown): unknown {
    this.#paths.set(path, !REMOVING.test(operator));
    if (operator === "$rename") this.#paths.set(String(operand), false);
    if (operator === "$set" || operator === "$setOnInsert")
      return this.#value(path.split("."), operand);
    if (operator !== "$push" && operator !== "$addToSet") return operand;
    const element = (value: unknown): unknown => this.#value([...path.split("."), "$"], value);
    if (!hasOperators(operand)) return element(operand);
    return mapMembers(operand, (name, clause) =>
      name === "$each" && Array.isArray(clause) ? clause.map(element) : clause,
    );
  }

  /**
   * An upsert inserts the values of its filter's equalities. If the schema changes such a value, the
   * filter matches both forms, since stored documents may have either.
   *
   * @param updated The paths that the update names.
   * @param isCertain False within `$or`, whose equalities are inserted only if all branches have them.
   */
  #filter<T>(filter: T, updated: readonly string[], isCertain = true): T {
    return mapMembers(filter, (path, condition) => {
      if ((path === "$and" || path === "$or") && Array.isArray(condition))
        return condition.map((each) => this.#filter(each, updated, isCertain && path === "$and"));
      if (path.startsWith("$")) return condition;
      const tests = testsOf(condition);
      const isEquality = isCertain && tests.has("$eq");
      if (["$eq", "$in", "$all"].some((name) => tests.has(name)) && !this.#paths.has(path))
        this.#paths.set(path, isEquality);
      if (!isEquality || updated.some((other) => overlap(other, path))) return condition;
      return this.#equality(path, tests) ?? condition;
    });
  }

  /** Returns the new condition, if the schema changes the value of `$eq`. */
  #equality(path: string, tests: Map<string, unknown>): object | undefined {
    const value = tests.get("$eq");
    const parsed = value === null ? value : this.#value(path.split("."), value);
    if (Object.is(parsed, value) || tests.has("$in")) return undefined;
    this.#onInsert.set(path, parsed);
    tests.delete("$eq");
    return tests.set("$in", [value, parsed]);
  }

  /** Adds the defaults of the fields that the write does not name. */
  #addDefaults(node: object, prefix: string): void {
    const all = this.#parts.withStages(node).flatMap(({ fields = {} }) => Object.entries(fields));
    for (const [name, field] of all) {
      if (/^\$|\./u.test(name)) continue;
      const path = prefix + name;
      const named = [...this.#paths].filter(([other]) => overlap(other, path));
      if (named.length === 0) {
        const { value, issue } = this.#fields.whenMissing(field);
        if (value !== undefined && issue === undefined) this.#onInsert.set(path, value);
      } else if (!this.#paths.has(path) && named.some(([, creates]) => creates))
        this.#addDefaults(field, `${path}.`);
    }
  }

  /** @throws {KvsError} `SCHEMA_VIOLATION`. */
  #value(path: readonly string[], given: unknown): unknown {
    if (given === undefined) return given;
    const { value, issue } = this.#fields.parse(this.#parts.root, path, given);
    if (issue === undefined) return value;
    if (this.#options.isLenient === true) return given;
    throw this.#parser.violation([below(path, issue)], this.#options.index);
  }
}

/** Whether two paths are equal, or one lies within the other. */
function overlap(a: string, b: string): boolean {
  return `${a}.`.startsWith(`${b}.`) || `${b}.`.startsWith(`${a}.`);
}

/** The operators of a filter's condition on one field. */
function testsOf(condition: unknown): Map<string, unknown> {
  if (hasOperators(condition)) return new Map(givenMembers(condition));
  return new Map([[condition instanceof RegExp ? "$regex" : "$eq", condition]]);
}

function hasOperators(value: unknown): boolean {
  return isDocument(value) && givenMembers(value)?.[0]?.[0].startsWith("$") === true;
}

/** Copies an object or a `Map` with changed members. Any other value is returned as it is. */
function mapMembers<T>(value: T, change: (name: string, member: unknown) => unknown): T {
  const members = isDocument(value) ? givenMembers(value) : undefined;
  if (members === undefined) return value;
  const changed = members.map(([name, member]) => [name, change(name, member)] as const);
  return (value instanceof Map ? new Map(changed) : Object.fromEntries(changed)) as T;
}
