import { globSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type Change, ROOT } from "./change.ts";

/** A deliberate bug, which tests must notice: it shows that they can fail. */
export interface Mutant extends Change {
  /** What goes wrong, in one line. */
  readonly breaks: string;
  /** Test files, relative to the root, each with a part of the name of the test that fails. */
  readonly tests?: Readonly<Record<string, string>>;
  /** Scenarios of the simulator, each with a seed that finds it, tried before all others. */
  readonly seeds?: Readonly<Record<string, number>>;
  /** What these seeds report, if any other report would be a coincidence. */
  readonly shows?: RegExp;
}

/** Files beside the tests, each of which exports a list `mutants`. */
const FILES = "{packages,tools}/*/test/**/*mutants.ts";

/**
 * All mutants by id, in their order.
 *
 * @throws {Error} if two have the same id, or one names neither tests nor seeds.
 */
export function listMutants(): ReadonlyMap<string, Mutant> {
  const require = createRequire(import.meta.url);
  const mutants = new Map<string, Mutant>();
  for (const file of globSync(FILES, { cwd: ROOT }).toSorted()) {
    const listed = (require(join(ROOT, file)) as { mutants: readonly Mutant[] }).mutants;
    for (const mutant of listed) {
      const { id, tests = {}, seeds = {} } = mutant;
      if (mutants.has(id)) throw new Error(`${file}: there is another mutant ${id}`);
      if (Object.keys({ ...tests, ...seeds }).length === 0) {
        throw new Error(`${file}: name tests or seeds that notice ${id}`);
      }
      mutants.set(id, mutant);
    }
  }
  return mutants;
}

/**
 * The changes that make these mutants.
 *
 * @throws {Error} if a name is unknown: a run without the bug would prove nothing.
 */
export function changesOf(ids: readonly string[]): Mutant[] {
  if (ids.length === 0) return [];
  const mutants = listMutants();
  return ids.map((id) => {
    const mutant = mutants.get(id);
    if (mutant === undefined) throw new Error(`there is no mutant ${id}; see pnpm mutants --list`);
    return mutant;
  });
}
