import { type ClientSession, type Collection, type MongoClient } from "mongodb";
import { expect, test } from "vitest";
import { startGateway } from "../world.ts";

interface Post {
  _id: number;
  category: string;
  likes?: number;
}

/** Two transactions read the posts of a category, and then write and commit one after the other. */
async function overlap(
  client: MongoClient,
  write: (posts: Collection<Post>, session: ClientSession, at: number) => Promise<unknown>,
): Promise<unknown[]> {
  const posts = client.db("blog").collection<Post>("posts");
  await posts.insertOne({ _id: 0, category: "news" });
  const sessions = [client.startSession(), client.startSession()];
  for (const session of sessions) {
    session.startTransaction();
    await posts.find({ category: "news" }, { session }).toArray();
  }
  const results = [];
  for (const [at, session] of sessions.entries()) {
    const committed = write(posts, session, at).then(() => session.commitTransaction());
    results.push(await committed.then(() => "committed").catch((error: unknown) => error));
  }
  return results;
}

const addPost: Parameters<typeof overlap>[1] = (posts, session, at) =>
  posts.insertOne({ _id: at + 1, category: "news" }, { session });

test("under snapshot, transactions that write different documents both commit", async () => {
  await using world = await startGateway({ gateway: { isolation: "snapshot" } });

  expect(await overlap(await world.connect(), addPost)).toEqual(["committed", "committed"]);
});

test("under snapshot, two transactions that both put the first array into an index commit", async () => {
  await using world = await startGateway({ gateway: { isolation: "snapshot" } });
  const client = await world.connect();
  const posts = client.db("blog").collection("posts");
  await posts.createIndex({ tags: 1 });
  const sessions = [client.startSession(), client.startSession(), client.startSession()];
  for (const session of sessions) {
    session.startTransaction();
    await posts.insertOne({ tags: ["a", "z"] }, { session });
  }
  // Only a plan that knows of the arrays finds a document by different elements.
  const count = (session?: ClientSession): Promise<number> =>
    posts.countDocuments(
      { tags: { $gt: "m", $lt: "b" } },
      { hint: "tags_1", ...(session && { session }) },
    );

  const inside = await count(sessions[1]);
  await sessions[0]!.abortTransaction();
  await Promise.all(sessions.slice(1).map((session) => session.commitTransaction()));

  expect([inside, await count()]).toEqual([1, 2]);
});

test("under snapshot, an update that changes nothing does not conflict with a write of its document", async () => {
  await using world = await startGateway({ gateway: { isolation: "snapshot" } });

  const results = await overlap(await world.connect(), async (posts, session, at) => {
    await posts.updateOne(
      { _id: 0 },
      { $set: { category: at === 0 ? "old" : "news" } },
      { session },
    );
    await posts.deleteOne({ _id: 0, category: "sports" }, { session });
    await addPost(posts, session, at);
  });

  expect(results).toEqual(["committed", "committed"]);
});

test("under snapshot, the second of two transactions that take one unique key fails", async () => {
  await using world = await startGateway({ gateway: { isolation: "snapshot" } });
  const client = await world.connect();
  await client.db("blog").collection("posts").createIndex({ likes: 1 }, { unique: true });

  const results = await overlap(client, (posts, session, at) =>
    posts.insertOne({ _id: at + 1, category: "news", likes: 7 }, { session }),
  );

  expect(results).toMatchObject(["committed", { code: 112 }]);
});

test("by default the second of them fails, and its message names the setting", async () => {
  await using world = await startGateway();

  const [first, second] = await overlap(await world.connect(), addPost);

  expect(first).toBe("committed");
  expect(second).toMatchObject({ code: 112, errorLabels: ["TransientTransactionError"] });
  expect(String(second)).toContain("--mongodb-isolation snapshot");
});

test("a reader of a hot document that fails before its commit is told of the setting too", async () => {
  await using world = await startGateway();
  const client = await world.connect();
  const posts = client.db("blog").collection<Post>("posts");
  await posts.insertOne({ _id: 0, category: "news" });
  const failure = async (id: number): Promise<{ step: string; error: unknown } | undefined> => {
    await using session = client.startSession();
    session.startTransaction();
    await posts.insertOne({ _id: id, category: "news" }, { session });
    await posts.findOne({ _id: 0 }, { session });
    await posts.updateOne({ _id: 0 }, { $inc: { likes: 1 } });
    let step = "find";
    try {
      await posts.findOne({ _id: id }, { session });
      step = "commit";
      await session.commitTransaction();
      return undefined;
    } catch (error) {
      return { step, error };
    }
  };
  let failed = await failure(1);

  for (let id = 2; failed?.step === "commit" && id < 100; id++) failed = await failure(id);

  const error = { code: 112, errorLabels: ["TransientTransactionError"] };
  expect(failed).toMatchObject({ step: "find", error });
  expect(String(failed!.error)).toContain("--mongodb-isolation snapshot");
});

test.each(["snapshot", "serializable"] as const)(
  "under %s, the second writer of a document fails, and no setting is advised",
  async (isolation) => {
    await using world = await startGateway({ gateway: { isolation } });

    const [first, second] = await overlap(await world.connect(), (posts, session) =>
      posts.updateOne({ _id: 0 }, { $inc: { likes: 1 } }, { session }),
    );

    expect(first).toBe("committed");
    expect(second).toMatchObject({ code: 112, errorLabels: ["TransientTransactionError"] });
    expect(String(second)).not.toContain("--mongodb-isolation");
  },
);

test.each(["snapshot", "serializable"] as const)(
  "under %s, withTransaction commits although its document is written during every attempt",
  async (isolation) => {
    await using world = await startGateway({ gateway: { isolation } });
    const client = await world.connect();
    const posts = client.db("blog").collection<Post>("posts");
    await posts.insertOne({ _id: 0, category: "news", likes: 0 });
    const native = await world.databases.open("blog");
    const likes: Promise<unknown>[] = [];

    await client.withSession((session) =>
      session.withTransaction(
        async () => {
          await posts.findOne({ category: "news" }, { session });
          const like = { isDone: false };
          likes.push(
            posts.updateOne({ _id: 0 }, { $inc: { likes: 1 } }).then(() => (like.isDone = true)),
          );
          await expect
            .poll(async () => like.isDone || (await native.stats()).transactions.waits > 0, {
              interval: 1,
            })
            .toBe(true);
          await posts.updateOne({ _id: 0 }, { $set: { category: "old" } }, { session });
        },
        { timeoutMS: 20_000 },
      ),
    );

    await Promise.all(likes);
    expect(likes.length).toBeGreaterThanOrEqual(3);
    expect(await posts.findOne()).toEqual({ _id: 0, category: "old", likes: likes.length });
  },
);

test("more transactions on one document than the driver has connections all commit", async () => {
  await using world = await startGateway({});
  const client = await world.connect();
  const posts = client.db("blog").collection<Post>("posts");
  await posts.insertOne({ _id: 0, category: "news", likes: 0 });
  const like = async (session: ClientSession) => {
    const { likes } = (await posts.findOne({ _id: 0 }, { session }))!;
    await posts.updateOne({ _id: 0 }, { $set: { likes: likes! + 1 } }, { session });
  };

  await Promise.all(
    Array.from({ length: 200 }, () => client.withSession((each) => each.withTransaction(like))),
  );

  expect(await posts.findOne({ _id: 0 })).toMatchObject({ likes: 200 });
});
