import { join } from "node:path";
import { bundleProgram } from "@kvs/released-tool/bundle-program";
import { bundled } from "@kvs/server-app/testing";

const BUNDLES_FOLDER = join(import.meta.dirname, "../node_modules/.cache");
const bundles = new Map<string, Promise<string>>();

/** The file that starts a program of this folder. A run that takes built programs gets a bundle, unless mutants are to change the sources. */
export async function findProgram(name: string, mutants: readonly string[] = []): Promise<string> {
  const source = join(import.meta.dirname, `${name}.ts`);
  if (bundled("main.js") === undefined || mutants.length > 0) return source;
  if (!bundles.has(name)) bundles.set(name, bundleProgram(source, join(BUNDLES_FOLDER, name)));
  return bundles.get(name)!;
}
