/** Moves the packed layers from `@kvs`, which belongs to others on the public registry, to the publisher's own scope. */
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const SCOPE = /^@[a-z\d][a-z\d._-]*$/;
const SCOPES_OF_OTHERS = ["@kvs", "@types"];
/** Code, declarations, sources, manifests and documents. Source maps name only files. */
const TEXT_FILE = /\.(?:[cm]?js|tsx?|json|md)$/;
const INSTALLATION = /^```sh\n(?:#.*\n)*npm install .*\n```$/m;
/** How the README of a layer imports it from the package `kvsdb`. */
const IMPORT_FROM_KVSDB = /from "kvsdb\/(wal|pager|btree|txn|raft)"/g;

/** Why the layers cannot be packed under this scope; `undefined` if they can. */
export function findScopeProblem(scope: string): string | undefined {
  if (SCOPES_OF_OTHERS.includes(scope)) {
    return `the scope ${scope} belongs to others on the public registry; name one of your own`;
  }
  if (SCOPE.test(scope)) return undefined;
  return `"${scope}" is no scope; write @ and the name of your npm user or organization in lowercase, such as @acme`;
}

/**
 * Renames an unpacked layer, and the layers that it names in any of its files. The installation and the examples of its README
 * are rewritten for a reader who installs from a registry.
 */
export function moveToScope(folder: string, scope: string): void {
  for (const file of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (TEXT_FILE.test(file))
      edit(join(folder, file), (text) => text.replaceAll("@kvs/", `${scope}/`));
  }
  const { name } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as {
    name: string;
  };
  edit(join(folder, "README.md"), (text) => {
    const examples = text.replaceAll(IMPORT_FROM_KVSDB, `from "${scope}/$1/node"`);
    const imported = examples.matchAll(/ from "(@[^/"]+\/[^/"]+)/g);
    const layers = Array.from(imported, ([, layer]) => layer!).filter((layer) =>
      layer.startsWith(`${scope}/`),
    );
    const command = `npm install ${[...new Set([name, ...layers])].join(" ")}`;
    return examples.replace(INSTALLATION, `\`\`\`sh\n${command}\n\`\`\``);
  });
}

function edit(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}
