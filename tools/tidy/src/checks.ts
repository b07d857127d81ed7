import { checkCircles } from "./check-circles.ts";
import { checkDocuments } from "./check-documents.ts";
import { checkExamples } from "./check-examples.ts";
import { checkFaults } from "./check-faults.ts";
import { checkFields } from "./check-fields.ts";
import { checkInputs } from "./check-inputs.ts";
import { checkLayers } from "./check-layers.ts";
import { checkLengths } from "./check-lengths.ts";
import { checkManifests } from "./check-manifests.ts";
import { checkMutants } from "./check-mutants.ts";
import { checkShell } from "./check-shell.ts";
import { checkSkips } from "./check-skips.ts";
import { checkWords } from "./check-words.ts";
import { checkErrorCodes } from "./error-codes.ts";
import { checkFence } from "./fence.ts";
import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

export interface CheckContext {
  readonly tree: SourceTree;
  /** The root on disk, for checks that run a compiler. */
  readonly root: string;
  readonly stop: AbortSignal;
}

export interface NamedCheck {
  readonly name: string;
  readonly check: (context: CheckContext) => readonly Finding[] | Promise<readonly Finding[]>;
}

/** Our own checks, in the order they run. */
export const CHECKS: readonly NamedCheck[] = [
  { name: "layers", check: ({ tree }) => checkLayers(tree) },
  { name: "circles", check: ({ tree }) => checkCircles(tree) },
  { name: "fence", check: ({ tree, root, stop }) => checkFence(tree, root, stop) },
  { name: "manifests", check: ({ tree }) => checkManifests(tree) },
  { name: "examples", check: ({ tree }) => checkExamples(tree) },
  { name: "lengths", check: ({ tree }) => checkLengths(tree) },
  { name: "fields", check: ({ tree }) => checkFields(tree) },
  { name: "words", check: ({ tree }) => checkWords(tree) },
  { name: "documents", check: ({ tree }) => checkDocuments(tree) },
  { name: "faults", check: ({ tree }) => checkFaults(tree) },
  { name: "skips", check: ({ tree }) => checkSkips(tree) },
  { name: "shell", check: ({ tree }) => checkShell(tree) },
  { name: "inputs", check: ({ tree }) => checkInputs(tree) },
  { name: "mutants", check: ({ tree }) => checkMutants(tree) },
  { name: "errors", check: ({ tree }) => checkErrorCodes(tree) },
];
