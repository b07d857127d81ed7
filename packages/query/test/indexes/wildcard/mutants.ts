const PLANNER = "packages/query/test/indexes/wildcard/wildcard-planner.slow.test.ts";

/** Deliberate bugs of wildcard indexes, and the tests that notice them. */
export const mutants = [
  {
    id: "wildcard.ignore-arrays-above",
    breaks: "a path does not count as multikey when the array lies on the way to it",
    file: "packages/query/src/indexes/wildcard/wildcard-planner.ts",
    find: "for (let count = 1; count <= names.length; count++) {",
    replace: "for (let count = names.length; count <= names.length; count++) {",
    tests: { [PLANNER]: "an array makes only its own path and the paths below it multikey" },
  },
  {
    id: "wildcard.find-missing",
    breaks: "a wildcard index is asked for documents that lack the path",
    file: "packages/query/src/indexes/wildcard/wildcard-planner.ts",
    find: "if (plan === undefined || found === undefined) return undefined;",
    replace: "if (plan === undefined) return undefined;",
    tests: { [PLANNER]: "a compound index serves its leading field with a path, and alone" },
  },
];
