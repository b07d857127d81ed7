/** A search index: matches, scores, sorts, pages, counts, facets, highlights and completions. */
import { pick } from "@kvs/env/internal";
import { type Completion, type SearchResult } from "@kvs/protocol";
import { drawLimit, drawSkip, filterOption } from "../draws.ts";
import { type Draw, type Feature, type View, isCaseless, isSeries, readKind } from "../feature.ts";
import { drawSomeFilter } from "../filters.ts";
import {
  type Hit,
  type Page,
  type Sort,
  judgePage,
  judgeRanking,
  judgeTexts,
  judgeValue,
  orderOf,
  pageOf,
  pageStages,
} from "../judges.ts";
import {
  type Corpus,
  type Scorer,
  TEXT_PATHS,
  drawOperator,
  phraseScorer,
  scorerOf,
  sumOf,
} from "../search-operators.ts";
import { type Doc, type Fields, compare, present, textOf } from "../values.ts";
import { drawText, drawWords, wordsOf } from "../words.ts";
import { matchesOf } from "./documents.ts";

export const SEARCH_INDEX = "words";

/** The documents under each definition that the index may have. */
function corporaOf({ setup, documents }: View): Corpus[] {
  const { options, otherOptions } = setup.indexes.find(({ name }) => name === SEARCH_INDEX)!;
  return [options, otherOptions]
    .filter((each) => each !== undefined)
    .map(({ weights = {} }) => ({ documents, weights }));
}

/** The matches of a search with their scores, for each definition that the index may have. */
export function rankingsOf(
  view: View,
  filter: Fields,
  scorerIn: (corpus: Corpus) => Scorer,
): Hit[][] {
  return corporaOf(view)
    .map(scorerIn)
    .map((scorer) =>
      matchesOf(view, { filter }).flatMap((document) => {
        const score = scorer(document);
        return score === undefined ? [] : [{ document, score: view.hasStatistics ? score : NaN }];
      }),
    );
}

function judgeRankings(
  found: readonly Hit[],
  rankings: readonly Hit[][],
  page: Page,
): string | undefined {
  const problems = rankings.map((ranking) => judgeRanking(found, ranking, page));
  return problems.includes(undefined) ? undefined : problems[0];
}

function documentsOf([ranking]: Hit[][]): Doc[] {
  return ranking!.map(({ document }) => document);
}

interface Search extends Page {
  readonly operator: Fields;
  readonly filter: Fields;
}

const ranked = readKind<Search, Hit[]>({
  name: "$search",
  weight: 12,
  respects: { operator: drawOperator, filter: drawSomeFilter, skip: drawSkip, limit: drawLimit },
  needs: () => [SEARCH_INDEX],
  ask: (place, { operator, filter, skip, limit }) =>
    place.collection
      .aggregate<Hit>(
        [
          { $search: { index: SEARCH_INDEX, ...operator, ...filterOption(place.setup, filter) } },
          ...pageStages({ skip, limit }),
          { $replaceWith: { document: "$$ROOT", score: { $meta: "searchScore" } } },
        ],
        place.options,
      )
      .toArray(),
  judge: (found, request, view) =>
    judgeRankings(
      found,
      rankingsOf(view, request.filter, (corpus) => scorerOf(request.operator, corpus)),
      request,
    ),
});

function drawValueSort({ random }: Draw): Sort {
  const direction = (): 1 | -1 => pick(random, [1, -1] as const);
  return pick<Sort>(random, [
    { n: direction() },
    { s: direction() },
    { s: direction(), n: direction() },
  ]);
}

/** Two pages of a sorted search, the second from a token of the first, forwards or backwards. Ties go by `_id`. */
const paged = readKind<Omit<Search, "skip"> & { sort: Sort; isBackwards: boolean }, Doc[]>({
  name: "sorted $search",
  weight: 4,
  respects: {
    operator: drawOperator,
    filter: drawSomeFilter,
    sort: drawValueSort,
    limit: ({ random }) => 1 + random.below(8),
    isBackwards: ({ random }) => random.chance(0.3),
  },
  needs: () => [SEARCH_INDEX],
  async ask(place, { operator, filter, sort, limit, isBackwards }) {
    const pageFrom = (position: Fields): Promise<{ document: Doc; token: string }[]> => {
      const stage = {
        index: SEARCH_INDEX,
        ...operator,
        ...filterOption(place.setup, filter),
        sort,
        ...position,
      };
      const shape = { document: "$$ROOT", token: { $meta: "searchSequenceToken" } };
      return place.collection
        .aggregate<never>(
          [{ $search: stage }, { $limit: limit }, { $replaceWith: shape }],
          place.options,
        )
        .toArray();
    };
    const first = await pageFrom({});
    const token = first.at(-1)?.token;
    const second =
      token === undefined
        ? []
        : await pageFrom({ [isBackwards ? "searchBefore" : "searchAfter"]: token });
    return [...first, ...second].map(({ document }) => document);
  },
  judge(found, { operator, filter, sort, limit, isBackwards }, view) {
    const sorted = documentsOf(
      rankingsOf(view, filter, (corpus) => scorerOf(operator, corpus)),
    ).toSorted(orderOf({ ...sort, _id: 1 }));
    const first = pageOf(sorted, { limit });
    const second = isBackwards
      ? first.slice(0, -1).toReversed()
      : pageOf(sorted, { skip: limit, limit });
    return judgeTexts(found.map(textOf), [...first, ...second].map(textOf));
  },
});

