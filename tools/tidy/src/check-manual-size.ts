import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/** The manual must stay short enough to read, so new text has to replace old text. */
const MANUAL_MAX_WORDS = 171_000;

/** The Markdown files under `docs/` together have at most `maxWords` words. */
export function checkManualSize(tree: SourceTree, maxWords: number = MANUAL_MAX_WORDS): Finding[] {
  const words = tree.files
    .filter((file) => file.startsWith("docs/") && file.endsWith(".md"))
    .reduce((sum, file) => sum + countWords(tree.read(file)), 0);
  if (words <= maxWords) return [];
  const message = `the manual must have at most ${maxWords} words, but has ${words}: cut ${words - maxWords}`;
  return [{ file: "docs/README.md", line: 1, message }];
}

/** Counts as `wc -w` does in a UTF-8 locale, so code and the bars of tables count too. */
function countWords(text: string): number {
  return text.match(/\S+/g)?.length ?? 0;
}
