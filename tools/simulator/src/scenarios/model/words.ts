/** The texts of documents, for search indexes and text indexes. No word is a stop word or has a stem of its own. */
import { type Random, pick } from "@kvs/env/internal";
import { drawSome } from "../documents/workloads/collections.ts";
import type { Draw } from "./feature.ts";
import { type Doc } from "./values.ts";

/** The first words are drawn most often, so their lists of postings are long. Some differ by one letter. */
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
  "forest",
  "ivy",
  "yew",
  "resin",
  "foxglove",
];

function drawAnyWord(random: Random): string {
  return WORDS[Math.min(random.below(WORDS.length), random.below(WORDS.length))]!;
}

/** Mostly short. A long one has a length that an index stores rounded. */
export function drawText({ random }: Draw, most: number): string {
  const words = drawSome(random, random.chance(0.04) ? 60 : most, () => drawAnyWord(random)).join(
    " ",
  );
  return random.chance(0.2) ? `${words[0]!.toUpperCase()}${words.slice(1)}` : words;
}

export function wordsOf(document: Doc, path: string): string[] {
  return (document[path] as string | undefined)?.toLowerCase().split(" ") ?? [];
}

/** Mostly words that follow each other in a stored text. */
export function drawWords({ random, documents }: Draw, count: number): string[] {
  const stored =
    documents.length > 0 && random.chance(0.7) ? wordsOf(pick(random, documents), "text") : [];
  const from = random.below(Math.max(1, stored.length - count + 1));
  return Array.from({ length: count }, (_, at) => stored[from + at] ?? pick(random, WORDS));
}
