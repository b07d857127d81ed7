/**
 * Completes what a user has begun to type. The terms of the index are stems without case, which nobody wants to read. So it
 * searches for the text with its last word as a prefix, and takes the words from the documents that it finds.
 */
import type { DocumentValue, Turns } from "@kvs/codec";
import { type Sliced, inTurns } from "@kvs/env/internal";
import { type Analyzer, type TokenSink, lastWordOf } from "@kvs/search/internal";
import type { Options } from "./options.ts";
import type { DocumentValues } from "./search-document.ts";
import type { PathField } from "./search-paths.ts";

export interface Completion {
  /** Has the operator that finds the documents. */
  readonly holder: Options;
  /** Without spaces at its end. */
  readonly typed: string;
  readonly limit: number;
  /** Whether it gives whole texts, such as titles, in place of words. */
  readonly isWhole: boolean;
}

/** It looks at so many documents: a user waits for it after each key. */
export const COMPLETION_DOCUMENTS_MAX = 200;
/** It reads more of a text only if the first so many characters of the document's texts have no completion. */
const TEXT_START_CHARACTERS = 16_384;
/** No list of suggestions can show a longer text. */
const SHOWN_CHARACTERS_MAX = 512;

export function parseCompletion(stage: Options): Completion | undefined {
  const options = stage.object("complete")?.only(["query", "path", "limit", "whole"]);
  if (options === undefined) return undefined;
  stage.only(["complete"]);
  const typed = options.text("query") ?? options.missing("query");
  const words = typed.toWellFormed().trimEnd();
  const path = options.value("path");
  const isWhole = options.flag("whole") ?? false;
  // The best matches would all have the typed word itself, and crowd out the longer words.
  const score = isWhole ? { boost: { value: 1 } } : { constant: { value: 1 } };
  // A text may go on with a stop word. But none is offered as a word, so `*` asks for a word that the index has.
  const query = isWhole ? words : `${words}*`;
  const searchBox = { query, prefix: true, score, ...(path !== undefined && { path }) };
  return {
    holder: stage.within({ searchBox }, "complete"),
    typed: words,
    limit: options.integer("limit", 1, 100) ?? 10,
    isWhole,
  };
}

/** KVS's own analyzers split these into characters. Where a word of Thai ends is unknown, so it is completed to the end of its run. */
const SOUTHEAST_ASIAN = String.raw`\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}`;
const UNSPACED = String.raw`[${SOUTHEAST_ASIAN}\p{sc=Han}\p{scx=Hiragana}\p{sc=Katakana}\p{sc=Hangul}]`;
const UNSPACED_END = new RegExp(`${UNSPACED}+$`, "u");
const RUN_START = new RegExp(`^[${SOUTHEAST_ASIAN}]*`, "u");

/** The typed text as the analyzer of one field splits it. */
interface Sought {
  /** The finished words. */
  readonly head: string;
  /** The end of `head` that belongs to the last word, in a script whose words the analyzer does not know. */
  readonly joined: string;
  /** The beginning of the last word, normalized. */
  readonly prefix: string;
}

function soughtIn(analyzer: Analyzer, { typed, isWhole }: Completion): Sought {
  const last = lastWordOf(analyzer, typed);
  // Punctuation ends a word, but not a text. The stop words of a custom analyzer give no token.
  const { start, end } =
    last !== undefined && (isWhole || last.end === typed.length)
      ? last
      : { start: typed.search(/[\p{L}\p{N}\p{M}]*$/u), end: typed.length };
  const isJoined = analyzer.isNative === true && !isWhole;
  return {
    head: typed.slice(0, start),
    joined: isJoined ? typed.slice(UNSPACED_END.exec(typed)?.index ?? start, start) : "",
    prefix: analyzer.normalize(typed.slice(start, end)),
  };
}

/** Gathers completions from the documents that the search finds. */
export class Completions {
  readonly #completion: Completion;
  readonly #sought = new Map<Analyzer, Sought>();
  /** In how many documents each one is. */
  readonly #counts = new Map<string, number>();

  constructor(completion: Completion) {
    this.#completion = completion;
  }

  /** @param fields The searched fields that the document has. */
  async add(document: DocumentValues, fields: readonly PathField[], turns: Turns): Promise<void> {
    // A longer text has no completion that could be shown.
    if (this.#completion.typed.length > SHOWN_CHARACTERS_MAX) return;
    const found = new Set<string>();
    for (const end of [TEXT_START_CHARACTERS, Infinity]) {
      for (const { path, mapping } of fields)
        for (const text of document.paths.get(path)!.texts)
          await inTurns(this.#addText(found, mapping.analyzer, text.slice(0, end)), turns);
      if (found.size > 0 || document.characters <= TEXT_START_CHARACTERS) break;
    }
    for (const text of found) this.#counts.set(text, (this.#counts.get(text) ?? 0) + 1);
  }

  /** The most frequent first, and of those the shortest. */
  result(): DocumentValue {
    const best = [...this.#counts].toSorted(
      ([left, leftCount], [right, rightCount]) =>
        rightCount - leftCount || left.length - right.length || (left < right ? -1 : 1),
    );
    const completions = best.slice(0, this.#completion.limit);
    return { completions: completions.map(([text, count]) => ({ text, count })) };
  }

  #addText(found: Set<string>, analyzer: Analyzer, text: string): Sliced<number> {
    const sought = this.#sought.get(analyzer) ?? soughtIn(analyzer, this.#completion);
    this.#sought.set(analyzer, sought);
    const { head, joined, prefix } = sought;
    const { isWhole } = this.#completion;
    const add: TokenSink = (_term, _position, start, end) => {
      const word = text.slice(start, end).toWellFormed();
      if (prefix === "" || !analyzer.normalize(word).startsWith(prefix)) return;
      if (!text.endsWith(joined, start)) return;
      const rest = text.slice(start, start + SHOWN_CHARACTERS_MAX);
      const run = analyzer.isNative === true ? RUN_START.exec(rest)![0] : "";
      const shown = isWhole ? text : head + (run || word.toLowerCase());
      if (shown.length <= SHOWN_CHARACTERS_MAX) found.add(shown);
    };
    return analyzer.analyzeInSlices(text, add, isWhole ? add : undefined);
  }
}
