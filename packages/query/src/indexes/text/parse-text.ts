import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { errorAt } from "../../language/expression/operator.ts";
import { showValue } from "../../language/show-value.ts";
import { LANGUAGE_NAMES, type Language, languageNamed } from "./languages.ts";
import type { Sensitivity } from "./words.ts";

/** The operand of `$text`, checked and taken apart. */
export interface TextCondition {
  /** A document needs one of these words. Those of the phrases are among them. */
  readonly words: string;
  readonly negatedWords: string;
  /** It needs all of these. */
  readonly phrases: readonly string[];
  readonly negatedPhrases: readonly string[];
  /** `undefined`: that of the index. */
  readonly language: Language | undefined;
  readonly sensitivity: Sensitivity;
}

/** A search is stemmed within one turn. */
const SEARCH_CHARACTERS_MAX = 16_384;

const TYPES: ReadonlyMap<string, string> = new Map([
  ["$search", "string"],
  ["$language", "string"],
  ["$caseSensitive", "boolean"],
  ["$diacriticSensitive", "boolean"],
]);

/** @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_UNSUPPORTED`, `QUERY_TOO_LARGE`. */
export function parseText(operand: DocumentValue, at: string): TextCondition {
  const bad = (problem: string, mongoCode: number): Error =>
    errorAt("QUERY_BAD_OPERAND", at, problem, mongoCode);
  if (!isDocument(operand)) throw bad('$text must be an object, such as {$search: "words"}', 2);
  const members = new Map(entriesOf(operand));
  for (const [name, value] of members) {
    const type = TYPES.get(name);
    if (type === undefined) throw bad(`unknown $text option ${showValue(name)}`, 2);
    if (typeof value !== type)
      throw bad(`${name} must be a ${type}, but got ${showValue(value)}`, 14);
  }
  const search = members.get("$search") as string | undefined;
  if (search === undefined) throw bad('$search is required, as in {$search: "words"}', 4);
  if (search.length > SEARCH_CHARACTERS_MAX) {
    const problem = `$search exceeds the limit of ${SEARCH_CHARACTERS_MAX} characters; shorten it`;
    throw errorAt("QUERY_TOO_LARGE", at, problem);
  }
  const name = members.get("$language") ?? "";
  const language = languageNamed(name);
  if (language === undefined && name !== "") {
    const problem = `the language ${showValue(name)} is not supported; the supported languages are ${LANGUAGE_NAMES}`;
    throw errorAt("QUERY_UNSUPPORTED", at, problem, 2);
  }
  const sensitivity = {
    toCase: members.get("$caseSensitive") === true,
    toDiacritics: members.get("$diacriticSensitive") === true,
  };
  return { ...partsOf(search), language, sensitivity };
}

/** A hyphen behind a space negates up to the next space, or a whole phrase. A quote that is not closed makes no phrase. */
function partsOf(search: string): Omit<TextCondition, "language" | "sensitivity"> {
  const [wanted, negated] = [0, 1].map(() => ({ words: "", phrases: [] as string[] }));
  let isNegated = false;
  let phraseFrom: number | undefined;
  for (const { 0: token, index } of search.matchAll(/[-"]|[^-" \t-\r]+/g)) {
    const followsSpace = index === 0 || /[ \t-\r]/.test(search[index - 1]!);
    if (followsSpace && phraseFrom === undefined) isNegated = token === "-";
    const side = isNegated ? negated! : wanted!;
    if (token === '"') {
      if (phraseFrom !== undefined) side.phrases.push(search.slice(phraseFrom, index));
      phraseFrom = phraseFrom === undefined ? index + 1 : undefined;
    } else if (!isNegated || phraseFrom === undefined) side.words += `${token} `;
  }
  return { ...wanted!, negatedWords: negated!.words, negatedPhrases: negated!.phrases };
}
