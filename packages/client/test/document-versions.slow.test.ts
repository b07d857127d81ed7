import { expect, test } from "vitest";
import { withReplicas } from "./replicated-world.ts";

test.for(["delete", "drop"])(
  "a new leader starts a document above the version that a %s removed under the old leader",
  (removal) =>
    withReplicas({}, async (world) => {
      const leader = await world.leader();
      await using db = await world.connect();
      const seats = db.collection("seats");
      await seats.insert({ _id: "12A", holder: "ada" });
      await seats.update("12A", { holder: "ada", isPaid: true });
      await (removal === "drop" ? seats.drop() : seats.delete("12A"));

      world.kill(leader);
      await seats.insert({ _id: "12A", holder: "bob" });

      expect((await seats.getDocument("12A"))!._version).toBeGreaterThan(2);
    }),
);
