/** Finds the fields of the inverted index that the paths of a query name. */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import type { TextField } from "@kvs/search";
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
  /** Whether a wildcard has met a dynamic mapping. The query is then valid only for the `foundPaths` that it was given. */
  dependsOnDocuments = false;
  readonly #index: SearchIndex;
  readonly #foundPaths: readonly string[];
  #work = 0;

  /** @param foundPaths Those that the documents have. */
  constructor(index: SearchIndex, foundPaths: readonly string[]) {
    this.#index = index;
    this.#foundPaths = foundPaths;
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

  /** The fields of the type `string` that an option names. Without it, they are all but a dynamically mapped `_id`. */
  stringFields(options: Options, name: string): PathField[] {
    const patterns = pathPatterns(options, name);
    if (patterns !== undefined) {
      const fields = patterns.flatMap((each) => this.#named(each, `${options.at}.${name}`));
      return [...new Map(fields.map((field) => [field.name, field])).values()];
    }
    const hasId = this.#index.mappings.root.fields!.has("_id");
    return this.wildcardFields("*").filter(({ path }) => hasId || path !== "_id");
  }

  wildcardFields(text: string): PathField[] {
    return this.#knownPaths().flatMap((path) => {
      const mapping = this.mappingAt(path)?.texts.find(isString);
      const fits = mapping !== undefined && fitsPattern({ text, isWildcard: true }, path);
      return fits ? this.field(path, mapping) : [];
    });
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

  /** The names of all fields of a path and of the paths within it. */
  fieldNamesWithin(path: string, { fields, dynamic }: Mapping): string[] {
    const isObject = fields !== undefined || dynamic !== undefined;
    const within = isObject ? this.#knownPaths().filter((each) => each.startsWith(`${path}.`)) : [];
    return [path, ...within].flatMap((each) => [
      VALUE + each,
      ...(this.mappingAt(each)?.texts ?? []).map(({ prefix }) => prefix + each),
    ]);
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

  #knownPaths(): readonly string[] {
    const { paths, isDynamic } = this.#index.mappings;
    this.dependsOnDocuments ||= isDynamic;
    const known = isDynamic ? this.#foundPaths : paths;
    this.charge(known.length);
    return known;
  }
}

/** The paths that have one of these fields. */
export function pathsOf(fieldNames: readonly string[]): string[] {
  const own = fieldNames.filter((name) => /^(?:string|value|autocomplete):/u.test(name));
  return [...new Set(own.map((name) => name.slice(name.indexOf(":") + 1)))];
}

export function isString({ prefix }: TextMapping): boolean {
  return prefix === "string:";
}

/** By their paths. */
export function weightsOf(weights: DocumentValue | undefined): ReadonlyMap<string, number> {
  const entries = isDocument(weights) ? entriesOf(weights) : [];
  return new Map(entries.map(([path, weight]) => [path, Number(weight)]));
}
