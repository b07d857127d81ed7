import assert from "node:assert/strict";
import { type ChangeFeed, type Commit } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

async function next<C>(feed: ChangeFeed<C>): Promise<Commit<C>> {
  for await (const commit of feed) return commit;
  throw new Error("the feed has ended");
}

export const CHANGE_CASES: readonly ConformanceCase[] = [
  {
    name: "watch delivers whole commits in their order, and goes on after a token",
    async run(database) {
      const things = database.collection<{ _id: number; n: number }, number>("things");
      const [one, two] = [
        { _id: 1, n: 1 },
        { _id: 2, n: 2 },
      ];
      await things.insert(one);
      const [all, some] = [database.watch(), things.watch({ n: 2 }, { snapshot: true })];
      const from = await all.token();
      assert.deepEqual((await next(some)).changes, []);

      await database.transaction(async (tx) => {
        await expectError("BAD_OPTION", async () => tx.collection("things").watch());
        await tx.collection("things").insert(two);
        await tx.put("k", 1);
      });
      await things.delete(1);

      const inserted = { type: "insert", collection: "things", id: 2, value: two };
      const { changes, token } = await next(all);
      assert.deepEqual(new Set(changes), new Set([inserted, { type: "put", key: "k", value: 1 }]));
      assert.deepEqual((await next(some)).changes, [inserted]);
      assert.deepEqual((await next(things.watch({}, { from }))).changes, [inserted]);
      assert.deepEqual((await next(database.watch({ from: token }))).changes, [
        { type: "delete", collection: "things", id: 1, previous: one },
      ]);
      await expectError("QUERY_UNKNOWN_OPERATOR", () => things.watch({ $nope: 1 }).token());
      assert.equal((await database.changeRetention()).isOn, true);
    },
  },
  {
    name: "return() ends a feed that waits for a commit, and a later loop misses nothing",
    async run(database) {
      const things = database.collection("things");
      await using feed = things.watch({ n: 2 });
      await feed.token();
      const commits = feed[Symbol.asyncIterator]();
      const waiting = commits.next();
      await things.insert({ n: 1 });

      await commits.return!();

      assert.equal((await waiting).done, true);
      await things.insert({ n: 2 });
      assert.equal((await next(feed)).changes.length, 1);
    },
  },
];
