/**
 * Every name that a release exported is still exported. The snapshots of the packages' `public-api.test.ts` list values
 * only, so this test reads the names, those of types too, from the sources of the entry points. Entry points named
 * `/internal` promise nothing, and are exempt.
 */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, onTestFinished, test } from "vitest";
import { RELEASES, ReleasedProgram, whyAbsent } from "../src/released-program.ts";

interface Manifest {
  readonly name: string;
  readonly exports?: Readonly<Record<string, string>>;
}

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const COMMENT = /^\s*(?:\/\*[^]*?\*\/|\/\/.*)/gm;
const LIST = /^export (?:type )?\{([^}]*)\}/gm;
const DECLARATION =
  /^export (?:(?:abstract|async) )?(?:class|const|function\*?|interface|type) (\w+)/gm;
const WHOLE_MODULE = /^export (?:type )?\* from "([^"]+)"/gm;

/** Lines such as `@kvs/query/engine EngineParts`, for each public entry point. */
function exportsIn(root: string): string[] {
  const sources = entrySources(root);
  return [...sources]
    .filter(([entry]) => !entry.endsWith("/internal"))
    .flatMap(([entry, file]) => namesIn(file, sources).map((name) => `${entry} ${name}`));
}

/** Maps each entry point of the packages, the apps and `kvsdb` to its source file. */
function entrySources(root: string): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const file of globSync("{packages,apps}/*/package.json", { cwd: root })) {
    const { name, exports = {} } = readManifest(join(root, file));
    for (const [entry, source] of Object.entries(exports))
      sources.set(`${name}${entry.slice(1)}`, join(root, dirname(file), source));
  }
  // The root manifest names bundles, which are built from the same entry points of `@kvs/kvsdb-app`.
  for (const entry of Object.keys(readManifest(join(root, "package.json")).exports ?? {})) {
    const source = sources.get(`@kvs/kvsdb-app${entry.slice(1)}`);
    if (source !== undefined) sources.set(`kvsdb${entry.slice(1)}`, source);
  }
  return sources;
}

function readManifest(file: string): Manifest {
  return JSON.parse(readFileSync(file, "utf8")) as Manifest;
}

function namesIn(file: string, sources: ReadonlyMap<string, string>): string[] {
  const text = readFileSync(file, "utf8").replaceAll(COMMENT, "");
  const found = (pattern: RegExp): string[] =>
    Array.from(text.matchAll(pattern), (match) => match[1]!);
  return [
    // The last word of `type A as B` is the exported name.
    ...found(LIST).flatMap((list) => list.match(/\w+(?=\s*(?:,|$))/g) ?? []),
    ...found(DECLARATION),
    ...found(WHOLE_MODULE).flatMap((other) =>
      namesIn(sources.get(other) ?? join(dirname(file), other), sources),
    ),
  ];
}

for (const release of RELEASES) {
  const missingCommit = await whyAbsent(release);
  describe.skipIf(missingCommit !== undefined)(
    missingCommit ?? `the exports of ${release.name}`,
    () => {
      test("no value or type has lost its name", async () => {
        const program = await ReleasedProgram.unpack(release);
        onTestFinished(() => program.remove());

        const released = exportsIn(program.folder);
        const current = new Set(exportsIn(ROOT));

        expect(released).toContain("@kvs/txn CommitPipe");
        if (release.format >= 22) expect(released).toContain("kvsdb/wal openWal");
        expect(released.filter((name) => !current.has(name))).toEqual([]);
      });
    },
  );
}
