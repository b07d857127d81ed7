import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";
import { type Change, activeChanges, changeSource } from "./change.ts";

/** Read at the start, because a process may replace its variables before it loads the changed file. */
const CHANGES: readonly Change[] = activeChanges();

// Mutants are applied as the sources load, so the product has no branch, name or parameter for them.
// Preloaded by `--import`. Synchronous hooks see every module of the thread, and of TypeScript they see the text
// before its types are removed: https://nodejs.org/api/module.html#synchronous-customization-hooks
registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (loaded.format !== "module-typescript" || !url.startsWith("file:")) return loaded;
    const text = Buffer.from(loaded.source as Uint8Array).toString();
    return { ...loaded, source: changeSource(CHANGES, fileURLToPath(url), text) };
  },
});
