import { type Database } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type AccessWorld, THREE, codeOf, withAccess } from "./access-world.ts";
import { OWN, addTasks, countTasks, readRest } from "./ruled-world.ts";

test("a user and an API key with the access ruled have their name as the subject, and cannot choose another", () =>
  withAccess({ nodes: THREE }, async (world) => {
    await addTasks(world.root);
    const apiKey = await world.users.createApiKey("ada", { roles: ["ruled@app"] });
    const [ada, eve] = [await world.user("ada", "ruled@app"), await world.user("eve", "ruled")];
    const byKey = await world.connect({ apiKey, spreadReads: true });

    await ada.transaction((tx) => tx.collection("tasks").insert(OWN));

    expect(await Promise.all([ada, byKey, eve, world.root].map(countTasks))).toEqual([2, 2, 0, 3]);
    const refused = [
      eve.collection("tasks").insert(OWN),
      countTasks(eve.as({ sub: "ada" })),
      eve.as({ sub: "ada" }).begin(),
      ada.collection("members").count(),
      world.connect({ apiKey }, "other"),
    ];
    expect(await Promise.all(refused.map(codeOf))).toEqual(refused.map(() => "FORBIDDEN"));
  }));

test("ordinary grants decide first", () =>
  withAccess({}, async (world) => {
    await addTasks(world.root);
    const ada = await world.user("ada", "ruled@app", "read@app");
    const writer = await world.user("writer", "ruled@app", "write@app");
    const views = [
      ada,
      await ada.begin({ readOnly: true }),
      await ada.begin(),
      await writer.begin(),
    ];

    expect(await Promise.all(views.map(countTasks))).toEqual([2, 2, 2, 2]);
    expect(await codeOf(ada.as({ sub: "ada" }).collection("tasks").delete("a"))).toBe("FORBIDDEN");
    expect(await ada.collection("tasks").deleteMany({})).toMatchObject({ deletedCount: 1 });
  }));

test("a grant narrows the access ruled to a collection and to operations", () =>
  withAccess({}, async (world) => {
    await addTasks(world.root);
    await world.root.collection("members").setRules({ read: {} });
    await world.users.setRole("counter", [
      { access: "ruled", collection: "tasks", operations: ["count"] },
    ]);
    const ada = await world.user("ada", "counter");

    expect(await countTasks(ada)).toBe(1);
    expect(await codeOf(ada.collection("tasks").insert(OWN))).toBe("FORBIDDEN");
    expect(await codeOf(ada.collection("members").count())).toBe("FORBIDDEN");
  }));

test.each([
  [["write", "ruled"], "ok"],
  [["ruled"], "FORBIDDEN"],
])(
  "a cursor and a transaction of %j end when the first of those roles is revoked",
  (roles, afterwards) =>
    withAccess({}, async (world) => {
      await addTasks(world.root);
      await world.root.collection("tasks").insertMany(Array.from({ length: 3000 }, () => OWN));
      const ada = await world.user("ada", ...roles);
      const cursor = ada.collection("tasks").find()[Symbol.asyncIterator]();
      await cursor.next();
      const transaction = await ada.begin();
      await transaction.collection("tasks").delete("a");

      await world.users.revoke("ada", roles[0]!);

      expect(await codeOf(readRest(cursor))).toBe("FORBIDDEN");
      expect(await codeOf(transaction.commit())).toBe("FORBIDDEN");
      expect(await codeOf(countTasks(ada))).toBe(afterwards);
    }),
);

test("a defined role with the name ruled keeps its grants", () =>
  withAccess({}, async (world) => {
    const { users } = world;

    await users.setRole("ruled", [{ access: "read" }]);

    expect(await codeOf((await world.user("ada", "ruled@app")).kv.get("k"))).toBe("ok");
  }));

test("a write that races with its caller's removal commits before it, or fails", () =>
  withAccess({ nodes: THREE }, async (world) => {
    await addTasks(world.root);
    const ada = await world.user("ada", "ruled@app");
    const [members, tasks] = [world.root.collection("members"), world.root.collection("tasks")];
    const outcomes = new Set<string>();

    for (let leadMs = -12; leadMs <= 12; leadMs++) {
      const _id = String(leadMs);
      const [outcome, wasBefore] = await Promise.all([
        world
          .sleep(20 - leadMs)
          .then(() => codeOf(ada.collection("tasks").insert({ _id, ...OWN }))),
        world.sleep(10).then(() =>
          world.root.transaction(async (tx) => {
            await tx.collection("members").delete("ada");
            return (await tx.collection("tasks").get(_id)) !== undefined;
          }),
        ),
      ]);
      expect([outcome, await tasks.count({ _id })]).toEqual(
        wasBefore ? ["ok", 1] : ["FORBIDDEN", 0],
      );
      outcomes.add(outcome);
      await members.insert({ _id: "ada", ...OWN });
    }

    expect(outcomes.size).toBe(2);
  }));

