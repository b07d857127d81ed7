/**
 * A search index with a definition as in Atlas Search: a drawn analyzer, and `autocomplete`. The model knows the terms of a
 * few words, which the analyzers treat differently, and scores them as it scores any others.
 */
import { pick } from "@kvs/env/internal";
import { drawSome } from "../../documents/workloads/collections.ts";
import { drawLimit, filterOption } from "../draws.ts";
import { type Draw, type Feature, type Place, type Setup, isSeries, readKind } from "../feature.ts";
import { drawSomeFilter } from "../filters.ts";
import { type Hit, judgeRanking, pageStages } from "../judges.ts";
import { phraseScorer, sumOf } from "../search-operators.ts";
import { type Fields } from "../values.ts";
import { matchesOf } from "./documents.ts";

const ANALYZED_INDEX = "analyzed";
const WORDS = [
  "fox",
  "Fox",
  "foxes",
  "run",
  "runs",
  "Running",
  "the",
  "of",
  "Red-Owl",
  "owls",
  "b52",
];
const STOP_WORDS = new Set(["the", "of"]);
const STEMS: Readonly<Record<string, string>> = {
  foxes: "fox",
  runs: "run",
  running: "run",
  owls: "owl",
};

function standard(text: string): string[] {
  return text.toLowerCase().split(/[ -]/u);
}

const CUSTOM = {
  name: "custom",
  tokenizer: { type: "whitespace" },
  tokenFilters: [{ type: "lowercase" }, { type: "length", min: 3, max: 5 }],
};

/** The terms of a text, by the name of the analyzer. */
const ANALYZERS: Readonly<Record<string, (text: string) => string[]>> = {
  "lucene.english": (text) =>
    standard(text)
      .filter((word) => !STOP_WORDS.has(word))
      .map((word) => STEMS[word] ?? word),
  "lucene.simple": (text) => text.toLowerCase().match(/[a-z]+/gu) ?? [],
  "lucene.whitespace": (text) => text.split(" "),
  "lucene.keyword": (text) => [text],
  [CUSTOM.name]: (text) =>
    text
      .toLowerCase()
      .split(" ")
      .filter(({ length }) => length >= 3 && length <= 5),
};

/** Whether `autocomplete` finds a word by what was typed, for each tokenization. */
const GRAMS: Readonly<Record<string, (word: string, typed: string) => boolean>> = {
  edgeGram: (word, typed) => word.startsWith(typed),
  rightEdgeGram: (word, typed) => word.endsWith(typed),
  nGram: (word, typed) => word.includes(typed),
};

/** The two types of the field `name`. */
type Types = readonly [{ readonly analyzer: string }, { readonly tokenization: string }];

function typesOf({ indexes }: Setup): Types {
  const { definition } = indexes.find(({ name }) => name === ANALYZED_INDEX)!.options!;
  return (definition as unknown as { mappings: { fields: { name: Types } } }).mappings.fields.name;
}

function drawName({ random }: Draw): string {
  return drawSome(random, 3, () => pick(random, WORDS)).join(" ");
}

/** Mostly a stored name. */
function drawKnownName(draw: Draw): string {
  const { random, documents } = draw;
  const stored =
    documents.length > 0 && random.chance(0.7) ? pick(random, documents)["name"] : undefined;
  return (stored as string | undefined) ?? drawName(draw);
}

interface Request {
  readonly query: string;
  readonly filter: Fields;
  readonly limit: number | undefined;
}

function ask(
  { collection, setup, options }: Place,
  operator: Fields,
  { filter, limit }: Request,
): Promise<Hit[]> {
  const stages = [
    { $search: { index: ANALYZED_INDEX, ...operator, ...filterOption(setup, filter) } },
    ...pageStages({ limit }),
    { $replaceWith: { document: "$$ROOT", score: { $meta: "searchScore" } } },
  ];
  return collection.aggregate<Hit>(stages, options).toArray();
}

