import { MongoClient } from "mongodb";
import { expect, onTestFinished, test, vi } from "vitest";
import { MongoMemoryServer } from "../src/index.ts";

test("users have the rights of MongoDB's roles, and two of one name are reported", async () => {
  const warnings = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warnings.mockRestore());
  const extraUsers = [
    { createUser: "app", pwd: "secret", roles: ["readWrite"], database: "shop" },
    { createUser: "app", pwd: "secret", roles: ["read"], database: "blog" },
    { createUser: "watcher", pwd: "secret", roles: ["clusterMonitor"] },
    { createUser: "watcher", pwd: "another", roles: ["root"] },
  ];
  await using server = await MongoMemoryServer.create({ auth: { enable: true, extraUsers } });
  const logIn = (username: string): Promise<MongoClient> =>
    MongoClient.connect(server.getUri(), { auth: { username, password: "secret" } });
  await using app = await logIn("app");
  await using watcher = await logIn("watcher");
  const people = app.db("shop").collection("people");

  await people.createIndex({ email: 1 }, { unique: true });
  await people.insertOne({ email: "a" });

  await expect(people.insertOne({ email: "a" })).rejects.toMatchObject({ code: 11_000 });
  expect(await watcher.db("shop").stats()).toMatchObject({ objects: 1, indexes: 2 });
  await expect(watcher.db("shop").dropDatabase()).rejects.toMatchObject({ code: 13 });
  expect(await app.db("blog").collection("posts").findOne()).toBeNull();
  expect(await people.drop()).toBe(true);
  expect(warnings.mock.calls.map(([message]) => message)).toEqual([
    expect.stringMatching(/named app.*they are merged into one/u),
    expect.stringMatching(/named watcher.*only the first can log in/u),
  ]);
});
