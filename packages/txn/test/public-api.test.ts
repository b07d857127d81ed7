import { expect, test } from "vitest";
import * as txn from "../src/index.ts";

test("exported names change only on purpose", () => {
  expect(Object.keys(txn).toSorted()).toMatchInlineSnapshot(`
    [
      "BATCH_BYTES_MAX",
      "BatchReader",
      "HotCopy",
      "HybridClock",
      "IdleLog",
      "KEY_BYTES_MAX",
      "KeyRing",
      "MAIN_TREE",
      "MUTATION_DELETE",
      "RECLAIM_LOOK_MS",
      "SEGMENT_BYTES_DEFAULT",
      "Store",
      "Transaction",
      "Transactions",
      "TwoPhaseCommit",
      "UNORDERED",
      "VALUE_BYTES_MAX",
      "appendAndWait",
      "commitLogOf",
      "dataKeysOf",
      "encodeBatch",
      "encodeDistinctInTurns",
      "evaluationResult",
      "findLogEnd",
      "listKeys",
      "makeDirectory",
      "onePut",
      "preferredSegmentBytes",
      "recordKindName",
      "replaceFile",
      "restoreCopy",
      "simpleCommitLog",
      "smallestSegmentBytes",
      "storePaths",
      "takeHeadroom",
      "timestampFromMs",
      "timestampToMs",
      "wholeCopy",
      "writeCopy",
    ]
  `);
});
