import { CancelSource } from "@kvs/env";
import { type Database, type JoiningCursor } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { withAccess } from "./access/access-world.ts";
import { NODES, withReplicas } from "./replicated-world.ts";
import { withServer } from "./world.ts";

/** Joins the shared group of a handle, as a hook does. `seen` has the size of each result, and then the code of the error. */
async function join(db: Database, collection: string) {
  const seen: unknown[] = [];
  const cursor = db.collection(collection).find() as unknown as JoiningCursor<object>;
  const group = await cursor["~join"](
    {
      show: ({ length }) => seen.push(length),
      end: (error) => seen.push((error as { code?: string } | undefined)?.code),
    },
    new CancelSource().signal,
  );
  return { seen, caughtUp: () => group.caughtUp() };
}

test("a group outlasts an outage, during which caughtUp waits, and ends with its handle", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect({ timeoutMs: 2000 });
    const group = db.live({ a: db.collection("a").find(), b: db.collection("b").find() });
    await group.next();
    await db.transaction((tx) =>
      Promise.all(["a", "b"].map((name) => tx.collection(name).insert({}))),
    );

    for (const name of NODES) world.kill(name);
    const caughtUp = group.caughtUp().then(() => "caught up");
    expect(await Promise.race([caughtUp, world.sleep(8000)])).toBeUndefined();
    await Promise.all(NODES.map((name) => world.restart(name)));
    await caughtUp;
    const { a, b } = (await group.next()).value!;
    const last = group.next();
    await db.close();

    expect([a.documents.length, b.documents.length, (await last).done]).toEqual([1, 1, true]);
  }));

test("caughtUp includes one's own write where followers answer", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect({ consistency: "local" });
    const { seen, caughtUp } = await join(db, "c");

    for (let count = 1; count <= 20; count++) {
      await db.collection("c").insert({});
      await caughtUp();
      expect(seen.at(-1)).toBe(count);
    }
  }));

test("a query without the right leaves the shared group, and the others go on", () =>
  withAccess({}, async (world) => {
    const grants = ["a", "b"].map(
      (collection) => ({ access: "read", database: "app", collection }) as const,
    );
    await world.users.setRole("some", grants);
    const db = await world.user("ada", "some");
    const members = await Promise.all(["a", "secret", "b"].map((name) => join(db, name)));
    await members[0]!.caughtUp();

    await world.root.collection("b").insert({});
    await members[0]!.caughtUp();

    expect(members.map(({ seen }) => seen)).toEqual([[0], ["FORBIDDEN"], [0, 1]]);
  }));

test("queries that join one by one leave few polls at the server, also beyond one group", () =>
  withServer({ isOnDisk: true }, async ({ connect, server, sleep }) => {
    const db = await connect();
    const members = [];
    for (let count = 0; count < 65; count++) {
      members.push(await join(db, `c${count}`));
      await sleep(20);
    }
    const metrics = server().metrics();

    for (const name of ["c63", "c64"]) await db.collection(name).insert({});
    await sleep(500);

    expect(metrics).toContain("kvs_live_readers_waiting 5\n");
    expect(members.slice(62).map(({ seen }) => seen)).toEqual([[0], [0, 1], [0, 1]]);
  }));

test.for(["before", "after"])(
  "Ada never sees the edit of the commit that removes her %s a failover",
  (when) =>
    withReplicas({}, async (world) => {
      const leader = await world.leader();
      const db = await world.connect({ timeoutMs: 20_000 });
      await db
        .collection("members")
        .insertMany(["ada", "bob"].map((_id) => ({ _id, team: "red" })));
      await db.collection("tasks").insert({ _id: "t", team: "red", text: "old" });
      await db.collection("tasks").setRules({
        let: { teams: { from: "members", match: { _id: "$$user.sub" }, field: "team" } },
        read: { team: { $in: "$$teams" } },
      });
      const [ada, bob] = ["ada", "bob"].map((sub) =>
        db.as({ sub }).collection("tasks").find().live(),
      );
      const next = () => Promise.all([ada!.next(), bob!.next()]);
      await next();

      const waiting = when === "after" ? next() : undefined;
      if (when === "after") world.kill(leader);
      await db.transaction(async (tx) => {
        await tx.collection("tasks").updateOne({}, { $set: { text: "secret" } });
        await tx.collection("members").delete("ada");
      });
      if (when === "before") world.kill(leader);

      expect((await (waiting ?? next())).map(({ value }) => value!.changes)).toMatchObject([
        [{ type: "left", document: { text: "old" } }],
        [{ type: "changed", document: { text: "secret" } }],
      ]);
    }),
);

test("a newcomer that fails only beside the others leaves the group, and the others go on", () =>
  withAccess({}, async (world) => {
    await world.root.collection("tasks").setRules({ read: {} });
    await world.users.setRole("mixed", [
      { access: "ruled", database: "app" },
      { access: "read", database: "app", collection: "news" },
    ]);
    const db = await world.user("ada", "mixed");
    const tasks = await join(db, "tasks");
    await tasks.caughtUp();

    const news = await join(db, "news");
    await news.caughtUp();
    await world.root.collection("tasks").insert({});
    await tasks.caughtUp();

    expect([tasks.seen, news.seen]).toEqual([
      [0, 1],
      [0, "FORBIDDEN"],
    ]);
  }));
