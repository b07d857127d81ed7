import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { newStorage } from "../fixture.ts";

test.for([
  [{ owner: "ada", kind: "a" }, "TXN_CONFLICT"],
  [{ owner: "ada", kind: "b" }, "ok"],
  [{ owner: "bob", kind: "a" }, "ok"],
] as const)(
  "the commit of a ruled transaction tests its filter without $expr: after the insert of %j it gets %s",
  ([inserted, outcome]) =>
    new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
      const { engine } = await openEngine(environment, { path: "data" });
      const database = engine.database("default");
      const own = { owner: "$$user.sub" };
      await database.collection("notes").setRules({ read: own, write: own });
      const transaction = await database.as({ sub: "ada" }).begin();
      await transaction.collection("notes").count({ kind: "a", $expr: { $eq: ["$n", 1] } });
      await transaction.collection("notes").insert({ owner: "ada" });

      await database.collection("notes").insert(inserted);

      const committing = transaction.commit().then(() => "ok");
      expect(await committing.catch(({ code }: { code: string }) => code)).toBe(outcome);
    }),
);
