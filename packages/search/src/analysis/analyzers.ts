import type { Analyzer } from "./analyzer.ts";
import { badAnalyzer, quoted } from "./analyzer-error.ts";
import { BUILT_IN } from "./built-in.ts";
import { type PatternCompiler, customAnalyzer } from "./custom-analyzer.ts";
import { DefinitionReader } from "./definition-reader.ts";

/** Terms are stored, so an index records the version of the analyzers that made them. A change of any term needs the next one. */
export const ANALYZERS_VERSION = 1;

export interface AnalyzerOptions {
  /** The member `analyzers` of an index definition of Atlas Search, unchecked. */
  readonly analyzers?: unknown;
  /** Without it, custom analyzers cannot have regular expressions. */
  readonly compilePattern?: PatternCompiler;
}

const CUSTOM_ANALYZERS_MAX = 64;
const NAME_CHARACTERS_MAX = 128;

/**
 * The built-in analyzer of that name, such as `lucene.german`, or the custom one. Each call checks and compiles all custom
 * analyzers, so keep the result.
 *
 * ```ts
 * const analyzers = [{ name: "tags", tokenizer: { type: "keyword" }, tokenFilters: [{ type: "lowercase" }] }];
 * tokensOf(analyzerOf("tags", ANALYZERS_VERSION, { analyzers }), "New York"); // one token, "new york"
 * ```
 *
 * @throws {KvsError} `SEARCH_BAD_ANALYZER`.
 */
export function analyzerOf(name: string, version: number, options: AnalyzerOptions = {}): Analyzer {
  if (version !== ANALYZERS_VERSION)
    throw badAnalyzer(
      `analyzer version ${version} is not supported; this release of KVS has analyzer version ${ANALYZERS_VERSION}`,
    );
  const custom = customAnalyzers(options);
  const analyzer = custom.get(name) ?? BUILT_IN.get(name)?.();
  if (analyzer !== undefined) return analyzer;
  const names = [...Array.from(custom.keys(), quoted), ...BUILT_IN.keys()];
  throw badAnalyzer(`unknown analyzer ${quoted(name)}; use one of ${names.join(", ")}`);
}

function customAnalyzers({ analyzers, compilePattern }: AnalyzerOptions): Map<string, Analyzer> {
  const custom = new Map<string, Analyzer>();
  if (analyzers === undefined) return custom;
  const list = new DefinitionReader({ analyzers }, "definition").objects(
    "analyzers",
    CUSTOM_ANALYZERS_MAX,
  );
  for (const definition of list) {
    const name = definition.string("name", NAME_CHARACTERS_MAX);
    if (/^(?:$|(?:lucene|builtin|mongodb)\.)/.test(name))
      throw definition.refusal(
        '"name" must not be empty or begin with "lucene.", "builtin." or "mongodb."',
      );
    if (custom.has(name)) throw definition.refusal(`duplicate analyzer name ${quoted(name)}`);
    custom.set(name, customAnalyzer(definition, compilePattern));
  }
  return custom;
}
