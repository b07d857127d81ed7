/** Prepares the ES modules of `kvsdb` for `programs/chunk-loader.cjs`, which runs them from cached bytecode. */
import { Script } from "node:vm";
import { BODY_MARK, asFunction } from "./programs/chunk-loader.cjs";

const LATE_IMPORT = /\bimport\(("\.\/[^"]+")\)/g;
const LEADING_IMPORTS = /^(?:import .*;\n)*/;
/** What `chunk-loader.cjs` provides, and its name in a body. The bundler replaces a library's `__dirname` with the second. */
const IMPORT_META = [
  ["import.meta.url", "importMetaUrl"],
  ["import.meta.dirname", "importMetaDirname"],
];

/**
 * Makes an entry load its chunks through `import-chunk.js`. The plain `import()` stays as the
 * fallback, and for bundlers.
 *
 * @param shared The chunks that stay ES modules.
 */
export function withChunkLoader(code, shared) {
  // Importing the timers takes them before a test can fake them.
  const specifiers = ["node:timers", ...Array.from(shared, (fileName) => `./${fileName}`)];
  const members = specifiers.map((specifier, at) => `"${specifier}": shared${at}`);
  return [
    code.replaceAll(LATE_IMPORT, "(importChunk($1, sharedModules()) ?? $&)"),
    'import { importChunk } from "./import-chunk.js";',
    ...specifiers.map((specifier, at) => `import * as shared${at} from "${specifier}";`),
    `function sharedModules() {\n\treturn { ${members.join(", ")} };\n}\n`,
  ].join("\n");
}

/** Moves all syntax that only a module may have out of a chunk's body, to its start and its end. */
export function withPlainBody(code) {
  const [imports] = LEADING_IMPORTS.exec(code);
  const head = [];
  const exported = [];
  let body = code.slice(imports.length);
  body = body.replaceAll(/^export \{ ?(.*?) ?\}(?: from (".*"))?;$/gm, (_line, list, from) => {
    for (const item of list.split(", ").filter(Boolean)) {
      const [name, alias = name] = item.split(" as ");
      const local = from === undefined ? name : `reexport${exported.length}`;
      if (from !== undefined) head.push(`import { ${name} as ${local} } from ${from};`);
      exported.push(`${local} as ${alias}`);
    }
    return "";
  });
  body = body.replace(/^export default /m, () => {
    exported.push("defaultExport as default");
    return "const defaultExport = ";
  });
  body = body.replaceAll(LATE_IMPORT, (call) => {
    const name = `lateImport${head.length}`;
    head.push(`const ${name} = async () => ${call};`);
    return `${name}()`;
  });
  for (const [member, name] of IMPORT_META) {
    if (!body.includes(member)) continue;
    head.push(`const ${name} = ${member};`);
    body = body.replaceAll(member, name);
  }
  return `${imports}${head.join("\n")}${BODY_MARK}${body}\nexport { ${exported.join(", ")} };\n`;
}

/** @throws {Error} if a chunk would behave differently as a script. */
export function checkChunk(fileName, code) {
  const source = asFunction(Buffer.from(code)).toString();
  void new Script(source, { filename: fileName });
  if (/(?:await|=>|return) import\(/.test(source))
    throw new Error(`${fileName} imports something other than a chunk late`);
  const exported = code.slice(code.lastIndexOf("\nexport ")).match(/[\w$]+(?= as )/g);
  for (const [declaration] of code.matchAll(/^(?:let .*|var [\w$, ]+;)$/gm)) {
    const names = declaration.replace(/=.*/, "").match(/[\w$]+/g);
    const variable = names.find((name) => exported?.includes(name));
    if (variable !== undefined) throw new Error(`${fileName} exports the variable ${variable}`);
  }
  if (!fileName.startsWith("lazy-")) return;
  for (const name of exported) {
    const id = RegExp.escape(name);
    const declared = `^function ${id}\\(|^(?:var|\\S.*,) ${id} = (?:class |__commonJSMin\\()`;
    if (!new RegExp(declared, "m").test(code))
      throw new Error(`${fileName} must export only functions and classes, but exports ${name}`);
  }
}

/**
 * Returns the chunks that each chunk imports, directly or not. All are given by their file names.
 *
 * @throws {Error} if chunks import each other, or one imports an entry.
 */
export function importsByChunk(chunks) {
  const direct = new Map(chunks.map(({ fileName, imports }) => [fileName, imports]));
  for (const { fileName, isEntry } of chunks) {
    const imports = (chunk) => [...chunk.imports, ...chunk.dynamicImports].includes(fileName);
    if (isEntry && chunks.some((chunk) => !chunk.isEntry && imports(chunk)))
      throw new Error(`a chunk imports the entry ${fileName}, which cannot run as a script`);
  }
  const all = new Map();
  for (const fileName of direct.keys()) {
    const found = new Set([fileName]);
    for (const each of found) {
      if (direct.get(each).includes(fileName)) throw new Error(`${fileName} is in an import cycle`);
      for (const imported of direct.get(each)) if (direct.has(imported)) found.add(imported);
    }
    found.delete(fileName);
    all.set(fileName, found);
  }
  return all;
}
