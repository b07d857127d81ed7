import { CancelSource, createRandom } from "@kvs/env";
import {
  type DataRequest,
  type DatabaseExecutor,
  type RequestContext,
  type Principal,
  notLeader,
} from "@kvs/protocol/internal";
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

const MODIFY = { type: "modify", collection: "c", operations: [], onError: "undo" } as const;

test.each<[string, DataRequest, boolean, boolean]>([
  ["kills a write that has committed nothing", MODIFY, false, true],
  ["spares a write that has begun to commit in parts", MODIFY, true, false],
  ["spares a catalog change", { type: "dropIndex", collection: "c", name: "i" }, false, false],
])("the departure of its caller %s", (_name, request, isInParts, isKilled) => {
  const { clock } = new InstantWorld(new SimStorage({ random: createRandom(1) })).environment;
  const contexts: RequestContext[] = [];
  const execute = (_request: DataRequest, context: RequestContext): Promise<never> => {
    contexts.push(context);
    return Promise.withResolvers<never>().promise;
  };
  const inner = { execute } as unknown as DatabaseExecutor;
  const registry = new OperationRegistry(clock, "n1", {});
  const executor: DatabaseExecutor = new TrackedExecutor(registry, inner, CALLER, () => undefined);
  const gone = new CancelSource();
  void executor.execute(request, { callerGone: gone.signal });

  if (isInParts) contexts[0]!.onPart!();
  gone.cancel();

  expect(contexts[0]!.kill!.aborted).toBe(isKilled);
});
