/** Compares the working tree with a commit, line by line. Line numbers start at 1. */
import { execFileSync } from "node:child_process";
import { ROOT } from "./change.ts";

/** Consecutive lines. `end` is exclusive. */
export interface LineRange {
  readonly start: number;
  readonly end: number;
}

/** Lines of the commit, and the lines that replace them. Either range may be empty. */
export interface Hunk {
  readonly before: LineRange;
  readonly after: LineRange;
}

/** Runs git in the repository, and returns the lines of its output. */
export function git(...words: string[]): string[] {
  const output = execFileSync("git", words, { cwd: ROOT, encoding: "utf8", maxBuffer: 2 ** 30 });
  return output.split("\n").filter((line) => line !== "");
}

/** Returns the hunks of each file that differs from `commit`. An untracked file is one hunk. */
export function diffSince(commit: string): Map<string, Hunk[]> {
  const options = ["--unified=0", "--no-renames", "--no-prefix", "--no-color", "--no-ext-diff"];
  const files = parseDiff(git("diff", ...options, commit, "--"));
  for (const file of git("ls-files", "--others", "--exclude-standard")) {
    files.set(file, [{ before: { start: 1, end: 1 }, after: { start: 1, end: Infinity } }]);
  }
  return files;
}

/** Parses the output of `git diff --unified=0 --no-prefix --no-renames`. */
export function parseDiff(lines: readonly string[]): Map<string, Hunk[]> {
  const files = new Map<string, Hunk[]>();
  let hunks: Hunk[] = [];
  for (const line of lines) {
    const file = /^diff --git (.+) \1$/u.exec(line)?.[1];
    if (file !== undefined) files.set(file, (hunks = []));
    const [, before, after] = /^@@ -(\S+) \+(\S+) @@/u.exec(line) ?? [];
    if (before !== undefined) hunks.push({ before: parseRange(before), after: parseRange(after!) });
  }
  return files;
}

function parseRange(text: string): LineRange {
  const [first = 0, count = 1] = text.split(",").map(Number);
  // Git names an empty range by the line before it.
  const start = count === 0 ? first + 1 : first;
  return { start, end: start + count };
}

/**
 * Returns where a line of the working tree was in the commit. For a new or changed line, the result
 * is the lines that its hunk replaced, and one more on each side.
 */
export function linesBefore(hunks: readonly Hunk[], line: number): LineRange {
  const hunk = hunks.findLast(({ after }) => after.start <= line);
  if (hunk !== undefined && line < hunk.after.end) {
    return { start: hunk.before.start - 1, end: hunk.before.end + 1 };
  }
  const start = hunk === undefined ? line : line - hunk.after.end + hunk.before.end;
  return { start, end: start + 1 };
}
