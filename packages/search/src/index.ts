export { type Analyzer, type Token, type TokenSink, tokensOf } from "./analysis/analyzer.ts";
export type { AnalyzerErrorCode } from "./analysis/analyzer-error.ts";
export { ANALYZERS_VERSION, type AnalyzerOptions, analyzerOf } from "./analysis/analyzers.ts";
export type { PatternCompiler } from "./analysis/custom-analyzer.ts";
export type { Pattern } from "./analysis/tokenizers.ts";
export {
  type Highlight,
  type HighlightRequest,
  highlight,
  highlightInSlices,
} from "./highlight/highlight.ts";
export type {
  AnalyzedDocument,
  AnalyzedField,
  DocumentChange,
  DocumentChanges,
} from "./postings/analyzed-document.ts";
export type { IndexRow, IndexRows, IndexWrite } from "./postings/index-rows.ts";
export type {
  BooleanQuery,
  EachFieldQuery,
  FuzzyQuery,
  LeafQuery,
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
  TopByIdOptions,
  TopOptions,
} from "./scoring/searcher.ts";
export type { CheckReport, ExpectedDocuments, IndexProblem } from "./postings/check.ts";
export type { InvertedIndexErrorCode } from "./postings/index-error.ts";
export { InvertedIndex, type InvertedIndexOptions } from "./postings/inverted-index.ts";
export type { WriteOptions } from "./postings/limits.ts";
export { PageCache } from "./postings/page-cache.ts";
export { PendingDocuments } from "./postings/pending-documents.ts";
export type { Visibility } from "./postings/visibility.ts";
export { FixedStatistics } from "./scoring/fixed-statistics.ts";
export type { Clause, GroupClause, LeafClause, RangeClause, WordClause } from "./syntax/clause.ts";
export {
  type LuceneSyntaxOptions,
  type SyntaxErrorCode,
  parseLuceneSyntax,
} from "./syntax/lucene-syntax.ts";
export { type QueryOptions, type QueryScope, queryOf } from "./syntax/query-of.ts";
export { type SearchBoxOptions, parseSearchBox } from "./syntax/search-box.ts";
export { type TextField } from "./syntax/text-queries.ts";
