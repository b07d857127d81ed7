import { hostedExecutor } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim";
import { expect, test } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

test("an index has a growing progress while it is built, and a size afterwards", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const database = await openDatabase(environment, "data");
    const things = database.collection("things");
    await things.insertMany(Array.from({ length: 7000 }, (_, n) => ({ n })));
    const usage = async () => {
      const request = { type: "indexUsage", collection: "things" } as const;
      await new Promise<void>((resolve) => environment.clock.defer(resolve));
      return (await hostedExecutor(database).execute(request, {})).indexes[1];
    };

    const built = things.createIndex({ n: 1 });
    const shares: number[] = [];
    let index = await usage();
    for (; index === undefined || index.progress !== undefined; index = await usage())
      shares.push(Math.floor(10 * (index?.progress ?? 0)) / 10); // the estimate wavers
    await built;

    expect(shares).toEqual(shares.toSorted((a, b) => a - b));
    expect(shares.filter((share) => share > 0 && share < 1)).not.toEqual([]);
    expect(index.bytes).toBeGreaterThan(7000);
    await database.close();
  }));
