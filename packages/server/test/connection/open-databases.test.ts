import type { DatabaseProvider, HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { DEFAULT_LIMITS } from "../../src/base/server-limits.ts";
import { OpenDatabases } from "../../src/connection/open-databases.ts";

function fixture(limit = DEFAULT_LIMITS.databasesMax): {
  databases: OpenDatabases;
  closed: string[];
} {
  const closed: string[] = [];
  const open: DatabaseProvider["open"] = async (name) =>
    ({ close: async () => void closed.push(name) }) as unknown as HostedDatabase;
  return { databases: new OpenDatabases({ open }, limit), closed };
}

test("by default more than 10,000 databases can be in use at once", async () => {
  const { databases, closed } = fixture();

  for (let number = 0; number <= 10_000; number++) await databases.acquire(`tenant${number}`);

  expect([databases.count, closed]).toEqual([10_001, []]);
});

test("of the unused databases, the thousand that were used last stay open", async () => {
  const { databases, closed } = fixture();
  const use = async (name: string): Promise<void> => (await databases.acquire(name)).release();
  await databases.acquire("held");
  for (let number = 0; number < 1000; number++) await use(`test${number}`);
  await use("test0");

  for (const name of ["new", "newer"]) await use(name);

  expect([databases.count, closed]).toEqual([1001, ["test1", "test2"]]);
});

test("an owner has only its share of the databases in use, and may join those of others", async () => {
  const { databases } = fixture(4);
  const [first] = [await databases.acquire("a", "loud"), await databases.acquire("b", "loud")];

  await expect(databases.acquire("c", "loud")).rejects.toThrow(
    "loud has reached its share of 2 open databases",
  );
  const quiet = await databases.acquire("q", "quiet");
  (await databases.acquire("q", "loud")).release();

  quiet.release();
  first.release();
  await databases.acquire("c", "loud");
});
