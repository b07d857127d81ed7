/**
 * Atlas Search's definition of an index, checked and compiled: which paths are indexed, and how.
 *
 * A path has these fields in the inverted index. Their names are stored, so they never change.
 *
 *   string:PATH          the terms of its strings, with positions
 *   multi:NAME:PATH      the same by another analyzer
 *   autocomplete:PATH    the beginnings, ends or parts of its words
 *   words:FIELD          the words of one of the first two that differ from their stems, for prefixes and typos
 *   stop:FIELD           its stop words, if its analyzer is one of KVS's own
 *   value:PATH           its tokens, numbers, dates, booleans, ids and nulls, as value keys
 */
import { type DocumentValue, toPlain } from "@kvs/codec/internal";
import { isKvsError, withoutCode } from "@kvs/env/internal";
import { type Analyzer, LANGUAGES, analyzerOf, autocompleteAnalyzers } from "@kvs/search/internal";
import { compileAnalyzerPattern } from "../analyzer-patterns.ts";
import { type Projection, parseProjection } from "../../language/projection/parse-projection.ts";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";
import { Options, type Refusal, adviceOf } from "./options.ts";

/** How one path is indexed. */
export interface Mapping {
  /** Those of the types `string` and `autocomplete`, and of `multi`. */
  readonly texts: readonly TextMapping[];
  /** Its `normalizer` is an analyzer, because `toLowerCase` changes with the version of Node.js, and tokens are stored. */
  readonly token?: { readonly normalizer: Analyzer | undefined };
  /** The types other than strings whose values are indexed. */
  readonly values: ReadonlySet<ValueType>;
  /** The mappings of an object's members. */
  readonly fields?: ReadonlyMap<string, Mapping>;
  /** The mapping of the members that `fields` does not name. Its own `dynamic` is itself. */
  readonly dynamic?: Mapping | undefined;
}

export interface TextMapping {
  /** Stands before the path in the name of its field: `string:`. */
  readonly prefix: string;
  readonly analyzerName: string;
  readonly analyzer: Analyzer;
  readonly searchAnalyzer: Analyzer;
  /** Longer strings are left out. */
  readonly charactersMax: number;
  readonly isStemmed: boolean;
  /** Of the type `autocomplete`: the characters of the shortest part of a word that it holds. */
  readonly minGrams?: number;
  /** About how many times more terms a text gives than it has words. */
  readonly cost: number;
}

export type ValueType = "number" | "date" | "boolean" | "objectId" | "uuid";

export interface Mappings {
  readonly root: Mapping;
  /** Those that the definition names. */
  readonly paths: readonly string[];
  /** The objects to which documents can add paths. */
  readonly dynamicObjects: readonly DynamicObject[];
  /** The highest cost of any text: the sum of `cost` over all that a path makes of it. */
  readonly costMax: number;
  /** What `returnStoredSource` gives of a document. */
  readonly storedSource: Projection | undefined;
}

export interface DynamicObject {
  /** Its path with a dot after it; empty for the whole document. */
  readonly prefix: string;
  /** The mapping of the members that the definition does not name. */
  readonly dynamic: Mapping;
}

/** The most paths that a definition names, and that dynamic mappings find in one document. */
export const PATHS_MAX = 1000;
/** In UTF-16 code units. A key holds the name of a field and a term. */
export const PATH_CHARACTERS_MAX = 255;

const VALUE_TYPES: readonly ValueType[] = ["number", "date", "boolean", "objectId", "uuid"];
const FACET_TYPES = { stringFacet: "token", numberFacet: "number", dateFacet: "date" } as const;
const TYPES = ["string", "token", "autocomplete", "document", ...VALUE_TYPES];
const UNSUPPORTED_TYPES = ["geo", "embeddedDocuments", "knnVector", "vector"];
const STRING_OPTIONS =
  "type analyzer searchAnalyzer ignoreAbove indexOptions store norms similarity".split(" ");

const STANDARD = "lucene.standard";
const UNSTEMMED_ANALYZERS: ReadonlySet<string> = new Set(
  "standard simple whitespace keyword".split(" ").map((name) => `lucene.${name}`),
);
/** Each of them analyzes every string of the field once more. */
const MULTI_MAX = 16;
/** Each character of a word gives up to so many terms. */
const GRAM_CHARACTERS_MAX = 100;

export const AUTOCOMPLETE = "autocomplete:";

