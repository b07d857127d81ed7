import { expect, test } from "vitest";
import { WatchedBudget, isCollectionDue } from "../src/garbage-watch.ts";

const MIB = 1 << 20;

test("garbage is collected where the group is nearly full, and if it is worth a walk over the heap", () => {
  const isDue = (group: number, free: number, garbage: number, heap: number): boolean =>
    isCollectionDue(free * MIB, garbage * MIB, { groupBytes: group * MIB, heapUsed: heap * MIB });

  expect(isDue(512, 200, 32, 30)).toBe(true);
  expect(isDue(512, 300, 32, 30)).toBe(false);
  expect(isDue(512, 200, 31, 30)).toBe(false);
  expect(isDue(16_384, 4000, 500, 400)).toBe(false); // a large page cache fills most of a group for good
  expect(isDue(16_384, 200, 100, 400)).toBe(false);
  expect(isDue(16_384, 200, 400, 400)).toBe(true);
});

/** Runs 100 requests that each leave their memory as garbage, in a group of 512 MB, and no timer ever fires. */
function afterRequests(requestBytes: number, kind: "buffers" | "texts", diesYoung = false) {
  const seen = { peakMb: 0, collections: 0, looks: 0 };
  let garbage = 0;
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => {
      seen.looks++;
      const arrayBuffers = kind === "buffers" ? garbage : 0;
      return { rss: 300 * MIB + garbage, arrayBuffers, heapUsed: 30 * MIB, heapTotal: 0 };
    },
    collect: (among) => {
      if (among === "all") seen.collections++;
      if (among === "all" || diesYoung) garbage = 0;
    },
  });
  for (let request = 0; request < 100; request++) {
    const held = budget.tryTake(requestBytes)!;
    garbage += requestBytes;
    seen.peakMb = Math.max(seen.peakMb, 300 + garbage / MIB);
    held.release();
  }
  return seen;
}

test.each(["buffers", "texts"] as const)(
  "the %s of long requests are collected as fast as they come",
  (kind) => {
    const { peakMb, collections } = afterRequests(10 * MIB, kind);

    expect(peakMb).toBeLessThan(450);
    expect(collections).toBeLessThan(40);
  },
);

test.each(["buffers", "texts"] as const)("%s that die young cause no full collection", (kind) => {
  const { peakMb, collections } = afterRequests(10 * MIB, kind, true);

  expect(peakMb).toBeLessThan(450);
  expect(collections).toBe(0);
});

test("short requests cause no look", () => {
  expect(afterRequests(200 << 10, "buffers").looks).toBe(0);
});

test("a group that stays full is collected less and less often", () => {
  let collections = 0;
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => ({ rss: 450 * MIB, arrayBuffers: 0, heapUsed: 30 * MIB, heapTotal: 0 }),
    collect: (among) => void (collections += among === "all" ? 1 : 0),
  });

  for (let request = 0; request < 320; request++) {
    budget.charge(8 * MIB).release();
  }

  expect(collections).toBeGreaterThan(5);
  expect(collections).toBeLessThan(15);
});

test("requests go on while the usage cannot be read", () => {
  let looks = 0;
  const usage = (): never => {
    throw new Error(`EMFILE ${++looks}`);
  };
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, { usage, collect: () => undefined });

  budget.charge(10 * MIB);

  expect([budget.usedBytes, looks]).toEqual([10 * MIB, 1]);
});

test("near the end, garbage on the heap is collected although no request has counted it", () => {
  let heapUsed = 100 * MIB;
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => ({ rss: 400 * MIB, arrayBuffers: 0, heapUsed, heapTotal: 0 }),
    collect: (among) => void (heapUsed = among === "all" ? 40 * MIB : heapUsed),
  });
  const afterLook = (heapMb: number): number => {
    heapUsed = heapMb * MIB;
    budget.lookNearEnd();
    return heapUsed / MIB;
  };

  expect([100, 60, 90].map(afterLook)).toEqual([40, 60, 40]);
});

