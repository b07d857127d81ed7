/** What the builds of `kvsdb` and `kvsdb-memory-server` have in common. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));
export const sources = listWorkspaceEntries();

export const bundleOptions = {
  platform: "node",
  transform: { target: "node22.18" },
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

/** @throws {Error} if a library comes without a licence. */
export function licencesOf(modules) {
  const libraries = new Map();
  for (const module of modules) {
    const match = /^\0?(.*[/\\]node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+)[/\\]/.exec(module);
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
