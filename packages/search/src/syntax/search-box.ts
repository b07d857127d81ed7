/**
 * The syntax of a search box, in which every text has a meaning.
 *
 *   red wine      both words, or either       "red wine"    the phrase; the end of the text closes a quote
 *   red OR wine   either                      -wine         without the word or phrase
 *   win*          words that begin so
 *
 * Every other character is left to the analyzer, which drops punctuation.
 */
import type { Clause, GroupClause } from "./clause.ts";

export interface SearchBoxOptions {
  /** Whether a document must have all words, or any of them. Phrases count as words. Default: `all`. */
  readonly match?: "all" | "any" | undefined;
  /** Whether the last word may be unfinished, as it is while a user types. A space after it finishes it. Default: false. */
  readonly prefix?: boolean | undefined;
}

const QUOTES = '"“”„‟«»＂「」『』';
/** A minus counts only at the start of a word, so "e-mail" excludes nothing. */
const PART = new RegExp(
  `(?<minus>(?<![^\\s(])[-−])?(?:[${QUOTES}](?<phrase>[^${QUOTES}]*)(?<closing>[${QUOTES}])?|(?<word>[^\\s${QUOTES}]+))`,
  "gu",
);

/** Parses any text, and never throws. */
export function parseSearchBox(typed: string, options: SearchBoxOptions = {}): GroupClause {
  const text = typed.toWellFormed();
  const choices: Clause[][] = [];
  const mustNot: Clause[] = [];
  const parts = Array.from(text.matchAll(PART));
  let isJoined = false;
  for (const [at, part] of parts.entries()) {
    const isBetween = choices.length > 0 && at < parts.length - 1;
    if (isBetween && (part[0] === "OR" || part[0] === "|" || part[0] === "AND")) {
      isJoined = part[0] !== "AND";
      continue;
    }
    const isUnfinished = options.prefix === true && part.index + part[0].length === text.length;
    if (part.groups!["minus"] !== undefined) mustNot.push(clauseOf(part, false));
    else if (isJoined) choices.at(-1)!.push(clauseOf(part, isUnfinished));
    else choices.push([clauseOf(part, isUnfinished)]);
    isJoined = false;
  }
  if (options.match === "any") return { type: "group", must: [], should: choices.flat(), mustNot };
  const must = choices.map((should): Clause =>
    should.length === 1 ? should[0]! : { type: "group", must: [], should, mustNot: [] },
  );
  return { type: "group", must, should: [], mustNot };
}

function clauseOf({ groups }: RegExpExecArray, isUnfinished: boolean): Clause {
  const { phrase, closing, word } = groups!;
  if (word !== undefined) return wordClause(word, isUnfinished);
  const last = isUnfinished && closing === undefined ? phrase!.split(/\s/u).at(-1)! : "";
  const finished: Clause = {
    type: "phrase",
    text: phrase!.slice(0, phrase!.length - last.length),
    slop: 0,
  };
  if (last === "") return finished;
  // A phrase has only whole words, so the word that is being typed stands beside it.
  return { type: "group", must: [finished, wordClause(last, true)], should: [], mustNot: [] };
}

function wordClause(word: string, isUnfinished: boolean): Clause {
  let end = word.length;
  while (word[end - 1] === "*") end--;
  const text = word.slice(0, end);
  if (end < word.length) return { type: "word", text, isPrefix: true };
  return { type: "word", text, isPrefix: isUnfinished, isUnfinished };
}
