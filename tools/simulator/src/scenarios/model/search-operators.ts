/** The operators of `$search` as data: their generator, and a plain scorer that reads every document. */
import { pick } from "@kvs/env/internal";
import { drawSome } from "../documents/workloads/collections.ts";
import type { Draw } from "./feature.ts";
import { drawBound, matches } from "./filters.ts";
import { type Doc, type Fields, numberOf } from "./values.ts";
import { drawWords, wordsOf } from "./words.ts";

/** The fields of text that the index has. */
export const TEXT_PATHS = ["text", "title"] as const;

/** The score of a document; `undefined` if it does not match. */
export type Scorer = (document: Doc) => number | undefined;

/** What scores depend on. */
export interface Corpus {
  readonly documents: readonly Doc[];
  readonly weights: Readonly<Record<string, number>>;
  /** What an analyzer makes of a field. Default: its words in lower case. */
  readonly termsOf?: (document: Doc, path: string) => string[];
}

const [K1, B] = [1.2, 0.75];

/** A length above 24 keeps the four highest bits of its rest. */
function storedLength(length: number): number {
  const shift = Math.max(0, 28 - Math.clz32(Math.max(0, length - 24)));
  return length < 24 ? length : 24 + (((length - 24) >> shift) << shift);
}

/** BM25 of a word, or of words that follow each other. */
export function phraseScorer(
  { documents, weights, termsOf = wordsOf }: Corpus,
  path: string,
  phrase: readonly string[],
): Scorer {
  const texts = documents
    .map((document) => termsOf(document, path))
    .filter(({ length }) => length > 0);
  const average = texts.reduce((sum, { length }) => sum + length, 0) / texts.length;
  const idf = phrase.reduce((sum, word) => {
    const count = texts.filter((words) => words.includes(word)).length;
    return sum + Math.log(1 + (texts.length - count + 0.5) / (count + 0.5));
  }, 0);
  return (document) => {
    const words = termsOf(document, path);
    const frequency = words.filter((_, from) =>
      phrase.every((word, at) => words[from + at] === word),
    ).length;
    const norm = K1 * (1 - B + (B * storedLength(words.length)) / average);
    return frequency === 0
      ? undefined
      : ((weights[path] ?? 1) * idf * frequency) / (frequency + norm);
  };
}

/** The sum of the scorers that match, if at least so many do. */
export function sumOf(scorers: readonly Scorer[], least = 1): Scorer {
  return (document) => {
    const scores = scorers.map((scorer) => scorer(document)).filter((score) => score !== undefined);
    return scores.length < least ? undefined : scores.reduce((sum, score) => sum + score, 0);
  };
}

/** The fewest changes, insertions, deletions and swaps of neighbours that turn one word into another. */
function editsBetween(one: string, other: string): number {
  const rows = Array.from({ length: one.length + 1 }, (_, at) => [at]);
  for (let at = 0; at <= one.length; at++) {
    for (let to = 1; to <= other.length; to++) {
      if (at === 0) rows[0]![to] = to;
      if (at === 0) continue;
      const isSwap =
        at > 1 && to > 1 && one[at - 1] === other[to - 2] && one[at - 2] === other[to - 1];
      const change = rows[at - 1]![to - 1]! + Number(one[at - 1] !== other[to - 1]);
      rows[at]![to] = Math.min(
        change,
        rows[at - 1]![to]! + 1,
        rows[at]![to - 1]! + 1,
        isSwap ? rows[at - 2]![to - 2]! + 1 : Infinity,
      );
    }
  }
  return rows.at(-1)![other.length]!;
}

/** The options of all operators together. */
interface Options {
  readonly path: string | readonly string[];
  readonly query: string;
  readonly value: unknown;
  readonly matchCriteria?: "all" | "any";
  readonly slop?: number;
  readonly fuzzy?: { readonly maxEdits: number; readonly prefixLength: number };
  readonly score?: {
    readonly boost?: { readonly value: number };
    readonly constant?: { readonly value: number };
  };
  readonly must?: readonly Fields[];
  readonly should?: readonly Fields[];
  readonly filter?: readonly Fields[];
  readonly mustNot?: readonly Fields[];
  readonly minimumShouldMatch?: number;
  readonly origin: number;
  readonly pivot: number;
}

