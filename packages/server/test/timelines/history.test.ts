import { describe, expect, it } from "vitest";
import { type History, beginTimeline, forkOf, isAncestor } from "../../src/timelines/history.ts";

const FIRST: History = [{ id: "a", forkTs: 0 }];
const PROMOTED: History = [...FIRST, { id: "b", forkTs: 100 }];
const RESTORED: History = [...FIRST, { id: "c", forkTs: 60 }];
const OTHER: History = [{ id: "z", forkTs: 0 }];

describe("a history", () => {
  it.each([
    [FIRST, FIRST, Infinity],
    [FIRST, PROMOTED, 100],
    [PROMOTED, RESTORED, 60],
    [FIRST, OTHER, undefined],
    [[], [], undefined],
  ])("forks from another where the first of them leaves what they share (%#)", (one, other, ts) => {
    expect([forkOf(one, other), forkOf(other, one)]).toEqual([ts, ts]);
  });

  it("has a store as its ancestor up to the fork, and an empty one always", () => {
    expect(isAncestor({ history: FIRST, timestamp: 100 }, PROMOTED)).toBe(true);
    expect(isAncestor({ history: FIRST, timestamp: 101 }, PROMOTED)).toBe(false);
    expect(isAncestor({ history: PROMOTED, timestamp: 101 }, FIRST)).toBe(false);
    expect(isAncestor({ history: FIRST, timestamp: 1 }, OTHER)).toBe(false);
    expect(isAncestor({ history: [], timestamp: 1 }, FIRST)).toBe(false);
    expect(isAncestor({ history: [], timestamp: 0 }, FIRST)).toBe(true);
  });

  it("gets a new timeline at the store's last commit, without those that the store has not reached", () => {
    const begun = (history: History, timestamp: number) =>
      beginTimeline({ history, timestamp }, "c");

    expect(begun(PROMOTED, 150)).toEqual([...PROMOTED, { id: "c", forkTs: 150 }]);
    expect(begun(PROMOTED, 60)).toEqual(RESTORED);
    expect(begun([], 60)).toEqual([{ id: "c", forkTs: 0 }]);
  });
});
