import { posix } from "node:path";
import { type Finding } from "./finding.ts";
import { findImports } from "./imports.ts";
import { isTestFile, listProjects, listSources } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** For each file, the files of its project that it loads. */
type Graph = ReadonlyMap<string, readonly { readonly target: string; readonly line: number }[]>;

/**
 * The sources of a package or app load each other in no circle. In a circle, one file runs before a file that it imports, and
 * the program's entry decides which one that is.
 *
 * Only `import type` and `export type` are exempt, because `import { type T }` still loads the module. A call of `import()`
 * counts as an import. Neither file can be understood without the other, and the server's bundle turns such calls into static
 * imports: see `withStaticImports` in apps/kvsdb/bundling.mjs.
 */
export function checkCircles(tree: SourceTree): Finding[] {
  return listProjects(tree)
    .filter(({ kind }) => kind !== "tool")
    .flatMap((project) => {
      const sources = listSources(tree, project).filter((file) => !isTestFile(project, file));
      return findCircles(graphOf(tree, sources), project.folder);
    });
}

function graphOf(tree: SourceTree, sources: readonly string[]): Graph {
  const loadsOf = (file: string) =>
    findImports(tree.read(file))
      .filter(({ specifier, isTypeOnly }) => specifier.startsWith(".") && !isTypeOnly)
      .map(({ specifier, line }) => ({ target: posix.join(posix.dirname(file), specifier), line }));
  return new Map(sources.map((file) => [file, loadsOf(file)]));
}

/** Searches depth first, and reports each import that leads back into the current path. Without those, no circle is left. */
function findCircles(graph: Graph, folder: string): Finding[] {
  const findings: Finding[] = [];
  const visited = new Set<string>();
  const path: string[] = [];
  function visit(file: string): void {
    if (visited.has(file)) return;
    visited.add(file);
    path.push(file);
    for (const { target, line } of graph.get(file) ?? []) {
      const start = path.indexOf(target);
      if (start === -1) {
        visit(target);
        continue;
      }
      const names = [file, ...path.slice(start)].map((each) => posix.relative(folder, each));
      const advice = `write "import type" where only types are needed, or move what the files share into one of its own`;
      findings.push({
        file,
        line,
        message: `imports in a circle, ${names.join(" → ")}: ${advice}`,
      });
    }
    path.pop();
  }
  for (const file of graph.keys()) visit(file);
  return findings;
}