export const refuseDefinition: Refusal = (at, problem) =>
  badDefinition(at === "" ? problem : `at ${at}: ${problem}`);

/** @throws {KvsError} `INDEX_BAD_DEFINITION`. */
export function compileMappings(definition: DocumentValue, analyzerVersion: number): Mappings {
  const options = new Options(definition, "definition", refuseDefinition).only(
    "mappings analyzer searchAnalyzer analyzers typeSets storedSource synonyms numPartitions".split(
      " ",
    ),
  );
  if (options.objects("synonyms").length > 0) throw options.unsupported("synonyms", "synonyms");
  options.integer("numPartitions", 1, 4);
  const mappings = options.object("mappings") ?? options.missing("mappings");
  const reader = new MappingReader(options, analyzerVersion);
  const members = reader.document(mappings.only(["dynamic", "fields"]), "");
  const { paths, dynamicObjects, costMax } = reader;
  const root = { texts: [], values: new Set<ValueType>(), ...members };
  return {
    root,
    paths,
    dynamicObjects,
    costMax,
    storedSource: storedSourceOf(options),
  };
}

/** The mapping of a dotted path; `undefined` if the index leaves the path out. */
export function mappingAt(root: Mapping, path: string): Mapping | undefined {
  let mapping: Mapping | undefined = root;
  for (const name of path.split(".")) mapping = mapping?.fields?.get(name) ?? mapping?.dynamic;
  return mapping;
}

/** Whether a path is indexed with its values of all types, and its strings as they are. */
export function holdsAllValues(mapping: Mapping | undefined): boolean {
  const isAsItIs = mapping?.token !== undefined && mapping.token.normalizer === undefined;
  return isAsItIs && mapping.values.size === VALUE_TYPES.length;
}

type Draft = { -readonly [Name in keyof Mapping]: Mapping[Name] } & {
  texts: TextMapping[];
  values: Set<ValueType>;
};

class MappingReader {
  readonly paths: string[] = [];
  readonly dynamicObjects: DynamicObject[] = [];
  costMax = 1;
  readonly #definition: Options;
  readonly #version: number;
  readonly #analyzers = new Map<string, Analyzer>();
  readonly #typeSets = new Map<string, Mapping>();
  readonly #everyType: Mapping;

  constructor(definition: Options, version: number) {
    this.#definition = definition;
    this.#version = version;
    // The first analyzer that is asked for has all custom ones checked.
    this.#analyzer(definition, "analyzers", STANDARD);
    const texts = [this.#text(definition, "string:")];
    this.#everyType = recursive({ texts, values: new Set(VALUE_TYPES) });
    for (const typeSet of definition.objects("typeSets")) {
      const name = typeSet.only(["name", "types"]).text("name") ?? typeSet.missing("name");
      const mapping = this.#field(typeSet.objects("types"), "");
      if (mapping.fields !== undefined)
        throw typeSet.error("types", 'a typeSet cannot have the type "document"');
      this.#typeSets.set(name, recursive(mapping));
    }
  }

  /** @param prefix The object's path, with a dot after it. */
  document(options: Options, prefix: string): Pick<Mapping, "fields" | "dynamic"> {
    const given = options.object("fields");
    const fields = new Map<string, Mapping>();
    for (const name of given?.names ?? []) {
      const path = prefix + name;
      if (name === "" || name.startsWith("$"))
        throw given!.error(
          undefined,
          `invalid field name ${showValue(name)}: it must not be empty or begin with $`,
        );
      if (path.length > PATH_CHARACTERS_MAX)
        throw given!.error(
          undefined,
          `a field path can have at most ${PATH_CHARACTERS_MAX} characters`,
        );
      if (name.includes("."))
        throw given!.error(
          name,
          'a field name must not contain a dot; nest the field in a field of type "document"',
        );
      if (this.paths.push(path) > PATHS_MAX)
        throw given!.error(name, `a search index can have at most ${PATHS_MAX} fields`);
      fields.set(name, this.#field(given!.objects(name), path));
    }
    const dynamic = this.#dynamic(options);
    if (dynamic !== undefined) this.dynamicObjects.push({ prefix, dynamic });
    for (const { texts } of dynamic === undefined
      ? fields.values()
      : [...fields.values(), dynamic]) {
      const cost = texts.reduce((sum, text) => sum + text.cost, 0);
      this.costMax = Math.max(this.costMax, cost);
    }
    return { fields, dynamic };
  }

  #dynamic(options: Options): Mapping | undefined {
    const value = options.value("dynamic") ?? false;
    if (typeof value === "boolean") return value ? this.#everyType : undefined;
    if (typeof value !== "object") throw options.wrong("dynamic", "true, false or {typeSet}");
    const dynamic = options.object("dynamic")!.only(["typeSet"]);
    const name = dynamic.text("typeSet") ?? dynamic.missing("typeSet");
    const mapping = this.#typeSets.get(name);
    if (mapping !== undefined) return mapping;
    throw dynamic.error("typeSet", `${showValue(name)} is not defined in "typeSets"`);
  }

  #field(types: readonly Options[], path: string): Draft {
    const mapping: Draft = { texts: [], values: new Set() };
    const seen = new Set<string>();
    for (const options of types) {
      const type = options.text("type") ?? options.missing("type");
      if (seen.has(type))
        throw options.error("type", `the type ${showValue(type)} is listed twice for this field`);
      seen.add(type);
      if (type === "document")
        Object.assign(
          mapping,
          this.document(options.only(["type", "dynamic", "fields"]), `${path}.`),
        );
      else this.#addType(mapping, type, options);
    }
    return mapping;
  }

