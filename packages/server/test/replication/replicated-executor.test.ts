import { type DataRequest, REQUEST_FORMATS } from "@kvs/protocol";
import { expect, test } from "vitest";
import { answersOf } from "../../src/replication/replicated-executor.ts";

test("every write has a row in ANSWERS, unless repeating it gives the same answer anyway", () => {
  const writes = Object.entries(REQUEST_FORMATS)
    .filter(([, { kind, scope }]) => kind.isWrite && (scope === "data" || scope === "database"))
    .map(([type]) => type);

  const missing = writes.filter((type) => answersOf({ type } as DataRequest).recall === undefined);

  expect(missing).toEqual(["decidePrepared"]);
});
