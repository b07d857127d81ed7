import { join } from "node:path";
import { bundleProgram } from "@kvs/released-tool/bundle-program";
import { bundled } from "@kvs/server-app/testing";
import { type Sandbox } from "./sandbox.ts";

/** Runs work in parallel, also in different processes, so each one keeps its bundles in its own sandbox. */
const bundles = new WeakMap<Sandbox, Map<string, Promise<string>>>();

/** The file that starts a program of this folder. A run that takes built programs gets a bundle, unless mutants are to change the sources. */
export async function findProgram(
  sandbox: Sandbox,
  name: string,
  mutants: readonly string[] = [],
): Promise<string> {
  const source = join(import.meta.dirname, `${name}.ts`);
  if (bundled("main.js") === undefined || mutants.length > 0) return source;
  const own = bundles.get(sandbox) ?? new Map<string, Promise<string>>();
  bundles.set(sandbox, own);
  if (!own.has(name)) own.set(name, bundleProgram(source, join(sandbox.folder, name)));
  return own.get(name)!;
}
