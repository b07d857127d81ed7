import { resolve } from "node:path";

/** The root of the repository. */
export const ROOT: string = resolve(import.meta.dirname, "../../..");

/** A change of one file of the sources, made when that is loaded; the file itself stays as it is. */
export interface Change {
  /** What messages call it. */
  readonly id: string;
  /** From the root: `packages/pager/src/write-back.ts`. */
  readonly file: string;
  /** Occurs once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** Where a process finds the changes that are made in it, as JSON. */
const VARIABLE = "SOURCE_CHANGES";
const HOOK: string = new URL("./load-hook.ts", import.meta.url).href;

/** The variables of a process in which the sources are changed. Its child processes load the same, and no bundle. */
export function changedEnvironment(
  changes: readonly Change[],
  variables: NodeJS.ProcessEnv = process.env,
): NodeJS.ProcessEnv {
  if (changes.length === 0) return variables;
  const options = [variables["NODE_OPTIONS"], `--import=${HOOK}`].filter(Boolean).join(" ");
  const { BUNDLE_DIR: _unchanged, ...others } = variables;
  return { ...others, NODE_OPTIONS: options, [VARIABLE]: JSON.stringify(changes) };
}

/** The changes that are made in this process. */
export function activeChanges(): readonly Change[] {
  return JSON.parse(process.env[VARIABLE] ?? "[]") as Change[];
}

/**
 * What is loaded in place of a file.
 *
 * @param path Absolute.
 * @throws {Error} if a change does not fit the file: tests that pass without it prove nothing.
 */
export function changeSource(changes: readonly Change[], path: string, source: string): string {
  return changes.filter(({ file }) => resolve(ROOT, file) === path).reduce(applyChange, source);
}

/** @throws {Error} unless the text to be found occurs exactly once. */
export function applyChange(source: string, { id, file, find, replace }: Change): string {
  const parts = source.split(find);
  const count = find === "" ? 0 : parts.length - 1;
  if (count === 1) return parts.join(replace);
  throw new Error(`${id} does not fit ${file}: what it replaces is there ${count} times, not once`);
}
