import assert from "node:assert/strict";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** No pause of a busy machine ends such a lease. */
const LONG = { ttlMs: 600_000 };

export const LEASE_CASES: readonly ConformanceCase[] = [
  {
    name: "a lease has one holder at a time, and its tokens rise",
    async run(database) {
      const tokens: number[] = [];

      await Promise.all(
        Array.from({ length: 8 }, async () => {
          const lease = await database.lease("counter", LONG);
          tokens.push(lease.token);
          await database.kv.put("n", ((await database.kv.get<number>("n")) ?? 0) + 1);
          await lease.release();
        }),
      );

      assert.equal(await database.kv.get("n"), 8);
      assert.ok(tokens.every((token, at) => at === 0 || token > tokens[at - 1]!));
      assert.equal(await database.collection("_kvs.leases").count({ _kvs: { $ne: "counter" } }), 0);
    },
  },
  {
    name: "leaseHolder names the present holder, and nobody once the lease is released or its holder is silent",
    async run(database) {
      assert.equal(await database.leaseHolder("leader"), undefined);
      const first = await database.lease("leader", { ...LONG, holder: "node-a" });
      assert.deepEqual(await database.leaseHolder("leader"), {
        holder: "node-a",
        token: first.token,
      });
      await first.release();
      assert.equal(await database.leaseHolder("leader"), undefined);
      const { token } = await database.lease("leader", LONG);
      assert.deepEqual(await database.leaseHolder("leader"), { holder: undefined, token });

      const dead = { _kvs: "heartbeat", holder: "x", ttlMs: 100, beat: 1, renewedAtMs: 0 };
      await database.collection("_kvs.leases").insert({ _id: "heartbeat/dead", ...dead });
      await database
        .collection("_kvs.leases")
        .insert({ _id: "heartbeat/silent", ...dead, ...LONG });

      assert.equal(await database.leaseHolder("dead"), undefined);
      const signal = AbortSignal.timeout(50);
      await assert.rejects(database.leaseHolder("silent", { signal }), { name: "TimeoutError" });
      await expectError("BAD_OPTION", () => database.lease("other", { holder: 1 as never }));
    },
  },
  {
    name: "one of several tries gets a lease, and a signal ends the wait for it",
    async run(database) {
      const tried = await Promise.all([1, 2, 3].map(() => database.tryLease("one", LONG)));
      const controller = new AbortController();
      const waiting = database.lease("one", { signal: controller.signal });
      const other = await database.lease("other", LONG);

      controller.abort(new Error("enough"));

      await assert.rejects(waiting, /enough/);
      assert.equal(tried.filter((lease) => lease !== undefined).length, 1);
      assert.ok(other.signal instanceof AbortSignal && !other.signal.aborted);
    },
  },
  {
    name: "a transaction of a lease writes nothing once another has the lease",
    async run(database) {
      const lease = await database.lease("billing", LONG);
      await lease.transaction((tx) => tx.put("bill", 1));

      await expectError("LEASE_LOST", () =>
        lease.transaction(async (tx) => {
          await tx.put("bill", 2);
          await database.collection("_kvs.leases").delete("heartbeat/billing");
          await database.tryLease("billing", LONG);
        }),
      );
      await lease.release();

      assert.equal(await database.kv.get("bill"), 1);
      assert.ok(lease.signal.aborted);
      assert.equal(await database.tryLease("billing"), undefined);
    },
  },
  {
    name: "closing a database releases its leases, and ends its waits",
    needs: "connect",
    async run(database, { connect }) {
      const other = await connect!();
      const first = await other.lease("one", LONG);
      const refused = expectError("TXN_CLOSED", () => other.lease("one"));
      const waiting = database.lease("one", LONG);

      await other.close();

      await refused;
      assert.ok((await waiting).token > first.token);
      await expectError("LEASE_LOST", () => first.transaction(async () => {}));
    },
  },
  {
    name: "leases refuse wrong arguments, and leave a user's collection alone",
    async run(database) {
      const users = database.collection("_kvs.leases");
      await users.insert({ _id: "mine" });

      await expectError("BAD_OPTION", () => database.lease(""));
      await expectError("BAD_OPTION", () => database.lease("a", { ttlMs: 10 }));
      await expectError("BAD_OPTION", () => database.lease("a", { ttl: 1000 } as object));
      await expectError("COLLECTION_EXISTS", () => database.lease("a"));
      assert.deepEqual(await users.find().toArray(), [{ _id: "mine" }]);

      await users.drop();
      const lease = await database.lease("a", LONG);
      await expectError("BAD_OPTION", () =>
        lease.transaction(async () => {}, { isolation: "snapshot" }),
      );
    },
  },
];
