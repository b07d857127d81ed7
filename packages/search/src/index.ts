export {
  type Analyzer,
  TERM_CHARACTERS_MAX,
  type Token,
  type TokenSink,
  tokensOf,
} from "./analysis/analyzer.ts";
export { ANALYZERS_VERSION, analyzerOf } from "./analysis/analyzers.ts";
export type {
  AnalyzedDocument,
  AnalyzedField,
  DocumentChange,
} from "./postings/analyzed-document.ts";
export type { IndexRow, IndexRows, IndexWrite } from "./postings/index-rows.ts";
export type {
  BooleanQuery,
  FuzzyQuery,
  PhraseQuery,
  Query,
  TermSetQuery,
} from "./scoring/query.ts";
export type {
  AllOptions,
  Hit,
  Match,
  Rank,
  Searcher,
  SearchWork,
  TermCount,
  TopOptions,
} from "./scoring/searcher.ts";
