import { toDate } from "@kvs/codec/internal";
import { sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { TIME_STEP_MS } from "../../../src/engine/live/live-rules.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { newStorage, withDatabase } from "../../fixture.ts";
import { Reader } from "./reader.ts";

const VISITOR = { claims: {} };

test("without any commit, a live query follows $$NOW in rules and lookups within one step, and never early", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    // A poll that only ended at its own timeout would then miss the step.
    await sleep(clock, TIME_STEP_MS * 1.5 - (clock.wallMs() % TIME_STEP_MS));
    const times = [2.6, 5.6, 8.6].map((steps) => clock.wallMs() + steps * TIME_STEP_MS);
    const [start, end, removal] = times.map(toDate);
    await db.collection("members").insert({ team: "red", end: removal });
    await db.collection("c").insertMany([
      { _id: "scheduled", start, end },
      { _id: "shared", team: "red" },
    ]);
    await db.collection("c").setRules({
      let: { teams: { from: "members", match: { end: { $gt: "$$NOW" } }, field: "team" } },
      read: {
        $or: [{ start: { $lte: "$$NOW" }, end: { $gt: "$$NOW" } }, { team: { $in: "$$teams" } }],
      },
    });
    const results = db
      .as({})
      .collection("c")
      .find({ sort: { _id: 1 } })
      .live();
    expect((await results.next()).value).toMatchObject({ documents: [{ _id: "shared" }] });

    for (const [at, ids] of [["scheduled", "shared"], ["shared"], []].entries()) {
      const { value } = await results.next();

      expect(value).toMatchObject({ documents: ids.map((_id) => ({ _id })) });
      expect(clock.wallMs()).toBeGreaterThanOrEqual(times[at]!);
      expect(clock.wallMs()).toBeLessThanOrEqual(times[at]! + TIME_STEP_MS);
    }
    await results.return?.();
  }));

test("callers share a live query with $$NOW, and the query of an earlier step is closed at once", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { clock } = environment;
    const { engine } = await openEngine(environment, { path: "data" });
    const db = engine.database("app");
    await sleep(clock, TIME_STEP_MS * 1.5 - (clock.wallMs() % TIME_STEP_MS));
    await db.collection("c").setRules({ read: { end: { $gt: "$$NOW" } } });
    const readers = [new Reader(db, {}), new Reader(db, {})];
    for (const reader of readers) {
      await reader.poll(0, VISITOR);
      await sleep(clock, 100);
    }

    await Promise.all(readers.map((reader) => reader.poll(TIME_STEP_MS, VISITOR)));

    expect(engine.liveFigures()).toMatchObject({ queries: 1 });
  }));
