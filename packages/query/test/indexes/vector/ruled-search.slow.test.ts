import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import type { Things } from "../fixture.ts";
import { around, nearestIds, untilSettled, withVectors } from "./fixture.ts";

const OPTIONS = { dimensions: 12, similarity: "euclidean", recall: 0.5 } as const;

test("a ruled vector search is exact in an index whose other searches are approximate", () =>
  withVectors(newStorage(), {}, async (run) => {
    const { things, database } = run;
    const random = createRandom(1);
    const zero = Array.from({ length: OPTIONS.dimensions }, () => 0);
    const draw = (): number[] => around(random, zero, 1);
    const filter = { isPublic: true };
    await things.createIndex({ v: "vector" }, OPTIONS);
    await things.insertMany(
      Array.from({ length: 4000 }, (_, _id) => ({ _id, v: draw(), isPublic: _id % 10 > 0 })),
    );
    await things.setRules({ read: filter });
    await untilSettled(run);
    const queries = Array.from({ length: 10 }, draw);
    const nearest = (from: Things, stage: object): Promise<unknown> =>
      Promise.all(
        queries.map((queryVector) => nearestIds(from, { queryVector, limit: 10, ...stage })),
      );

    const exact = await nearest(things, { filter, exact: true });

    expect(await nearest(things, { filter })).not.toEqual(exact);
    expect(await nearest(database.as({}).collection("things"), {})).toEqual(exact);
  }));
