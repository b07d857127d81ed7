/** Records which test files execute which lines of the sources. `pnpm coverage` writes the map. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { gunzipSync, gzipSync } from "node:zlib";
import { ROOT } from "./change.ts";
import { type Hunk, type LineRange, linesBefore } from "./line-diff.ts";

export interface TestFile {
  /** Relative to the root. */
  readonly file: string;
  readonly durationMs: number;
}

export interface TestMap {
  /** The state of the sources when the map was recorded. */
  readonly commit: string;
  readonly tests: TestFile[];
  /**
   * A set of bits for each line of each source file, indexed by the line's number. Bit `n + 1` means
   * that `tests[n]` executes the line. Bit 0 is `ON_LOAD`.
   */
  readonly sources: Map<string, bigint[]>;
}

/** Marks a line that runs when its module loads. V8 reports that only for a worker's first test file. */
export const ON_LOAD = 1n;
/** The files that the map describes, and that mutants are drawn from. */
export const SOURCE_FILE: RegExp = /^(?:packages|apps)\/[^/]+\/src\/.+\.ts$/u;

const MAP_FILE: string = process.env["TEST_MAP_FILE"] ?? join(ROOT, "coverage/test-map.bin");
/** The assumed duration of a test file that is newer than the map. */
const NEW_TEST_MS = 10_000;
/** Loading costs about this much, so the shortest files are not as cheap as they seem. */
const LOAD_MS = 500;

export function testBit(index: number): bigint {
  return 2n << BigInt(index);
}

export function writeTestMap(map: TestMap): void {
  mkdirSync(dirname(MAP_FILE), { recursive: true });
  writeFileSync(MAP_FILE, gzipSync(serialize(map)));
}

/** Returns undefined if no map has been recorded. */
export function readTestMap(path: string = MAP_FILE): TestMap | undefined {
  if (!existsSync(path)) return undefined;
  return deserialize(gunzipSync(readFileSync(path))) as TestMap;
}

/**
 * Returns the test files that may notice a change of some lines, the most promising first: those
 * that execute the lines, and those that were added or changed since the map was recorded.
 *
 * @param diff The differences between the map's commit and the working tree.
 */
export function testsOf(
  map: TestMap,
  diff: ReadonlyMap<string, readonly Hunk[]>,
  { file, lines }: { readonly file: string; readonly lines: LineRange },
): TestFile[] {
  const recorded = map.sources.get(file) ?? [];
  const hunks = diff.get(file) ?? [];
  const start = Math.max(linesBefore(hunks, lines.start).start, 0);
  let bits = union(recorded.slice(start, linesBefore(hunks, lines.end - 1).end));
  // A constant or a table affects every test that uses its module.
  if (bits === ON_LOAD) bits = union(recorded);

  const executed = recorded.filter((line) => line > ON_LOAD);
  const ranked = new Map<string, TestFile & { readonly rank: number }>();
  for (const [index, test] of map.tests.entries()) {
    const bit = testBit(index);
    if ((bits & bit) === 0n) continue;
    // A test that executes most of a file is probably about that file. Others only pass through it.
    const share = executed.filter((line) => (line & bit) !== 0n).length / executed.length;
    const relevance = share ** 2 * nearness(test.file, file);
    ranked.set(test.file, { ...test, rank: (test.durationMs + LOAD_MS) / relevance });
  }
  for (const changed of diff.keys()) {
    if (!/(?<!\.deep)\.test\.ts$/u.test(changed) || ranked.has(changed)) continue;
    const { durationMs = NEW_TEST_MS } = map.tests.find((test) => test.file === changed) ?? {};
    ranked.set(changed, { file: changed, durationMs, rank: durationMs / nearness(changed, file) });
  }
  return [...ranked.values()]
    .toSorted((a, b) => a.rank - b.rank)
    .map((test) => ({ file: test.file, durationMs: test.durationMs }));
}

function union(lines: readonly bigint[]): bigint {
  return lines.reduce((all, line) => all | line, 0n);
}

/** Weights a test by the names that its path shares with a source's: package, folders and file. */
function nearness(testFile: string, sourceFile: string): number {
  const names = new Set(namesIn(sourceFile));
  return 3 ** namesIn(testFile).filter((name) => names.has(name)).length;
}

function namesIn(path: string): string[] {
  return [...dirname(path).split("/").slice(1), basename(path).split(".")[0]!];
}
