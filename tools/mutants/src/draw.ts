import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import { type Random, shuffle } from "@kvs/env";
import { type Area } from "./areas.ts";
import { type Change, ROOT } from "./change.ts";

/** Stryker's mutators that change only texts, or nothing that a test can see. */
const EXCLUDED = ["StringLiteral", "ObjectLiteral", "ArrayDeclaration", "Regex", "ArrowFunction"];
/** A logger for Stryker that prints nothing. */
const SILENT = new Proxy({}, { get: () => () => false });

/**
 * Draws small changes of the sources of an area: another comparison, a condition that always holds, an empty block.
 * They are numbered, and a greater count draws the same ones first.
 */
export async function drawChanges(area: Area, count: number, random: Random): Promise<Change[]> {
  const files = globSync([...area.files], { cwd: ROOT }).toSorted();
  const sources = files.map((name) => ({
    name,
    content: readFileSync(join(ROOT, name), "utf8"),
    mutate: true,
  }));
  // Stryker only lists the changes. Its runner compiles all of them at once, which takes hours for one package, and it cannot
  // run a change that is written by hand, such as a vote that is answered before it is durable.
  const instrumenter = new Instrumenter(SILENT as never);
  const { mutants } = await instrumenter.instrument(sources, {
    plugins: null,
    excludedMutations: EXCLUDED,
    ignorers: [],
  });
  // The instrumenter lists the excluded ones, too.
  const candidates = mutants.filter(({ status }) => status !== "Ignored");
  const drawn = shuffle(random, candidates).slice(0, count);
  return drawn.map(({ fileName, location, replacement, mutatorName }, at) => {
    const source = sources.find(({ name }) => name === fileName)!.content;
    const [start, end] = [offsetOf(source, location.start), offsetOf(source, location.end)];
    const id = `${area.name}.${at + 1} ${fileName}:${location.start.line + 1} ${mutatorName}`;
    // `||` in place of `&&` binds less tightly than what is around it.
    const text = mutatorName === "LogicalOperator" ? `(${replacement})` : replacement;
    return { id, file: fileName, ...unique(source, start, end, text) };
  });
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
