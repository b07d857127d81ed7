/** The documents of the scenario `search`, and searches whose answers a scan can tell. */
import { type Random, pick } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type Documents, collectionOf, drawSome } from "../documents/workloads/collections.ts";

export const ARTICLES = "articles";

export interface Article {
  readonly _id: string;
  readonly owner: number;
  /** Begins with the word of its owner. */
  readonly text?: string;
  readonly place?: readonly number[];
}

/** The first words are drawn most often, so their lists of postings are long. */
const WORDS = [
  "red",
  "fox",
  "reed",
  "owl",
  "rest",
  "elm",
  "fog",
  "oak",
  "rye",
  "ash",
  "ivy",
  "yew",
];
const DIMENSIONS = 4;
/** More than a run has documents. */
const ALL = 2000;

export function articlesOf(within: Pick<Database, "collection">): Documents {
  return collectionOf(within, ARTICLES);
}

function drawWord(random: Random): string {
  return WORDS[Math.min(random.below(WORDS.length), random.below(WORDS.length))]!;
}

export function drawText(random: Random, owner: number): string {
  return [`o${owner}`, ...drawSome(random, 6, () => drawWord(random))].join(" ");
}

export function drawPlace(random: Random): number[] {
  return Array.from({ length: DIMENSIONS }, () => random.below(20));
}

export interface Search {
  readonly stage: object;
  /** What is wrong with the answer, given all documents of the owner, or of the collection. */
  judge(found: readonly Article[], scanned: readonly Article[]): string | undefined;
}

/** @param owner Only this owner's documents are searched for. */
export function drawSearch(random: Random, owner: number | undefined): Search {
  return random.chance(0.6) ? drawTextSearch(random, owner) : drawVectorSearch(random, owner);
}

function drawTextSearch(random: Random, owner: number | undefined): Search {
  const [first, second] = [drawWord(random), drawWord(random)];
  const word = (query: string): object => ({ text: { path: "text", query } });
  const [operator, matches] = pick<readonly [object, (text: string) => boolean]>(random, [
    [word(first), (text) => text.includes(` ${first} `)],
    [
      word(`${first} ${second}`),
      (text) => text.includes(` ${first} `) || text.includes(` ${second} `),
    ],
    [
      { phrase: { path: "text", query: `${first} ${second}` } },
      (text) => text.includes(` ${first} ${second} `),
    ],
    [
      { wildcard: { path: "text", query: "re*", allowAnalyzedField: true } },
      (text) => text.includes(" re"),
    ],
    [
      { compound: { must: [word(first)], mustNot: [word(second)] } },
      (text) => text.includes(` ${first} `) && !text.includes(` ${second} `),
    ],
  ]);
  const ofOwner = { compound: { must: [operator], filter: [word(`o${owner}`)] } };
  return {
    stage: { $search: { index: "words", ...(owner === undefined ? operator : ofOwner) } },
    judge: (found, scanned) =>
      difference(
        found,
        scanned.filter(({ text = "" }) => matches(`${text} `)),
      ),
  };
}

/** An approximate search may miss a near vector, but gives as many as were asked for. An exact one gives the nearest. */
function drawVectorSearch(random: Random, owner: number | undefined): Search {
  const queryVector = drawPlace(random);
  const [limit, exact] = [pick(random, [1, 5, ALL]), random.chance(0.3)];
  const distanceOf = ({ place }: Article): number =>
    place!.reduce((sum, value, at) => sum + (value - queryVector[at]!) ** 2, 0);
  const filter = owner === undefined ? {} : { filter: { owner } };
  return {
    stage: {
      $vectorSearch: { index: "near", path: "place", queryVector, limit, exact, ...filter },
    },
    judge: (found, scanned) => {
      const placed = scanned.filter(({ place }) => place !== undefined);
      const ids = new Set(found.map(({ _id }) => _id));
      const wrong = difference(
        found,
        placed.filter(({ _id }) => ids.has(_id)),
      );
      if (wrong !== undefined) return wrong;
      if (found.length !== Math.min(limit, placed.length))
        return `gives ${found.length} of ${placed.length} vectors`;
      const distances = found.map(distanceOf);
      const nearest = (exact ? placed.map(distanceOf) : distances).toSorted(
        (left, right) => left - right,
      );
      const wanted = nearest.slice(0, limit).join();
      return distances.join() === wanted
        ? undefined
        : `has the distances ${distances.join()}, not ${wanted}`;
    },
  };
}

function difference(found: readonly Article[], wanted: readonly Article[]): string | undefined {
  const [has, needs] = [found, wanted].map((articles) =>
    articles.map((each) => JSON.stringify(each)),
  );
  const lacking = needs!.find((each) => !has!.includes(each));
  if (lacking !== undefined) return `lacks ${lacking}`;
  const surplus = has!.find((each, at) => !needs!.includes(each) || has!.indexOf(each) < at);
  return surplus && `has too much: ${surplus}`;
}
