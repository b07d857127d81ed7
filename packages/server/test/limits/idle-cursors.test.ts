import { MemoryBudget, createRandom } from "@kvs/env";
import { type CursorCharge } from "@kvs/protocol";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type Caller } from "../../src/base/guard.ts";
import { Admission } from "../../src/limits/admission.ts";
import { Owners } from "../../src/limits/owners.ts";

const MIB = 1 << 20;
/** With what a cursor takes itself, this is 1 MiB. */
const STEP_BYTES = MIB - (16 << 10);

function setUp() {
  const memory = new MemoryBudget(64 * MIB);
  const { clock } = new InstantWorld(new SimStorage({ random: createRandom(1) })).environment;
  const owners = new Owners(undefined, new Admission(1, 1), { memory, clock });
  const caller = { principal: { type: "jwt", name: "loud" }, onEnd: () => undefined };
  const loud = owners.hold(caller as unknown as Caller)!;
  const open = (owner: string | undefined, bytes = STEP_BYTES): CursorCharge => {
    const charge = owners.idleCursors.newCharge(owner);
    charge.hold(bytes);
    return charge;
  };
  /** Opens cursors until one is refused, and gives the others. */
  const fill = (owner: string | undefined): CursorCharge[] => {
    const charges = [open(owner)];
    while (charges.at(-1)!.refusal() === undefined && charges.length <= 100)
      charges.push(open(owner));
    charges.pop()!.release();
    return charges;
  };
  return { memory, loud, open, fill };
}

test("the cursors of an owner hold half of what those of others leave, and give all back", () => {
  const { memory, fill } = setUp();

  const [first, second] = [fill("first"), fill("second")];

  expect([first.length, second.length, memory.usedBytes]).toEqual([32, 16, 32 * MIB]);
  for (const charge of [...first, ...second]) charge.release();
  first[0]!.hold(STEP_BYTES);
  expect(memory.usedBytes).toBe(0);
});

test("the sorts and the cursors of an owner have one share, whichever come first", () => {
  const { loud, fill } = setUp();

  loud.quota.add(40 * MIB);
  expect(fill(loud.name)).toHaveLength(8);
  loud.quota.add(-40 * MIB);
  expect(fill(loud.name)).toHaveLength(24);

  loud.quota.require(16 * MIB);
  expect(() => loud.quota.require(17 * MIB)).toThrow("need more than its share");
});

test("an owner's only cursor is never refused, nor is one that holds no more than before", () => {
  const { open } = setUp();
  const only = open("ann", 40 * MIB);
  const alone = only.refusal();

  const second = open("ann");
  only.hold(39 * MIB);

  expect([alone, only.refusal(), second.refusal()?.code]).toEqual([
    undefined,
    undefined,
    "MEMORY_LIMIT",
  ]);
});

test("cursors without an owner are never refused, and never overdraw the memory of requests", () => {
  const { memory, fill } = setUp();
  memory.charge(48 * MIB);

  expect([fill(undefined).length, memory.usedBytes]).toEqual([100, 56 * MIB]);
});
