import { type DeclarationId, Declarations } from "./declarations.ts";
import { listDocumentedImports, readDocumentedNames } from "./documented-names.ts";
import { type Finding } from "./finding.ts";
import { findImports, lineAt } from "./imports.ts";
import { listProjects, listSources, type Project } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** One name of one entry point of a package. */
interface Export {
  readonly owner: Project;
  readonly specifier: string;
  readonly file: string;
  readonly name: string;
  readonly isDocumented: boolean;
  /** Whether a public entry point may export the name. */
  readonly mayBePublic: boolean;
}

/** The entry points of `kvsdb` that pass on whole packages. The others list their names. */
const LAYER_ENTRY = /^kvsdb\/(?:env|wal|pager|btree|txn|raft)$/;

/**
 * The public entry points of the packages export what the documentation teaches:
 *
 * 1. A public name is shown in the user documentation, is exported by `kvsdb` for applications, is
 *    a type of error codes, or is mentioned by the signature of such a name.
 * 2. Every other name is in an entry point that ends in `/internal`, and another project uses it.
 * 3. What the documentation shows is not internal, and what its examples import exists.
 * 4. `kvsdb` and `kvsdb/web` export the types of the values that they hand out. Otherwise a
 *    program that emits declarations could not export such a value.
 */
export function checkExports(tree: SourceTree): Finding[] {
  const declarations = new Declarations(tree);
  const exports = listExports(tree, declarations);
  const publicExports = exports.filter(({ specifier }) => !isInternal(specifier));
  const publicNames = new Set(publicExports.map(({ owner, name }) => `${owner.name} ${name}`));
  const internalExports = exports.filter(
    ({ owner, name }) => !publicNames.has(`${owner.name} ${name}`),
  );
  const isUsed = readInternalUses(tree);
  const report = ({ file, name }: Export, problem: string): Finding => {
    const text = tree.read(file);
    const line = lineAt(text, text.search(new RegExp(`\\b${name}\\b`)));
    return { file, line, message: `${name} ${problem}` };
  };
  return [
    ...publicExports
      .filter(({ mayBePublic }) => !mayBePublic)
      .map((each) => {
        const advice = `document it, or move it to "${each.specifier}/internal" if another project needs it, or remove it here`;
        return report(
          each,
          `is public, but no user document or public signature has it: ${advice}`,
        );
      }),
    ...internalExports
      .filter((each) => !isUsed(each))
      .map((each) =>
        report(each, "is used by no other project: remove it here, and let tests import its file"),
      ),
    ...internalExports
      .filter(({ isDocumented }) => isDocumented)
      .map((each) =>
        report(each, "is internal, but a user document shows it: make it public, or reword that"),
      ),
    ...checkDocumentedImports(tree, declarations),
    ...checkResultTypes(declarations),
  ];
}

/** Lists the exports of all entry points of the packages, whether public or internal. */
function listExports(tree: SourceTree, declarations: Declarations): Export[] {
  const isDocumented = readDocumentedNames(tree);
  const projects = listProjects(tree).filter(({ kind }) => kind === "package");
  const all = [...declarations.entries].flatMap(([specifier, file]) => {
    const owner = projects.find(({ folder }) => file.startsWith(`${folder}/`));
    if (owner === undefined) return [];
    return declarations.exportedNames(file).map((name) => {
      const id = declarations.findExport(file, name) ?? "";
      return { owner, specifier, file, name, id, isDocumented: isDocumented(owner, name) };
    });
  });
  const taught = all
    .filter((each) => each.isDocumented || each.name.endsWith("ErrorCode"))
    .filter(({ specifier, id }) => !isInternal(specifier) && id !== "")
    .map(({ id }) => id);
  const forApplications = [...declarations.entries]
    .filter(([specifier]) => specifier.startsWith("kvsdb") && !LAYER_ENTRY.test(specifier))
    .flatMap(([, file]) => exportedIds(declarations, file));
  const reachable = declarations.withMentioned([...taught, ...forApplications]);
  return all.map(({ id, ...each }) => ({
    ...each,
    mayBePublic: each.isDocumented || reachable.has(id),
  }));
}

function isInternal(specifier: string): boolean {
  return specifier.endsWith("/internal");
}

/** A name counts as used if a file of another project imports its entry point and has that word. */
function readInternalUses(tree: SourceTree): (each: Export) => boolean {
  const imports = listProjects(tree).flatMap((project) =>
    listSources(tree, project).flatMap((file) =>
      findImports(tree.read(file)).map(({ specifier }) => ({ specifier, project, file })),
    ),
  );
  const importsOf = Map.groupBy(imports, ({ specifier }) => specifier);
  return ({ owner, specifier, name }) => {
    const word = new RegExp(`\\b${name}\\b`);
    return (importsOf.get(specifier) ?? []).some(
      ({ project, file }) => project.folder !== owner.folder && word.test(tree.read(file)),
    );
  };
}

function checkResultTypes(declarations: Declarations): Finding[] {
  return [...declarations.entries]
    .filter(([specifier]) => specifier === "kvsdb" || specifier === "kvsdb/web")
    .flatMap(([specifier, file]) => {
      const exported = exportedIds(declarations, file);
      // The types of collections are roots too, because conditional types select them.
      const roots = exported.filter((id) => declarations.isValue(id) || id.endsWith("Collection"));
      return [...declarations.outputTypes(roots)]
        .filter((id) => !exported.includes(id))
        .map((id) => {
          const message = `"${specifier}" hands out values of the type ${id}, which a program cannot name: export it`;
          return { file, line: 1, message };
        });
    });
}

function exportedIds(declarations: Declarations, file: string): DeclarationId[] {
  return declarations
    .exportedNames(file)
    .flatMap((name) => declarations.findExport(file, name) ?? []);
}

function checkDocumentedImports(tree: SourceTree, declarations: Declarations): Finding[] {
  return listDocumentedImports(tree)
    .filter(({ name, specifier }) => {
      const entry = isInternal(specifier) ? undefined : declarations.entries.get(specifier);
      return entry === undefined || !declarations.exportedNames(entry).includes(name);
    })
    .map(({ name, specifier, file, line }) => {
      const message = `${name} is no public export of "${specifier}": export it, or correct the example`;
      return { file, line, message };
    });
}