const analyzed = readKind<Request & { matchCriteria: "all" | "any" }, Hit[]>({
  name: "analyzed $search",
  weight: 4,
  respects: {
    query: drawKnownName,
    matchCriteria: ({ random }) => pick(random, ["all", "any"] as const),
    filter: drawSomeFilter,
    limit: drawLimit,
  },
  needs: () => [ANALYZED_INDEX],
  ask: (place, { matchCriteria, ...request }) =>
    ask(place, { text: { path: "name", query: request.query, matchCriteria } }, request),
  judge(found, { query, matchCriteria, filter, limit }, view) {
    const analyze = ANALYZERS[typesOf(view.setup)[0].analyzer]!;
    const corpus = {
      documents: view.documents,
      weights: {},
      termsOf: ({ name }: Fields) => (name === undefined ? [] : analyze(name as string)),
    };
    const terms = analyze(query);
    const scorer = sumOf(
      terms.map((term) => phraseScorer(corpus, "name", [term])),
      matchCriteria === "all" ? Math.max(1, terms.length) : 1,
    );
    const ranking = matchesOf(view, { filter }).flatMap((document) => {
      const score = scorer(document);
      return score === undefined ? [] : [{ document, score: view.hasStatistics ? score : NaN }];
    });
    return judgeRanking(found, ranking, { limit });
  },
});

/** The last word has at least the two letters of the shortest gram. A shorter one is sought with the word before it, which `maxGrams` may cut. */
function drawTyped(draw: Draw): string {
  const { random } = draw;
  const words = standard(drawKnownName(draw))
    .slice(random.below(2))
    .slice(0, 1 + random.below(2));
  const last = words.pop() ?? "fox";
  const length = 2 + random.below(last.length - 1);
  return [...words, random.chance(0.7) ? last.slice(0, length) : last.slice(-length)].join(" ");
}

/** Other grams than the first of a word also come from runs of words, and the manual does not say at which position. */
function isSequential(setup: Setup, asked: boolean): boolean {
  return asked && typesOf(setup)[1].tokenization === "edgeGram";
}

const autocomplete = readKind<Request & { isInOrder: boolean }, Hit[]>({
  name: "autocomplete",
  weight: 4,
  respects: {
    query: drawTyped,
    isInOrder: ({ random }) => random.chance(0.5),
    filter: drawSomeFilter,
    limit: drawLimit,
  },
  needs: () => [ANALYZED_INDEX],
  ask(place, request) {
    const tokenOrder = isSequential(place.setup, request.isInOrder) ? "sequential" : "any";
    return ask(
      place,
      { autocomplete: { path: "name", query: request.query, tokenOrder } },
      request,
    );
  },
  judge(found, { query, isInOrder, filter, limit }, view) {
    const [has, typed] = [GRAMS[typesOf(view.setup)[1].tokenization]!, query.split(" ")];
    const isFound = (words: string[]): boolean =>
      words.some((word, from) =>
        isSequential(view.setup, isInOrder)
          ? typed.every((each, at) => has(words[from + at] ?? "", each))
          : typed.some((each) => has(word, each)),
      );
    const matching = matchesOf(view, { filter }).filter(({ name = "" }) =>
      isFound(standard(name as string)),
    );
    return judgeRanking(
      found,
      matching.map((document) => ({ document, score: NaN })),
      { limit },
    );
  },
});

export const analyzers: Feature = {
  name: "analyzers",
  fits: (kind) => !isSeries(kind),
  fields: { name: drawName },
  indexes(random) {
    const name = [
      { type: "string", analyzer: pick(random, Object.keys(ANALYZERS)) },
      {
        type: "autocomplete",
        tokenization: pick(random, ["edgeGram", ...Object.keys(GRAMS)]),
        maxGrams: 7,
      },
    ];
    const definition = { analyzers: [CUSTOM], mappings: { fields: { name } } };
    return [
      {
        name: ANALYZED_INDEX,
        fields: { "$**": "search" },
        options: { definition },
        isFixed: random.chance(0.6),
      },
    ];
  },
  reads: [analyzed, autocomplete],
};
