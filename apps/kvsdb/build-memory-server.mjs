/**
 * `node build-memory-server.mjs FOLDER` builds the package `kvsdb-memory-server` into a new folder, ready for `npm pack`:
 *
 *     index.js     what a test loads: a few kB, which start a thread
 *     worker.js    that thread, which loads:
 *     server.js    the database and the gateway, as one script in ASCII
 *     re2js.js …   libraries that it rarely needs
 *
 * It is CommonJS, as the package that it replaces: Jest loads no other modules by default, and `import` takes it, too.
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { bundleOne, bundleScripts, licencesOf, root, sources } from "./bundling.mjs";
import { writeDeclarations } from "./declarations.mjs";

const into = resolve(process.argv[2]);
const app = join(root, "apps", "memory-server");
const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

/** Libraries that a start does not need. Each becomes a file, which `load-server.cjs` loads at its first use. */
const LAZY = new Map([
  ["re2js", "packages/query"],
  ["ws", "packages/node"],
]);
const bundled = [];
mkdirSync(into, { recursive: true });

// Each by itself: from a shared chunk, a test would load what only the thread needs.
const banner = '"use strict";\nrequire("./check-node.cjs");';
write("index.js", await bundle({ input: join(app, "src", "index.ts") }, { banner }));
for (const [name, user] of LAZY)
  write(`${name}.js`, await bundle({ input: name, cwd: join(root, user) }, {}));
const worker = { input: join(app, "src", "worker.ts"), external: [...LAZY.keys()] };
const [server] = await bundleScripts(worker, { codeSplitting: false });
bundled.push(...server.moduleIds);
write("server.js", server.code);
copyFileSync(join(import.meta.dirname, "load-server.cjs"), join(into, "worker.js"));

writeDeclarations({
  root,
  sources,
  entries: [join(app, "src", "index.ts")],
  into: join(into, "types"),
});
write("THIRD-PARTY-LICENSES.txt", licencesOf(bundled));
for (const name of ["check-node.cjs", "cached-script.cjs"])
  copyFileSync(join(root, "apps/kvsdb/programs", name), join(into, name));
copyFileSync(join(root, "LICENSE"), join(into, "LICENSE"));
copyFileSync(join(app, "README.md"), join(into, "README.md"));

const { version, license, engines } = manifestOf(root);
const types = "./types/memory-server/src/index.d.ts";
const manifest = {
  name: "kvsdb-memory-server",
  version,
  description: manifestOf(app).description,
  license,
  type: "commonjs",
  main: "./index.js",
  types,
  exports: { ".": { types, default: "./index.js" }, "./package.json": "./package.json" },
  engines,
};
write("package.json", `${JSON.stringify(manifest, undefined, 2)}\n`);

async function bundle(input, output) {
  const chunk = await bundleOne(input, output);
  bundled.push(...chunk.moduleIds);
  return chunk.code;
}

function write(name, text) {
  writeFileSync(join(into, name), text);
}
