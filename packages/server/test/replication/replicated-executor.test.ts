import { KvsError } from "@kvs/env";
import { type DataRequest, REQUEST_FORMATS } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { ReplicatedExecutor, resultRulesOf } from "../../src/replication/replicated-executor.ts";
import { toClientError } from "../../src/replication/replication-error.ts";

test("the row of every write says how to answer its repetition, unless repeating it gives the same answer anyway", () => {
  const writes = Object.entries(REQUEST_FORMATS)
    .filter(([, { kind, scope }]) => kind.isWrite && (scope === "data" || scope === "database"))
    .map(([type]) => type);

  const missing = writes.filter(
    (type) => resultRulesOf({ type } as DataRequest, () => 0).recall === undefined,
  );

  expect(missing).toEqual(["decidePrepared", "askDecision", "applyDecision", "forgetDecision"]);
});

test.each([
  ["DISK_IO", "applied"],
  ["TXN_CLOSED", "none"],
])("a repeated write whose stored answer meets %s has the outcome %s", async (code, outcome) => {
  const again = () => Promise.reject(new KvsError(code, "it cannot be read", { outcome: "none" }));

  const recalled = resultRulesOf({ type: "modify" } as DataRequest, again).recall!(1);

  await expect(recalled).rejects.toMatchObject({ code, outcome });
});

function readClosedStore(): never {
  throw new KvsError("TXN_CLOSED", "the store is closed", { outcome: "none" });
}

test.each([
  ["before", readClosedStore],
  ["during", () => Promise.resolve().then(readClosedStore)],
])(
  "a get that needs no confirmation can be retried if the store closes %s it",
  async (_, execute) => {
    const replica = {
      condition: { isWithdrawn: false },
      isFresh: () => true,
      translateError: (error: unknown) => toClientError(error, undefined),
    };
    const executor = new ReplicatedExecutor(replica as never, () => ({ execute }) as never);

    await expect(async () => executor.execute({ type: "get", key: "a" }, {})).rejects.toMatchObject(
      { code: "SHUTTING_DOWN", retryable: true },
    );
  },
);

test("a checkpoint on a node whose store has closed fails with SHUTTING_DOWN", async () => {
  const translateError = (error: unknown) => toClientError(error, undefined);
  const replica = { condition: { isWithdrawn: false }, translateError };
  const execute = () => Promise.reject(new KvsError("TXN_CLOSED", "closed", { outcome: "none" }));
  const executor = new ReplicatedExecutor(replica as never, () => ({ execute }) as never);

  await expect(executor.execute({ type: "checkpoint" }, {})).rejects.toMatchObject({
    code: "SHUTTING_DOWN",
  });
});
