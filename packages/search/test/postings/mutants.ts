const MODEL = "packages/search/test/postings/index-model.slow.test.ts";
const INDEX = "packages/search/test/postings/inverted-index.slow.test.ts";

/** Deliberate bugs of the inverted index, and the tests that notice them. */
export const mutants = [
  {
    id: "postings.lose-deletes-during-merge",
    breaks: "a document that is deleted during a merge comes back at its end",
    file: "packages/search/src/postings/merge.ts",
    find: "if (deleted === undefined || deleted === dropped) continue;",
    replace: "if (deleted === undefined || dropped === undefined) continue;",
    tests: { [MODEL]: "gives what a scan gives" },
  },
  {
    id: "postings.stale-pending-overlay",
    breaks: "pending documents keep the segments of the moment at which they were first used",
    file: "packages/search/src/postings/pending-documents.ts",
    find: "if (this.#overlay?.state === state) return",
    replace: "if (this.#overlay !== undefined) return",
    tests: { [INDEX]: "used at two moments" },
  },
  {
    id: "postings.one-impact",
    breaks: "the bound of a block leaves out its short fields, so a search skips good matches",
    file: "packages/search/src/postings/segment-writer.ts",
    find: "shortest = next & 255;",
    replace: "shortest = 255;",
    tests: { [MODEL]: "gives what a scan gives" },
  },
];
