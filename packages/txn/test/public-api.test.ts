import { expect, test } from "vitest";
import * as txn from "../src/index.ts";

test("exported names change only on purpose", () => {
  expect(Object.keys(txn).toSorted()).toMatchInlineSnapshot(`
    [
      "BATCH_BYTES_MAX",
      "BatchReader",
      "HotCopy",
      "HybridClock",
      "KEY_BYTES_MAX",
      "KeyRing",
      "MAIN_TREE",
      "MUTATION_DELETE",
      "Store",
      "Transaction",
      "Transactions",
      "TwoPhaseCommit",
      "UNORDERED",
      "VALUE_BYTES_MAX",
      "dataKeysOf",
      "encodeBatch",
      "encodeDistinctInTurns",
      "listKeys",
      "makeDirectory",
      "onePut",
      "pipeVia",
      "recordKindName",
      "replaceFile",
      "restoreCopy",
      "storePaths",
      "takeHeadroom",
      "timestampFromMs",
      "timestampToMs",
      "wholeCopy",
      "writeCopy",
    ]
  `);
});
