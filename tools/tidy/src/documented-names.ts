/** Finds the names that the user documentation shows. */
import { lineAt } from "./imports.ts";
import { type Project } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** A name that an example imports from an entry point of KVS. */
export interface DocumentedImport {
  readonly name: string;
  readonly specifier: string;
  readonly file: string;
  readonly line: number;
}

const USER_DOCUMENT =
  /^(?:README\.md|docs\/.*\.md|(?:packages|apps)\/[^/]+\/README\.md|examples\/.*\.(?:md|tsx?))$/;
const CONTRIBUTOR_DOCUMENT = /^docs\/(?:decisions\/|testing\.md)/;
const IMPORT = /\bimport (?:type )?\{([^}]*)\} from "((?:kvsdb|@kvs\/)[^"]*)"/g;
/** An identifier that is no member, operator, flag or part of a path. */
const IDENTIFIER = /(?<![\w.$/-])[A-Za-z]\w*/g;
/** `within` or `Cursor`, as opposed to `openWal` or `PAGE_BYTES`. */
const SINGLE_WORD = /^(?:[A-Z]?[a-z]+|[A-Z]+)$/;

/** The imports of all examples, in the documents and in `examples`. */
export function listDocumentedImports(tree: SourceTree): DocumentedImport[] {
  return listUserDocuments(tree).flatMap((file) => {
    const text = tree.read(file);
    return [...text.matchAll(IMPORT)].flatMap(({ 1: list = "", 2: specifier = "", index }) =>
      Array.from(list.matchAll(/(?:^|,)\s*(?:type )?(\w+)/g), ([, name = ""]) => {
        return { name, specifier, file, line: lineAt(text, index) };
      }),
    );
  });
}

/**
 * Returns a test for whether the documentation shows a name of a package: an example imports it
 * from that package or from `kvsdb`, or a page that names the package has it in backticks.
 *
 * The READMEs of the packages also describe each other's types, so they count for every package.
 * A single word such as `within` is the exception, because it often means something else there.
 */
export function readDocumentedNames(tree: SourceTree): (owner: Project, name: string) => boolean {
  const importsOf = Map.groupBy(listDocumentedImports(tree), ({ name }) => name);
  const mentions = listUserDocuments(tree)
    .filter((file) => file.endsWith(".md"))
    .flatMap((file) => namesInBackticks(tree.read(file)).map((name) => ({ name, file })));
  const mentionsOf = Map.groupBy(mentions, ({ name }) => name);
  return (owner, name) => {
    const ownEntry = new RegExp(`(?:@kvs|kvsdb)/${owner.name}\\b`);
    const isImported = (importsOf.get(name) ?? []).some(
      ({ specifier }) => specifier.startsWith("kvsdb") || ownEntry.test(specifier),
    );
    const isMentioned = (mentionsOf.get(name) ?? []).some(
      ({ file }) =>
        ownEntry.test(tree.read(file)) || (file.startsWith("packages/") && !SINGLE_WORD.test(name)),
    );
    return isImported || isMentioned;
  };
}

function listUserDocuments(tree: SourceTree): string[] {
  return tree.files.filter((file) => USER_DOCUMENT.test(file) && !CONTRIBUTOR_DOCUMENT.test(file));
}

function namesInBackticks(text: string): string[] {
  const spans = text.match(/`[^`\n]+`/g) ?? [];
  return [...new Set(spans.flatMap((span) => span.match(IDENTIFIER) ?? []))];
}
