/** A Vitest reporter that turns V8's coverage of each test file into the test map. */
import { readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { assert } from "@kvs/env/internal";
import type { BaseCoverageProvider, Reporter, TestModule, Vitest } from "vitest/node";
import { ROOT } from "./change.ts";
import { git } from "./line-diff.ts";
import { ON_LOAD, SOURCE_FILE, type TestMap, testBit, writeTestMap } from "./test-map.ts";

/** What a character of a source is marked with. */
const SKIPPED = 0;
const CALLED = 1;
const LOADED = 2;

// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export of a reporter
export default class MapReporter implements Reporter {
  readonly #commit: string = commitOfWorkingTree();
  readonly #durationsMs: Map<string, number> = new Map();
  #vitest: Vitest | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleEnd(module: TestModule): void {
    this.#durationsMs.set(inRoot(module.moduleId), module.diagnostic().duration);
  }

  /** Vitest passes only the merged coverage, but its provider still has the result of each file. */
  onCoverage(): void {
    const vitest = this.#vitest as Vitest & { readonly coverageProvider: BaseCoverageProvider };
    const results = [...vitest.coverageProvider.coverageFiles.values()]
      .flatMap((environments) => Object.values(environments))
      .flatMap((files) => Object.entries(files));
    const map: TestMap = { commit: this.#commit, tests: [], sources: new Map() };
    const texts = new Map<string, readonly string[]>();
    for (const [testFile, resultPath] of results) {
      const bit = testBit(map.tests.length);
      const durationMs = this.#durationsMs.get(testFile);
      assert(durationMs !== undefined, "each test file with coverage has a duration");
      map.tests.push({ file: testFile, durationMs });
      const { result } = JSON.parse(
        readFileSync(resultPath, "utf8"),
      ) as Profiler.TakePreciseCoverageReturnType;
      for (const { url, functions } of result) {
        const file = inRoot(fileURLToPath(url));
        if (!SOURCE_FILE.test(file)) continue;
        if (!texts.has(file)) {
          texts.set(file, readFileSync(join(ROOT, file), "utf8").split("\n"));
          map.sources.set(
            file,
            Array.from({ length: texts.get(file)!.length + 1 }, () => 0n),
          );
        }
        addLines(map.sources.get(file)!, texts.get(file)!, functions, bit);
      }
    }
    writeTestMap(map);
  }
}

/** `git stash create` names a changed tree without touching it, but fails if files have only new times. */
function commitOfWorkingTree(): string {
  const isChanged = git("status", "--porcelain", "--untracked-files=no").length > 0;
  return (isChanged ? git("stash", "create") : git("rev-parse", "HEAD"))[0]!;
}

function inRoot(path: string): string {
  return relative(ROOT, path).replaceAll("\\", "/");
}

/** Sets `bit` for each line of which some part was executed. */
function addLines(
  bits: bigint[],
  lines: readonly string[],
  functions: readonly Profiler.FunctionCoverage[],
  bit: bigint,
): void {
  const marks = new Uint8Array(lines.reduce((length, line) => length + line.length + 1, 0));
  // V8 lists a range before those nested in it, and the innermost range has the true count.
  for (const { functionName, ranges } of functions) {
    const isModule = functionName === "" && ranges[0]!.startOffset === 0;
    for (const { startOffset, endOffset, count } of ranges) {
      marks.fill(count === 0 ? SKIPPED : isModule ? LOADED : CALLED, startOffset, endOffset);
    }
  }
  let start = 0;
  for (const [index, line] of lines.entries()) {
    const code = marks.subarray(start + Math.max(line.search(/\S/u), 0), start + line.length);
    if (code.includes(CALLED)) bits[index + 1]! |= bit;
    else if (code.includes(LOADED)) bits[index + 1]! |= ON_LOAD;
    start += line.length + 1;
  }
}
