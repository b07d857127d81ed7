import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import { type Random, shuffle } from "@kvs/env/internal";
import { type Change, ROOT } from "./change.ts";
import { type LineRange } from "./changed-lines.ts";

type Mutation = Awaited<ReturnType<Instrumenter["instrument"]>>["mutants"][number];

/** Stryker's mutators that change only texts, or nothing that a test can see. */
const EXCLUDED = ["StringLiteral", "ObjectLiteral", "ArrayDeclaration", "Regex", "ArrowFunction"];
/** A logger for Stryker that prints nothing. */
const SILENT = new Proxy({}, { get: () => () => false });

/**
 * Draws small changes of the sources: another comparison, a condition that always holds, an empty
 * block. Each line that can be changed is equally likely, and is drawn at most once. The changes are
 * numbered, and a greater count draws the same ones first.
 *
 * @param candidates The lines to draw from, by file.
 */
export async function drawChanges(
  candidates: ReadonlyMap<string, readonly LineRange[]>,
  count: number,
  random: Random,
): Promise<Change[]> {
  const places = [...candidates].flatMap(([file, ranges]) => {
    const source = readFileSync(join(ROOT, file), "utf8");
    return source
      .split("\n")
      .map((_, index) => ({ file, source, line: index + 1 }))
      .filter(({ line }) => ranges.some(({ start, end }) => start <= line && line < end));
  });
  const mutations = new Map<string, readonly Mutation[]>();
  const changes: Change[] = [];
  for (const { file, source, line } of shuffle(random, places)) {
    if (changes.length === count) break;
    if (!mutations.has(file)) mutations.set(file, await listMutations(file, source));
    const inLine = mutations.get(file)!.filter(({ location }) => location.start.line + 1 === line);
    const [mutation] = shuffle(random, inLine);
    if (mutation === undefined) continue;
    const { location, replacement, mutatorName } = mutation;
    // `||` in place of `&&` binds less tightly than what is around it.
    const text = mutatorName === "LogicalOperator" ? `(${replacement})` : replacement;
    changes.push({
      id: `${changes.length + 1} ${file}:${line} ${mutatorName}`,
      file,
      ...unique(source, offsetOf(source, location.start), offsetOf(source, location.end), text),
    });
  }
  return changes;
}

/**
 * Stryker only lists the changes. Its runner compiles all of them at once, which takes hours for one
 * package, and it cannot run a change that is written by hand.
 */
async function listMutations(name: string, content: string): Promise<Mutation[]> {
  const { mutants } = await new Instrumenter(SILENT as never).instrument(
    [{ name, content, mutate: true }],
    { plugins: null, legacyDecorators: false, excludedMutations: EXCLUDED, ignorers: [] },
  );
  // The instrumenter lists the excluded ones, too.
  return mutants.filter(({ status }) => status !== "Ignored");
}

function offsetOf(source: string, { line, column }: { line: number; column: number }): number {
  let offset = 0;
  for (let passed = 0; passed < line; passed++) offset = source.indexOf("\n", offset) + 1;
  return offset + column;
}

/** The change with enough whole lines around it to occur only once. */
function unique(
  source: string,
  start: number,
  end: number,
  replacement: string,
): Pick<Change, "find" | "replace"> {
  for (let around = 0; ; around += 20) {
    const from = source.lastIndexOf("\n", start - around) + 1;
    const to = source.indexOf("\n", Math.min(end + around, source.length - 1));
    const find = source.slice(from, to);
    if (source.indexOf(find) !== source.lastIndexOf(find)) continue;
    return { find, replace: source.slice(from, start) + replacement + source.slice(end, to) };
  }
}
