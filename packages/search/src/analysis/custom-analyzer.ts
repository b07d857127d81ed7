/** Compiles a custom analyzer in the form of Atlas Search: `{name, charFilters, tokenizer, tokenFilters}`. */
import { atOnce, isKvsError, withoutCode } from "@kvs/env/internal";
import { type Analyzer, TERM_CHARACTERS_MAX, WORD_CHARACTERS } from "./analyzer.ts";
import {
  TEXT_GROWTH_MAX,
  compatibilityFilter,
  htmlFilter,
  mappingFilter,
} from "./character-filters.ts";
import { SPACE, classOf } from "./characters.ts";
import type { DefinitionReader } from "./definition-reader.ts";
import {
  type NormalForm,
  asciiFolded,
  composed,
  fullyFolded,
  lowerCase,
  normalized,
} from "./folding.ts";
import {
  type CharacterFilter,
  type TokenFilter,
  type Tokenizer,
  analyzerFrom,
} from "./pipeline.ts";
import { standardTokenizer } from "./standard-tokenizer.ts";
import { LANGUAGES, stemOf } from "./stemmers.ts";
import { beginsOneOf } from "./stop-words.ts";
import {
  grams,
  mapping,
  replaced,
  reversed,
  shingles,
  withoutDuplicates,
  withoutPossessive,
} from "./token-filters.ts";
import {
  type GramSizes,
  type Pattern,
  gramTokenizer,
  keywordTokenizer,
  patternTokenizer,
  urlEmailTokenizer,
  whitespaceTokenizer,
} from "./tokenizers.ts";

/** Compiles a regular expression, and throws if it is invalid. */
export type PatternCompiler = (source: string) => Pattern;

/** What the parts of one analyzer share while they are compiled. */
interface Build {
  readonly compilePattern: PatternCompiler | undefined;
  /** The steps that also apply to prefixes, wildcards and fuzzy terms. */
  readonly normalizers: ((text: string) => string)[];
  /** The `beginsStopWord` of each list of stop words. */
  readonly stopTests: ((prefix: string) => boolean)[];
  /** How many tokens the parts so far may make of one. */
  growth: number;
  /** As `Analyzer.cost`, of the parts so far. */
  cost: number;
}

type Parts<T> = Readonly<Record<string, (options: DefinitionReader, build: Build) => T>>;

/** Filters that multiply tokens could otherwise be chained until one word fills the memory. */
const GROWTH_MAX = 1000;
const CHARACTER_FILTERS_MAX = 4;
const TOKEN_FILTERS_MAX = 32;
/** Of stop words, mappings and tags. An analyzer is compiled within one turn. */
const LIST_MAX = 10_000;
const SHINGLE_TOKENS_MAX = 32;
const PATTERN_CHARACTERS_MAX = 1000;
/** Atlas takes limits of length up to this one. No term is longer than `TERM_CHARACTERS_MAX`, whatever they say. */
const LENGTH_MAX = 2 ** 31 - 1;

/** @throws {KvsError} `SEARCH_BAD_ANALYZER`. */
export function customAnalyzer(
  definition: DefinitionReader,
  compilePattern: PatternCompiler | undefined,
): Analyzer {
  const build: Build = { compilePattern, normalizers: [], stopTests: [], growth: 1, cost: 1 };
  const characterFilters = definition
    .objects("charFilters", CHARACTER_FILTERS_MAX)
    .map((options) => partOf(CHARACTER_FILTERS, options, build));
  const tokenizer = partOf(TOKENIZERS, definition.object("tokenizer"), build);
  const tokenFilters = definition
    .objects("tokenFilters", TOKEN_FILTERS_MAX)
    .map((options) => partOf(TOKEN_FILTERS, options, build));
  definition.finish();
  const { growth, cost, normalizers, stopTests } = build;
  if (growth > GROWTH_MAX)
    throw definition.refusal(
      `the n-gram and shingle settings could expand one token into ${growth} tokens, ` +
        `but the limit is ${GROWTH_MAX}; use narrower size ranges`,
    );
  const normalize = (text: string): string =>
    normalizers.reduce((result, step) => step(result), text);
  return {
    ...analyzerFrom({ characterFilters, tokenizer, tokenFilters, growth, normalize }),
    cost,
    beginsStopWord: (prefix) => stopTests.some((begins) => begins(prefix)),
  };
}

function partOf<T>(parts: Parts<T>, options: DefinitionReader, build: Build): T {
  const part = parts[options.choice("type", Object.keys(parts))]!(options, build);
  options.finish();
  return part;
}

const CHARACTER_FILTERS: Parts<CharacterFilter> = {
  htmlStrip: (options) =>
    htmlFilter(new Set(options.strings("ignoredTags", LIST_MAX).map(lowerCase))),
  icuNormalize: (_options, build) => normalizingText(compatibilityFilter, build),
  mapping: (options, build) => {
    const mappings = options.object("mappings");
    const keys = mappings.names();
    if (
      keys.length > LIST_MAX ||
      keys.some(({ length }) => length === 0 || length > TERM_CHARACTERS_MAX)
    )
      throw mappings.refusal(
        `must have at most ${LIST_MAX} keys, each of 1 to ${TERM_CHARACTERS_MAX} characters`,
      );
    const entries = keys.map((key) => [key, mappings.string(key, TERM_CHARACTERS_MAX)] as const);
    const stretches = entries.map(([key, value]) => Math.floor(value.length / key.length));
    build.cost *= Math.min(Math.max(1, ...stretches), 1 + TEXT_GROWTH_MAX);
    return normalizingText(mappingFilter(new Map(entries)), build);
  },
};

