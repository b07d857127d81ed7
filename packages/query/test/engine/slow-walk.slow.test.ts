/** Walks whose function is slow, in virtual time, while an application updates the same documents. */
import { sleep } from "@kvs/env";
import { type Migration, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

interface User {
  readonly _id: number;
  readonly hashes?: number;
  readonly logins?: number;
}

interface Workload {
  readonly userCount: number;
  /** How long the walk's function takes for a user. */
  readonly workMs: (id: number) => number;
  /** The user that the application updates at its nth write, once in five seconds. */
  readonly updatedId: (nth: number) => number;
}

test.each<[string, Workload]>([
  ["every document", { userCount: 500, workMs: () => 80, updatedId: (nth) => (nth * 137) % 500 }],
  [
    "only the later documents",
    { userCount: 300, workMs: (id) => (id < 200 ? 0 : 400), updatedId: (nth) => 200 + (nth % 100) },
  ],
  [
    "a document that is updated during every attempt",
    { userCount: 3, workMs: () => 40_000, updatedId: () => 1 },
  ],
])("a walk with default options finishes if it is slow for %s", (_name, workload) =>
  withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    const { userCount, workMs, updatedId } = workload;
    const users = database.collection<User, number>("users");
    await users.insertMany(Array.from({ length: userCount }, (_, _id) => ({ _id })));
    const progress = { calls: 0, logins: 0, isDone: false };
    const run: Migration["run"] = (step) =>
      step.walk<User>("users", async ({ _id }) => {
        if (++progress.calls > 2 * userCount + 5) throw new Error("too many repeated calls");
        if (workMs(_id) > 0) await sleep(clock, workMs(_id));
        return { $inc: { hashes: 1 } };
      });
    const application = async (): Promise<void> => {
      for (let nth = 1; !progress.isDone; nth++) {
        await sleep(clock, 5000);
        const update = users.update(updatedId(nth), { $inc: { logins: 1 } });
        progress.logins += Number(await update.catch(() => false));
      }
    };

    await Promise.all([
      application(),
      migrate(database, { collections: {}, migrations: [{ name: "hash", run }] }).finally(() => {
        progress.isDone = true;
      }),
    ]);

    const stored = await users.find().toArray();
    expect(stored.filter(({ hashes }) => hashes !== 1)).toEqual([]);
    expect(stored.reduce((sum, { logins = 0 }) => sum + logins, 0)).toBe(progress.logins);
  }),
);

test("a slow walk that deletes documents commits as it goes, and visits each document once", () =>
  withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    const ids = Array.from({ length: 10 }, (_, id) => id);
    await database.collection<User, number>("users").insertMany(ids.map((_id) => ({ _id })));
    const visited: number[] = [];
    const transactions = new Set<string>();
    const run: Migration["run"] = (step) =>
      step.walk<User>("users", async ({ _id }, tx) => {
        visited.push(_id);
        transactions.add(tx.id);
        await sleep(clock, 600);
        await tx.collection<User, number>("users").delete(_id);
      });

    await migrate(database, { collections: {}, migrations: [{ name: "delete", run }] });

    expect(visited).toEqual(ids);
    expect(transactions.size).toBe(5);
  }));

test("a slow walk skips no document if another client deletes one from the running batch", () =>
  withDatabase(newStorage(), async (database, { environment: { clock } }) => {
    const users = database.collection<User, number>("users");
    await users.insertMany(Array.from({ length: 6 }, (_, _id) => ({ _id })));
    const run: Migration["run"] = (step) =>
      step.walk<User>("users", async ({ _id }) => {
        if (_id === 1) await users.delete(0);
        await sleep(clock, 600);
        return { $inc: { hashes: 1 } };
      });

    await migrate(database, { collections: {}, migrations: [{ name: "hash", run }] });

    expect([await users.count(), await users.count({ hashes: 1 })]).toEqual([5, 5]);
  }));
