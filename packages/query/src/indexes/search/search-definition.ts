/** The two forms in which a search index is asked for, and the one form in which it is stored. */
import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  documentOf,
} from "@kvs/codec/internal";
import { type IndexDefinition } from "@kvs/protocol";
import { ANALYZERS_VERSION, LANGUAGES } from "@kvs/search/internal";
import { parseCollation } from "../../language/collation/collation.ts";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";
import { languageNamed } from "../text/languages.ts";
import { type Mapping, compileMappings, mappingAt, refuseDefinition } from "./mappings.ts";
import { Options, adviceOf } from "./options.ts";

/** The path that stands for every member of a document. */
export const EVERY_PATH = "$**";

/** As for a text index. */
const WEIGHT_MAX = 99_999;

/** What a field with the order 1 is indexed as. */
const VALUE_TYPES = ["token", "number", "date", "boolean", "objectId", "uuid"];

/**
 * The stored form always has `definition`. That of the short form, `{title: "search", genre: 1}` with a `language`, is
 * derived from it.
 *
 * @throws {KvsError} `INDEX_BAD_DEFINITION`.
 */
export function checkSearchDefinition(
  key: IndexDefinition["key"],
  given: DocumentObject,
): IndexDefinition {
  const options = new Options(given, "", refuseDefinition);
  refuseSharedOptions(given);
  const language = options.text("language");
  const definition = definitionOf(key, language, given["definition"]);
  const analyzerVersion =
    options.integer("analyzerVersion", 1, ANALYZERS_VERSION) ?? ANALYZERS_VERSION;
  const { root } = compileMappings(definition, analyzerVersion);
  const weights = options.object("weights");
  return {
    key,
    ...(language !== undefined && { language }),
    ...(weights !== undefined && { weights: checkWeights(weights, root) }),
    definition: definition as object,
    analyzerVersion,
  };
}

/**
 * The short form stood for Lucene's analyzers before it stood for KVS's own. So it also means an index with those, and the
 * listing of such an index, as an export has it, also means one with KVS's own.
 */
export function otherSearchForm(
  { key, language }: IndexDefinition,
  given: DocumentObject,
): DocumentObject | undefined {
  const definition = given["definition"];
  if (isFullForm(key, language, definition)) return undefined;
  const [native, lucene] = derivedDefinitions(key, language);
  if (definition === undefined) return { ...given, definition: lucene };
  return compareValues(definition, lucene) === 0 ? { ...given, definition: native } : undefined;
}

export function refuseSearchOptions(given: DocumentObject): void {
  if (given["language"] !== undefined)
    throw badDefinition(
      '"language" is only valid for a search index; a text index uses "default_language"',
    );
  if (given["definition"] !== undefined)
    throw badDefinition(
      '"definition" is only valid for a vector index or a search index, such as {"$**": "search"}',
    );
}

function refuseSharedOptions(given: DocumentObject): void {
  for (const name of ["unique", "sparse"])
    if (given[name] === true) throw badDefinition(`a search index cannot be ${name}`);
  if (parseCollation(given["collation"]) !== undefined)
    throw badDefinition('a search index does not support a collation; set "language" instead');
  for (const name of ["default_language", "language_override"])
    if (given[name] !== undefined)
      throw badDefinition(
        `"${name}" is only valid for a text index; ` +
          'a search index has a single language, set with the option "language"',
      );
  if (given["expireAfterSeconds"] !== undefined)
    throw badDefinition('a search index does not support "expireAfterSeconds"');
}

function definitionOf(
  key: IndexDefinition["key"],
  language: string | undefined,
  given: DocumentValue | undefined,
): DocumentValue {
  if (isFullForm(key, language, given)) return given!;
  const derived = derivedDefinitions(key, language);
  const meant = derived.find((each) => given === undefined || compareValues(given, each) === 0);
  if (meant !== undefined) return meant;
  throw badDefinition(
    'with "definition", the index fields must be {"$**": "search"} and "language" must not be set; ' +
      "specify both in the definition",
  );
}

function isFullForm(
  key: IndexDefinition["key"],
  language: string | undefined,
  definition: DocumentValue | undefined,
): boolean {
  const hasEveryPath = key.length === 1 && key[0]![0] === EVERY_PATH;
  return hasEveryPath && language === undefined && definition !== undefined;
}

function derivedDefinitions(
  key: IndexDefinition["key"],
  language: string | undefined,
): readonly [native: DocumentObject, lucene: DocumentObject] {
  const isDynamic = key.some(([path]) => path === EVERY_PATH);
  const fields = key.flatMap(([path, order]): ShortField[] => {
    if (order !== "search" && order !== 1 && order !== -1)
      throw badDefinition(
        `a field of a search index must be "search" or 1, but got ${showValue(order)}`,
      );
    if (path === EVERY_PATH) return [];
    const values = isDynamic ? ["string", ...VALUE_TYPES] : VALUE_TYPES;
    return [{ names: path.split("."), types: order === "search" ? ["string"] : values }];
  });
  const name = analyzerOfLanguage(language ?? "none");
  const mappings = documentMapping(fields, isDynamic);
  return [
    { analyzer: `kvs.${name}`, mappings },
    { analyzer: `lucene.${name}`, mappings },
  ];
}

/** Takes the names and codes that a text index takes, and the languages that are written without spaces or stems. */
function analyzerOfLanguage(language: string): string {
  const name = languageNamed(language) ?? language;
  if (name === "none") return "standard";
  const known: readonly string[] = [...LANGUAGES, "chinese", "japanese", "korean", "cjk"];
  if (known.includes(name)) return name;
  throw badDefinition(`unknown language ${showValue(language)}; ${adviceOf(name, known)}`);
}

interface ShortField {
  /** The rest of its path. */
  readonly names: readonly string[];
  readonly types: readonly string[];
}

function documentMapping(fields: readonly ShortField[], dynamic: boolean): DocumentObject {
  const members = Array.from(
    Map.groupBy(fields, ({ names }) => names[0]!),
    ([name, group]): [string, DocumentValue] => {
      const inner = group.filter(({ names }) => names.length > 1);
      const own = group.find(({ names }) => names.length === 1)?.types ?? [];
      const types: DocumentObject[] = own.map((type) => ({ type }));
      const beneath = inner.map((each) => ({ ...each, names: each.names.slice(1) }));
      if (inner.length > 0) types.push({ type: "document", ...documentMapping(beneath, dynamic) });
      return [name, types.length === 1 ? types[0]! : types];
    },
  );
  return members.length === 0 ? { dynamic } : { dynamic, fields: documentOf(members) };
}

function checkWeights(weights: Options, root: Mapping): Record<string, number> {
  const checked = weights.names.toSorted().map((path): [string, number] => {
    const mapping = mappingAt(root, path);
    if (path === EVERY_PATH || mapping?.texts[0] === undefined)
      throw weights.error(undefined, `${showValue(path)} is not a text field of the index`);
    return [path, weights.number(path, 0, WEIGHT_MAX)!];
  });
  return documentOf(checked) as Record<string, number>;
}
