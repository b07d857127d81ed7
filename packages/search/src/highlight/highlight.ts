/**
 * Chooses the sentences of a field that show best why it matched, as Lucene's UnifiedHighlighter does. It scores a sentence by
 * BM25, as if the field were a collection of sentences, with a bonus for an early one.
 */
import { type Sliced, atOnce } from "@kvs/env";
import type { Analyzer } from "../analysis/analyzer.ts";
import { boundaryAt } from "../analysis/characters.ts";
import { Sentences } from "./sentences.ts";

export interface HighlightRequest {
  /** It is only copied into the result. */
  readonly path: string;
  /** The values of the field, in their order. */
  readonly texts: readonly string[];
  /** The analyzer that has indexed them. */
  readonly analyzer: Analyzer;
  /** Whether the query looks for a term. */
  isHit(term: string): boolean;
  /** Of all texts together. Default: 500,000. */
  readonly maxCharsToExamine?: number | undefined;
  /** Default: 5. */
  readonly maxNumPassages?: number | undefined;
}

/** A passage, as Atlas Search returns it. The values are plain text, which a web page must escape. */
export interface Highlight {
  readonly path: string;
  readonly score: number;
  readonly texts: readonly { readonly value: string; readonly type: "hit" | "text" }[];
}

/** The best passages that have a hit, in the order of the text. */
export function highlight(request: HighlightRequest): Highlight[] {
  return atOnce(highlightInSlices(request));
}

/** Does the same as `highlight`, but yields where the caller may pause. */
export function* highlightInSlices(request: HighlightRequest): Sliced<Highlight[]> {
  const { path, maxCharsToExamine = 500_000, maxNumPassages = 5 } = request;
  const passages: Passage[] = [];
  let length = 0;
  for (const [at, whole] of request.texts.entries()) {
    if (at > 0) length++; // as in Lucene, a separator stands between two texts
    if (length >= maxCharsToExamine) break;
    const text = whole.slice(0, boundaryAt(whole, maxCharsToExamine - length));
    yield* addPassages(passages, text, length, request);
    length += text.length;
    yield;
  }
  const totals = new Map<string, number>();
  for (const { counts } of passages)
    for (const [term, count] of counts) totals.set(term, (totals.get(term) ?? 0) + count);
  return passages
    .map((passage) => ({ passage, score: scoreOf(passage, totals, length) }))
    .toSorted((left, right) => right.score - left.score)
    .slice(0, maxNumPassages)
    .toSorted((left, right) => left.passage.place - right.passage.place)
    .map(({ passage, score }) => ({ path, score, texts: piecesOf(passage) }));
}

interface Passage {
  readonly text: string;
  readonly start: number;
  end: number;
  /** Where it starts among all texts of the field. */
  readonly place: number;
  /** The starts and ends of its hits, in order. Hits that touch are one. */
  readonly hits: number[];
  readonly counts: Map<string, number>;
}

function* addPassages(
  passages: Passage[],
  text: string,
  offset: number,
  request: HighlightRequest,
): Sliced<void> {
  const sentences = new Sentences(text);
  let passage: Passage | undefined;
  yield* request.analyzer.analyzeInSlices(text, (term, _position, start, end) => {
    if (!request.isHit(term)) return;
    if (passage === undefined || start >= passage.end) {
      sentences.moveTo(start);
      const place = offset + sentences.start;
      passage = { text, start: sentences.start, end, place, hits: [], counts: new Map() };
      passages.push(passage);
    }
    // A hit may reach into the next sentences, as that of a keyword does.
    sentences.moveTo(end - 1);
    passage.end = sentences.end;
    passage.counts.set(term, (passage.counts.get(term) ?? 0) + 1);
    const { hits } = passage;
    if (start <= (hits.at(-1) ?? -1)) hits.push(Math.max(hits.pop()!, end));
    else hits.push(start, end);
  });
}

const K1 = 1.2;
const B = 0.75;
/** The length of an average English sentence, in characters. */
const PIVOT = 87;

function scoreOf(passage: Passage, totals: ReadonlyMap<string, number>, length: number): number {
  const norm = K1 * (1 - B + (B * (passage.end - passage.start)) / PIVOT);
  let score = 0;
  for (const [term, count] of passage.counts) {
    const rarity = Math.log(1 + (1.5 + length / PIVOT) / (totals.get(term)! + 0.5));
    score += ((K1 + 1) * rarity * count) / (count + norm);
  }
  return Math.fround(score * (1 + 1 / Math.log(PIVOT + passage.place)));
}

function piecesOf({ text, start, end, hits }: Passage): Highlight["texts"] {
  const bounds = [start, ...hits, end];
  return bounds
    .slice(1)
    .map((to, at) => ({
      value: text.slice(bounds[at], to),
      type: at % 2 === 0 ? ("text" as const) : ("hit" as const),
    }))
    .filter(({ value }) => value !== "");
}
