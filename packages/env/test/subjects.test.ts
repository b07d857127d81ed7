import { expect, test } from "vitest";
import { MemoryBudget } from "../src/memory-budget.ts";
import { SubjectTurns, belongsToOwner, groupOfOwner, subjectOwner } from "../src/subjects.ts";
import { settle } from "./hand-clock.ts";

const GROUP = "the issuer";
const ADA = subjectOwner("ada", GROUP);
const BOB = subjectOwner("bob", GROUP);

test.for(["ada", "", '" of the user "app"', "\\", '\\" of x'])(
  "the owner name of the subject %j names its own group and no other",
  (subject) => {
    const name = subjectOwner(subject, 'the tenant "a"');

    expect(groupOfOwner(name)).toBe('the tenant "a"');
    expect(belongsToOwner(name, 'the user "app"')).toBe(false);
    expect(groupOfOwner(`the user ${JSON.stringify(name)}`)).toBeUndefined();
  },
);

test("a subject may take half of what the other subjects leave of their group's share", () => {
  const budget = new MemoryBudget(800);

  expect(budget.tryTake(201, BOB)).toBeUndefined();
  const ofBob = budget.tryTake(200, BOB)!;
  expect([budget.tryTake(101, ADA), budget.tryTake(100, ADA)?.bytes]).toEqual([undefined, 100]);
  expect([budget.limitOf(ADA), budget.heldBy(GROUP)]).toEqual([200, 300]);
  ofBob.release();
  expect(budget.heldBy(GROUP)).toBe(100);
});

test("any number of subjects together stay within their group's share", async () => {
  const budget = new MemoryBudget(8);

  for (let at = 0; at < 20; at++) void budget.take(1, undefined, subjectOwner(`${at}`, GROUP));
  await settle();

  expect([budget.usedBytes, budget.tryTake(2, "the app")?.bytes]).toEqual([4, 2]);
});

test("a subject that waits for its own share does not hold up another subject", async () => {
  const budget = new MemoryBudget(8);
  for (let at = 0; at < 20; at++) void budget.take(1, undefined, BOB);
  await settle();

  expect([budget.heldBy(BOB), budget.tryTake(1, ADA)?.bytes]).toEqual([2, 1]);
});

test("waiting subjects take turns within the turns of their group", async () => {
  const budget = new MemoryBudget(1);
  const order: string[] = [];
  const first = budget.charge(1);

  const steps = ["bob", "bob", "bob", "ada", "app", "app"].map(async (name) => {
    const turn = await budget.takeInTurn(1, name === "app" ? name : new SubjectTurns(name, GROUP));
    order.push(name);
    turn.release();
  });
  first.release();
  await Promise.all(steps);

  expect(order).toEqual(["bob", "app", "ada", "app", "bob", "bob"]);
});
