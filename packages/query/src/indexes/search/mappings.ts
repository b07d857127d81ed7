/**
 * Atlas Search's definition of an index, checked and compiled: which paths are indexed, and how.
 *
 * A path has up to four kinds of fields in the inverted index. The names of the fields are stored, so they never change.
 *
 *   string:PATH          the terms of its strings, with positions
 *   multi:NAME:PATH      the same by another analyzer
 *   autocomplete:PATH    the beginnings, ends or parts of its words
 *   value:PATH           its tokens, numbers, dates, booleans, ids and nulls, as value keys
 */
import { type DocumentValue } from "@kvs/codec";
import { isKvsError, withoutCode } from "@kvs/env";
import { type Analyzer, analyzerOf } from "@kvs/search";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";
import { Options, type Refusal, adviceOf } from "./options.ts";

/** How one path is indexed. */
export interface Mapping {
  readonly string?: TextMapping;
  readonly multi?: ReadonlyMap<string, TextMapping>;
  readonly autocomplete?: TextMapping;
  readonly token?: { readonly isLowercase: boolean };
  /** The types other than strings whose values are indexed. */
  readonly values: ReadonlySet<ValueType>;
  /** The mappings of an object's members. */
  readonly fields?: ReadonlyMap<string, Mapping>;
  /** The mapping of the members that `fields` does not name. Its own `dynamic` is itself. */
  readonly dynamic?: Mapping | undefined;
}

export interface TextMapping {
  readonly analyzer: Analyzer;
  readonly searchAnalyzer: Analyzer;
  /** Longer strings are left out. */
  readonly charactersMax: number;
}

export type ValueType = "number" | "date" | "boolean" | "objectId" | "uuid";

/** What `returnStoredSource` gives of a document, beside its `_id`. */
export interface StoredSource {
  readonly isIncluded: boolean;
  readonly paths: readonly string[];
}

export interface Mappings {
  readonly root: Mapping;
  readonly storedSource: StoredSource | undefined;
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
  const root = new MappingReader(options, analyzerVersion).document(
    mappings.only(["dynamic", "fields"]),
    0,
  );
  return { root: { values: new Set(), ...root }, storedSource: storedSourceOf(options) };
}

/** The mapping of a dotted path; `undefined` if the index leaves the path out. */
export function mappingAt(root: Mapping, path: string): Mapping | undefined {
  let mapping: Mapping | undefined = root;
  for (const name of path.split(".")) mapping = mapping?.fields?.get(name) ?? mapping?.dynamic;
  return mapping;
}

type Draft = { -readonly [Name in keyof Mapping]: Mapping[Name] } & { values: Set<ValueType> };

class MappingReader {
  readonly #definition: Options;
  readonly #version: number;
  readonly #analyzers = new Map<string, Analyzer>();
  readonly #text: TextMapping;
  readonly #typeSets = new Map<string, Mapping>();
  readonly #everyType: Mapping;
  #paths = 0;

  constructor(definition: Options, version: number) {
    this.#definition = definition;
    this.#version = version;
    const analyzer = this.#analyzer(definition, "analyzer") ?? this.#named("lucene.standard");
    const searchAnalyzer = this.#analyzer(definition, "searchAnalyzer") ?? analyzer;
    this.#text = { analyzer, searchAnalyzer, charactersMax: Infinity };
    this.#everyType = recursive({ string: this.#text, values: new Set(VALUE_TYPES) });
    for (const typeSet of definition.objects("typeSets")) {
      const name = typeSet.only(["name", "types"]).text("name") ?? typeSet.missing("name");
      const mapping = this.#field(typeSet.objects("types"), 0);
      if (mapping.fields !== undefined)
        throw typeSet.error("types", 'a typeSet cannot have the type "document"');
      this.#typeSets.set(name, recursive(mapping));
    }
  }

