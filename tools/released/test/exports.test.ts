/**
 * Every name that a release exported is still exported. The snapshots of the packages' `public-api.test.ts` list values
 * only, so this test reads the names, those of types too, from the sources of the entry points.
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
const WHOLE_MODULE = /^export (?:type )?\* from "(\.[^"]+)"/gm;

/** Lines such as `@kvs/query/engine EngineParts`, for each entry point of each package and app. */
function exportsIn(root: string): string[] {
  return globSync("{packages,apps}/*/package.json", { cwd: root }).flatMap((file) => {
    const { name, exports = {} } = JSON.parse(readFileSync(join(root, file), "utf8")) as Manifest;
    return Object.entries(exports).flatMap(([entry, source]) =>
      namesIn(join(root, dirname(file), source)).map((each) => `${name}${entry.slice(1)} ${each}`),
    );
  });
}

function namesIn(file: string): string[] {
  const text = readFileSync(file, "utf8").replaceAll(COMMENT, "");
  const found = (pattern: RegExp): string[] =>
    Array.from(text.matchAll(pattern), (match) => match[1]!);
  return [
    // The last word of `type A as B` is the exported name.
    ...found(LIST).flatMap((list) => list.match(/\w+(?=\s*(?:,|$))/g) ?? []),
    ...found(DECLARATION),
    ...found(WHOLE_MODULE).flatMap((other) => namesIn(join(dirname(file), other))),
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
        expect(released.filter((name) => !current.has(name))).toEqual([]);
      });
    },
  );
}
