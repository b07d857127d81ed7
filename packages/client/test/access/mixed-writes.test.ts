import { type Grant, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { codeOf, withAccess } from "./access-world.ts";

type Write = (tx: Transaction) => Promise<unknown>;

/** Each right, as its own role, and a write that needs it. */
const RIGHTS: Readonly<Record<string, readonly [Grant, Write]>> = {
  put: [{ access: "write", operations: ["put"] }, (tx) => tx.put("a", 1)],
  delete: [{ access: "write", operations: ["delete"] }, (tx) => tx.delete("b")],
  batch: [
    { access: "write", operations: ["batch"] },
    (tx) => tx.batch([{ type: "put", key: "c", value: 1 }]),
  ],
  insert: [
    { access: "write", collection: "a", operations: ["insert"] },
    (tx) => tx.collection<object>("a").insert({}),
  ],
  insertElsewhere: [
    { access: "write", collection: "b", operations: ["insert"] },
    (tx) => tx.collection<object>("b").insert({}),
  ],
  update: [
    { access: "write", collection: "a", operations: ["update"] },
    (tx) => tx.collection<object>("a").update("1", { n: 1 }),
  ],
  remove: [
    { access: "write", collection: "a", operations: ["remove"] },
    (tx) => tx.collection("a").delete("2"),
  ],
  // A list of inserts needs `modify` alone. A write by a filter needs `find` besides.
  modify: [
    { access: "write", collection: "a", operations: ["modify"] },
    (tx) => tx.collection<object>("a").bulkWrite([{ insertOne: { document: {} } }]),
  ],
  find: [
    { access: "read", collection: "a", operations: ["find"] },
    (tx) => tx.collection("a").updateMany({}, { $set: { n: 2 } }),
  ],
};

test.each(["in order", "reversed"])(
  "a transaction with many kinds of writes, %s, cannot commit after losing any one right",
  (order) =>
    withAccess({}, async (world) => {
      const { users, root } = world;
      const names = Object.keys(RIGHTS);
      const writes = Object.values(RIGHTS).map(([, write]) => write);
      for (const [name, [grant]] of Object.entries(RIGHTS)) await users.setRole(name, [grant]);
      await users.setRole("unused", [{ access: "write", collection: "c" }]);
      await root.collection<object>("a").insertMany([{ _id: "1" }, { _id: "2" }]);
      const ada = await world.user("ada", "unused", ...names);
      const outcomeWithout = async (role: string): Promise<string> => {
        const tx = await ada.begin();
        for (const write of order === "reversed" ? writes.toReversed() : writes) await write(tx);
        await users.revoke("ada", role);
        const outcome = await codeOf(tx.commit());
        await users.grant("ada", role);
        return `${role} ${outcome}`;
      };

      const outcomes = [];
      for (const name of names) outcomes.push(await outcomeWithout(name));

      expect(outcomes).toEqual(names.map((name) => `${name} FORBIDDEN`));
      expect(await root.collection("a").find().toArray()).toEqual([{ _id: "1" }, { _id: "2" }]);
      expect([await root.kv.get("a"), await root.collection("b").count()]).toEqual([undefined, 0]);
      expect(await outcomeWithout("unused")).toBe("unused ok");
    }),
);
