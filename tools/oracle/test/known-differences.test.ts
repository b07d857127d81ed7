import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { KNOWN_DIFFERENCES } from "../src/known-differences.ts";

test.each(KNOWN_DIFFERENCES)(
  "the docs list the difference $name",
  ({ documented: [page, words] }) => {
    const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8");

    expect(text.split("## Differences from MongoDB")[1]!.replaceAll(/\s+/g, " ")).toContain(words);
  },
);
