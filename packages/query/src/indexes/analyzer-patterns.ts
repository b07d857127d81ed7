import type { Pattern } from "@kvs/search";
import { RE2JS } from "re2js";

/** An analyzer tries its pattern on pieces of about 2,000 characters and cannot pause within one, so the pattern must be small. */
const INSTRUCTIONS_MAX = 300;

/** Compiles a regular expression of a custom analyzer, in the syntax of RE2. @throws {Error} if it is invalid or too large. */
export function compileAnalyzerPattern(source: string): Pattern {
  const compiled = RE2JS.compile(source);
  if (compiled.programSize() > INSTRUCTIONS_MAX)
    throw new Error(
      `the pattern compiles to more than ${INSTRUCTIONS_MAX} instructions; use fewer or smaller repetitions`,
    );
  const groupCount = compiled.groupCount();
  return {
    groupCount,
    *matches(text) {
      const matcher = compiled.matcher(text);
      while (matcher.find()) {
        const offsets: number[] = [];
        for (let group = 0; group <= groupCount; group++)
          offsets.push(matcher.start(group), matcher.end(group));
        yield offsets;
      }
    },
  };
}
