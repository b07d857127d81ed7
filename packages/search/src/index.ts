export {
  type Analyzer,
  TERM_CHARACTERS_MAX,
  type Token,
  type TokenSink,
  tokensOf,
} from "./analysis/analyzer.ts";
export { ANALYZERS_VERSION, analyzerOf } from "./analysis/analyzers.ts";
