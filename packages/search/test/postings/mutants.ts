const MODEL = "packages/search/test/postings/index-model.slow.test.ts";
const INVERT = "packages/search/test/postings/invert.slow.test.ts";

/** Deliberate bugs of the inverted index, and the tests that notice them. */
export const mutants = [
  {
    id: "postings.number-of-another-field",
    breaks: "a term is stored under the field in which its number was last seen",
    file: "packages/search/src/postings/invert.ts",
    find: " && table.groupOf(knownEntry) === group",
    replace: "",
    tests: { [INVERT]: "if fields share a slot" },
  },
  {
    id: "postings.number-of-another-term",
    breaks: "a term is stored as another term whose number has the same slot",
    file: "packages/search/src/postings/invert.ts",
    find: "known[slot] === number",
    replace: "known[slot] !== 0",
    tests: { [INVERT]: "if terms share a slot" },
  },
  {
    id: "postings.lose-deletes-during-merge",
    breaks: "a document that is deleted during a merge comes back at its end",
    file: "packages/search/src/postings/merge.ts",
    find: "if (deleted === undefined || deleted === dropped) continue;",
    replace: "if (deleted === undefined || dropped === undefined) continue;",
    tests: { [MODEL]: "gives what a scan gives" },
  },
];
