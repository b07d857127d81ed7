/**
 * `node build.mjs [FOLDER]` builds the package `kvsdb` into `dist`, or into `FOLDER/dist`, from the sources of this checkout:
 *
 *     dist/entries/                       what the manifest names; these committed files forward to the next ones
 *     dist/index.js, level.js, keyv.js    what a program imports; `.cjs` beside them for `require`
 *     dist/wal.js, pager.js …             the layers, likewise
 *     dist/raft-testing.js                `kvsdb/raft/testing`, the only entry that loads the simulator
 *     dist/web.js                         the client for browsers
 *     dist/react.js, react.cjs            the hook for React, which imports nothing else
 *     dist/tanstack.js, tanstack.cjs      the collection for TanStack DB, which imports nothing
 *     dist/kvs-server.js, kvsctl.js       the programs
 *     dist/NAME-HASH.js                   the chunks, which `index.js` and `kvsctl.js` run from cached bytecode
 *     dist/server.cjs                     the server, as one script: V8 keeps all its bytecode between starts
 *     dist/library.cjs                    what the imports need beyond that script, for loaders without ES modules, such as Jest's
 *     dist/opentelemetry.cjs              the SDK, which it loads only if it exports traces or metrics
 *     dist/*-worker.js                    the threads that it may start, for its sockets and for compression
 *     dist/worker.js, worker.cjs          the thread of a `MongoMemoryServer`, which runs the same script
 *     dist/console/                       the files of the web console
 *     dist/types/                         declarations of what the entries name, and of nothing else
 *     dist/THIRD-PARTY-LICENSES.txt       of the libraries that are in the files
 *
 * Everything is bundled: no package of ours or of others is asked for when KVS is installed or started.
 * `npm install` of a git URL runs this with only the packages of the root's manifest.
 */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { rolldown } from "rolldown";
import { bundleWeb } from "./build-web.mjs";
import {
  ASCII_ONLY,
  bundleOne,
  bundleOptions,
  bundleScripts,
  licencesOf,
  root,
  sources,
} from "./bundling.mjs";
import { buildConsole } from "../../packages/console/build.mjs";
import { checkChunk, importsByChunk, withChunkLoader, withPlainBody } from "./chunks.mjs";
import { writeDeclarations } from "./declarations.mjs";
import { writeEntries } from "./entries.mjs";

/** What users import, by the name of its file. */
const ENTRIES = [
  "index",
  "level",
  "keyv",
  "env",
  "wal",
  "pager",
  "btree",
  "txn",
  "raft",
  "raft-testing",
];
/** Entries without code of the database, for browsers and servers alike. */
const ADAPTERS = ["react", "tanstack"];
/** What the files in `programs` start. */
const PROGRAMS = {
  main: "apps/server/src/main.ts",
  "kvsctl-main": "apps/kvsctl/bin/kvsctl.js",
};
/** Most programs never use these. `chunk-loader.cjs` runs each when one of its exports is first used. */
const LAZY_LIBRARIES = {
  croner: /node_modules[/\\]croner[/\\]/,
  re2js: /node_modules[/\\]re2js[/\\]/,
  stemmers: /node_modules[/\\]@orama[/\\]stemmers[/\\]/,
  zod: /node_modules[/\\]zod[/\\]/,
};
const OPENTELEMETRY = join(root, "apps/server/src/telemetry/sdk.ts");
const WORKERS = ["network-worker", "compression-worker"];

const here = join(root, "apps", "kvsdb");
const dist = resolve(process.argv[2] ?? root, "dist");

rmSync(dist, { recursive: true, force: true });
writeEntries(root, dist); // at once, so that a failed build leaves the committed files in place
const bundled = [...(await bundle()), ...(await bundleServer())];
bundled.push(...(await buildConsole(join(dist, "console"), bundleOptions.plugins)));
cpSync(join(here, "programs"), dist, { recursive: true });
const web = await bundleWeb();
bundled.push(...web.moduleIds);
writeFileSync(join(dist, "web.js"), web.code);
for (const name of ADAPTERS) await bundleAdapter(name);
for (const name of ENTRIES) writeFileSync(join(dist, `${name}.cjs`), commonJsEntry(name));
writeDeclarations({
  root,
  sources,
  entries: [...ENTRIES, "web", ...ADAPTERS].map((name) => join(here, "src", `${name}.ts`)),
  into: join(dist, "types"),
});
writeFileSync(join(dist, "types", "error-code.d.ts"), errorCodeDeclaration());
writeFileSync(join(dist, "THIRD-PARTY-LICENSES.txt"), licencesOf(bundled));

