/** Decides whether `chunk-loader.cjs` can load the package's chunks. Bundlers do not see that file. */

/** `null` if the chunks must be imported. */
let loader;

/**
 * Returns the exports of a chunk, or `undefined` if the caller must import it. All calls decide
 * alike, so `open`, `connect` and `transactionAcross` share their chunks.
 */
export function importChunk(specifier, shared) {
  if (loader === undefined) loader = findLoader();
  return loader?.loadChunk(specifier, shared);
}

function findLoader() {
  if (process.versions.bun || process.versions.deno || process.env.NODE_DISABLE_COMPILE_CACHE)
    return null;
  try {
    // Some bundlers replace `import.meta.url` with its value on the machine that builds. Only the
    // stack tells whether this code still runs from its own file.
    const [{ scriptName }] = process.getBuiltinModule("node:util").getCallSites(1);
    if (!/^file:.*\/import-chunk\.js$/.test(scriptName)) return null;
    // A test runner's sandbox has other built-in classes than a script would get.
    if (process.getBuiltinModule("node:vm").runInThisContext("Object") !== Object) return null;
    return process.getBuiltinModule("node:module").createRequire(scriptName)("./chunk-loader.cjs");
  } catch {
    // A tool that deploys only the imported files has left the loader out.
    return null;
  }
}
