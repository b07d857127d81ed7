/** Applies the checks to this repository. The other test files try them on small trees. */
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkCircles } from "../src/check-circles.ts";
import { checkDocuments } from "../src/check-documents.ts";
import { checkExamples } from "../src/check-examples.ts";
import { checkExports } from "../src/check-exports.ts";
import { checkFaults } from "../src/check-faults.ts";
import { checkFields } from "../src/check-fields.ts";
import { checkRequestScope } from "../src/check-request-scope.ts";
import { checkLayers } from "../src/check-layers.ts";
import { checkManifests } from "../src/check-manifests.ts";
import { checkManualSize } from "../src/check-manual-size.ts";
import { checkMutants } from "../src/check-mutants.ts";
import { checkShell } from "../src/check-shell.ts";
import { checkSkips } from "../src/check-skips.ts";
import { checkWords } from "../src/check-words.ts";
import { checkErrorCodes } from "../src/error-codes.ts";
import { checkPoolTables } from "../src/pool-tables.ts";
import { listProjects } from "../src/project.ts";
import { checkReferenceTables, loadReference } from "../src/reference-tables.ts";
import { readSourceTree } from "../src/source-tree.ts";
import { checkVersions } from "../src/versions.ts";
import { shown } from "./tree.ts";

const root = join(import.meta.dirname, "../../..");
const tree = await readSourceTree(root);
const reference = await loadReference(root);

test.for([
  ["layers", checkLayers],
  ["circles", checkCircles],
  ["manifests", checkManifests],
  ["exports", checkExports],
  ["examples", checkExamples],
  ["fields", checkFields],
  ["request scope", checkRequestScope],
  ["words", checkWords],
  ["documents", checkDocuments],
  ["manual size", checkManualSize],
  ["faults", checkFaults],
  ["skips", checkSkips],
  ["shell", checkShell],
  ["mutants", checkMutants],
  ["errors", checkErrorCodes],
  ["pools", checkPoolTables],
  ["settings and metrics", () => checkReferenceTables(tree, reference)],
  ["versions", checkVersions],
] as const)("the repository passes the check of %s", ([, check]) => {
  expect(shown(check(tree))).toEqual([]);
});

test("every package and app has a test file in the fast tier", () => {
  const fast = tree.files.filter((file) => /(?<!\.slow|\.deep)\.test\.ts$/.test(file));
  const folders = listProjects(tree)
    .filter(({ kind }) => kind !== "tool")
    .map(({ folder }) => `${folder}/test/`);

  expect(folders).toContain("packages/wal/test/");
  expect(folders.filter((folder) => !fast.some((file) => file.startsWith(folder)))).toEqual([]);
});
