/** The passages of a found document in which the words of the query stand. They come from the document, not from the index. */
import type { DocumentValue, Turns } from "@kvs/codec";
import { inTurns } from "@kvs/env/internal";
import { type Analyzer, type Highlight, type TokenSink, highlightInSlices } from "@kvs/search";
import { asDouble } from "../../language/document-meta.ts";
import type { Translation } from "./operators.ts";
import type { Options } from "./options.ts";
import type { DocumentValues } from "./search-document.ts";
import { type PathField, type PathPattern, fitsPattern, pathPatterns } from "./search-paths.ts";

export interface Highlighting {
  readonly at: string;
  /** `undefined` stands for all that are searched. */
  readonly paths: readonly PathPattern[] | undefined;
  readonly maxCharsToExamine: number;
  readonly maxNumPassages: number | undefined;
}

export function parseHighlighting(stage: Options): Highlighting | undefined {
  const options = stage.object("highlight")?.only(["path", "maxCharsToExamine", "maxNumPassages"]);
  return (
    options && {
      at: `${options.at}.path`,
      paths: pathPatterns(options, "path"),
      maxCharsToExamine: options.integer("maxCharsToExamine", 1) ?? Number.MAX_SAFE_INTEGER,
      maxNumPassages: options.integer("maxNumPassages", 1),
    }
  );
}

/** Highlights the documents of one search. */
export class Highlighter {
  readonly #options: Highlighting;
  readonly #translation: Translation;
  readonly #isSought: (field: string, term: string) => boolean;

  /** @param isSought As `Searcher.termsOf` gives it. */
  constructor(
    options: Highlighting,
    translation: Translation,
    isSought: (field: string, term: string) => boolean,
  ) {
    const { paths } = translation;
    for (const { text, isWildcard } of options.paths ?? [])
      if (!isWildcard && paths.mappingAt(text)?.texts[0] === undefined)
        throw paths.unindexed(options.at, text, "string");
    this.#options = options;
    this.#translation = translation;
    this.#isSought = isSought;
  }

  /** What `{$meta: "searchHighlights"}` gives. Of several fields of one path, the first that has a hit is shown. */
  async highlightsOf(document: DocumentValues, turns: Turns): Promise<DocumentValue> {
    const { paths, maxCharsToExamine, maxNumPassages } = this.#options;
    const all: Highlight[] = [];
    for (const field of this.#translation.searchedIn(document)) {
      const { path } = field;
      const isWanted = paths?.some((pattern) => fitsPattern(pattern, path)) ?? true;
      if (!isWanted || all.some((each) => each.path === path)) continue;
      const { texts } = document.paths.get(path)!;
      const request = { path, texts, maxCharsToExamine, maxNumPassages, ...this.#hitsIn(field) };
      all.push(...(await inTurns(highlightInSlices(request), turns)));
    }
    return all.map(({ score, path, texts }) => ({
      score: asDouble(score)!,
      path,
      texts: [...texts],
    }));
  }

  /** A prefix may have matched a word but not its stem. That stem is then a hit, too, and so is a stop word that was sought. */
  #hitsIn({ name, unstemmed, stopWords, mapping: { analyzer } }: PathField): {
    readonly analyzer: Analyzer;
    isHit(term: string): boolean;
  } {
    const stems = new Set<string>();
    const isHit = (term: string): boolean => stems.has(term) || this.#isSought(name, term);
    if (unstemmed === undefined) return { analyzer, isHit };
    const noting =
      (text: string, sink: TokenSink): TokenSink =>
      (term, position, start, end) => {
        if (this.#isSought(unstemmed, analyzer.normalize(text.slice(start, end)))) stems.add(term);
        sink(term, position, start, end);
      };
    const withStopWords =
      (sink: TokenSink): TokenSink =>
      (word, position, start, end) => {
        if (stopWords === undefined || !this.#isSought(stopWords, word)) return;
        stems.add(word);
        sink(word, position, start, end);
      };
    return {
      isHit,
      analyzer: {
        analyze: (text, sink) => analyzer.analyze(text, noting(text, sink), withStopWords(sink)),
        analyzeInSlices: (text, sink) =>
          analyzer.analyzeInSlices(text, noting(text, sink), withStopWords(sink)),
        normalize: (text) => analyzer.normalize(text),
      },
    };
  }
}