/** What a user has typed into a search box, by its parts. */
export interface Typed {
  readonly words: readonly string[];
  readonly form: "all" | "any" | "phrase" | "without" | "prefix" | "lucene";
  readonly fields: readonly string[] | undefined;
}

export function drawTypedWords(draw: Draw): string[] {
  return [...new Set(drawWords(draw, 1 + draw.random.below(3)))];
}

function typedOptions({ words, form, fields }: Typed): { text: string } & Fields {
  const [last, others] = [words.at(-1)!, words.slice(0, -1)];
  const forms = {
    all: { text: words.join(" ") },
    any: { text: words.join(" "), match: "any" },
    phrase: { text: `"${words.join(" ")}"` },
    without: { text: others.length === 0 ? last : `${others.join(" ")} -${last}` },
    prefix: { text: [...others, last.slice(0, 2)].join(" "), prefix: true },
    lucene: { text: words.join(" AND "), syntax: "lucene" },
  };
  return present({ ...forms[form], fields });
}

export function typedScorer({ words, form, fields = TEXT_PATHS }: Typed, corpus: Corpus): Scorer {
  const inFields = (phrase: readonly string[]): Scorer =>
    sumOf(fields.map((path) => phraseScorer(corpus, path, phrase)));
  const each = words.map((word) => inFields([word]));
  if (form === "phrase") return inFields(words);
  if (form === "any") return sumOf(each);
  const others = sumOf(each.slice(0, -1), words.length - 1);
  if (form === "without" && words.length > 1)
    return (it) => (each.at(-1)!(it) === undefined ? others(it) : undefined);
  if (form !== "prefix") return sumOf(each, words.length);
  const hasPrefix = (it: Doc): boolean =>
    fields.some((path) =>
      wordsOf(it, path).some((word) => word.startsWith(words.at(-1)!.slice(0, 2))),
    );
  return (it) => (others(it) !== undefined && hasPrefix(it) ? NaN : undefined);
}

interface Box extends Typed, Page {
  readonly filter: Fields;
  readonly sort: Sort | undefined;
  readonly facets: Fields | undefined;
  readonly highlight: boolean;
}

/** The buckets of a facet: the most frequent values, or the ranges between boundaries. */
function judgeFacet(
  found: readonly { value: unknown; count: number }[],
  values: unknown[],
  { limit = 10, boundaries }: { limit?: number; boundaries?: number[] },
): string | undefined {
  const texts = found.map(({ value, count }) => textOf([value, count]));
  if (boundaries !== undefined) {
    const countFrom = (low: number, at: number): number =>
      values.filter((it) => (it as number) >= low && (it as number) < boundaries[at + 1]!).length;
    return judgeTexts(
      texts,
      boundaries.slice(0, -1).map((low, at) => textOf([low, countFrom(low, at)])),
    );
  }
  const groups = [...Map.groupBy(values, textOf).values()];
  return judgePage(
    texts,
    groups,
    { limit, order: (one, other) => other.length - one.length },
    (group) => textOf([group[0], group.length]),
  );
}

/** Each passage is a part of its field, and its hits are the words that were searched for. */
function judgeHighlights({ hits }: SearchResult<Doc>, { words, form }: Box): string | undefined {
  if (form !== "all" && form !== "any") return undefined;
  for (const { document, highlights = [] } of hits) {
    if (highlights.length === 0) return `has no highlight for ${textOf(document)}`;
    for (const { path, texts } of highlights) {
      const parts = texts.flatMap(({ value, type }) =>
        value
          .toLowerCase()
          .split(" ")
          .filter(Boolean)
          .map((word) => ({ word, type })),
      );
      const isMarked = parts.every(({ word, type }) => words.includes(word) === (type === "hit"));
      if (
        !isMarked ||
        !(document[path] as string).includes(texts.map(({ value }) => value).join(""))
      )
        return `highlights ${textOf(texts)} in ${textOf(document[path])}`;
    }
  }
  return undefined;
}

