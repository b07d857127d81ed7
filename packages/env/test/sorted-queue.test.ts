import { expect, test } from "vitest";
import { createRandom } from "../src/index.ts";
import { SortedQueue } from "../src/sorted-queue.ts";

test("a sorted queue has the items of a sorted array after random additions and removals", () => {
  const random = createRandom(1);
  const queue = new SortedQueue<number>((item) => item);
  let model: number[] = [];

  for (let step = 0; step < 2000; step++) {
    const item = random.below(1000);
    if (model.length === 0 || random.chance(0.5)) {
      queue.add(item);
      model = [...model, item].toSorted((a, b) => a - b);
    } else {
      const index = random.chance(0.7) ? 0 : random.below(model.length);
      queue.removeAt(index);
      model.splice(index, 1);
    }

    expect(Array.from({ length: queue.length }, (_, at) => queue.at(at))).toEqual(model);
    expect(queue.countBefore(item)).toBe(model.filter((each) => each < item).length);
  }
});
