import { posix } from "node:path";
import { type Finding } from "./finding.ts";
import { type Project, listProjects, listSources } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

const ROOT_PREFIX = "$TURBO_ROOT$/";
/** Rigs are never cached, mutants are data, and tidy's tests read trees of their own. */
const UNCHECKED = /\.rig\.ts$|mutants\.ts$|^tools\/tidy\//;
/** Several texts in a row, which may be the arguments of `join`, or a single one. */
const TEXTS = /"[\w./-]+"(?:, "[\w./-]+")*/g;

interface TurboFile {
  readonly globalDependencies?: readonly string[];
  readonly tasks?: Readonly<Record<string, { readonly inputs?: readonly string[] }>>;
}

/**
 * A file outside its project that a test names is an input of that project's `test` task. Otherwise turbo would keep
 * the test's result when the file changes. Paths that are computed are not seen.
 */
export function checkInputs(tree: SourceTree): Finding[] {
  const shared = readTurboFile(tree, "turbo.json").globalDependencies ?? [];
  return listProjects(tree).flatMap((project) => {
    const turboFile = `${project.folder}/turbo.json`;
    const inputs = (readTurboFile(tree, turboFile).tasks?.["test"]?.inputs ?? [])
      .filter((input) => input.startsWith(ROOT_PREFIX))
      .map((input) => input.slice(ROOT_PREFIX.length))
      .concat(shared);
    const tests = listSources(tree, project).filter(
      (file) => file.startsWith(`${project.folder}/test/`) && !UNCHECKED.test(file),
    );
    return tests.flatMap((file) =>
      outerFilesOf(tree, project, file)
        .filter(({ path }) => !inputs.some((input) => posix.matchesGlob(path, input)))
        .map(({ path, line }) => ({
          file,
          line,
          message: `add "${ROOT_PREFIX}${path}" to the inputs of "test" in ${turboFile}, or its result may be stale`,
        })),
    );
  });
}

function readTurboFile(tree: SourceTree, file: string): TurboFile {
  return tree.has(file) ? (JSON.parse(tree.read(file)) as TurboFile) : {};
}

/** The files outside a project that one of its files names, by a relative path or by one from the root into `docs`. */
function outerFilesOf(
  tree: SourceTree,
  { folder }: Project,
  file: string,
): { readonly path: string; readonly line: number }[] {
  const text = tree.read(file);
  return [...text.matchAll(TEXTS)].flatMap(({ 0: texts, index }) => {
    const named = texts.slice(1, -1).replaceAll('", "', "/");
    if (!named.startsWith("../") && !named.startsWith("docs/")) return [];
    const path = named.startsWith("../") ? posix.join(posix.dirname(file), named) : named;
    if (path.startsWith(`${folder}/`) || path.startsWith("..")) return [];
    // The root and the folders of projects are where programs start, and say nothing of what is read.
    if (!tree.has(path) && path.split("/").length < (path.startsWith("docs/") ? 2 : 3)) return [];
    const inside = tree.files.find((each) => each.startsWith(posix.join(path, "/")));
    const found = tree.has(path) ? path : inside;
    return found === undefined
      ? []
      : [{ path: found, line: text.slice(0, index).split("\n").length }];
  });
}
