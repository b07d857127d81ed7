import { describe, expect, it } from "vitest";
import {
  type History,
  beginTimeline,
  continues,
  forkOf,
  isAncestor,
  leadsTo,
  mayDiscardFor,
  supersede,
  supersedes,
} from "../../src/timelines/history.ts";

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

  it.each<[History, History, boolean]>([
    [PROMOTED, FIRST, true],
    [FIRST, FIRST, false],
    [FIRST, PROMOTED, false],
    [FIRST, [], false],
    [PROMOTED, RESTORED, false],
    [[...FIRST, { id: "b", forkTs: 100, replaces: ["x", "c"] }], RESTORED, true],
    [[...FIRST, { id: "b", forkTs: 100, replaces: ["a"] }], RESTORED, false],
    [[{ id: "y", forkTs: 0, replaces: ["z"] }], OTHER, false],
  ])(
    "supersedes one that it extends, or a related one that it replaces (%#)",
    (later, earlier, does) => {
      expect(supersedes(later, earlier)).toBe(does);
    },
  );

  it("of a promoted standby keeps the timelines that it has not reached, and names each rival once", () => {
    expect(supersede({ history: PROMOTED, timestamp: 80 }, "d", ["b", "c", "c"])).toStrictEqual([
      ...FIRST,
      { id: "b", forkTs: 80 },
      { id: "d", forkTs: 80, replaces: ["c"] },
    ]);
    expect(supersede({ history: [], timestamp: 80 }, "d", [])).toStrictEqual([
      { id: "d", forkTs: 0 },
    ]);
  });

  it.each<[History, History, boolean]>([
    [FIRST, PROMOTED, true],
    [FIRST, RESTORED, false],
    [[], [], true],
    [[], FIRST, false],
    [FIRST, [], false],
  ])(
    "continues its ancestors, and data without timelines if it has none (%#)",
    (own, source, does) => {
      expect(continues({ history: own, timestamp: 80 }, source)).toBe(does);
    },
  );

  it("leads a store only forward, and only on its own branch", () => {
    const reaches = (history: History, timestamp: number) =>
      leadsTo({ history: FIRST, timestamp: 80 }, { history, timestamp });

    expect([reaches(FIRST, 80), reaches(FIRST, 79), reaches(RESTORED, 90)]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it.each([
    [true, undefined, true],
    [true, "b", true],
    [true, "c", false],
    [false, "b", false],
  ])(
    "may replace diverged commits if permitted (%s) for its timeline %s",
    (mayDiscard, discardsFor, may) => {
      expect(mayDiscardFor({ mayDiscard, discardsFor }, PROMOTED)).toBe(may);
    },
  );
});
