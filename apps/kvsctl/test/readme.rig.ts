import { pathToFileURL } from "node:url";
import { test } from "vitest";
import { ROOT } from "./page-shells.ts";
import { followReadme } from "./readme-reader.ts";

/** npm clones and builds the last commit, with libraries from the registry. */
const TIMEOUT_MS = 1_200_000;

test(
  "the commands of the README work with an installation from Git",
  () => followReadme(`git+${pathToFileURL(ROOT).href}`),
  TIMEOUT_MS,
);
