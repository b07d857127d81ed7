import { sleep } from "@kvs/env";
import {
  type AggregateIntoRequest,
  aggregateRequest,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../../indexes/fixture.ts";

test("the output of $out counts before it has a name, and never twice", () =>
  withThings(newStorage(), async ({ things, database, engine, environment: { clock } }) => {
    await things.insertMany(Array.from({ length: 30 }, () => ({ text: "x".repeat(100_000) })));
    const before = await engine.storageBytes("default");
    const request = aggregateRequest("things", { pipeline: [{ $out: "copy" }] });
    const work = { isDone: false };
    const factors = new Set<string>();

    const inParts = { ...(request as AggregateIntoRequest), atomicity: "document" } as const;
    const copying = Promise.resolve(hostedExecutor(database).execute(inParts, {})).finally(
      () => (work.isDone = true),
    );
    for (; !work.isDone; await sleep(clock, 1)) {
      const factor = (await engine.storageBytes("default")) / before;
      if (factor > 1.1 && factor < 1.9) factors.add("a part");
      if (factor > 2.1) factors.add("too much");
    }
    await copying;

    expect([...factors]).toEqual(["a part"]);
  }));
