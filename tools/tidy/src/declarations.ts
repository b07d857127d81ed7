/** Reads what modules export, and which declarations the signature of each export mentions. */
import { posix } from "node:path";
import { isolatedDeclarationSync } from "rolldown/experimental";
import { type ESTree, Visitor, parseSync } from "rolldown/utils";
import { listProjects } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";
import { type ValueMention, valueMentionsIn } from "./value-mentions.ts";

/** Identifies a top-level declaration, as in `packages/wal/src/wal.ts#Wal`. */
export type DeclarationId = string;

/** A name in the module `specifier`, or in the current module if there is no specifier. */
interface Reference {
  readonly name: string;
  readonly specifier?: string | undefined;
}

/** The parts of a declaration file that name other declarations. */
interface Module {
  readonly exports: Map<string, Reference>;
  /** The specifiers of `export * from`. */
  readonly exportedModules: string[];
  /** By local name. The name of a namespace import is `*`. */
  readonly imports: Map<string, Reference>;
  /** For each declaration, the names in its signature, such as `Wal` and `Protocol.Database`. */
  readonly signatures: Map<string, string[]>;
  /** For each declaration, the types of its values. A conditional type has none that are known. */
  readonly values: Map<string, ValueMention[]>;
  /**
   * The interfaces and aliases. A user's compiler never writes the name of a conditional type, which
   * it evaluates, or of an alias that the module does not export, which it inlines.
   */
  readonly types: Map<string, "named" | "unnamed">;
}

/**
 * The declarations of a tree, as a user's compiler sees them: without function bodies, private
 * members and members that are marked `@internal`. A file is parsed when it is first needed.
 */
export class Declarations {
  /** The source file of each entry point, by specifier: `@kvs/raft/wal`, `kvsdb/wal`. */
  readonly entries: ReadonlyMap<string, string>;
  readonly #tree: SourceTree;
  readonly #modules = new Map<string, Module>();

  constructor(tree: SourceTree) {
    this.#tree = tree;
    this.entries = listEntries(tree);
  }

  /** Every name that a file exports, including those of `export * from`. */
  exportedNames(file: string): string[] {
    const { exports, exportedModules } = this.#moduleOf(file);
    const others = exportedModules.flatMap((specifier) => this.#resolve(specifier, file) ?? []);
    return [
      ...new Set([...exports.keys(), ...others.flatMap((other) => this.exportedNames(other))]),
    ];
  }

  /** Follows an export to its declaration. Returns `undefined` for a missing or foreign one. */
  findExport(file: string, name: string): DeclarationId | undefined {
    const { exports, exportedModules } = this.#moduleOf(file);
    const reference = exports.get(name);
    if (reference !== undefined) return this.#follow(file, reference);
    return exportedModules
      .map((specifier) => this.#follow(file, { name, specifier }))
      .find((id) => id !== undefined);
  }

  /** The given declarations, and all that their signatures mention, directly or not. */
  withMentioned(roots: Iterable<DeclarationId>): Set<DeclarationId> {
    const found = new Set(roots);
    // The iteration of a set also visits what is added meanwhile.
    for (const id of found) {
      const [file = "", name = ""] = id.split("#");
      for (const mention of this.#moduleOf(file).signatures.get(name) ?? []) {
        const mentioned = this.#follow(file, { name: mention });
        if (mentioned !== undefined) found.add(mentioned);
      }
    }
    return found;
  }

  /** The types of all values that a program can get from the given declarations, directly or not. */
  outputTypes(roots: readonly DeclarationId[]): Set<DeclarationId> {
    // A program does not implement an input that it got as an output, such as a database.
    const results = this.#outputsOf(roots, () => false);
    return this.#outputsOf(roots, (input) => !results.has(input));
  }

  #outputsOf(
    roots: readonly DeclarationId[],
    isImplemented: (input: DeclarationId) => boolean,
  ): Set<DeclarationId> {
    const types = new Set<DeclarationId>();
    // A type is visited once as an output and once as an input, whose callbacks get outputs.
    const visited = new Set(roots.map((id) => `${id}#output`));
    for (const visit of visited) {
      const [file = "", name = "", side] = visit.split("#");
      for (const mention of this.#moduleOf(file).values.get(name) ?? []) {
        const id = this.#follow(file, mention);
        if (id === undefined) continue;
        const isOutput = mention.isOutput === (side === "output");
        if (isOutput || isImplemented(id)) visited.add(`${id}#${isOutput ? "output" : "input"}`);
        if (isOutput && !mention.isInherited) types.add(id);
      }
    }
    return new Set([...types].filter((id) => this.#isNamed(id)));
  }

  /** Whether a declaration is a function, a class or a constant. */
  isValue(id: DeclarationId): boolean {
    const [file = "", name = ""] = id.split("#");
    return !this.#moduleOf(file).types.has(name);
  }

  #isNamed(id: DeclarationId): boolean {
    const [file = "", name = ""] = id.split("#");
    return this.#moduleOf(file).types.get(name) === "named" || this.isValue(id);
  }

  #follow(file: string, { name, specifier }: Reference): DeclarationId | undefined {
    if (specifier !== undefined) {
      const target = this.#resolve(specifier, file);
      return target === undefined ? undefined : this.findExport(target, name);
    }
    const { imports, signatures } = this.#moduleOf(file);
    const [head = "", member = ""] = name.split(".");
    if (signatures.has(head)) return `${file}#${head}`;
    const imported = imports.get(head);
    if (imported === undefined) return undefined;
    return this.#follow(file, imported.name === "*" ? { ...imported, name: member } : imported);
  }

  #resolve(specifier: string, from: string): string | undefined {
    if (!specifier.startsWith(".")) return this.entries.get(specifier);
    return posix.join(posix.dirname(from), specifier);
  }

