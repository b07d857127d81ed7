/**
 * The times of one whole run of `npm test`, which `pnpm times` records. They decide the order of the steps, and which test files
 * `npm run test:quick` leaves out. They never decide whether a run passes.
 */
import { compareText } from "./finding.ts";
import { type EndedStep, type StepTime } from "./run-steps.ts";
import { type SourceTree } from "./source-tree.ts";

export const TIMES_FILE = "tools/tidy/times.json";

/** A test file of a package that takes more processor time than this is too slow for the quick run. */
const QUICK_FILE_MAX_MS = 500;

export interface RecordedTimes {
  readonly steps: ReadonlyMap<string, StepTime>;
  /** Relative to the root. */
  readonly slowFiles: readonly string[];
}

interface TimesFile {
  readonly seconds: Readonly<Record<string, { readonly wall: number; readonly processor: number }>>;
  readonly slowFiles: readonly string[];
}

export function readTimes(tree: SourceTree): RecordedTimes {
  const { seconds, slowFiles } = JSON.parse(tree.read(TIMES_FILE)) as TimesFile;
  const steps = Object.entries(seconds).map(([name, { wall, processor }]): [string, StepTime] => [
    name,
    { wallMs: wall * 1000, processorMs: processor * 1000 },
  ]);
  return { steps: new Map(steps), slowFiles };
}

/** The text of the file of times, in the formatter's layout. */
export function formatTimes(steps: readonly EndedStep[]): string {
  const lines = steps
    .toSorted((a, b) => compareText(a.name, b.name))
    .map(({ name, wallMs, processorMs }) => {
      const [wall, processor] = [wallMs, processorMs].map((each) => Math.round(each / 1000));
      return `    "${name}": { "wall": ${wall}, "processor": ${processor} }`;
    });
  const ofPackages = steps
    .flatMap(({ tests = [] }) => tests)
    .filter(({ file }) => file.startsWith("packages/"));
  const slowFiles = [...Map.groupBy(ofPackages, ({ file }) => file)]
    .filter(
      ([, tests]) => tests.reduce((sum, test) => sum + test.processorMs, 0) > QUICK_FILE_MAX_MS,
    )
    .map(([file]) => `    "${file}"`)
    .toSorted(compareText);
  return `{\n  "seconds": {\n${lines.join(",\n")}\n  },\n  "slowFiles": [\n${slowFiles.join(",\n")}\n  ]\n}\n`;
}
