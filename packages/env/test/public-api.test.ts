import { expect, test } from "vitest";
import * as api from "../src/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "AssertionFailure",
      "BoundedQueue",
      "CancelSource",
      "FRAME_MAX_BYTES",
      "FreshMap",
      "HTTP_BODY_MAX_BYTES",
      "KEY_BYTES",
      "KvsError",
      "LONG_FRAME_BYTES",
      "MemoryBudget",
      "MemoryDisk",
      "Mutex",
      "NONCE_BYTES",
      "NonceSequence",
      "SEND_BUFFER_BYTES",
      "SEND_BUFFER_MAX_BYTES",
      "TAG_BYTES",
      "TURN_BUDGET_MS",
      "TurnBudget",
      "assert",
      "closestName",
      "createRandom",
      "describeValue",
      "hashesOf",
      "isKvsError",
      "noTestHooks",
      "noTrace",
      "parentOf",
      "pick",
      "quote",
      "readFullyAt",
      "readFullyAtSync",
      "scheduleUpkeep",
      "shuffle",
      "sleep",
      "throwIfCanceled",
      "unreachable",
      "writeFullyAt",
      "yieldTurn",
    ]
  `);
});
