import { createRandom } from "@kvs/env";
import { type DatabaseExecutor, type Principal, notLeader } from "@kvs/protocol/internal";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type Caller } from "../src/base/guard.ts";
import { OperationRegistry } from "../src/operations/operation-registry.ts";
import { TrackedExecutor } from "../src/operations/tracked-executor.ts";

const ANN: Principal = {
  type: "user",
  name: "ann",
  method: "password",
  connection: 1,
  address: "10.0.0.7",
};
const CALLER: Caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };

test.each([
  ["first", "OPERATION_KILLED"],
  ["repeated", "NOT_LEADER"],
])(
  "the %s copy of a write that is killed while its leader steps down fails with %s",
  async (copy, code) => {
    const { clock } = new InstantWorld(new SimStorage({ random: createRandom(1) })).environment;
    const registry = new OperationRegistry(clock, "n1", {});
    const { promise, reject } = Promise.withResolvers<never>();
    const inner = { execute: () => promise } as unknown as DatabaseExecutor;
    const executor: DatabaseExecutor = new TrackedExecutor(
      registry,
      inner,
      CALLER,
      () => undefined,
    );
    const write = { session: 1, sequence: 1, floor: 0, isRepeated: copy === "repeated" };
    const answer = executor.execute({ type: "delete", key: "k" }, { write });

    for (const operation of registry.snapshot().keys()) registry.kill([operation], ANN);
    reject(notLeader(undefined)); // it speaks of this copy alone, and an earlier one may be committed

    await expect(answer).rejects.toMatchObject({ code, outcome: "none" });
  },
);
