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
    name: "a feed with startOver takes a new snapshot after a drop, a rename and lost history",
    async run(database) {
      const things = database.collection<{ _id: string }>("things");
      await things.insert({ _id: "a" });
      await using feed = things.watch({}, { snapshot: true, startOver: true });
      const nextIds = async (): Promise<unknown> => {
        const { isSnapshot, changes } = await next(feed);
        return [isSnapshot, ...changes.map((change) => "id" in change && change.id)];
      };
      assert.deepEqual(await nextIds(), [true, "a"]);

      await things.insert({ _id: "b" });
      assert.deepEqual(await nextIds(), [undefined, "b"]);
      await things.drop();
      assert.deepEqual(await nextIds(), [true]);
      await database.collection("others").insert({ _id: "c" });
      await database.renameCollection("others", "things");
      assert.deepEqual(await nextIds(), [true, "c"]);
      await database.setChangeRetention({ mode: "off" });
      await expectError("CHANGES_OFF", nextIds);
      await things.insert({ _id: "d" });
      await database.setChangeRetention({ mode: "auto" });
      assert.deepEqual(await nextIds(), [true, "c", "d"]);
      await expectError("BAD_OPTION", async () => things.watch({}, { startOver: true }));
    },
  },
  {
    name: "after lost history, only the feed of keys that has startOver goes on",
    async run(database) {
      await database.kv.put("flag:a", 1);
      await using plain = database.kv.watch({ prefix: "flag:", snapshot: true });
      await using copy = database.kv.watch({ prefix: "flag:", snapshot: true, startOver: true });
      await Promise.all([next(plain), next(copy)]);

      await database.setChangeRetention({ mode: "off" });
      await database.kv.delete("flag:a");
      await database.setChangeRetention({ mode: "auto" });

      await expectError("HISTORY_LOST", () => next(plain));
      const { isSnapshot, changes } = await next(copy);
      assert.deepEqual([isSnapshot, changes], [true, []]);
      assert.equal(copy.isConnected, true);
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