const TOKENIZERS: Parts<Tokenizer> = {
  edgeGram: (options, build) => gramTokenizer(gramSizes(options, build, true), true),
  keyword: () => keywordTokenizer,
  nGram: (options, build) => gramTokenizer(gramSizes(options, build, false), false),
  regexCaptureGroup: (options, build) => {
    const pattern = patternOf(options, build);
    return patternTokenizer(pattern, options.integer("group", 0, pattern.groupCount));
  },
  regexSplit: (options, build) => patternTokenizer(patternOf(options, build)),
  standard: (options) => standardTokenizer(tokenLength(options)),
  uaxUrlEmail: (options) => urlEmailTokenizer(tokenLength(options)),
  whitespace: (options) => whitespaceTokenizer(tokenLength(options)),
};

const TOKEN_FILTERS: Parts<TokenFilter> = {
  asciiFolding: (options, build) => {
    const keepsOriginal = includes(options, "originalTokens");
    if (keepsOriginal) build.growth *= 2;
    build.normalizers.push(asciiFolded);
    return mapping(asciiFolded, keepsOriginal);
  },
  edgeGram: (options, build) =>
    grams(gramSizes(options, build, true), true, includes(options, "termNotInBounds")),
  englishPossessive: () => mapping(withoutPossessive),
  // It repairs graphs of tokens, which no filter here makes.
  flattenGraph: () => (next) => next,
  icuFolding: (_options, build) => normalizing(fullyFolded, build),
  icuNormalizer: (options, build) => {
    const name = options.choice("normalizationForm", ["nfc", "nfd", "nfkc", "nfkd"], "nfc");
    const form = name.toUpperCase() as NormalForm;
    return normalizing((term) => normalized(term, form), build);
  },
  length: (options) => {
    const min = options.integer("min", 0, TERM_CHARACTERS_MAX, 0);
    const max = options.integer("max", min, LENGTH_MAX, TERM_CHARACTERS_MAX);
    return mapping((term) => (term.length >= min && term.length <= max ? term : ""));
  },
  lowercase: (_options, build) => normalizing(lowerCase, build),
  nGram: (options, build) =>
    grams(gramSizes(options, build, false), false, includes(options, "termNotInBounds")),
  porterStemming: () => mapping((term) => stemOf(term, "porter")),
  regex: (options, build) => {
    const pattern = patternOf(options, build);
    const replacement = options.string("replacement", TERM_CHARACTERS_MAX);
    const isAll = options.choice("matches", ["all", "first"]) === "all";
    return mapping((term) => replaced(term, pattern, replacement, isAll));
  },
  removeDuplicates: () => withoutDuplicates,
  reverse: () => mapping(reversed),
  shingle: (options, build) => {
    const min = options.integer("minShingleSize", 2, SHINGLE_TOKENS_MAX);
    const max = options.integer("maxShingleSize", min, SHINGLE_TOKENS_MAX);
    build.growth *= max;
    build.cost *= max - min + 1;
    return shingles({ min, max });
  },
  snowballStemming: (options) => {
    const name = options.choice("stemmerName", [...LANGUAGES, "porter" as const]);
    return mapping((term) => stemOf(term, name));
  },
  stopword: (options, build) => {
    const tokens = options.strings("tokens", LIST_MAX).map(composed);
    if (tokens.length === 0) throw options.refusal('"tokens" must list at least one word');
    const fold = options.boolean("ignoreCase", true) ? lowerCase : (term: string) => term;
    const stopWords = new Set(tokens.map(fold));
    const begins = beginsOneOf(stopWords);
    build.stopTests.push((prefix) => begins(fold(prefix)));
    return mapping((term) => (stopWords.has(fold(term)) ? "" : term));
  },
  trim: (_options, build) => normalizing(trimmed, build),
};

function normalizing(map: (term: string) => string, build: Build): TokenFilter {
  build.normalizers.push(map);
  return mapping(map);
}

function normalizingText(filter: CharacterFilter, build: Build): CharacterFilter {
  build.normalizers.push((text) => composed(atOnce(filter(text)).text));
  return filter;
}

function gramSizes(options: DefinitionReader, build: Build, isEdge: boolean): GramSizes {
  const min = options.integer("minGram", 1, TERM_CHARACTERS_MAX);
  const max = Math.min(TERM_CHARACTERS_MAX, options.integer("maxGram", min, LENGTH_MAX));
  const lengths = max - min + 1;
  build.growth *= lengths;
  build.cost *= isEdge ? Math.min(lengths, WORD_CHARACTERS) : lengths * WORD_CHARACTERS;
  return { min, max };
}

function tokenLength(options: DefinitionReader): number {
  return Math.min(
    TERM_CHARACTERS_MAX,
    options.integer("maxTokenLength", 1, LENGTH_MAX, LENGTH_MAX),
  );
}

function includes(options: DefinitionReader, name: string): boolean {
  return options.choice(name, ["include", "omit"], "omit") === "include";
}

function patternOf(options: DefinitionReader, { compilePattern }: Build): Pattern {
  const source = options.string("pattern", PATTERN_CHARACTERS_MAX);
  if (compilePattern === undefined)
    throw options.refusal(
      '"pattern" requires a regular expression engine; pass the option compilePattern',
    );
  try {
    return compilePattern(source);
  } catch (error) {
    const problem = isKvsError(error) ? withoutCode(error) : (error as Error).message;
    throw options.refusal(`the pattern is invalid: ${problem}`);
  }
}

function trimmed(term: string): string {
  let [start, end] = [0, term.length];
  while (start < end && classOf(term.charCodeAt(start)) === SPACE) start++;
  while (end > start && classOf(term.charCodeAt(end - 1)) === SPACE) end--;
  return term.slice(start, end);
}