/** The layers declare their codes apart from each other. The page of errors is generated from all of them. */
function errorCodeDeclaration() {
  const page = readFileSync(join(root, "docs", "errors.md"), "utf8");
  const codes = Array.from(page.matchAll(/^\| `(\w+)`/gm), ([, code]) => `  | "${code}"`);
  return `/** The \`code\` of a \`KvsError\`. */\nexport type KvsErrorCode =\n${codes.join("\n")};\n`;
}

/** @returns the files that went into the bundle. */
async function bundle() {
  const input = Object.fromEntries([
    ...ENTRIES.map((name) => [name, join(here, "src", `${name}.ts`)]),
    ...Object.entries(PROGRAMS).map(([name, file]) => [name, join(root, file)]),
  ]);
  const resolveId = (specifier, importer) =>
    specifier === "./serve.ts" && importer === input.main
      ? { id: "./serve.cjs", external: true }
      : null;
  const plugins = [{ name: "server-script", resolveId }, ...bundleOptions.plugins];
  // Each layer has chunks of its own. V8 loads a constant of another chunk at each use, so its value takes its place.
  const optimization = { inlineConst: { mode: "all" } };
  const build = await rolldown({ input, ...bundleOptions, plugins, optimization });
  const { output } = await build.write({
    dir: dist,
    format: "esm",
    entryFileNames: "[name].js",
    chunkFileNames: "[name]-[hash].js",
    // Each entry uses other parts of these packages, which would become some thirty tiny files to load.
    codeSplitting: {
      groups: [
        ...["env", "codec"].map((name) => ({
          name: `${name}-shared`,
          test: (id) => id.startsWith(join(root, "packages", name, "src")),
        })),
        ...Object.entries(LAZY_LIBRARIES).map(([name, test]) => ({ name: `lazy-${name}`, test })),
      ],
    },
    hashCharacters: "hex",
    minify: ASCII_ONLY,
    comments: { legal: true, annotation: false, jsdoc: false },
    // Evaluated before the chunks that follow it. The import of the timers takes them before a test can fake them.
    banner: (chunk) =>
      ENTRIES.includes(chunk.name) && chunk.isEntry
        ? 'import "./check-node.cjs";\nimport "node:timers";'
        : "",
  });
  const shared = importsByChunk(output).get("index.js");
  for (const chunk of output) {
    const file = join(dist, chunk.fileName);
    const code = readFileSync(file, "utf8").replace(/^#!.*\n/, "");
    writeFileSync(file, finishModule(chunk, code, shared));
  }
  return output.flatMap((chunk) => Object.keys(chunk.modules ?? {}));
}

/** @param shared The chunks that `index.js` imports. They have the classes that it exports. */
function finishModule({ fileName, isEntry }, code, shared) {
  if (fileName === "main.js") return withRequire(code);
  if (fileName === "index.js" || fileName === "kvsctl-main.js")
    return withChunkLoader(withBuiltins(code), shared);
  if (isEntry || shared.has(fileName)) return withLateNames(withBundlableRequire(code));
  const finished = withLateNames(withPlainBody(withBundlableRequire(code)));
  checkChunk(fileName, finished);
  return finished;
}

async function bundleAdapter(name) {
  const input = {
    input: join(here, "src", `${name}.ts`),
    platform: "neutral",
    external: ["react"],
  };
  writeFileSync(join(dist, `${name}.js`), (await bundleOne(input, { format: "esm" })).code);
  writeFileSync(join(dist, `${name}.cjs`), (await bundleOne(input)).code);
}

/**
 * Node's own loader, whose modules have `_compile`, gets the ES module: `require` and `import` then give the same classes, and
 * load only what is used. That `require` is made at run time, so that a bundler does not take both files.
 */
function commonJsEntry(name) {
  const library = `require("./library.cjs").${identifierOf(name)}`;
  // Babel and TypeScript find a default export only in a module with this mark.
  const hasDefault = name === "index";
  return `"use strict";
require("./check-node.cjs");
module.exports =
  typeof module._compile === "function" && process.features.require_module
    ? process.getBuiltinModule("node:module").createRequire(__filename)("./${name}.js")
    : ${hasDefault ? `Object.defineProperty({ ...${library} }, "__esModule", { value: true })` : library};
`;
}

function identifierOf(entry) {
  return entry.replaceAll("-", "_");
}

/**
 * The libraries in CommonJS call `require`, which rolldown makes from `import.meta.url` as soon as it is loaded. A user's
 * bundle in CommonJS has no such URL. They ask for Node's modules, and `ws` also for two optional addons.
 */
function withBundlableRequire(given) {
  // Chunks with a library have a `require` of their own, which is made at its first use.
  const code = given.replaceAll(/\b__require\(\)\("([^"]+)"\)/g, (call, name) =>
    isBuiltin(name) ? `process.getBuiltinModule("${name}")` : call,
  );
  if (!code.includes("var __require =")) return code;
  const own = `var __require = (name) => process.getBuiltinModule(name) ??
\tprocess.getBuiltinModule("node:module").createRequire(import.meta.url)(name);`;
  const changed = code.replace(/^var __require = .*createRequire\(import\.meta\.url\).*$/m, own);
  if (changed === code) throw new Error("rolldown makes its require in an unknown way");
  return changed;
}