/** For an operator that the generator gives a constant score. */
function test(holds: (document: Doc) => boolean): Scorer {
  return (document) => (holds(document) ? 1 : undefined);
}

function hasWord({ path }: Options, holds: (word: string) => boolean): Scorer {
  return test((document) => [path].flat().some((each) => wordsOf(document, each).some(holds)));
}

const SCORERS: Readonly<Record<string, (options: Options, corpus: Corpus) => Scorer>> = {
  text(options, corpus) {
    const { path, query, matchCriteria, fuzzy } = options;
    const words = query.split(" ");
    if (fuzzy !== undefined)
      return hasWord(
        options,
        (word) =>
          word.startsWith(query.slice(0, fuzzy.prefixLength)) &&
          editsBetween(query, word) <= fuzzy.maxEdits,
      );
    const inField = (each: string): Scorer =>
      sumOf(
        words.map((word) => phraseScorer(corpus, each, [word])),
        matchCriteria === "all" ? words.length : 1,
      );
    return sumOf([path].flat().map(inField));
  },
  phrase({ path, query, slop = 0 }, corpus) {
    const phrase = query.split(" ");
    if (slop === 0) return sumOf([path].flat().map((each) => phraseScorer(corpus, each, phrase)));
    // Of two different words, the second may be so many moves away from its place.
    const isNear = (words: string[]): boolean =>
      words.some(
        (one, at) =>
          one === phrase[0] &&
          words.some((other, to) => other === phrase[1] && Math.abs(to - at - 1) <= slop),
      );
    return test((document) => [path].flat().some((each) => isNear(wordsOf(document, each))));
  },
  wildcard: (options) =>
    hasWord(options, (word) =>
      new RegExp(`^${options.query.replaceAll("?", ".").replaceAll("*", ".*")}$`, "u").test(word),
    ),
  regex: (options) =>
    hasWord(options, (word) => new RegExp(`^(?:${options.query})$`, "u").test(word)),
  equals: ({ path, value }) => test((document) => matches({ [path as string]: value }, document)),
  in: ({ path, value }) =>
    test((document) => matches({ [path as string]: { $in: value } }, document)),
  range({ path, score: _score, ...bounds }) {
    const condition = Object.fromEntries(
      Object.entries(bounds).map(([name, bound]) => [`$${name}`, bound]),
    );
    return test((document) => matches({ [path as string]: condition }, document));
  },
  exists: ({ path }) => test((document) => document[path as string] !== undefined),
  near:
    ({ origin, pivot }) =>
    ({ n }) =>
      n === undefined ? undefined : pivot / (pivot + Math.abs((n as number) - origin)),
  compound({ must = [], should = [], filter = [], mustNot = [], minimumShouldMatch = 0 }, corpus) {
    const scorers = (clauses: readonly Fields[]): Scorer[] =>
      clauses.map((clause) => scorerOf(clause, corpus));
    const least = Math.max(
      minimumShouldMatch,
      Number(must.length + filter.length === 0 && should.length > 0),
    );
    const [required, optional] = [sumOf(scorers(must), must.length), sumOf(scorers(should), least)];
    const [filtered, excluded] = [sumOf(scorers(filter), filter.length), sumOf(scorers(mustNot))];
    const both = sumOf([required, optional], 2);
    return (document) =>
      filtered(document) === undefined || excluded(document) !== undefined
        ? undefined
        : both(document);
  },
};

export function scorerOf(operator: Fields, corpus: Corpus): Scorer {
  const [name, options] = Object.entries(operator)[0] as [string, Options];
  const scorer = SCORERS[name]!(options, corpus);
  return (document) => {
    const score = scorer(document);
    return score === undefined
      ? undefined
      : (options.score?.constant?.value ?? score * (options.score?.boost?.value ?? 1));
  };
}

