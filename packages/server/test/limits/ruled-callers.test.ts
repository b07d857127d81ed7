import { type DatabaseExecutor } from "@kvs/protocol";
import { expect, onTestFinished, test, vi } from "vitest";
import { Access } from "../../src/access/access.ts";
import { type Caller } from "../../src/base/guard.ts";
import { RuledCallers } from "../../src/limits/ruled-callers.ts";
import { resolveRuledLimits } from "../../src/limits/ruled-limits.ts";
import { Operation, type OperationFacts } from "../../src/operations/operation.ts";
import { SessionTable } from "../../src/replication/sessions/session-table.ts";
import { ANN, withHost } from "../audit-world.ts";
import { withFollowers } from "../follow/follow-world.ts";

test("the requests of a gateway's command have one query time together", () =>
  withHost(async ({ environment: { clock } }, wait) => {
    const callers = new RuledCallers(clock, resolveRuledLimits({ queryMs: 1000 }));
    const execute = async (): Promise<void> => {
      await wait(600);
      callers.sweep(clock.monotonicMs());
    };
    const caller = { principal: ANN, onEnd() {} } as unknown as Caller;
    const executor = callers.guard({ execute } as unknown as DatabaseExecutor, caller);
    const [long, short] = [1, 2].map((id) => new Operation(id, {} as OperationFacts, new Set()));

    for (const kill of [long, long, short])
      await executor.execute({ type: "get", key: "a" }, { kill });

    expect([long!.reason?.code, short!.reason]).toEqual(["OPERATION_KILLED", undefined]);
  }));

test("the log marks the session of a ruled JWT, and not that of another JWT", () =>
  withFollowers({ names: ["n1"] }, async (world) => {
    const applied = vi.spyOn(SessionTable.prototype, "apply");
    onTestFinished(() => applied.mockRestore());
    const { environment } = world;
    const app = await world.app(await world.leader());
    const access = new Access({ environment, accounts: undefined, isLoginNeeded: () => true });
    const isMarked = async (ruledPart: object): Promise<boolean> => {
      const replica = access.replicaFor({ ...ANN, type: "jwt", ...ruledPart }, app.replica)!;
      const session = await replica.openSession();
      expect(await replica.outcomeOf({ session, sequence: 1, floor: 1, isRepeated: true })).toBe(0);
      return (
        applied.mock.calls.find(([{ timestamp }]) => timestamp === session)![0].session > 2 ** 52
      );
    };

    expect([await isMarked({ claims: {} }), await isMarked({})]).toEqual([true, false]);
  }));

test("a subject runs four queries at once, and query_time ends those that wait", () =>
  withHost(async ({ environment: { clock } }, wait) => {
    const callers = new RuledCallers(clock, resolveRuledLimits({ queryMs: 1000 }));
    const begun: string[] = [];
    const end = Promise.withResolvers<void>();
    const count = (name: string): Promise<unknown> => {
      const execute = (): Promise<void> => {
        begun.push(name);
        return end.promise;
      };
      const caller = { principal: { ...ANN, name, claims: {} }, onEnd() {} } as unknown as Caller;
      const executor = callers.guard({ execute } as unknown as DatabaseExecutor, caller);
      const counting = executor.execute({ type: "count", collection: "notes", query: {} }, {});
      return Promise.resolve(counting).catch(({ code }: { code: string }) => code);
    };

    const counts = ["bob", "bob", "bob", "bob", "bob", "ada"].map(count);
    await wait(1000);
    callers.sweep(clock.monotonicMs());

    expect(await counts[4]).toBe("OPERATION_KILLED");
    expect(begun).toEqual(["bob", "bob", "bob", "bob", "ada"]);
    end.resolve();
  }));
