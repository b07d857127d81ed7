/** Deliberate bugs of schemas, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "schema.moderate-excuses-all",
    breaks: "at the level moderate, a valid document may become invalid",
    file: "packages/query/src/indexes/collection-schema.ts",
    find: "await this.check(storedDocument(change.key, excusing), deps)",
    replace: "true",
    tests: { "packages/query/test/indexes/collection-schema.slow.test.ts": "the level moderate" },
  },
  {
    id: "schema.report-skips-a-document",
    breaks: "a report leaves out the document between two of its parts",
    file: "packages/query/src/engine/catalog/schema-requests.ts",
    find: "keyOfRow(key).slice()",
    replace: "Uint8Array.of(...keyOfRow(key), 0)",
    tests: {
      "packages/query/test/indexes/collection-schema.slow.test.ts": "counts each document once",
    },
  },
  {
    id: "schema.ignore-keywords",
    breaks: "a misspelt keyword demands nothing",
    file: "packages/query/src/language/schema/schema-reader.ts",
    find: "    reader.refuseUnread();\n",
    replace: "",
    tests: {
      "packages/query/test/language/schema/compile-schema.slow.test.ts":
        "would be ignored is refused",
    },
  },
];
