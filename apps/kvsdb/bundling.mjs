/** What the builds of `kvsdb` and `kvsdb-memory-server` have in common. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";

export const root = fileURLToPath(new URL("../..", import.meta.url));
export const sources = listWorkspaceEntries();

export const bundleOptions = {
  platform: "node",
  transform: { target: "node26", define: { BUNDLED_PACKAGE: JSON.stringify(nameAndVersion()) } },
  // Modules of our packages do nothing when they are loaded; without this, entries load what they only have types of.
  treeshake: {
    moduleSideEffects: (id, isExternal) => !isExternal && !id.startsWith(join(root, "packages")),
  },
  plugins: [
    {
      name: "workspace",
      resolveId: (specifier) => sources.get(specifier) ?? null,
      transform: (code) => withStaticRequire(code),
    },
  ],
  onLog(level, log) {
    if (level === "warn") throw new Error(log.message);
  },
};

/** V8 takes a text in ASCII as it is. Any other text is decoded, and takes two bytes for each character. */
export const ASCII_ONLY = {
  compress: false,
  mangle: false,
  codegen: { asciiOnly: true, removeWhitespace: false },
};

/** One file of CommonJS, with all that it imports. Returns its `code` and `moduleIds`. */
export async function bundleOne(input, output = {}) {
  return (await bundleCommonJs(input, { codeSplitting: false, ...output }))[0];
}

async function bundleCommonJs(input, output) {
  const build = await rolldown({ ...bundleOptions, ...input });
  const comments = { legal: true, annotation: false, jsdoc: false };
  const format = { format: "cjs", exports: "named", strict: true, dynamicImportInCjs: false };
  return (await build.generate({ ...format, comments, ...output })).output;
}

/**
 * Files of CommonJS that `programs/cached-script.cjs` can run: they are all ASCII, and load none of our modules late.
 *
 * @returns The `fileName`, `code` and `moduleIds` of each entry, of the bundler's helpers, and of libraries that are loaded late.
 */
export async function bundleScripts(input, output = {}) {
  const plugins = [
    ...(input.plugins ?? bundleOptions.plugins),
    { name: "static", transform: withStaticImports },
  ];
  const chunks = await bundleCommonJs({ ...input, plugins }, { minify: ASCII_ONLY, ...output });
  for (const { fileName, code, isEntry, moduleIds } of chunks) {
    // V8 would have no saved bytecode of such a chunk, and each use of its exports would be a lookup.
    const ours = moduleIds.find((id) => id.endsWith(".ts"));
    if (!isEntry && ours !== undefined) throw new Error(`${ours} is split off into ${fileName}`);
    if (Buffer.byteLength(code) !== code.length) throw new Error(`${fileName} is not all ASCII`);
  }
  return chunks;
}

function nameAndVersion() {
  const { name, version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return `${name} ${version}`;
}

/** The source of each entry of each package of ours: "@kvs/raft/wal" → "…/packages/raft/src/wal/index.ts". */
function listWorkspaceEntries() {
  const entries = new Map();
  for (const group of ["packages", "apps"]) {
    for (const name of readdirSync(join(root, group))) {
      const file = join(root, group, name, "package.json");
      if (!existsSync(file)) continue;
      const manifest = JSON.parse(readFileSync(file, "utf8"));
      for (const [entry, source] of Object.entries(manifest.exports ?? {})) {
        entries.set(manifest.name + entry.slice(1), join(dirname(file), source));
      }
    }
  }
  return entries;
}

/** A module that makes its own `require` loads with it what is rarely needed: the bundler shall see that. */
function withStaticRequire(code) {
  const own = /^const require = createRequire\(import\.meta\.url\);$/m;
  return own.test(code) ? code.replace(own, "") : null;
}

/**
 * Within one file, the bundler wraps a module that is imported late into a function, and all that it imports too. The
 * constants of `env`, `codec` and `protocol` would become variables, which V8 has to load and check at each use.
 */
function withStaticImports(code) {
  const imports = [];
  const body = code.replaceAll(/(?<=await )import\(("(?:\.|@kvs)\/[^"]+")\)/g, (_call, from) => {
    const name = `lateModule${imports.length}`;
    imports.push(`import * as ${name} from ${from};`);
    return name;
  });
  return imports.length === 0 ? null : [body, ...imports].join("\n");
}

/** @throws {Error} if a library comes without a licence. */
export function licencesOf(modules) {
  const libraries = new Map();
  for (const module of modules) {
    const match = /^\0?(.*[/\\]node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+)[/\\]/.exec(module);
    if (module.endsWith("stop-words.ts"))
      libraries.set("~data", readFileSync(join(root, "packages/search/LICENSES.txt"), "utf8"));
    if (match === null) continue;
    const folder = match[1];
    const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
    if (file === undefined) throw new Error(`${manifest.name} has no file with its licence`);
    const title = `${manifest.name} ${manifest.version} (${manifest.license})`;
    libraries.set(title, `${title}\n\n${readFileSync(join(folder, file), "utf8").trim()}\n`);
  }
  const texts = [...libraries].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, text]) => text);
  return `KVS contains these libraries.\n\n${texts.join(`\n${"-".repeat(80)}\n\n`)}`;
}
