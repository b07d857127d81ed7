import { expect, test } from "vitest";
import { DocumentWindow, ROWS_MAX } from "../src/pages/data/document-window.ts";

/** A collection of numbered documents. Its count comes when the test lets it. */
function windowOver(size: number, pageMax = Infinity) {
  const world = { size, skips: [] as number[], signals: [] as AbortSignal[], count: () => {} };
  const documents = new DocumentWindow(
    {
      async find(skip, limit, signal) {
        world.skips.push(skip);
        world.signals.push(signal);
        const wanted = Math.max(0, Math.min(limit, world.size - skip));
        const length = Math.min(wanted, pageMax);
        return {
          documents: Array.from({ length }, (_, at) => ({ _id: skip + at })),
          hasMore: length < wanted,
        };
      },
      count: () => new Promise((resolve) => (world.count = () => resolve(world.size))),
    },
    () => undefined,
  );
  documents.refresh();
  return { documents, world };
}

/** The source answers within promises, and these have all run by the next task. */
const settled = (): Promise<void> => new Promise((resolve) => setTimeout(resolve));

test("the first rows do not wait for the count, and a jump reads nothing in between", async () => {
  const { documents, world } = windowOver(5_000_000);
  await settled();
  expect([documents.at(0)?.value, documents.total]).toEqual([{ _id: 0 }, undefined]);

  world.count();
  await settled();
  documents.show(4_999_980, 4_999_999);
  await settled();

  expect([documents.at(4_999_999)?.value, documents.total]).toEqual([
    { _id: 4_999_999 },
    5_000_000,
  ]);
  expect(world.skips.filter((skip) => skip > 0 && skip < 4_999_000)).toEqual([]);
});

test("scrolling reaches the end without a count, and keeps a bounded number of rows", async () => {
  const { documents } = windowOver(3060);

  for (let first = 0; first <= 3040; first += 20) {
    documents.show(first, first + 19);
    await settled();
    expect(documents.at(first + 19)?.value).toEqual({ _id: first + 19 });
  }

  expect(documents.total).toBe(3060);
  expect(Array.from({ length: 3060 }, (_, at) => documents.at(at)).filter(Boolean)).toHaveLength(
    ROWS_MAX,
  );
});

test("long documents, which come one to a page, are read only near the visible rows", async () => {
  const { documents, world } = windowOver(1000, 1);
  await settled();
  world.count();
  await settled();

  documents.show(995, 999);
  await settled();

  expect(documents.at(999)).toBeDefined();
  expect(world.skips.filter((skip) => skip > 20 && skip < 975)).toEqual([]);
});

test("when the visible rows have gone, it starts again at the first", async () => {
  const { documents, world } = windowOver(100_000);
  await settled();
  world.count();
  await settled();

  world.size = 3;
  documents.show(90_000, 90_019);
  await settled();

  expect([documents.total, world.skips]).toEqual([3, [0, 90_000, 0]]);
});

test("a canceled page is dropped, and nothing more is asked until a refresh", async () => {
  const { documents, world } = windowOver(100);

  documents.cancel();
  documents.show(0, 19);
  await settled();
  expect([documents.at(0), world.signals.map(({ aborted }) => aborted)]).toEqual([
    undefined,
    [true],
  ]);

  documents.refresh();
  await settled();
  expect(documents.at(0)).toBeDefined();
});
