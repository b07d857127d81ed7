/** Typed commands, refusals, and the events of applied commands. */
import { beforeEach, expect, expectTypeOf, test } from "vitest";

import { applyByType } from "../../src/service/apply-by-type.ts";
import { refusal } from "../../src/service/service-error.ts";
import { startService } from "../../src/service/start-service.ts";
import { ListMachine, range, ServiceWorld } from "./service-world.ts";

const ALONE = { self: 1, members: { 1: "n1:7000" } };
let world: ServiceWorld;

beforeEach(() => {
  world = new ServiceWorld();
});

class Stock {
  count = 0;
  apply = applyByType({
    add: ({ by }: { by: number; note?: string }) => (this.count += by),
    take: async ({ by }: { by: number }) => {
      if (by > this.count) throw refusal(`only ${this.count} in stock`, { count: this.count });
      return { left: (this.count -= by) };
    },
    describe: () => (this.count > 0 ? `${this.count} in stock` : undefined),
    crash(command: { password: string }): void {
      command.password = "changed";
      throw new Error("a bug");
    },
  });
  snapshot = () => this.count;
  restore = (count: number) => (this.count = count);
}

async function openStock() {
  const options = { ...ALONE, machine: new Stock() };
  return world.settle(startService(await world.environmentOf("n1"), "data", options));
}

test("submit returns the result of the function for its command, with that function's type", async () => {
  const service = await openStock();

  const added = await world.settle(service.submit({ type: "add", by: 5 }));
  const taken = await world.settle(service.submit({ type: "take", by: 2 }));
  const text = await world.settle(service.submit({ type: "describe" }));

  expect([added, taken, text]).toEqual([5, { left: 3 }, "3 in stock"]);
  expectTypeOf(added).toEqualTypeOf<number>();
  expectTypeOf(taken).toEqualTypeOf<{ left: number }>();
  expectTypeOf(text).toEqualTypeOf<string | undefined>();
  void (() => [
    // @ts-expect-error A field is missing.
    service.submit({ type: "add" }),
    // @ts-expect-error A field is misspelled.
    service.submit({ type: "add", by: 1, notes: "" }),
    // @ts-expect-error The type is unknown.
    service.submit({ type: "remove" }),
  ]);
});

test.for([{ type: "remove" }, { type: "toString" }, {}, null, 5])(
  "submit refuses the unknown command %j, and the node goes on",
  async (command) => {
    const service = await openStock();

    await expect(service.submit(command as never)).rejects.toThrow(/must be one of add, take/);

    expect(await world.settle(service.submit({ type: "add", by: 1 }))).toBe(1);
  },
);

test("a refusal rejects only its own call, and stops no node, also after a restart", async () => {
  const nodes = await world.found(() => ({ machine: new Stock() }));
  const commands = [1, 3, 1].map((by, at) => ({ type: at === 1 ? "take" : "add", by }));

  const calls = commands.map((command) => nodes[1].submit(command).catch((error) => error));
  const outcomes = await world.settle(Promise.all(calls));
  world.crash(nodes[2]);
  const restarted = await world.open(nodes[2].id, { machine: new Stock() });

  const refused = { code: "RAFT_REFUSED", outcome: "none", details: { count: 1 } };
  expect(outcomes).toMatchObject([1, refused, 2]);
  for (const node of [nodes[0], nodes[1], restarted])
    expect(await world.settle(node.submit({ type: "describe" }))).toBe("2 in stock");
});

test("the failure of apply names the command and its place, and hides its values", async () => {
  const service = await openStock();
  await world.settle(service.submit({ type: "add", by: 1 }));
  const index = service.status().appliedIndex + 1;
  const command = { type: "crash", password: "secret" } as const;

  await world.settle(
    Promise.allSettled([service.submit({ type: "describe" }), service.submit(command)]),
  );

  const { failure } = service.status();
  expect(failure!.message).toContain(
    `a bug; the command was { type: "crash", password: … }, at position 1 of log entry ${index}`,
  );
  expect(failure).toMatchObject({ details: { index, position: 1 }, command });
  expect(JSON.stringify(failure)).not.toContain("secret");
});

test("every node reports copies of the applied commands and results in order, without refused ones", async () => {
  class Sharing extends ListMachine {
    override apply(command: unknown): unknown {
      if (command === "refused") throw refusal("no");
      this.list.push((command as number[]).pop());
      return this.list;
    }
  }
  const nodes = await world.found(() => ({ machine: new Sharing() }));
  const heard = nodes.map((node) => {
    const events: unknown[] = [];
    node.on("applied", (command, result) => events.push({ command, result }));
    return events;
  });

  await world.settle(
    Promise.allSettled([[1], "refused", [2]].map((each) => nodes[1].submit(each))),
  );
  await world.run(500);

  const expected = [
    { command: [1], result: [1] },
    { command: [2], result: [1, 2] },
  ];
  expect(heard).toEqual([expected, expected, expected]);
});

test("a node that catches up from a snapshot reports that", async () => {
  const options = { snapshotBytes: 10_000 };
  const [leader, crashed] = await world.found(() => options);
  world.crash(crashed);
  for (const each of range(40)) await world.settle(leader.submit(`${each}`.padEnd(1000)));
  world.isolate(crashed);
  const follower = await world.open(crashed.id, options);
  let eventCount = 0;

  follower.on("restored", () => eventCount++);
  world.simulation.heal();
  await world.listOf(follower);
  await world.run(1);

  expect([follower.machine.restoreCount, eventCount]).toEqual([1, 1]);
});
