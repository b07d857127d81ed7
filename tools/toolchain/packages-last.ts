import { relative } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/**
 * Runs the tests of apps and tools first. Vitest starts with the largest files, but a tool's file of
 * a few lines may run a whole suite, which would keep one worker busy long after the others.
 */
export class PackagesLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number =>
      Number(relative(this.ctx.config.root, moduleId).startsWith("packages"));
    // oxlint-disable-next-line unicorn/no-array-sort -- this is the method of the sequencer
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
