import { expect, test } from "vitest";
import type { LockOwner } from "../../src/isolation/lock-table.ts";
import { Lock, type Wait, WaitSearch } from "../../src/isolation/wait-graph.ts";

test("a circle through the last of a long queue is found without reading the queue for each who stands in it", () => {
  const all = Array.from({ length: 200 }, (_, age) => ({ age }) as LockOwner);
  const [holder, closer, ...queued] = all;
  const [hot, held] = [new Lock("hot", holder!), new Lock("held", closer!)];
  const waits = new Map(all.map((owner) => [owner, [] as Wait[]]));
  let reads = 0;
  const enqueue = (owner: LockOwner, lock: Lock): Wait => {
    const wait = { lock } as Wait;
    Object.defineProperty(wait, "owner", { get: () => (reads++, owner) });
    lock.queue.push(wait);
    waits.get(owner)!.push(wait);
    return wait;
  };
  for (const owner of queued) enqueue(owner, hot);
  enqueue(queued.at(-1)!, held);
  const closing = enqueue(closer!, hot);

  const cycle = new WaitSearch(closer!, (owner) => waits.get(owner)!).findCycle(closing);

  expect(cycle?.map(({ waitsFor }) => waitsFor.age)).toEqual([199, 1]);
  expect(reads).toBeLessThan(8 * all.length);
});
