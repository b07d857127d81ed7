import { CancelSource } from "@kvs/env";
import type { Document } from "mongodb";
import { expect, test } from "vitest";
import type { Command, Scope } from "../../src/command.ts";
import { Cursors } from "../../src/commands/cursors.ts";
import { memoryEnvironment, startGateway } from "../world.ts";

test("a find with the limit 1 answers as the first document of a cursor does", async () => {
  await using world = await startGateway();
  const database = (await world.connect()).db("app");
  const documents = Array.from({ length: 5000 }, (_, n) => ({ _id: `id ${n}`, n, odd: n % 2 }));
  await database
    .collection<{ _id: string }>("things")
    .insertMany([...documents, { _id: "long", text: "x".repeat(1 << 20) } as { _id: string }]);
  await database.createCollection("odd", { viewOn: "things", pipeline: [{ $match: { odd: 1 } }] });
  const queries: Document[] = [
    ...["id 7", "long", "none"].map((_id) => ({ filter: { _id } })),
    { filter: { n: 4999 } },
    { filter: { odd: 1 }, sort: { n: -1 }, skip: 2, projection: { _id: 0 } },
  ];

  for (const find of ["things", "odd", "absent"]) {
    for (const query of queries) {
      const { cursor } = await database.command({ find, ...query, limit: 2 });
      const one = await database.command({ find, ...query, limit: 1 });

      const firstBatch = (cursor as { firstBatch: unknown[] }).firstBatch.slice(0, 1);
      expect(one["cursor"]).toEqual({ firstBatch, id: 0, ns: `app.${find}` });
    }
  }
});

test("a find with the limit 1 whose client has gone closes its query once, and fails", async () => {
  const lost = new CancelSource();
  const step = Promise.withResolvers<object>();
  let closed = 0;
  const batches = {
    next: () => {
      lost.cancel();
      return step.promise;
    },
    close: async () => {
      closed++;
      step.resolve({ items: [], isEnd: true });
    },
  };
  const scope = { executor: { execute: () => batches }, context: {} } as unknown as Scope;

  const answer = new Cursors(memoryEnvironment()).findOne(
    { signal: lost.signal } as Command,
    scope,
    { namespace: "app.things" },
    { type: "find", collection: "things", query: {} },
  );

  await expect(answer).rejects.toThrow("the cursor was killed");
  expect(closed).toBe(1);
});
