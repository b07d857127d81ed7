/** Deliberate bugs of the trees, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "btree.trust-plain-length",
    breaks: "a compressed value may claim any length",
    file: "packages/btree/src/overflow-packing.ts",
    find: "  checkPlainLength(packed, plainLength);\n",
    replace: "",
    tests: {
      "packages/btree/test/overflow-packing.test.ts":
        "a length of more or fewer blocks than there are",
    },
  },
  {
    id: "btree.bulk-past-fence",
    breaks: "a bulk insert takes rows that belong to the next leaf",
    file: "packages/btree/src/row-stage.ts",
    find: " || !isBelow(source, keyFrom, keyTo, high)",
    replace: "",
    tests: { "packages/btree/test/bulk-insert.slow.test.ts": "bulk inserts leave the rows" },
  },
  {
    id: "btree.bulk-without-undo",
    breaks: "the rows of a bulk insert stay when their batch fails",
    file: "packages/btree/src/bulk-insert.ts",
    find: 'writer.begin("rows");',
    replace: 'writer.begin("none");',
    tests: {
      "packages/txn/test/apply/batch-application.slow.test.ts": "rows that were inserted in bulk",
    },
  },
  {
    id: "txn.prune-tombstone-early",
    breaks: "a delete goes before the versions that it hides, which may stand on the next page",
    file: "packages/btree/src/vacuum.ts",
    find: "isTombstone && (to < count || mayPruneLast)",
    replace: "isTombstone",
    tests: {
      "packages/btree/test/vacuum.slow.test.ts":
        "a tombstone stays while an older version may stand",
      "tools/simulator/test/storage-special.test.ts": "a delete hides all older versions",
    },
    seeds: { storage: 2 },
  },
];
