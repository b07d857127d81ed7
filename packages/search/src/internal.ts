/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { lastWordOf, unstemmedNumberOf } from "./analysis/analyzer.ts";
export { autocompleteAnalyzers } from "./analysis/autocomplete.ts";
export { LANGUAGES, type Language, stemOf } from "./analysis/stemmers.ts";
export { stopWordsOf } from "./analysis/stop-words.ts";
export { matches } from "./scoring/matches.ts";
export {
  type Fuzziness,
  anyOf,
  phraseQuery,
  weighted,
  wildcardQuery,
  wordsQuery,
} from "./syntax/text-queries.ts";
