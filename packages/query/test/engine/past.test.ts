import { sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { timestampToMs } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../fixture.ts";

test("a version between a fork and the first commit of its timeline is refused, and a date there is read", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { engine } = await openEngine(environment, { path: "data", ...SMALL, historyMs: 60_000 });
    const [app, cluster] = [engine.database("app"), engine.database("_cluster")];
    const timelines = [{ id: "a".repeat(32), forkTs: 0 }];
    await cluster.kv.put("history", timelines);
    for (const name of ["b", "c"]) {
      const { version } = await app.kv.put("before", name);
      await sleep(environment.clock, 1000);
      timelines.push({ id: name.repeat(32), forkTs: version });
      await cluster.kv.put("history", timelines);
    }
    const { version: newest } = await app.kv.put("before", "none");

    for (const { id, forkTs } of timelines.slice(1)) {
      const lost = forkTs + 100_000 - (forkTs % 4096);
      await expect(app.at(lost).kv.get("before")).rejects.toMatchObject({ code: "HISTORY_LOST" });
      for (const moment of [forkTs, new Date(timestampToMs(lost))])
        expect(await app.at(moment).kv.get("before")).toBe(id[0]);
    }
    expect(await app.at(newest).kv.get("before")).toBe("none");

    await sleep(environment.clock, 120_000);
    await app.kv.put("before", "later");
    const outside = app.at(timelines.at(-1)!.forkTs + 1).kv.get("before");
    await expect(outside).rejects.toMatchObject({ code: "MOMENT_TOO_OLD" });
  }));