export function drawOperator(draw: Draw, depth = 0): Fields {
  const { random } = draw;
  if (depth === 0 && random.chance(0.05))
    return { near: { path: "n", origin: random.below(10), pivot: 1 + random.below(3) } };
  if (depth >= 2 || random.chance(depth === 0 ? 0.5 : 0.85))
    return random.chance(0.6) ? drawScored(draw) : drawConstant(draw);
  const names = ["must", "should", "should", "filter", "mustNot"].filter(() => random.chance(0.4));
  const clauses = Object.fromEntries(
    (names.length === 0 ? ["should"] : names).map((name) => [
      name,
      drawSome(random, name === "should" ? 4 : 2, () => drawOperator(draw, depth + 1)),
    ]),
  );
  const least = clauses["should"] !== undefined &&
    random.chance(0.4) && {
      minimumShouldMatch: Math.min(clauses["should"].length, 1 + random.below(2)),
    };
  return { compound: { ...clauses, ...least, ...drawBoost(draw) } };
}

function drawPath({ random }: Draw): unknown {
  return pick<unknown>(random, ["text", "text", "title", TEXT_PATHS]);
}

function drawBoost({ random }: Draw): Fields {
  return random.chance(0.8) ? {} : { score: { boost: { value: pick(random, [0.5, 3]) } } };
}

/** An operator whose score is BM25. */
function drawScored(draw: Draw): Fields {
  const { random } = draw;
  const shared = { path: drawPath(draw), ...drawBoost(draw) };
  if (random.chance(0.25))
    return { phrase: { query: drawWords(draw, 2 + random.below(2)).join(" "), ...shared } };
  const query = [...new Set(drawWords(draw, 1 + random.below(4)))].join(" ");
  return { text: { query, ...shared, ...(random.chance(0.3) && { matchCriteria: "all" }) } };
}

/** An operator of which the model knows the matches alone. */
function drawConstant(draw: Draw): Fields {
  const { random } = draw;
  const [word, next] = drawWords(draw, 2) as [string, string];
  const inWords = { path: drawPath(draw), allowAnalyzedField: true };
  const path = pick(random, ["n", "s"]);
  const value = (): unknown =>
    path === "n" ? (numberOf(drawBound(draw, "n")) ?? 0) : String(drawBound(draw, "s"));
  const fuzzy = {
    maxEdits: word.length > 3 ? 1 + random.below(2) : 1,
    prefixLength: random.below(3),
  };
  const [name, options] = pick<() => [string, Fields]>(random, [
    () => [
      "wildcard",
      {
        query: pick(random, [`${word.slice(0, 2)}*`, `?${word.slice(1)}`, `*${word.at(-1)}`]),
        ...inWords,
      },
    ],
    () => [
      "regex",
      { query: pick(random, [`${word.slice(0, 2)}.+`, `${word}|${next}`, "[e-o]..?"]), ...inWords },
    ],
    () => ["text", { query: word, path: inWords.path, fuzzy }],
    () => [
      "phrase",
      {
        query: word === next ? "red fox" : `${next} ${word}`,
        path: inWords.path,
        slop: 1 + random.below(3),
      },
    ],
    () => ["equals", { path, value: value() }],
    () => ["in", { path, value: drawSome(random, 3, value) }],
    () => [
      "range",
      {
        path,
        [pick(random, ["gt", "gte"])]: value(),
        ...(random.chance(0.5) && { [pick(random, ["lt", "lte"])]: value() }),
      },
    ],
    () => ["range", { path, [pick(random, ["lt", "lte"])]: value() }],
    () => ["exists", { path: pick(random, [path, "title"]) }],
  ])();
  return { [name]: { ...options, score: { constant: { value: pick(random, [0.25, 1, 2]) } } } };
}