  /** @param length That of the object's path, with the dot after it. */
  document(options: Options, length: number): Pick<Mapping, "fields" | "dynamic"> {
    const given = options.object("fields");
    const fields = new Map<string, Mapping>();
    for (const name of given?.names ?? []) {
      if (name === "" || name.startsWith("$"))
        throw given!.error(undefined, `${showValue(name)} cannot be the name of a field`);
      if (name.includes("."))
        throw given!.error(name, 'a name has no dot; nest it in a field of the type "document"');
      if (++this.#paths > PATHS_MAX) throw given!.error(name, `more than ${PATHS_MAX} fields`);
      if (length + name.length > PATH_CHARACTERS_MAX)
        throw given!.error(undefined, `a path has more than ${PATH_CHARACTERS_MAX} characters`);
      fields.set(name, this.#field(given!.objects(name), length + name.length + 1));
    }
    return { fields, dynamic: this.#dynamic(options) };
  }

  #dynamic(options: Options): Mapping | undefined {
    const value = options.value("dynamic") ?? false;
    if (typeof value === "boolean") return value ? this.#everyType : undefined;
    if (typeof value !== "object") throw options.wrong("dynamic", "true, false or {typeSet}");
    const dynamic = options.object("dynamic")!.only(["typeSet"]);
    const name = dynamic.text("typeSet") ?? dynamic.missing("typeSet");
    const mapping = this.#typeSets.get(name);
    if (mapping !== undefined) return mapping;
    throw dynamic.error("typeSet", `typeSets has no ${showValue(name)}`);
  }

  #field(types: readonly Options[], length: number): Draft {
    const mapping: Draft = { values: new Set() };
    const seen = new Set<string>();
    for (const options of types) {
      const type = options.text("type") ?? options.missing("type");
      if (seen.has(type)) throw options.error("type", `the field is ${showValue(type)} twice`);
      seen.add(type);
      if (type === "document")
        Object.assign(mapping, this.document(options.only(["type", "dynamic", "fields"]), length));
      else this.#addType(mapping, type, options);
    }
    return mapping;
  }

  #addType(mapping: Draft, given: string, options: Options): void {
    const type = Object.hasOwn(FACET_TYPES, given) ? FACET_TYPES[given as "dateFacet"] : given;
    if (type === "string") {
      mapping.string = this.#string(options.only([...STRING_OPTIONS, "multi"]));
      const multi = options.object("multi");
      if (multi !== undefined) mapping.multi = this.#multi(multi);
    } else if (type === "autocomplete") {
      mapping.autocomplete = this.#autocomplete(options);
    } else if (type === "token") {
      options.only(given === "token" ? ["type", "normalizer"] : ["type"]);
      const isLowercase = options.choice("normalizer", ["none", "lowercase"]) === "lowercase";
      if (given === "token" || mapping.token === undefined) mapping.token = { isLowercase };
    } else if (VALUE_TYPES.includes(type as ValueType)) {
      if (type === "number") checkNumber(options);
      else options.only(["type"]);
      mapping.values.add(type as ValueType);
    } else throw unknownType(type, options);
  }

  #string(options: Options): TextMapping {
    // The index always has positions, and highlights read the document.
    options.accept({
      indexOptions: ["docs", "freqs", "positions", "offsets"],
      store: [true, false],
    });
    if (options.choice("norms", ["include", "omit"]) === "omit")
      throw options.unsupported("norms", "scores without the lengths of fields");
    checkSimilarity(options);
    const analyzer = this.#analyzer(options, "analyzer");
    return {
      analyzer: analyzer ?? this.#text.analyzer,
      searchAnalyzer:
        this.#analyzer(options, "searchAnalyzer") ?? analyzer ?? this.#text.searchAnalyzer,
      charactersMax: options.integer("ignoreAbove", 0) ?? Infinity,
    };
  }

  #multi(options: Options): Map<string, TextMapping> {
    const multi = new Map<string, TextMapping>();
    for (const name of options.names) {
      if (!/^[^:]{1,32}$/u.test(name))
        throw options.error(undefined, `a name has 1 to 32 characters and no colon`);
      if (++this.#paths > PATHS_MAX) throw options.error(name, `more than ${PATHS_MAX} fields`);
      const each = options
        .object(name)!
        .only(STRING_OPTIONS)
        .accept({ type: ["string"] });
      multi.set(name, this.#string(each));
    }
    return multi;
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
      throw options.error("minGrams", `${grams.minGrams} is above maxGrams, ${grams.maxGrams}`);
    const analyzer = this.#analyzer(options, "analyzer") ?? this.#named("lucene.standard");
    return { analyzer, searchAnalyzer: analyzer, charactersMax: Infinity };
  }

  #analyzer(options: Options, option: string): Analyzer | undefined {
    const name = options.text(option);
    try {
      return name === undefined ? undefined : this.#named(name);
    } catch (error) {
      throw isKvsError(error) ? options.error(option, withoutCode(error)) : error;
    }
  }

  #named(name: string): Analyzer {
    let analyzer = this.#analyzers.get(name);
    if (analyzer === undefined) {
      void this.#definition;
      analyzer = analyzerOf(name, this.#version);
      this.#analyzers.set(name, analyzer);
    }
    return analyzer;
  }
}

/** Each character of a word gives up to so many terms. */
const GRAM_CHARACTERS_MAX = 100;

/** Makes a mapping apply to the members of objects, too, at any depth. */
function recursive(mapping: Draft): Mapping {
  mapping.dynamic = mapping;
  return mapping;
}

function unknownType(type: string, options: Options): Error {
  if (!UNSUPPORTED_TYPES.includes(type))
    return options.error("type", `${showValue(type)} is no type; ${adviceOf(type, TYPES)}`);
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

function storedSourceOf(definition: Options): StoredSource | undefined {
  const value = definition.value("storedSource") ?? false;
  if (typeof value === "boolean") return value ? { isIncluded: false, paths: [] } : undefined;
  const options = definition.object("storedSource")!.only(["include", "exclude"]);
  const [name, other] = options.names;
  if (name === undefined || other !== undefined)
    throw options.error(undefined, "give either include or exclude");
  return { isIncluded: name === "include", paths: options.texts(name)! };
}
