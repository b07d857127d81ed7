import { open } from "@kvs/query";
import { HISTORY_CASES } from "../src/cases/history-cases.ts";
import { RULES_CASES } from "../src/cases/rules-cases.ts";
import { testSubject } from "./test-subject.ts";

// The other cases run without history, which would keep the space that a compaction is expected to give back.
testSubject({
  offers: ["history"],
  cases: [...HISTORY_CASES, ...RULES_CASES],
  newStore: async () => ({ database: "default", open: () => open(":memory:", { history: "1h" }) }),
});
