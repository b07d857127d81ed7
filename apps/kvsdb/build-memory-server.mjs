/**
 * `node build-memory-server.mjs FOLDER` builds the package `kvsdb-memory-server` into a new folder, ready for `npm pack`:
 *
 *     index.js     what a test loads: a few kB, which start a thread
 *     worker.js    that thread: the database and the gateway
 *
 * It is CommonJS, as the package that it replaces: Jest loads no other modules by default, and `import` takes it, too.
 */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { rolldown } from "rolldown";
import { bundleOptions, licencesOf, root, sources } from "./bundling.mjs";
import { writeDeclarations } from "./declarations.mjs";

const into = resolve(process.argv[2]);
const app = join(root, "apps", "memory-server");
const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

const bundled = [];
// Each by itself: from a shared chunk, a test would load what only the thread needs.
for (const name of ["index", "worker"]) {
  const build = await rolldown({ input: join(app, "src", `${name}.ts`), ...bundleOptions });
  const { output } = await build.write({
    dir: into,
    format: "cjs",
    exports: "named",
    strict: true,
    entryFileNames: `${name}.js`,
    chunkFileNames: `${name}-[hash].js`,
    hashCharacters: "hex",
    comments: { legal: true, annotation: false, jsdoc: false },
    banner: name === "index" ? '"use strict";\nrequire("./check-node.cjs");' : "",
  });
  bundled.push(...output.flatMap((chunk) => Object.keys(chunk.modules ?? {})));
}
writeDeclarations({
  root,
  sources,
  entries: [join(app, "src", "index.ts")],
  into: join(into, "types"),
});
writeFileSync(join(into, "THIRD-PARTY-LICENSES.txt"), licencesOf(bundled));
copyFileSync(join(root, "apps/kvsdb/programs/check-node.cjs"), join(into, "check-node.cjs"));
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
writeFileSync(join(into, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