  #addType(mapping: Draft, given: string, options: Options): void {
    const type = Object.hasOwn(FACET_TYPES, given) ? FACET_TYPES[given as "dateFacet"] : given;
    if (type === "string") {
      mapping.texts.push(this.#string(options.only([...STRING_OPTIONS, "multi"]), "string:"));
      const multi = options.object("multi");
      if (multi !== undefined) mapping.texts.push(...this.#multi(multi));
    } else if (type === "autocomplete") {
      mapping.texts.push(this.#autocomplete(options));
    } else if (type === "token") {
      options.only(given === "token" ? ["type", "normalizer"] : ["type"]);
      const isLowercase = options.choice("normalizer", ["none", "lowercase"]) === "lowercase";
      const normalizer = isLowercase ? this.#analyzer(options, "normalizer", STANDARD) : undefined;
      mapping.token = { normalizer: normalizer ?? mapping.token?.normalizer };
    } else if (VALUE_TYPES.includes(type as ValueType)) {
      if (type === "number") checkNumber(options);
      else options.only(["type"]);
      mapping.values.add(type as ValueType);
    } else throw unknownType(type, options);
  }

  #string(options: Options, prefix: string): TextMapping {
    // The index always has positions, and highlights read the document.
    options.accept({
      indexOptions: ["docs", "freqs", "positions", "offsets"],
      store: [true, false],
    });
    if (options.choice("norms", ["include", "omit"]) === "omit")
      throw options.unsupported("norms", "omitting norms (scoring without field lengths)");
    checkSimilarity(options);
    return this.#text(options, prefix);
  }

  /** A field that names its own analyzer does not take the index's `searchAnalyzer`. */
  #text(options: Options, prefix: string): TextMapping {
    const source = options.text("analyzer") === undefined ? this.#definition : options;
    const analyzerName = source.text("analyzer") ?? STANDARD;
    const searchName = options.text("searchAnalyzer") ?? source.text("searchAnalyzer");
    const analyzer = this.#analyzer(source, "analyzer", analyzerName);
    return {
      prefix,
      analyzerName,
      analyzer,
      searchAnalyzer: this.#analyzer(options, "searchAnalyzer", searchName ?? analyzerName),
      charactersMax: options.integer("ignoreAbove", 0) ?? Infinity,
      isStemmed: isStemming(analyzerName, analyzer),
      cost: analyzer.cost ?? 1,
    };
  }

