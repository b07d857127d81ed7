import { type AccessRequest, REQUEST_FORMATS } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { SERVER_URL, withServer } from "./world.ts";

const FORBIDDEN = { code: "FORBIDDEN", outcome: "none", retryable: false };

test("a server that allows only reads refuses each write, also within a transaction", async () => {
  let isReadOnly = false;
  const authorize = ({ access }: AccessRequest) => !isReadOnly || access === "read";
  await withServer({ server: { authorize } }, async ({ environment }) => {
    const database = await connectWith(environment, SERVER_URL);
    const [people, cluster] = [database.collection("people"), database.cluster()];
    await people.insert({ _id: "ada" });
    await database.kv.put("a", 1);
    isReadOnly = true;

    for (const call of [
      () => database.kv.put("a", 2),
      () => database.kv.delete("a"),
      () => database.kv.batch([{ type: "delete", key: "a" }]),
      () => people.insert({}),
      () => people.update("ada", { born: 1815 }),
      () => people.delete("ada"),
      () => people.drop(),
      () => database.transaction((tx) => tx.put("a", 2)),
      () => database.transaction((tx) => tx.getForUpdate("a")),
      () => database.commitPrepared("g"),
      () => database.checkpoint(),
      () => cluster.addNode(),
      () => cluster.transferLeadership(),
      () => cluster.leaveCluster("n2"),
    ]) {
      await expect(call()).rejects.toMatchObject(FORBIDDEN);
    }

    expect(await database.transaction((tx) => tx.get("a"))).toBe(1);
    expect(await people.find().toArray()).toEqual([{ _id: "ada" }]);
    await expect(people.drop()).rejects.toThrow(
      'admin access to collection "people" of database "app"',
    );
  });
});

test("of the requests that change something, only a commit needs no more than read access", () => {
  const formats = Object.values(REQUEST_FORMATS);

  const cheap = formats.filter(({ kind, access }) => kind.isWrite && access === "read");

  expect(cheap.map(({ kind }) => kind.name)).toEqual(["commit"]);
});

test("the check learns who asks what of which collection, and how", async () => {
  const asked: AccessRequest[] = [];
  const authorize = (each: AccessRequest) => asked.push(each) > 0;
  await withServer({ server: { authorize } }, async ({ connect }) => {
    const tx = await (await connect()).begin();
    await tx.collection("people").count();
    await tx.commit();

    const context = {
      principal: { type: "anonymous" },
      transaction: tx.id,
      deadlineMs: expect.any(Number),
    };
    expect(asked.slice(-2)).toMatchObject([
      { database: "app", collection: "people", request: { type: "count" }, context },
      { database: "app", collection: undefined, request: { type: "commit" }, context },
    ]);
  });
});

test.each(["commit", "prepare"])(
  "a refused %s frees the locks of its transaction",
  async (type) => {
    const authorize = ({ request }: AccessRequest) => request.type !== type;
    await withServer({ server: { authorize } }, async ({ connect }) => {
      const database = await connect();
      const tx = await database.begin();
      await tx.put("a", 1);

      await expect(type === "commit" ? tx.commit() : tx.prepare("g")).rejects.toMatchObject(
        FORBIDDEN,
      );

      await database.kv.put("a", 2, { ifVersion: 0 });
      expect(await database.kv.get("a")).toBe(2);
    });
  },
);

test.each([
  ["returns a promise", async () => true],
  ["throws", () => JSON.parse("")],
])("a check that %s refuses", async (_how, authorize) => {
  await withServer({ server: { authorize: authorize as never } }, async ({ connect }) => {
    const database = await connect();

    await expect(database.kv.get("a")).rejects.toMatchObject(FORBIDDEN);
  });
});

test("a rename is authorized for both names, a bypass as admin access, and a list name by name", async () => {
  let isStrict = false;
  const authorize = ({ access, collection }: AccessRequest) =>
    !isStrict || (collection !== "hidden" && (access !== "admin" || collection === "mine"));
  await withServer({ server: { authorize } }, async ({ environment }) => {
    const database = await connectWith(environment, SERVER_URL);
    for (const name of ["hidden", "mine", "shared"]) await database.createCollection(name);
    isStrict = true;

    const bypassing = database.collection("shared").insertMany([{}], { bypassValidation: true });
    await expect(bypassing).rejects.toMatchObject(FORBIDDEN);
    await expect(database.renameCollection("mine", "other")).rejects.toMatchObject(FORBIDDEN);

    expect((await database.collections()).map(({ name }) => name)).toEqual(["mine", "shared"]);
  });
});