/**
 * Writes the server's script, and the library in CommonJS. The library imports the script, so every module that both need
 * lies in the script, and the server loads nothing that only the library needs.
 *
 * @returns the files that went into them.
 */
async function bundleServer() {
  const quoted = (file) => JSON.stringify(join(root, file));
  // The test server needs little that the server has not: a script of its own would make the package 3 MB larger.
  const served = ["apps/server/src/serve.ts", "apps/memory-server/src/answer-calls.ts"];
  const texts = new Map([
    ["\0server", served.map((file) => `export * from ${quoted(file)};`)],
    [
      "\0library",
      [
        'export * as server from "\\0server";',
        ...ENTRIES.map(
          (name) =>
            `export * as ${identifierOf(name)} from ${quoted(`apps/kvsdb/src/${name}.ts`)};`,
        ),
      ],
    ],
  ]);
  const resolveId = (specifier, importer) => {
    if (texts.has(specifier)) return specifier;
    const isSdk = specifier === "./sdk.ts" && dirname(importer) === dirname(OPENTELEMETRY);
    return isSdk ? { id: "opentelemetry", external: true } : null;
  };
  const load = (id) => texts.get(id)?.join("\n") ?? null;
  const scripts = await bundleScripts(
    {
      input: { server: "\0server", library: "\0library" },
      plugins: [{ name: "entries", resolveId, load }, ...bundleOptions.plugins],
      external: ["re2js"],
      preserveEntrySignatures: "allow-extension",
    },
    {
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name]-[hash].cjs",
      hashCharacters: "hex",
      paths: { opentelemetry: "./opentelemetry.cjs", re2js: "./re2js.cjs" },
    },
  );
  const opentelemetry = await bundleOne({ input: OPENTELEMETRY });
  const re2js = await bundleOne({ input: "re2js", cwd: join(root, "packages/query") });
  for (const name of WORKERS) {
    const source = join(root, `packages/node/src/threads/${name}.ts`);
    const worker = await bundleOne({ input: source }, { format: "esm" });
    writeFileSync(join(dist, `${name}.js`), worker.code);
  }
  for (const { fileName, code } of scripts) writeFileSync(join(dist, fileName), code);
  cpSync(join(here, "load-serve.cjs"), join(dist, "serve.cjs"));
  // The test server's `Host` looks for the worker with the extension of its own file.
  writeFileSync(join(dist, "worker.cjs"), 'require("./serve.cjs").answerCalls();\n');
  writeFileSync(join(dist, "worker.js"), 'import "./worker.cjs";\n');
  writeFileSync(join(dist, "re2js.cjs"), re2js.code);
  writeFileSync(join(dist, "opentelemetry.cjs"), opentelemetry.code);
  return [...scripts, opentelemetry].flatMap(({ moduleIds }) => moduleIds);
}

/**
 * A name that an older Node.js does not export would end the program before `check-node.cjs` can say a word, for
 * names of imports are looked up before anything runs. So they are taken from the whole module.
 */
function withLateNames(code) {
  return code.replaceAll(/^import \{ ([^}]*) \} from "node:([^"]+)";$/gm, (_line, names, name) => {
    const whole = `node_${name.replaceAll(/\W/g, "_")}`;
    return `import * as ${whole} from "node:${name}";\nconst { ${names.replaceAll(" as ", ": ")} } = ${whole};`;
  });
}

/** An import of a module of Node.js also loads all that the module has put off: 7 ms for `node:fs`. */
function withBuiltins(code) {
  const imports = /^import (\{ [^}]* \}) from ("node:[^"]+");$/gm;
  return code.replaceAll(imports, "const $1 = process.getBuiltinModule($2);");
}

/** As `withBuiltins`, and without the import of CommonJS, which loads a parser. */
function withRequire(code) {
  const required = withBuiltins(code).replace(
    'await import("./serve.cjs")',
    'require("./serve.cjs")',
  );
  return `const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);\n${required}`;
}
