import {
  type AggregateRequest,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  CURSOR_BATCH_MAX,
  aggregateRequest,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { newStorage } from "../fixture.ts";

const DOCUMENTS = 5000;

test.each([
  { type: "find", collection: "things", query: {} } as const,
  aggregateRequest("things", { pipeline: [{ $set: { a: 1 } }] }) as AggregateRequest,
])("a large step of $type ends early if the query is slow, but not before one batch", (request) =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const database = await openDatabase(environment, "data");
    const things = database.collection<object, number>("things");
    await things.insertMany(Array.from({ length: DOCUMENTS }, (_, _id) => ({ _id })));
    const countFirstStep = async (): Promise<number> => {
      const found = await hostedExecutor(database).execute(request, {});
      const { items } = await found.next(CURSOR_BATCH_MAX, CURSOR_BATCH_BYTES);
      await found.close();
      return items.length;
    };
    expect(await countFirstStep()).toBe(DOCUMENTS);

    let nowMs = environment.clock.monotonicMs();
    const slowClock = vi.spyOn(environment.clock, "monotonicMs");
    slowClock.mockImplementation(() => (nowMs += 1000));
    const count = await countFirstStep();

    expect(count).toBeGreaterThanOrEqual(CURSOR_BATCH_DEFAULT);
    expect(count).toBeLessThan(DOCUMENTS);
    slowClock.mockImplementation(() => nowMs);
    await database.close();
  }),
);
