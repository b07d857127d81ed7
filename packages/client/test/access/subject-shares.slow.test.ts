/** Bob and Ada have signed up at one site. Nothing that Bob does within his limits stops Ada. */
import { type Collection } from "@kvs/protocol";
import { expect, test } from "vitest";
import { codeOf } from "./access-world.ts";
import { type Site, startSite } from "./site-world.ts";

type Notes = Collection<Record<string, unknown>>;

const PATIENT = { timeout: 100_000 };
const UNTIMED = { ruledLimits: { queryMs: 0, lifetimeMs: 0 } };
/** It takes some milliseconds for each document that has `n`. */
const SLOW_SUM = {
  $reduce: {
    input: { $range: [0, { $cond: [{ $isNumber: "$n" }, 100_000, 0] }] },
    initialValue: 0,
    in: { $add: ["$$value", "$n"] },
  },
};

function slowQuery(variant: number): { filter: object } {
  return { filter: { $expr: { $lt: [SLOW_SUM, -variant] } } };
}

function notesOf(owner: string, count: number, text = ""): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, n) => ({ owner, n, text }));
}

async function signInBoth(site: Site): Promise<Record<"his" | "hers", Notes>> {
  const bob = await site.signIn("bob");
  const ada = await site.signIn("ada");
  return { his: bob.collection("notes"), hers: ada.collection("notes") };
}

function liveQueryCount({ server }: Site): number {
  return Number(/^kvs_live_queries (.*)$/m.exec(server.metrics())![1]);
}

async function startSlowLiveQueries(site: Site, his: Notes): Promise<void> {
  await site.root.collection("notes").insertMany(notesOf("bob", 20_000));
  for (let variant = 0; variant < 8; variant++)
    void codeOf(his.find(slowQuery(variant)).live().next());
  await expect.poll(() => liveQueryCount(site), PATIENT).toBe(8);
}

test("a live query gets its first result beside the slow live queries of another user", async () => {
  const site = await startSite(UNTIMED);
  const { his, hers } = await signInBoth(site);
  await hers.insert({ _id: "hers", owner: "ada" });
  await startSlowLiveQueries(site, his);

  const first = await hers
    .find({ filter: { _id: "hers" } })
    .live()
    .next();

  expect(first.value).toMatchObject({ documents: [{ _id: "hers" }] });
});

test("a shared live query does not wait for the slow queries of the user who opened it", async () => {
  const site = await startSite(UNTIMED);
  const { his } = await signInBoth(site);
  await site.root.collection("posts").setRules({ read: {} });
  await site.root.collection("posts").insert({ _id: "news" });
  await startSlowLiveQueries(site, his);
  const firstPosts = async (user: string) =>
    (await site.signIn(user)).collection("posts").find().live().next();
  void codeOf(firstPosts("bob"));
  await expect.poll(() => liveQueryCount(site), PATIENT).toBe(9);

  const first = await firstPosts("ada");

  expect(first.value).toMatchObject({ documents: [{ _id: "news" }] });
  expect(liveQueryCount(site)).toBe(9);
});

test("query_time ends the run of a live query, and not only its poll", async () => {
  const site = await startSite({ ruledLimits: { queryMs: 200 } });
  const { his } = await signInBoth(site);
  await site.root.collection("notes").insertMany(notesOf("bob", 20_000));

  await expect(his.find(slowQuery(0)).live().next()).rejects.toThrow("limits.ruled.query_time");

  // The sweep of idle queries would close it too, but only after ten seconds.
  await expect.poll(() => site.root.stats(), PATIENT).toMatchObject({ openCursors: 0 });
  expect(liveQueryCount(site)).toBe(0);
});

test("a live query follows its writes beside another user's slow filters on new documents", async () => {
  const site = await startSite(UNTIMED);
  const { his, hers } = await signInBoth(site);
  for (let variant = 0; variant < 8; variant++) {
    const live = his.find(slowQuery(variant)).live();
    await live.next();
    void codeOf(live.next());
  }
  const live = hers.find().live();
  await live.next();

  await his.insertMany(notesOf("bob", 5000));
  await hers.insert({ _id: "hers", owner: "ada" });

  expect((await live.next()).value).toMatchObject({ documents: [{ _id: "hers" }] });
});

test.for([false, true])(
  "the live results of one user leave memory for those of another (in a tenant: %s)",
  async (isTenant) => {
    const site = await startSite(UNTIMED);
    if (isTenant) await site.root.tenants().create("app", { adopt: true });
    const { his, hers } = await signInBoth(site);
    await site.root.collection("notes").insertMany(notesOf("bob", 100, "x".repeat(10_000)));
    await hers.insertMany(notesOf("ada", 100, "x".repeat(200)));
    const refusals: string[] = [];
    let count = 0;
    for (const size of [100, 10, 1]) {
      for (let code = "ok"; code === "ok"; count++) {
        const live = his.find({ filter: { n: { $gte: -count, $lt: size } } }).live();
        code = await codeOf(live.next());
        if (code === "ok") void codeOf(live.next());
        else refusals.push(code);
      }
    }

    const first = await hers
      .find({ sort: { _id: 1 }, limit: 100 })
      .live()
      .next();

    expect(refusals).toEqual(["MEMORY_LIMIT", "MEMORY_LIMIT", "MEMORY_LIMIT"]);
    expect(first.value).toHaveProperty("documents.length", 100);
  },
);

test("the daily limit counts what a user stores, and leaves deletes and other users alone", async () => {
  const site = await startSite({ ruledLimits: { queryMs: 0, writeBytesPerDay: 100_000 } });
  const { his, hers } = await signInBoth(site);
  await his.insert({ _id: "a", owner: "bob" });
  const grow = (length: number) =>
    his.updateMany({ _id: "a" }, [{ $set: { list: { $range: [1000, 1000 + length] } } }]);
  const bob = await site.signIn("bob");
  const inTransaction = () =>
    bob.transaction((tx) =>
      tx.collection("notes").insertMany(notesOf("bob", 1, "x".repeat(60_000))),
    );

  const codes = [];
  for (const write of [inTransaction, inTransaction, () => grow(20_000), () => grow(10)])
    codes.push(await codeOf(write()));

  expect(codes).toEqual(["ok", "QUOTA_EXCEEDED", "QUOTA_EXCEEDED", "ok"]);
  expect(await site.root.stats()).toMatchObject({ transactions: { open: 0 } });
  expect(await codeOf(hers.insertMany(notesOf("ada", 1, "x".repeat(60_000))))).toBe("ok");
  expect(await his.deleteMany({})).toMatchObject({ deletedCount: 2 });
});
