import { type HostedDatabase, hostedExecutor, objectOf } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { withReplicas } from "./replicated-world.ts";

test("the proof of a tailable cursor's position reaches the server", () =>
  withReplicas({}, async ({ connect, leader }) => {
    await leader();
    await using db = await connect();
    await db.createCollection("jobs", { capped: true, size: 1000 });
    await db.collection("jobs").insert({ _id: "first" });
    const step = async (from: object): Promise<object> => {
      const first = { type: "tail", collection: "jobs", query: {}, id: 0, after: 0 } as const;
      const executor = hostedExecutor(db as unknown as HostedDatabase);
      const batches = await executor.execute({ ...first, waitMs: 0, ...from }, {});
      return objectOf((await batches.next(100, 1 << 20)).items[0]!);
    };

    const position = await step({});

    expect(await step(position)).toEqual(position);
    await expect(step({ ...position, proof: "7" })).rejects.toMatchObject({ code: "HISTORY_LOST" });
  }));
