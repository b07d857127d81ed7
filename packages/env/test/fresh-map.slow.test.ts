import { expect, test } from "vitest";
import { FreshMap } from "../src/fresh-map.ts";
import { FreshSet } from "../src/fresh-set.ts";
import { createRandom } from "../src/index.ts";

test("it answers as a Map does, however often entries come and go", () => {
  const random = createRandom(1);
  const [fresh, model] = [new FreshMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < 30_000; step++) {
    const key = random.below(step % 10_000 < 5000 ? 20 : 3000);
    if (random.chance(0.5)) {
      fresh.set(key, step);
      model.set(key, step);
    } else {
      expect(fresh.delete(key)).toBe(model.delete(key));
    }
    expect([fresh.size, fresh.has(key), fresh.get(key)]).toEqual([
      model.size,
      model.has(key),
      model.get(key),
    ]);
    if (step % 1000 > 0) continue;
    expect([...fresh]).toEqual([...model]);
    expect([...fresh.keys()]).toEqual([...model.keys()]);
    expect([...fresh.values()]).toEqual([...model.values()]);
  }
});

test("entries may be deleted while it is walked over", () => {
  const fresh = new FreshMap<number, string>();
  for (let key = 0; key < 5000; key++) fresh.set(key, "there");
  for (const [key] of fresh) if (key % 2 === 0) fresh.delete(key + 1);
  expect([...fresh.keys()].every((key) => key % 2 === 0)).toBe(true);
  expect(fresh.size).toBe(2500);
});

test("a set keeps its members, in their order, while others come and go", () => {
  const fresh = new FreshSet<number>();
  for (let member = 0; member < 5000; member++) {
    fresh.add(member);
    if (member % 2000 > 0)
      expect([fresh.delete(member), fresh.delete(member)]).toEqual([true, false]);
  }
  expect([[...fresh], fresh.size, fresh.has(2000), fresh.has(1)]).toEqual([
    [0, 2000, 4000],
    3,
    true,
    false,
  ]);
});
