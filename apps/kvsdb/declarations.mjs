import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { isolatedDeclarationSync } from "rolldown/experimental";

/** Where a declaration names another module. The literal type `"from"` names none. */
const SPECIFIER = /((?<!["'])\bfrom\s*|\bimport\(\s*|\bimport\s+)["']([^"'\n]+)["']/g;

/**
 * Writes the declarations of `entries`, and of every module that these name, to the folder `into`.
 *
 * Each stands on its own (`isolatedDeclarations`), so no types are checked here: `npm test` does that. Those of
 * libraries are copied, for the libraries themselves are in the bundle.
 */
export function writeDeclarations({ root, sources, entries, into }) {
  const waiting = [...entries];
  const seen = new Set(waiting);
  const outputOf = (file) => join(into, shortPath(root, file).replace(/(?:\.d)?\.ts$/, ".d.ts"));
  while (waiting.length > 0) {
    const file = waiting.pop();
    const output = outputOf(file);
    const code = declarationOf(file);
    const text = code.replaceAll(SPECIFIER, (whole, before, specifier, offset) => {
      if (isInComment(code, offset)) return whole;
      const target = resolveTypes(specifier, file, { root, sources });
      if (target === undefined) return whole;
      if (!seen.has(target)) waiting.push(target);
      seen.add(target);
      const path = relative(dirname(output), outputOf(target)).split(sep).join("/");
      const relativePath = path.startsWith(".") ? path : `./${path}`;
      return `${before}"${relativePath.replace(/\.d\.ts$/, ".js")}"`;
    });
    mkdirSync(dirname(output), { recursive: true });
    // Programs for ES2022 do not know `AsyncDisposable`, and need not write `await using`.
    const head = entries.includes(file) ? '/// <reference lib="esnext.disposable" />\n' : "";
    // A program without Node's own types can still use all that does not name them.
    writeFileSync(output, head + text.replaceAll(/^import .* from "node:/gm, "// @ts-ignore\n$&"));
  }
}

/** Comments of declarations have lines of their own. */
function isInComment(code, offset) {
  return /^\s*(?:\*|\/)/.test(code.slice(code.lastIndexOf("\n", offset) + 1));
}

function declarationOf(file) {
  const source = readFileSync(file, "utf8");
  if (file.endsWith(".d.ts")) return source;
  const { code, errors } = isolatedDeclarationSync(file, source, { stripInternal: true });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
  return code;
}

/** "packages/wal/src/x.ts" → "wal/src/x.ts"; "…/node_modules/abstract-level/index.d.ts" → "abstract-level/index.d.ts". */
function shortPath(root, file) {
  const library = /.*[/\\]node_modules[/\\](.*)$/.exec(file);
  if (library !== null) return library[1];
  const path = relative(join(root, "apps", "kvsdb", "src"), file);
  return path.startsWith("..") ? relative(root, file).replace(/^(?:packages|apps)[/\\]/, "") : path;
}

/** @returns `undefined` if the user's own Node.js types have it. */
function resolveTypes(specifier, from, { root, sources }) {
  if (sources.has(specifier)) return sources.get(specifier);
  if (specifier.startsWith(".")) return findDeclaration(join(dirname(from), specifier));
  if (specifier.startsWith("node:") || specifier === "events") return undefined;
  for (let folder = dirname(from); ; folder = dirname(folder)) {
    const found = join(folder, "node_modules", specifier);
    if (existsSync(found)) return findDeclaration(found);
    if (folder === root || folder === dirname(folder)) break;
  }
  throw new Error(`${from}: the types of "${specifier}" are not found`);
}

function findDeclaration(path) {
  const candidates = [
    path,
    `${path}.d.ts`,
    path.replace(/\.js$/, ".d.ts"),
    join(path, "index.d.ts"),
  ];
  const found = candidates.find((file) => file.endsWith(".ts") && existsSync(file));
  if (found === undefined) throw new Error(`${path} has no declarations`);
  return realpathSync(found); // pnpm keeps a library beside what it needs
}
