import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/**
 * The only reasons for which a test may be left out: the machine lacks a program, a privilege or a feature of its
 * system. Each is the text of a condition, without a leading `!` and without a comparison.
 */
const CONDITIONS: ReadonlySet<string> = new Set([
  // Programs
  "hasOpenssl",
  "hasPerl",
  "hasTerminal",
  // Privileges
  "canGiveUp",
  "canMount",
  "canUnshare",
  "missingCgroup",
  "missingDescriptors",
  "process.getuid?.()",
  "squashfs",
  // Features of the system
  'existsSync("/dev/full")',
  "existsSync(OPEN_FILES)",
  "hasProc",
  "isLinux",
  "process.platform",
  // Data that a clone may lack: the commits of releases, and vectors of another project
  "missingCommit",
  "WYCHEPROOF",
]);

const TEST_FILE = /^(?!tools\/tidy\/)[^/]+\/[^/]+\/test\/.*\.ts$/;
/** `.runIf(`, `.skipIf(` or the `skip(` of a test's context, and the first argument, with calls one level deep. */
const CONDITIONAL = /(?:\.runIf|\.skipIf|(?<![.\w])skip)\(((?:[^(),]|\([^()]*\))*)/g;
const UNCONDITIONAL = /\b(?:test|it|describe)\.(?:skip|todo)\b/g;

/** Every test runs with its tier, unless the machine lacks something that it needs. */
export function checkSkips(tree: SourceTree): Finding[] {
  const findings: Finding[] = [];
  for (const file of tree.files.filter((each) => TEST_FILE.test(each))) {
    const text = tree.read(file);
    const report = (index: number, message: string): void => {
      findings.push({ file, line: text.slice(0, index).split("\n").length, message });
    };
    for (const { index, 0: call } of text.matchAll(UNCONDITIONAL)) {
      report(index, `"${call}" never runs: mend the test, or remove it`);
    }
    for (const { index, 1: condition = "" } of text.matchAll(CONDITIONAL)) {
      if (condition.split(/&&|\|\|/).every((term) => CONDITIONS.has(subjectOf(term)))) continue;
      report(
        index,
        `"${condition.trim()}" names no missing program or privilege of tools/tidy/src/check-skips.ts: ` +
          "run the test always, with fewer seeds if it is slow, or make it a rig",
      );
    }
  }
  return findings;
}

function subjectOf(term: string): string {
  return term
    .trim()
    .replace(/^!/, "")
    .replace(/ [!=]== (?:"\w+"|\w+)$/, "");
}
