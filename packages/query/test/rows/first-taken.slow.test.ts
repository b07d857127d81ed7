import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { newStorage } from "../fixture.ts";
import { withThings } from "../indexes/fixture.ts";

test.each(seeds(3))("an insert names the first of its ids that is taken, seed %i", (seed) =>
  withThings(newStorage(), async ({ things }) => {
    const random = createRandom(seed);
    const taken = new Set<number>();
    for (let round = 0; round < 120; round++) {
      const first = random.below(3000);
      const ids = Array.from({ length: 1 + random.below(60) }, (_, at) => first + at);
      if (round % 3 === 0) ids.splice(random.below(ids.length), 0, random.below(first + 1) - 1);
      const duplicate = ids.find((id) => taken.has(id));
      const text = "x".repeat(round % 10 === 0 ? 2000 : 100);

      const error = await things.insertMany(ids.map((_id) => ({ _id, text }))).then(
        () => "",
        ({ message }: Error) => message,
      );

      expect(/with the _id (-?\d+)/.exec(error)?.[1]).toBe(duplicate?.toString());
      if (duplicate === undefined) for (const id of ids) taken.add(id);
      else if (taken.delete(duplicate)) await things.delete(duplicate);
    }
    expect(await things.count()).toBe(taken.size);
  }),
);

test("an insert of many finds an id whose row is not durable yet", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.insert({ _id: -1 });

    const one = things.insert({ _id: 12 });
    const many = things.insertMany(Array.from({ length: 20 }, (_, _id) => ({ _id })));

    await expect(many).rejects.toMatchObject({ code: "DUPLICATE_ID" });
    await one;
  }));