  #multi(options: Options): TextMapping[] {
    if (options.names.length > MULTI_MAX)
      throw options.error(undefined, `a field can have at most ${MULTI_MAX} alternate analyzers`);
    return options.names.map((name) => {
      if (!/^[^:]{1,64}$/u.test(name))
        throw options.error(
          undefined,
          "the name of an alternate analyzer must have 1 to 64 characters and no colon",
        );
      const each = options.object(name)!.only(STRING_OPTIONS);
      return this.#string(each.accept({ type: ["string"] }), `multi:${name}:`);
    });
  }

  #autocomplete(options: Options): TextMapping {
    options.only(
      "type analyzer tokenization minGrams maxGrams foldDiacritics similarity".split(" "),
    );
    checkSimilarity(options);
    const grams = {
      tokenization:
        options.choice("tokenization", ["edgeGram", "rightEdgeGram", "nGram"]) ?? "edgeGram",
      minGrams: options.integer("minGrams", 1, GRAM_CHARACTERS_MAX) ?? 2,
      maxGrams: options.integer("maxGrams", 1, GRAM_CHARACTERS_MAX) ?? 15,
      foldDiacritics: options.flag("foldDiacritics") ?? true,
    };
    if (grams.minGrams > grams.maxGrams)
      throw options.error(
        "minGrams",
        `"minGrams" (${grams.minGrams}) must not be greater than "maxGrams" (${grams.maxGrams})`,
      );
    const analyzerName = options.text("analyzer") ?? STANDARD;
    const base = this.#analyzer(options, "analyzer", analyzerName);
    const { index, query } = autocompleteAnalyzers(base, grams);
    const lengths = grams.maxGrams - grams.minGrams + 1;
    const cost = (base.cost ?? 1) * (grams.tokenization === "nGram" ? 6 * lengths : lengths);
    return {
      prefix: AUTOCOMPLETE,
      analyzerName,
      analyzer: index,
      searchAnalyzer: query,
      charactersMax: Infinity,
      isStemmed: false,
      minGrams: grams.minGrams,
      cost,
    };
  }

  /** @param option The one that an error names. */
  #analyzer(options: Options, option: string, name: string): Analyzer {
    const known = this.#analyzers.get(name);
    if (known !== undefined) return known;
    const analyzers = toPlain(this.#definition.value("analyzers") ?? []);
    try {
      const analyzer = analyzerOf(name, this.#version, {
        analyzers,
        compilePattern: compileAnalyzerPattern,
      });
      this.#analyzers.set(name, analyzer);
      return analyzer;
    } catch (error) {
      throw isKvsError(error) ? options.error(option, withoutCode(error)) : error;
    }
  }
}

/** A custom analyzer may have a name that begins with `kvs.`, too. */
function isStemming(name: string, { isNative }: Analyzer): boolean {
  if (isNative === true) return LANGUAGES.some((language) => name === `kvs.${language}`);
  return name.startsWith("lucene.") && !UNSTEMMED_ANALYZERS.has(name);
}

/** Whether its path has the field `stop:FIELD`. */
export function storesStopWords({ isStemmed, analyzer }: TextMapping): boolean {
  return isStemmed && analyzer.isNative === true;
}

/** Makes a mapping apply to the members of objects, too, at any depth. */
function recursive(mapping: Draft): Mapping {
  mapping.dynamic = mapping;
  return mapping;
}

function unknownType(type: string, options: Options): Error {
  if (!UNSUPPORTED_TYPES.includes(type))
    return options.error("type", `unknown type ${showValue(type)}; ${adviceOf(type, TYPES)}`);
  const advice = /vector/iu.test(type) ? " in a search index; create a vector index" : "";
  return options.unsupported("type", `the type ${showValue(type)}${advice}`);
}

/** The index holds every number exactly, whatever its `representation`. */
function checkNumber(options: Options): void {
  options.only(["type", "representation", "indexIntegers", "indexDoubles"]);
  options.accept({ representation: ["int64", "double"] });
  for (const name of ["indexIntegers", "indexDoubles"])
    if (options.flag(name) === false) throw options.unsupported(name, `${name}: false`);
}

function checkSimilarity(options: Options): void {
  const similarity = options.object("similarity")?.only(["type"]);
  const type = similarity?.choice("type", ["bm25", "boolean", "stableTfl"]) ?? "bm25";
  if (type !== "bm25") throw similarity!.unsupported("type", `the similarity ${showValue(type)}`);
}

function storedSourceOf(definition: Options): Projection | undefined {
  const value = definition.value("storedSource") ?? false;
  if (typeof value === "boolean") return value ? parseProjection({}) : undefined;
  const options = definition.object("storedSource")!.only(["include", "exclude"]);
  const [name, other] = options.names;
  if (name === undefined || other !== undefined)
    throw options.error(undefined, 'specify exactly one of "include" and "exclude"');
  const paths = options.texts(name)!.filter((path) => name === "include" || path !== "_id");
  return parseProjection(new Map(paths.map((path) => [path, name === "include"])));
}
