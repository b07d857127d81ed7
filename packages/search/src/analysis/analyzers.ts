import { assert } from "@kvs/env";
import { type Analyzer } from "./analyzer.ts";

/** Terms are stored, so an index records the version of the analyzers that made them. A change of any term needs the next one. */
export const ANALYZERS_VERSION = 1;

/** The analyzer of that name. */
export function analyzerOf(name: string, version: number): Analyzer {
  assert(version === ANALYZERS_VERSION, "the version of the analyzers is known");
  assert(name.startsWith("lucene."), "the analyzer is one of Lucene's");
  return STANDARD;
}

const STANDARD: Analyzer = {
  analyze(text, sink) {
    let position = 0;
    for (const { 0: word, index } of text.matchAll(/(?:[\p{L}\p{N}]|\b['.]\b){1,120}/gu))
      sink(word.toLowerCase(), position++, index, index + word.length);
    return position;
  },
  *analyzeInSlices(text, sink) {
    yield;
    return this.analyze(text, sink);
  },
  normalize: (text) => text.toLowerCase(),
};
