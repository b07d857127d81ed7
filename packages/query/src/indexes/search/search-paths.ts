/** Finds the fields of the inverted index that the paths of a query name. */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import type { EachFieldQuery, Query, TextField } from "@kvs/search";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import { type Mapping, type TextMapping, mappingAt, storesStopWords } from "./mappings.ts";
import { type Options, adviceOf } from "./options.ts";
import { STOP_WORDS, UNSTEMMED, VALUE } from "./search-document.ts";
import type { SearchIndex } from "./search-index.ts";

/** A field of text, and the path whose strings it holds. */
export interface PathField extends TextField {
  readonly path: string;
  readonly mapping: TextMapping;
  /**
   * Present in a *dynamic field*, which stands for all paths that documents have added and that pass this test. They begin with
   * `path`. The searcher finds them, so a translation and its errors do not depend on any document.
   */
  readonly covers?: (path: string) => boolean;
}

/** A query is translated within one turn. A unit is a character that is analyzed for one field, a value, or a path that a wildcard is tried on. */
const WORK_MAX: number = 256 << 10;

/** One element of the option `path`. */
export interface PathPattern {
  readonly text: string;
  /** Whether `*` in it stands for any characters, dots too. */
  readonly isWildcard: boolean;
  readonly multi?: string | undefined;
}

/** Reads a path as Atlas has it: `"title"`, `{wildcard: "about.*"}`, `{value: "title", multi: "english"}`, or a list. */
export function pathPatterns(options: Options, name: string): PathPattern[] | undefined {
  const list = options.list(name);
  if (list?.length === 0) throw options.wrong(name, "at least one path");
  return list?.map((each): PathPattern => {
    if (typeof each === "string") return { text: each, isWildcard: false };
    if (!isDocument(each))
      throw options.wrong(name, "a path, {wildcard}, {value, multi} or a list");
    const path = options.within(each, name);
    const wildcard = path.text("wildcard");
    path.only(wildcard === undefined ? ["value", "multi", "wildcard"] : ["wildcard"]);
    if (wildcard !== undefined) return { text: wildcard, isWildcard: true };
    const text = path.text("value") ?? path.missing("value");
    return { text, isWildcard: false, multi: path.text("multi") };
  });
}

