import {
  ANALYZERS_VERSION,
  type Analyzer,
  type Pattern,
  type Token,
  analyzerOf,
  tokensOf,
} from "../../src/index.ts";

export function builtIn(name: string): Analyzer {
  return analyzerOf(`lucene.${name}`, ANALYZERS_VERSION);
}

/** The tokenizer is the standard one unless the definition has its own. */
export function custom(definition: object): Analyzer {
  const analyzers = [{ name: "own", tokenizer: { type: "standard" }, ...definition }];
  return analyzerOf("own", ANALYZERS_VERSION, { analyzers, compilePattern });
}

/** Joined by bars. */
export function termsOf(analyzer: Analyzer, text: string): string {
  return tokensOf(analyzer, text)
    .map(({ term }) => term)
    .join("|");
}

/** The tokens of a text, and how often its analysis has paused. */
export function slicedTokensOf(
  analyzer: Analyzer,
  text: string,
): { tokens: Token[]; pauses: number } {
  const tokens: Token[] = [];
  const slices = analyzer.analyzeInSlices(text, (term, position, start, end) => {
    tokens.push({ term, position, start, end });
  });
  return { pauses: [...slices].length, tokens };
}

/** The patterns of these tests are harmless, so the language's own engine will do. */
function compilePattern(source: string): Pattern {
  const expression = new RegExp(source, "dgu");
  return {
    groupCount: new RegExp(`${source}|`, "u").exec("")!.length - 1,
    matches: (text) =>
      Array.from(text.matchAll(expression), ({ indices }) =>
        indices!.flatMap((each) => each ?? [-1, -1]),
      ),
  };
}
