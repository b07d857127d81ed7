/** Finds the lines of the working tree that changed since a commit. Line numbers start at 1. */
import { execFileSync } from "node:child_process";
import { ROOT } from "./change.ts";

/** Consecutive lines. `end` is exclusive. */
export interface LineRange {
  readonly start: number;
  readonly end: number;
}

export const WHOLE_FILE: readonly LineRange[] = [{ start: 1, end: Infinity }];

/** Returns the new and changed lines of each file that differs from `commit`, or is untracked. */
export function linesChangedSince(commit: string): Map<string, readonly LineRange[]> {
  const options = ["--unified=0", "--no-renames", "--no-prefix", "--no-color", "--no-ext-diff"];
  const files = parseDiff(git("diff", ...options, commit, "--"));
  for (const file of git("ls-files", "--others", "--exclude-standard")) files.set(file, WHOLE_FILE);
  return files;
}

/** Runs git in the repository, and returns the lines of its output. */
export function git(...words: string[]): string[] {
  const output = execFileSync("git", words, { cwd: ROOT, encoding: "utf8", maxBuffer: 2 ** 30 });
  return output.split("\n").filter((line) => line !== "");
}

/** Parses the output of `git diff --unified=0 --no-prefix --no-renames`. */
export function parseDiff(lines: readonly string[]): Map<string, readonly LineRange[]> {
  const files = new Map<string, readonly LineRange[]>();
  let ranges: LineRange[] = [];
  for (const line of lines) {
    const file = /^diff --git (.+) \1$/u.exec(line)?.[1];
    if (file !== undefined) files.set(file, (ranges = []));
    const [, start, count = "1"] = /^@@ -\S+ \+(\d+)(?:,(\d+))? @@/u.exec(line) ?? [];
    if (start === undefined || count === "0") continue;
    ranges.push({ start: Number(start), end: Number(start) + Number(count) });
  }
  return files;
}
