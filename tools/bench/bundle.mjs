/** `node bundle.mjs FOLDER` builds the program of an engine's process into `FOLDER/engine-host.mjs`, as `kvsdb` is built. */
import { join } from "node:path";
import { rolldown } from "rolldown";
import { bundleOptions } from "../../apps/kvsdb/bundling.mjs";

/** They load native code from their own folders, and so stay outside. */
const PEERS = new Set(["lmdb", "classic-level"]);

const build = await rolldown({
  ...bundleOptions,
  input: join(import.meta.dirname, "src/engine/engine-host.ts"),
  plugins: [{ name: "peers", resolveId: resolvePeer }, ...bundleOptions.plugins],
});
await build.write({
  dir: process.argv[2],
  format: "esm",
  entryFileNames: "[name].mjs",
  chunkFileNames: "[name]-[hash].mjs",
  comments: { legal: true, annotation: false, jsdoc: false },
});

function resolvePeer(specifier) {
  return PEERS.has(specifier) ? { id: import.meta.resolve(specifier), external: true } : null;
}