  #moduleOf(file: string): Module {
    const module = this.#modules.get(file) ?? parseModule(file, this.#tree.read(file));
    this.#modules.set(file, module);
    return module;
  }
}

/** The package `kvsdb` is built from the entry points of `apps/kvsdb`. */
function listEntries(tree: SourceTree): Map<string, string> {
  const entries = new Map<string, string>();
  for (const { folder, manifest } of listProjects(tree)) {
    const name = folder === "apps/kvsdb" ? "kvsdb" : manifest.name;
    for (const [entry, source] of Object.entries(manifest.exports ?? {})) {
      entries.set(`${name}${entry.slice(1)}`, posix.join(folder, String(source)));
    }
  }
  return entries;
}

function parseModule(file: string, source: string): Module {
  const { code } = isolatedDeclarationSync(file, source, { stripInternal: true });
  const module: Module = {
    exports: new Map(),
    exportedModules: [],
    imports: new Map(),
    signatures: new Map(),
    values: new Map(),
    types: new Map(),
  };
  const { program } = parseSync("module.d.ts", code);
  for (const statement of program.body) {
    if (statement.type === "ImportDeclaration") addImports(module, statement);
    else if (statement.type === "ExportAllDeclaration")
      module.exportedModules.push(statement.source.value);
    else if (statement.type === "ExportNamedDeclaration") addExports(module, statement);
    for (const name of declaredNames(statement)) {
      const mentions = mentionedNames({ ...program, body: [statement] }, code);
      // Overloads, and a type and a value with one name, are several statements.
      module.signatures.set(name, [...(module.signatures.get(name) ?? []), ...mentions]);
      addValues(module, name, statement, code);
    }
  }
  return module;
}

function addValues(
  { values, types }: Module,
  name: string,
  statement: ESTree.Directive | ESTree.Statement,
  code: string,
): void {
  const isExported = statement.type === "ExportNamedDeclaration";
  const declaration = isExported ? statement.declaration! : statement;
  const isAlias = declaration.type === "TSTypeAliasDeclaration";
  const isConditional = isAlias && declaration.typeAnnotation.type === "TSConditionalType";
  if (isAlias) types.set(name, isExported && !isConditional ? "named" : "unnamed");
  if (declaration.type === "TSInterfaceDeclaration") types.set(name, "named");
  if (!isConditional)
    values.set(name, [...(values.get(name) ?? []), ...valueMentionsIn(declaration, code)]);
}

function addImports({ imports }: Module, { specifiers, source }: ESTree.ImportDeclaration): void {
  for (const each of specifiers) {
    const name = each.type === "ImportSpecifier" ? nameOf(each.imported) : "*";
    imports.set(each.local.name, { name, specifier: source.value });
  }
}

function addExports({ exports }: Module, statement: ESTree.ExportNamedDeclaration): void {
  for (const name of declaredNames(statement)) exports.set(name, { name });
  for (const { local, exported } of statement.specifiers) {
    exports.set(nameOf(exported), { name: nameOf(local), specifier: statement.source?.value });
  }
}

function nameOf(node: ESTree.ModuleExportName): string {
  return node.type === "Literal" ? node.value : node.name;
}

function declaredNames(statement: ESTree.Directive | ESTree.Statement): string[] {
  if (statement.type === "ExportNamedDeclaration")
    return statement.declaration === null ? [] : declaredNames(statement.declaration);
  const declarations =
    statement.type === "VariableDeclaration" ? statement.declarations : [statement];
  return declarations.flatMap((each) =>
    "id" in each && each.id?.type === "Identifier" ? [each.id.name] : [],
  );
}

function mentionedNames(program: ESTree.Program, code: string): string[] {
  const nodes: (ESTree.Span | null)[] = [];
  new Visitor({
    TSTypeReference: ({ typeName }) => void nodes.push(typeName),
    TSTypeQuery: ({ exprName }) => void nodes.push(exprName),
    TSInterfaceHeritage: ({ expression }) => void nodes.push(expression),
    TSClassImplements: ({ expression }) => void nodes.push(expression),
    ClassDeclaration: ({ superClass }) => void nodes.push(superClass),
  }).visit(program);
  return nodes.flatMap((node) => (node === null ? [] : code.slice(node.start, node.end)));
}
