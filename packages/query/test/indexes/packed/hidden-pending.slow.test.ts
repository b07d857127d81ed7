import { PendingDocuments } from "@kvs/search";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { newStorage } from "../../fixture.ts";

test.for([
  [250_000, true],
  [270_000, false],
] as const)(
  "a ruled search beside a hidden pending text of %i bytes analyzes it: %s",
  ([bytes, isAnalyzed]) =>
    new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
      const { engine } = await openEngine(environment, { path: "data" });
      const database = engine.database("default");
      const notes = database.collection("notes");
      await notes.createIndex({ text: "search" });
      await notes.setRules({ read: { owner: "$$user.sub" } });
      const hitsOf = async (sub: string) =>
        (await database.as({ sub }).collection("notes").search("whale")).hits;
      await notes.insert({ _id: "hers", owner: "ada", text: "a whale" });
      const [alone] = await hitsOf("ada");

      await notes.insert({ _id: "his", owner: "bob", text: "whale ".repeat(bytes / 6) });

      const inverted = vi.spyOn(PendingDocuments, "of");
      onTestFinished(() => inverted.mockRestore());

      const hers = await hitsOf("ada");
      const changes = [...inverted.mock.lastCall![0]];
      expect(hers).toEqual([alone]);
      expect(changes.every((change) => change?.document !== undefined)).toBe(isAnalyzed);
      expect(await hitsOf("bob")).toMatchObject([{ document: { _id: "his" } }]);
      expect((await notes.search("whale")).hits).toHaveLength(2);
    }),
);