/** Takes time linear in the path for each `*`, which a regular expression would not. */
export function fitsPattern({ text, isWildcard }: PathPattern, path: string): boolean {
  if (!isWildcard || !text.includes("*")) return text === path;
  const [first = "", ...middle] = text.split("*");
  const last = middle.pop()!;
  let at = first.length;
  for (const part of middle) {
    const found = path.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return path.startsWith(first) && path.endsWith(last) && at <= path.length - last.length;
}

/** The paths of one query. */
export class SearchPaths {
  /** Whether the query has an `eachField`, whose work grows with the paths of a document. */
  hasDynamicFields = false;
  readonly #index: SearchIndex;
  #work = 0;

  constructor(index: SearchIndex) {
    this.#index = index;
  }

  /** Counts work towards `WORK_MAX`. @throws {KvsError} `QUERY_TOO_LARGE`. */
  charge(work: number): void {
    if ((this.#work += work) <= WORK_MAX) return;
    const message = "the search is too large; use less text, fewer values or fewer fields";
    throw queryError("QUERY_TOO_LARGE", message, { mongoCode: 8 });
  }

  mappingAt(path: string): Mapping | undefined {
    return mappingAt(this.#index.mappings.root, path);
  }

  /** Whether the work so far could be done so many times within the limit. */
  canRepeat(times: number): boolean {
    return this.#work * times <= WORK_MAX;
  }

  /** The fields of the type `string` that an option names. Without it, they are all but a dynamically mapped `_id`. */
  stringFields(options: Options, name: string): PathField[] {
    const patterns = pathPatterns(options, name);
    if (patterns !== undefined) {
      const fields = patterns.flatMap((each) => this.#named(each, `${options.at}.${name}`));
      return distinctFields(fields);
    }
    return this.wildcardFields("*", "_id");
  }

  /** @param skipped A path that is left out unless the definition names it. */
  wildcardFields(text: string, skipped?: string): PathField[] {
    const fits = (path: string): boolean => fitsPattern({ text, isWildcard: true }, path);
    const stringAt = (path: string): TextMapping | undefined =>
      this.mappingAt(path)?.texts.find(isString);
    const named = this.#namedPaths().flatMap((path) => {
      const mapping = stringAt(path);
      return mapping !== undefined && fits(path) ? this.field(path, mapping) : [];
    });
    const start = text.split("*", 1)[0]!;
    const mappings = this.#dynamicMappings(start).flatMap(({ texts }) => texts.filter(isString));
    const dynamic = mappings.map((mapping) => ({
      ...this.field(start, mapping),
      weight: undefined,
      covers: (path: string) => path !== skipped && fits(path) && stringAt(path) === mapping,
    }));
    return [...named, ...dynamic];
  }

  /** Lets the query that was made for a dynamic field look into all paths that the field covers. */
  queryIn({ name, path, covers }: PathField, query: Query): Query {
    if (covers === undefined) return query;
    const { weights } = this.#index;
    return this.#eachField(name, query, (suffix) =>
      covers(path + suffix) ? (weights.get(path + suffix) ?? 1) : undefined,
    );
  }

  field(path: string, mapping: TextMapping): PathField {
    const name = mapping.prefix + path;
    return {
      name,
      analyzer: mapping.searchAnalyzer,
      weight: this.#index.weights.get(path),
      unstemmed: mapping.isStemmed ? UNSTEMMED + name : undefined,
      stopWords: storesStopWords(mapping) ? STOP_WORDS + name : undefined,
      path,
      mapping,
    };
  }

  /** Queries for the documents that have a field of a path, or of a path within it. */
  existsQueries(path: string, { fields, dynamic }: Mapping): Query[] {
    const start = `${path}.`;
    const isObject = fields !== undefined || dynamic !== undefined;
    const within = isObject ? this.#namedPaths().filter((each) => each.startsWith(start)) : [];
    const named = [path, ...within].flatMap((each) =>
      prefixesOf(this.mappingAt(each)!).map((prefix) => existsQuery(prefix + each)),
    );
    const prefixes = new Set(isObject ? this.#dynamicMappings(start).flatMap(prefixesOf) : []);
    const added = Array.from(prefixes, (prefix) =>
      this.#eachField(prefix + start, existsQuery(prefix + start), () => 1),
    );
    return [...named, ...added];
  }

  /** The error for a path that is not indexed in the way that an operator needs. */
  unindexed(at: string, path: string, type?: string): Error {
    const { name, mappings } = this.#index;
    const isMapped = this.mappingAt(path) !== undefined;
    const index = `the search index ${showValue(name)}`;
    const advice = ["string", "autocomplete"].includes(type ?? "string")
      ? "add that type to its definition"
      : `add that type to its definition, or add {${showValue(path)}: 1} to the fields in createIndex`;
    const problem = isMapped
      ? `${index} does not index ${showValue(path)} as type ${type}; ${advice}`
      : `${index} does not include the path ${showValue(path)}; ${adviceOf(path, mappings.paths)}`;
    return queryError("QUERY_BAD_OPERAND", `at ${at}: ${problem}`, {
      unindexedPath: path,
      mongoCode: 8,
    });
  }

  #named({ text: path, isWildcard, multi }: PathPattern, at: string): PathField[] {
    if (isWildcard) return this.wildcardFields(path);
    const prefix = multi === undefined ? "string:" : `multi:${multi}:`;
    const mapping = this.mappingAt(path)?.texts.find((each) => each.prefix === prefix);
    if (mapping !== undefined) return [this.field(path, mapping)];
    throw this.unindexed(at, path, multi === undefined ? "string" : `multi ${showValue(multi)}`);
  }

  #namedPaths(): readonly string[] {
    const { paths } = this.#index.mappings;
    this.charge(paths.length);
    return paths;
  }

  /** The dynamic mappings that a path with this beginning may have. */
  #dynamicMappings(start: string): Mapping[] {
    const { root, dynamicObjects } = this.#index.mappings;
    const dot = start.lastIndexOf(".");
    const parent = dot < 0 ? root : this.mappingAt(start.slice(0, dot));
    const within = dynamicObjects.filter(({ prefix }) => prefix.startsWith(start));
    return [...new Set([parent, ...within].flatMap((each) => each?.dynamic ?? []))];
  }

  #eachField(prefix: string, query: Query, weightOf: EachFieldQuery["weightOf"]): Query {
    this.hasDynamicFields = true;
    return { type: "eachField", prefix, query, weightOf };
  }
}

/** Leaves each path to the field that names it, or else to the first that covers it, so that no path is scored twice. */
function distinctFields(fields: readonly PathField[]): PathField[] {
  const named = new Map<string, PathField>();
  for (const field of fields) if (field.covers === undefined) named.set(field.name, field);
  const dynamic = fields.filter(({ covers }) => covers !== undefined);
  const rest = dynamic.map((field) => ({
    ...field,
    covers: (path: string) =>
      field.covers!(path) &&
      !named.has(field.mapping.prefix + path) &&
      dynamic.find(({ covers }) => covers!(path)) === field,
  }));
  return [...named.values(), ...rest];
}

/** What the names of the fields of a path with this mapping begin with. */
function prefixesOf({ texts }: Mapping): string[] {
  return [VALUE, ...texts.map(({ prefix }) => prefix)];
}

function existsQuery(field: string): Query {
  return { type: "exists", field };
}

export function isString({ prefix }: TextMapping): boolean {
  return prefix === "string:";
}

/** By their paths. */
export function weightsOf(weights: DocumentValue | undefined): ReadonlyMap<string, number> {
  const entries = isDocument(weights) ? entriesOf(weights) : [];
  return new Map(entries.map(([path, weight]) => [path, Number(weight)]));
}