const box = readKind<Box, SearchResult<Doc>>({
  name: "search box",
  weight: 8,
  respects: {
    words: drawTypedWords,
    form: ({ random }) =>
      pick(random, ["all", "all", "any", "any", "phrase", "without", "prefix", "lucene"] as const),
    fields: ({ random }) => pick(random, [undefined, undefined, ["text"], ["title"]]),
    filter: drawSomeFilter,
    sort: (draw) => (draw.random.chance(0.75) ? undefined : drawValueSort(draw)),
    skip: drawSkip,
    limit: drawLimit,
    facets: ({ random }) =>
      pick(random, [
        undefined,
        { s: {} },
        { n: { limit: 1 + random.below(4) }, s: {} },
        { n: { boundaries: [random.below(3), 4, 5 + random.below(5)] } },
      ]),
    highlight: ({ random }) => random.chance(0.25),
  },
  needs: () => [SEARCH_INDEX],
  ask(place, request) {
    const { filter, sort, skip, limit, facets, highlight } = request;
    const options = {
      ...typedOptions(request),
      ...filterOption(place.setup, filter),
      index: SEARCH_INDEX,
      total: true,
    };
    return place.collection.search(
      present({ ...options, sort, skip, limit, facets, highlight, ...place.options }) as never,
    ) as Promise<SearchResult<Doc>>;
  },
  judge(found, request, view) {
    const rankings = rankingsOf(view, request.filter, (corpus) => typedScorer(request, corpus));
    const [matching, page] = [
      documentsOf(rankings),
      { skip: request.skip, limit: request.limit ?? 10 },
    ];
    const facets = Object.entries(request.facets ?? {}).map(([path, options]) =>
      judgeFacet(
        new Map(Object.entries(found.facets)).get(path)!,
        matching.map((it) => it[path]).filter((it) => it !== undefined),
        options as object,
      ),
    );
    const hits =
      request.sort === undefined
        ? judgeRankings(found.hits, rankings, page)
        : judgePage(
            found.hits.map(({ document }) => textOf(document)),
            matching,
            { ...page, order: orderOf(request.sort, isCaseless(view.setup)) },
            textOf,
          );
    const highlights = request.highlight ? judgeHighlights(found, request) : undefined;
    return [hits, judgeValue(found.total, matching.length), ...facets, highlights].find(
      (problem) => problem !== undefined,
    );
  },
});

/** The most matches from which completions are taken. */
const COMPLETED_MAX = 200;

const complete = readKind<{ prefix: string; filter: Fields }, Completion[]>({
  name: "completion",
  weight: 2,
  respects: {
    prefix: (draw) => drawWords(draw, 1)[0]!.slice(0, 1 + draw.random.below(3)),
    filter: drawSomeFilter,
  },
  needs: () => [SEARCH_INDEX],
  ask: (place, { prefix, filter }) =>
    place.collection.complete(prefix, {
      index: SEARCH_INDEX,
      fields: "text",
      ...filterOption(place.setup, filter),
      ...place.options,
    }),
  judge(found, { prefix, filter }, view) {
    const completions = matchesOf(view, { filter }).map((it) =>
      [...new Set(wordsOf(it, "text"))].filter((word) => word.startsWith(prefix)),
    );
    if (completions.filter(({ length }) => length > 0).length > COMPLETED_MAX) return undefined;
    return judgeFacet(
      found.map(({ text, count }) => ({ value: text.toLowerCase(), count })),
      completions.flat().toSorted(compare),
      {},
    );
  },
});

export const search: Feature = {
  name: "search",
  fits: (kind) => !isSeries(kind),
  fields: {
    text: (draw) => drawText(draw, 6),
    title: (draw) => (draw.random.chance(0.3) ? undefined : drawText(draw, 2)),
  },
  indexes(random) {
    const fields = { text: "search", title: "search", n: 1, s: 1 } as const;
    const isFixed = random.chance(0.6);
    const other = !isFixed && { otherOptions: { weights: { text: 2 } } };
    return [
      {
        name: SEARCH_INDEX,
        fields,
        options: { weights: { title: pick(random, [1, 3]) } },
        isFixed,
        ...other,
      },
    ];
  },
  reads: [ranked, paged, box, complete],
};
