/** What `mongodump`, `mongorestore`, GridFS and the shell send beyond the commands of applications. */
import { GridFSBucket, UUID } from "mongodb";
import { createHash } from "node:crypto";
import { pipeline } from "node:stream/promises";
import { expect, test } from "vitest";
import { PASSWORD, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";

test("a database may have any name that MongoDB allows, also in a role and a stream", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ann", ["readWrite@zürich@1:a"]);
  const client = await world.connect({ auth: { username: "ann", password: PASSWORD } });
  const staff = client.db("zürich@1:a").collection("staff");
  await using stream = staff.watch();
  await stream.tryNext();

  await staff.insertOne({ name: "Ada" });

  expect(await stream.next()).toMatchObject({ ns: { db: "zürich@1:a", coll: "staff" } });
  expect((await client.db().admin().listDatabases()).databases).toMatchObject([
    { name: "zürich@1:a" },
  ]);
  await expect(client.db("zürich").collection("staff").findOne()).rejects.toMatchObject({
    code: 13,
  });
  await expect(client.db("a b").collection("staff").findOne()).rejects.toMatchObject({ code: 73 });
});

test("applyOps creates a collection with its UUID, which it keeps through changes and renames", async () => {
  await using world = await startGateway({ isReplicated: true });
  const db = (await world.connect()).db("shop");
  const validator = { n: { $gt: 0 } };
  const apply = (ui: UUID): Promise<unknown> =>
    db
      .admin()
      .command({ applyOps: [{ op: "c", ns: "shop.$cmd", ui, o: { create: "c", validator } }] });
  const uuid = new UUID();

  expect(await apply(uuid)).toMatchObject({ applied: 1, results: [true] });
  await apply(uuid);
  await expect(apply(new UUID())).rejects.toMatchObject({ codeName: "NamespaceExists" });
  await db.createCollection("c", { validator });
  await db.command({ collMod: "c", validationLevel: "moderate" });
  await db.renameCollection("c", "d");

  const [listed] = await db.listCollections({ "info.uuid": uuid }, { nameOnly: false }).toArray();
  expect([listed!.name, listed!.options]).toEqual([
    "d",
    { validator, validationLevel: "moderate" },
  ]);
  expect(String(listed!.info!.uuid)).toBe(String(uuid));
});

test("a tool that reads or replays the oplog is told of KVS's own backup", async () => {
  await using world = await startGateway();
  const client = await world.connect();
  const applyOps = [
    { op: "c", ns: "shop.$cmd", o: { create: "c" } },
    { op: "i", ns: "shop.c", o: { _id: 1 } },
  ];

  await expect(client.db("local").collection("oplog.rs").findOne()).rejects.toThrow(
    "kvsctl backup",
  );
  await expect(client.db("admin").command({ applyOps })).rejects.toThrow("kvsctl backup");
  expect(await client.db("shop").listCollections().toArray()).toEqual([]);
});

test("a text index of an earlier version is built by the rules of version 3", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  const posts = db.collection("posts");
  await posts.insertOne({ title: "green apples" });

  await posts.createIndex({ title: "text" }, { textIndexVersion: 2 });

  expect(await posts.countDocuments({ $text: { $search: "apple" } })).toBe(1);
  expect((await posts.indexes())[1]).toMatchObject({ textIndexVersion: 3 });
  await expect(
    db.collection("c").createIndex({ a: "text" }, { textIndexVersion: 4 }),
  ).rejects.toThrow("textIndexVersion 4");
});

test("filemd5 sums the chunks of a file in their order, and notices a missing one", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("shop");
  const bucket = new GridFSBucket(db, { bucketName: "media" });
  const content = Uint8Array.from({ length: 1_500_000 }, (_, at) => at % 251);
  const upload = bucket.openUploadStream("film");
  await pipeline([Buffer.from(content)], upload);
  await pipeline([Buffer.from("other")], bucket.openUploadStream("other"));
  const sum = (): Promise<unknown> => db.command({ filemd5: upload.id, root: "media" });

  expect(await sum()).toMatchObject({
    numChunks: 6,
    md5: createHash("md5").update(content).digest("hex"),
  });
  expect(await db.command({ filemd5: upload.id })).toMatchObject({ numChunks: 0 });
  await db.collection("media.chunks").deleteOne({ files_id: upload.id, n: 2 });
  await expect(sum()).rejects.toMatchObject({ code: 10_040 });
});

test("usersInfo lists users with their roles, and no secret", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ann", ["readWrite@shop", "monitor"]);
  const db = (await world.connect({ auth: { username: "root", password: PASSWORD } })).db("shop");
  const roles = [
    { role: "readWrite", db: "shop" },
    { role: "monitor", db: "admin" },
  ];

  const all = await db.command({ usersInfo: 1 });
  const one = await db.command({ usersInfo: [{ user: "ann", db: "shop" }, "nobody"] });

  expect(all["users"]).toMatchObject([{ user: "ann" }, { user: "root" }]);
  expect(one["users"]).toEqual([
    { _id: "admin.ann", user: "ann", db: "admin", roles, mechanisms: ["SCRAM-SHA-256"] },
  ]);
  expect(await db.command({ usersInfo: 1, filter: { "roles.role": "monitor" } })).toMatchObject({
    users: [{ user: "ann" }],
  });
  await expect(db.command({ usersInfo: 1, showCredentials: true })).rejects.toMatchObject({
    code: 115,
  });
});
