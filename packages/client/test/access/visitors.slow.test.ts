import { type ServerOptions } from "@kvs/server";
import { expect, test } from "vitest";
import { codeOf } from "./access-world.ts";
import { type Site, jwtOf, startSite } from "./site-world.ts";

async function startPublicSite(options: Partial<ServerOptions> = {}): Promise<Site> {
  const site = await startSite({
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
    login: { visitorDatabase: "app" },
    ...options,
  });
  await site.root.collection("notes").insertMany([
    { _id: "public", owner: "ada", isPublic: true },
    { _id: "private", owner: "ada" },
    { _id: "of the address", owner: "127.0.0.1" },
  ]);
  return site;
}

test("a client without credentials is refused unless visitors are allowed in its database", async () => {
  const closed = await startSite();
  const open = await startPublicSite();

  expect(await codeOf(closed.connect())).toBe("UNAUTHENTICATED");
  expect(await codeOf(open.connect({}, "other"))).toBe("UNAUTHENTICATED");
  expect(await codeOf(open.connect({}, "default"))).toBe("UNAUTHENTICATED");
});

test("a visitor reads and follows only what the rules allow for empty claims", async () => {
  const site = await startPublicSite();
  const visitor = await site.connect();
  const notes = visitor.collection("notes");
  const live = notes.find().live();
  await live.next();

  await site.root.collection("notes").insert({ _id: "new", isPublic: true });

  expect((await live.next()).value).toHaveProperty("documents.length", 2);
  expect(await notes.distinct("_id")).toEqual(["new", "public"]);
  expect(await notes.get("private")).toBeUndefined();
  expect(await visitor.transaction((tx) => tx.collection("notes").count())).toBe(2);
});

test("a visitor may not write even where the rules allow it, nor use anything but documents", async () => {
  const site = await startPublicSite();
  await site.root.collection("wall").setRules({ read: {}, write: {} });
  await site.root.collection("wall").insert({ _id: "a" });
  const visitor = await site.connect();
  const wall = visitor.collection("wall");

  const calls = [
    wall.insert({}),
    wall.insertMany([{}, {}]),
    wall.update("a", { n: 1 }),
    wall.deleteMany({}),
    wall.createIndex("n"),
    visitor.transaction((tx) => tx.collection("wall").insert({})),
    visitor.as({ sub: "ada" }).collection("notes").count(),
    visitor.collection("without rules").count(),
    visitor.kv.get("k"),
    visitor.stats(),
    visitor.operations().list(),
  ];

  expect(await Promise.all(calls.map(codeOf))).toEqual(calls.map(() => "FORBIDDEN"));
  expect(await wall.find().toArray()).toEqual([{ _id: "a" }]);
});

test("wrong or expired credentials never fall back to a visitor", async () => {
  const site = await startPublicSite();

  const logins = [
    { jwt: jwtOf({ sub: "ada", exp: 1 }) },
    { jwt: `${jwtOf({ sub: "ada" })}x` },
    { apiKey: "kvs_wrong" },
    { user: "root", password: "wrong" },
  ];

  for (const login of logins) expect(await codeOf(site.connect(login))).toBe("UNAUTHENTICATED");
});

test("the visitors of one address share the limits of one ruled caller", async () => {
  const site = await startPublicSite({ ruledLimits: { transactions: 1, lifetimeMs: 0 } });
  await (await site.connect()).begin();

  const second = (await site.connect()).begin();

  await expect(second).rejects.toThrow("limits.ruled.transactions");
  expect(await codeOf((await site.signIn("127.0.0.1")).begin())).toBe("ok");
});
