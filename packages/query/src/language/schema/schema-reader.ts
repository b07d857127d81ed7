import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { exactLong } from "../expression/arithmetic.ts";
import { queryError } from "../query-error.ts";
import { showValue } from "../show-value.ts";
import { type PatternSyntax, SchemaPattern } from "./schema-pattern.ts";
import { type Keyword, SchemaNode } from "./validation.ts";

/** Subschemas of one schema: compiling so many takes up to 0.1 s, without a pause. */
export const SUBSCHEMAS_MAX = 4096;
/** Instructions of all different patterns of one schema: ten of the largest, or fifty such as zod writes for a time. */
const SCHEMA_INSTRUCTIONS_MAX = 10_000;

/** MongoDB's number for a keyword whose value has a wrong type. */
export const TYPE_MISMATCH = 14;

/** Reads some keywords of a subschema, and adds their rules to its node. */
export type KeywordGroup = (schema: SchemaReader) => void;

/** What the subschemas of one schema share while it is compiled. */
export class Compilation {
  /** By JSON pointer, as `$ref` names them. A node is there before it is filled, so a schema can refer to itself. */
  readonly nodes: Map<string, SchemaNode> = new Map();
  /** Runs when all subschemas are compiled. */
  readonly links: (() => void)[] = [];
  readonly #groups: readonly KeywordGroup[];
  readonly #syntax: PatternSyntax;
  readonly #at: string;
  readonly #patterns = new Map<string, SchemaPattern>();
  #instructions = 0;

  constructor(groups: readonly KeywordGroup[], syntax: PatternSyntax, at: string) {
    this.#groups = groups;
    this.#syntax = syntax;
    this.#at = at;
  }

  compile(schema: DocumentValue, path: readonly string[]): SchemaNode {
    const at = [this.#at, ...path].join(".");
    if (this.nodes.size === SUBSCHEMAS_MAX) throw this.#tooLarge(`${SUBSCHEMAS_MAX} subschemas`);
    const node = new SchemaNode(schema, path, at);
    this.nodes.set(pointerOf(path), node);
    if (typeof schema === "boolean") {
      if (!schema) node.quick.push({ name: "false", at, demand: "be absent", holds: () => false });
      return node;
    }
    if (!isDocument(schema))
      throw badSchema(
        at,
        `a schema must be an object, but got ${showValue(schema)}`,
        TYPE_MISMATCH,
      );
    const reader = new SchemaReader(this, node, new Map(entriesOf(schema)));
    for (const group of this.#groups) group(reader);
    reader.refuseUnread();
    return node;
  }

  /** A subschema that was compiled. */
  nodeAt(path: readonly string[]): SchemaNode {
    const node = this.nodes.get(pointerOf(path));
    assert(node !== undefined, "each subschema of an accepted schema is compiled");
    return node;
  }

  pattern(source: string, at: string, syntax: PatternSyntax = this.#syntax): SchemaPattern {
    const key = `${syntax} ${source}`;
    const pattern =
      this.#patterns.get(key) ??
      new SchemaPattern(source, syntax, at, (instructions) => {
        this.#instructions += instructions;
        if (this.#instructions <= SCHEMA_INSTRUCTIONS_MAX) return;
        throw this.#tooLarge(
          `${SCHEMA_INSTRUCTIONS_MAX} compiled instructions for its regular expressions`,
        );
      });
    this.#patterns.set(key, pattern);
    return pattern;
  }

  #tooLarge(what: string): Error {
    return queryError(
      "QUERY_TOO_LARGE",
      `at ${this.#at}: the schema exceeds the limit of ${what}; use $ref for repeated parts`,
    );
  }
}

function pointerOf(path: readonly string[]): string {
  return ["#", ...path.map((name) => name.replaceAll("~", "~0").replaceAll("/", "~1"))].join("/");
}

/** The keywords of one subschema. Each is taken once, and one that nobody takes is refused: it would be ignored. */
export class SchemaReader {
  readonly compilation: Compilation;
  readonly node: SchemaNode;
  readonly at: string;
  readonly path: readonly string[];
  readonly #keywords: ReadonlyMap<string, DocumentValue>;
  readonly #unread: Set<string>;

  constructor(
    compilation: Compilation,
    node: SchemaNode,
    keywords: ReadonlyMap<string, DocumentValue>,
  ) {
    this.compilation = compilation;
    this.node = node;
    this.at = node.at;
    this.path = node.path;
    this.#keywords = keywords;
    this.#unread = new Set(keywords.keys());
  }

  peek(name: string): DocumentValue | undefined {
    return this.#keywords.get(name);
  }

  take(name: string): DocumentValue | undefined {
    this.#unread.delete(name);
    return this.#keywords.get(name);
  }

  /** @param expected Names the values that `fits` accepts. */
  takeIf<T extends DocumentValue>(
    name: string,
    expected: string,
    fits: (value: DocumentValue) => value is T,
  ): T | undefined {
    const value = this.take(name);
    if (value === undefined || fits(value)) return value;
    throw this.wrong(name, expected, TYPE_MISMATCH);
  }

  text(name: string): string | undefined {
    return this.takeIf(name, "a string", (value) => typeof value === "string");
  }

  count(name: string): number | undefined {
    const value = this.take(name);
    if (value === undefined) return undefined;
    const count = exactLong(value);
    if (count === undefined || count < 0n) throw this.wrong(name, "a non-negative integer");
    return Number(count);
  }

  list(name: string): readonly DocumentValue[] | undefined {
    return this.takeIf(name, "an array", (value): value is DocumentValue[] => Array.isArray(value));
  }

  /** @param value Of the keyword, or of one of its members. */
  names(name: string, value: DocumentValue): readonly string[] {
    const isList = Array.isArray(value) && value.every((each) => typeof each === "string");
    if (isList && value.length > 0 && new Set(value).size === value.length) return value;
    throw badSchema(
      `${this.at}.${name}`,
      `must be a non-empty array of unique strings, but got ${showValue(value)}`,
      isList ? undefined : TYPE_MISMATCH,
    );
  }

  members(name: string): [string, DocumentValue][] {
    const value = this.takeIf(name, "an object", isDocument);
    return value === undefined ? [] : entriesOf(value);
  }

  subschema(name: string): SchemaNode | undefined {
    const value = this.take(name);
    return value === undefined ? undefined : this.compile(value, name);
  }

  compile(schema: DocumentValue, ...names: string[]): SchemaNode {
    return this.compilation.compile(schema, [...this.path, ...names]);
  }

  keyword(name: string, demand: string): Keyword {
    return { name, at: `${this.at}.${name}`, demand };
  }

  demand(name: string, demand: string, holds: (value: DocumentValue) => boolean): void {
    this.node.quick.push({ ...this.keyword(name, demand), holds });
  }

  wrong(name: string, expected: string, mongoCode?: number): Error {
    return badSchema(
      `${this.at}.${name}`,
      `must be ${expected}, but got ${showValue(this.peek(name))}`,
      mongoCode,
    );
  }

  refuseUnread(): void {
    for (const name of this.#unread) {
      const problem = `the keyword ${showValue(name)} is unknown, or has no effect in combination with the other keywords`;
      throw badSchema(this.at, problem);
    }
  }
}

export function badSchema(at: string, problem: string, mongoCode: number = 9): Error {
  return queryError("QUERY_BAD_OPERAND", `at ${at}: ${problem}; see docs/schemas.md`, {
    mongoCode,
  });
}
