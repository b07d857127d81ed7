import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf } from "../fixture.ts";
import { around, nearestIds, untilSettled, withVectors } from "./fixture.ts";

const TINY = { hasTinyLimits: true };
const OPTIONS = { dimensions: 4, similarity: "euclidean" } as const;

test("a short block is kept when an entry that fills a block of its own follows it", () =>
  withVectors(newStorage(), TINY, async (run) => {
    const ids = [1, "x".repeat(300)];
    await run.things.createIndex({ v: "vector" }, OPTIONS);

    await run.things.insertMany(ids.map((_id, at) => ({ _id, v: [at, 0, 0, 1] })));
    await untilSettled(run);

    expect(await nearestIds(run.things, { queryVector: [0, 0, 0, 1], limit: 5 })).toEqual(ids);
  }));

test("when all vectors are deleted, only the directory of their lists is left", () =>
  withVectors(newStorage(), TINY, async (run) => {
    const { things, store } = run;
    const random = createRandom(1);
    await things.createIndex({ v: "vector" }, OPTIONS);
    for (let round = 0; round < 4; round++) {
      const center = [round, 0, 1, -round];
      await things.insertMany(Array.from({ length: 25 }, () => ({ v: around(random, center, 2) })));
      await untilSettled(run);
    }

    await things.deleteMany({});
    await untilSettled(run);

    const { space } = (await catalogOf(store)).packed[0]!;
    const rows = await collect(store.scan(rowRange(space, Uint8Array.of(1), undefined)));
    expect(rows).toHaveLength(1);
  }));
