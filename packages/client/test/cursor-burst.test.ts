import { expect, test } from "vitest";
import { failureOf, withServer } from "./world.ts";

const server = { limits: { cursorsMax: 2 } };

test("more queries at once than a connection has cursors wait for each other", async () => {
  await withServer({ server }, async ({ connect, simulation }) => {
    await using db = await connect({ connections: 1 });
    const notes = db.collection("notes");
    await notes.insertMany(Array.from({ length: 1500 }, (_, _id) => ({ _id })));
    simulation.network.override("client", "server", { delayMinMs: 100 });

    // Each takes several steps, and keeps its cursor meanwhile.
    const results = await Promise.all(Array.from({ length: 24 }, () => notes.find({}).toArray()));

    expect(new Set(results.map(({ length }) => length))).toEqual(new Set([1500]));
  });
});

test("cursors that nobody reads lead to a refusal, not to a timeout", async () => {
  await withServer({ server }, async ({ connect }) => {
    await using db = await connect({ connections: 1 });
    const notes = db.collection("notes");
    await notes.insertMany(Array.from({ length: 1500 }, (_, _id) => ({ _id })));
    for (let count = 0; count < 2; count++) await notes.find({})[Symbol.asyncIterator]().next();

    expect(await failureOf(notes.find({}).toArray())).toMatchObject({ code: "TOO_MANY_CURSORS" });
  });
});
