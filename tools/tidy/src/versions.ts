/** Keeps one version number in all files that changesets does not update. */
import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/** Changesets sets this package's version, together with those of all other published packages. */
const LEADING_MANIFEST = "packages/env/package.json";

/** Each file, with a pattern for the text before each of its version numbers. */
const PLACES: Readonly<Record<string, RegExp>> = {
  "README.md": /kvsdb-/,
  "package.json": /^ {2}"version": "/,
  "apps/operator/package.json": /^ {2}"version": "/,
  "apps/operator/Dockerfile": /kvs-operator:/,
  "apps/memory-server/README.md": /kvsdb-(?:memory-server-)?/,
  "examples/mongoose-vitest/README.md": /kvsdb-/,
  "deploy/helm/kvs-operator/Chart.yaml": /^(?:version|appVersion): /,
  "deploy/helm/kvs-operator/values.yaml": /kvs-operator:/,
  "docs/operating/cluster.md": /│ \d+ +│ /,
  "docs/operating/kubernetes.md": /kvs(?:-operator)?:/,
  "docs/tutorial.md": /kvsctl --version\n/,
  "packages/env/src/release.ts": /^export const RELEASE = "/,
};

/** Returns the new text of each file whose version differs from that of the packages. */
export function updateVersions(tree: SourceTree): Map<string, string> {
  const { version } = JSON.parse(tree.read(LEADING_MANIFEST)) as { version: string };
  const updated = new Map<string, string>();
  for (const [file, before] of Object.entries(PLACES)) {
    const text = tree.read(file);
    const pattern = new RegExp(String.raw`(${before.source})\d+\.\d+\.\d+`, "gm");
    if (!pattern.test(text)) throw new Error(`${file} no longer contains a version; update PLACES`);
    const replaced = text.replace(pattern, (_match, prefix: string) => prefix + version);
    if (replaced !== text) updated.set(file, replaced);
  }
  return updated;
}

export function checkVersions(tree: SourceTree): Finding[] {
  const message = `must have the version of ${LEADING_MANIFEST}; run pnpm set-version`;
  return [...updateVersions(tree).keys()].map((file) => ({ file, line: 1, message }));
}