test("a write does not overtake an earlier one that is sent again after a lock timeout", () =>
  withAccess({ ruledLimits: { queryMs: 0 } }, async (world) => {
    await addTasks(world.root);
    const tasks = (await world.user("ada", "ruled@app")).collection("tasks");
    const holder = await world.root.begin();
    await holder.collection("tasks").insert({ _id: "first" });

    const writes = Promise.all(["first", "second"].map((_id) => tasks.insert({ _id, ...OWN })));
    await world.sleep(7000);
    const early = await world.root.collection("tasks").get("second");
    await holder.rollback();

    expect([early, await writes]).toEqual([undefined, ["first", "second"]]);
  }));

test("the ruled account of a tenant obeys its rules, its quota and its state", () =>
  withAccess({}, async (world) => {
    const tenants = world.root.tenants();
    const { password } = await tenants.create("app", { quotas: { storageBytes: 10_000 } });
    await addTasks(await world.connect({ user: "app", password }));
    const apiKey = await world.users.createApiKey("ada", { tenant: "app", roles: ["ruled"] });
    const ada = await world.connect({ apiKey });

    await ada.collection("tasks").insert({ ...OWN, text: "x".repeat(20_000) });
    await tenants.get("app"); // measures its storage

    expect(await countTasks(ada)).toBe(2);
    expect(await codeOf(ada.collection("tasks").insert(OWN))).toBe("QUOTA_EXCEEDED");
    await tenants.suspend("app");
    expect(await codeOf(countTasks(ada))).toBe("TENANT_SUSPENDED");
  }));

/** Ada is ruled, and has ordinary rights to the notes, whose rules hide everything. */
async function editorOfNotes(world: AccessWorld): Promise<Database> {
  await addTasks(world.root);
  await world.root.collection("notes").insertMany(Array.from({ length: 3000 }, () => ({})));
  await world.root.collection("notes").setRules({ read: { isPublic: true } });
  await world.users.setRole("editor", [{ access: "admin", collection: "notes" }]);
  await world.users.setRole("keys", [{ access: "admin", operations: ["get", "put"] }]);
  return world.user("ada", "ruled@app", "editor", "keys");
}

test("each request of a transaction reaches what it reaches outside", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const ada = await editorOfNotes(world);
    const remove = [{ deleteOne: { filter: {} } }, { deleteOne: { filter: {} } }];

    await ada.transaction(async (tx) => {
      const [notes, tasks] = [tx.collection("notes"), tx.collection("tasks")];
      expect(await notes.bulkWrite(remove)).toMatchObject({ deletedCount: 2 });
      expect(await notes.aggregate([{ $unionWith: "tasks" }]).toArray()).toHaveLength(1);
      expect(await tasks.bulkWrite(remove)).toMatchObject({ deletedCount: 1 });
      expect(await notes.find().toArray()).toHaveLength(2998);
      expect(await codeOf(tx.collection("members").count())).toBe("FORBIDDEN");
      await tx.put("k", 1);
      expect(await tx.get("k")).toBe(1);
    });

    expect([await ada.collection("notes").count(), await countTasks(world.root)]).toEqual([
      2998, 1,
    ]);
    expect(await ada.as({}).transaction((tx) => tx.collection("notes").count())).toBe(0);
  }));

test("what a ruled transaction does with an ordinary grant ends with that grant", () =>
  withAccess({}, async (world) => {
    const ada = await editorOfNotes(world);
    const [reading, writing] = [await ada.begin(), await ada.begin()];
    const cursor = reading.collection("notes").find()[Symbol.asyncIterator]();
    await cursor.next();
    await writing.collection("notes").insert({});

    await world.users.revoke("ada", "editor");

    expect(await codeOf(readRest(cursor))).toBe("FORBIDDEN");
    expect(await reading.collection("notes").count()).toBe(0);
    expect(await codeOf(countTasks(writing))).toBe("FORBIDDEN");
    expect(await codeOf(writing.commit())).toBe("FORBIDDEN");
  }));

test("grants of some operations leave the others to the rules, also in a transaction", () =>
  withAccess({}, async (world) => {
    await addTasks(world.root);
    await world.users.setRole("some", [{ access: "admin", operations: ["find", "modify"] }]);
    const ada = await world.user("ada", "ruled@app", "some");

    expect([await countTasks(ada), await ada.transaction(countTasks)]).toEqual([1, 1]);
  }));
