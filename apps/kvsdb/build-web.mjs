/**
 * Builds web.js, the client for browsers, as one minified file from the sources as they are.
 *
 * tools/conformance/test/web.slow.test.ts watches its size, and runs the conformance cases on it.
 */
import { join } from "node:path";
import { rolldown } from "rolldown";
import { bundleOptions, sources } from "./bundling.mjs";

/** Returns the file's `code`, and the `moduleIds` that went into it. */
export async function bundleWeb() {
  const build = await rolldown({
    ...bundleOptions,
    input: join(import.meta.dirname, "src", "web.ts"),
    platform: "browser",
    // Pages have no `Buffer`. Where a library mentions it, some bundlers of applications would add a polyfill.
    transform: {
      target: "es2024",
      define: { ...bundleOptions.transform.define, Buffer: "undefined" },
    },
    plugins: [
      { name: "workspace", resolveId: (specifier) => sources.get(specifier) },
      {
        // A Content Security Policy may forbid compiling code. msgpackr's `index-no-eval` is built with this
        // replacement, but it is CommonJS, so its unused exports would stay in the bundle.
        name: "no-eval",
        transform: {
          filter: { id: /msgpackr[\\/]unpack\.js$/ },
          handler: (code) => code.replaceAll("new Function(", "new BlockedFunction("),
        },
      },
    ],
  });
  return (await build.generate({ minify: true, comments: false, codeSplitting: false })).output[0];
}