test("near the end, the pages that a heap has left go back to the system, once that is worth a walk over it", () => {
  const usage = { rss: 0, arrayBuffers: 0, heapUsed: 0, heapTotal: 0 };
  let releases = 0;
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => usage,
    collect: (among) => void (releases += among === "pages" ? 1 : 0),
  });
  const afterLook = ([rssMb, heapMb]: number[]): number => {
    Object.assign(usage, { rss: rssMb! * MIB, heapUsed: heapMb! * MIB, heapTotal: heapMb! * MIB });
    budget.look();
    return releases;
  };
  const looks = [
    [400, 200],
    [400, 150],
    [350, 40],
    [400, 40],
    [400, 40],
    [400, 60],
    [400, 40],
    [450, 40],
  ];

  expect(looks.map(afterLook)).toEqual([0, 0, 0, 1, 1, 1, 1, 2]);
});

test("the memory counts as exhausted only if a full collection leaves too little of a limit that ends the process", () => {
  const exhaustionsOf = (liveMb: number, fatalBytes: number | undefined, filesMb = 40): number => {
    let garbageMb = 40;
    const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
      usage: () => {
        const [rss, arrayBuffers] = [(liveMb + garbageMb) * MIB, garbageMb * MIB];
        return { rss, arrayBuffers, heapUsed: 30 * MIB, heapTotal: 0 };
      },
      collect: (among) => void (garbageMb = among === "young" ? garbageMb : 0),
      fatalBytes,
      fileBytes: () => filesMb * MIB,
    });
    let exhaustions = 0;
    budget.onExhausted = () => void exhaustions++;
    budget.look();
    return exhaustions;
  };

  expect(exhaustionsOf(490, 512 * MIB)).toBe(1);
  expect(exhaustionsOf(450, 512 * MIB)).toBe(0);
  expect(exhaustionsOf(490, 512 * MIB, 70)).toBe(0);
  expect(exhaustionsOf(490, undefined)).toBe(0);
});

test("memory that runs out beside heap and buffers is noticed", () => {
  let rssMb = 420;
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => ({ rss: rssMb * MIB, arrayBuffers: 0, heapUsed: 10 * MIB, heapTotal: 0 }),
    collect: () => undefined,
    fatalBytes: 512 * MIB,
  });
  let exhaustions = 0;
  budget.onExhausted = () => void exhaustions++;
  const afterLook = (mb: number): number => {
    rssMb = mb;
    budget.lookNearEnd();
    return exhaustions;
  };

  expect([420, 430, 440, 441, 460].map(afterLook)).toEqual([0, 0, 1, 1, 2]);
});

/** Looks at a process of each of these sizes, which shrinks to 400 MB when its heap returns pages. @returns The exhaustions so far, after each look. */
function exhaustionsAfter(peaksMb: number[]): number[] {
  let [rssMb, exhaustions] = [400, 0];
  const budget = new WatchedBudget(150 * MIB, 512 * MIB, {
    usage: () => ({ rss: rssMb * MIB, arrayBuffers: 0, heapUsed: 10 * MIB, heapTotal: 0 }),
    collect: (among) => void (rssMb = among === "pages" ? 400 : rssMb),
    fatalBytes: 512 * MIB,
  });
  budget.onExhausted = () => void exhaustions++;
  return peaksMb.map((peakMb) => {
    rssMb = peakMb;
    budget.look();
    expect(rssMb).toBe(400);
    return exhaustions;
  });
}

test("one peak only makes the heap return its pages, and a second in a row counts as exhaustion", () => {
  expect(exhaustionsAfter([400, 440, 440])).toEqual([0, 0, 1]);
});

test("a peak that is close to the limit counts as exhaustion at once", () => {
  expect(exhaustionsAfter([400, 450])).toEqual([0, 1]);
});
