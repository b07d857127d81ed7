import { encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import { ExecutorDatabase, type ExecutorDatabaseDependencies } from "../../src/api/database.ts";
import type { HostedDatabase } from "../../src/api/hosted-database.ts";
import { hostedExecutor } from "../../src/hosting/hosted-executor.ts";
import type { DataRequest } from "../../src/requests/requests.ts";

function databaseOver(executor: object): ExecutorDatabase {
  return new ExecutorDatabase("app", { executor } as ExecutorDatabaseDependencies);
}

/** What a client sees of a program's database. */
function served(hosted: object): ExecutorDatabase {
  return databaseOver(hostedExecutor(hosted as HostedDatabase));
}

/** One of our databases in which a program has replaced some methods. */
function oursWith(methods: object): HostedDatabase {
  return Object.assign(databaseOver({ execute: bypass }), methods);
}

function bypass(): never {
  throw new Error("the program's method was bypassed");
}

const KINDS = [
  ["a program's own database", (methods: object): object => methods],
  ["a database with replaced methods", oursWith],
] as const;
const REFUSED = { code: "PROTOCOL_BAD_REQUEST", outcome: "none" };

test.each(KINDS)("%s answers distinct through its collections", async (_, make) => {
  const many = Array.from({ length: 1200 }, (_each, at) => at);
  const documents = (name: string): object => ({
    distinct: async (field: string, filter: object) => [name, field, filter, ...many],
  });

  const values = await served(make({ documents })).collection("c").distinct("f", { a: 1 });

  expect(values).toEqual(["c", "f", { a: 1 }, ...many]);
});

test.each(KINDS)("%s refuses what its collections have no method for", async (_, make) => {
  const collection = served(make({ documents: () => ({}) })).collection("c");

  await expect(collection.distinct("f")).rejects.toMatchObject(REFUSED);
  await expect(collection.drop()).rejects.toMatchObject(REFUSED);
});

test.each(KINDS)("%s is copied through its backup, which ends with the loop", async (_, make) => {
  const seen: unknown[] = [];
  async function* copy(): AsyncGenerator<Uint8Array> {
    try {
      for (let byte = 1; ; byte++) yield Uint8Array.of(byte);
    } finally {
      seen.push("ended");
    }
  }
  const database = served(make({ backup: () => ({ copy }) }));

  for await (const [byte] of database.backup().copy()) if (seen.push(byte) === 2) break;

  expect(seen).toEqual([1, 2, "ended"]);
});

test("a database without backup refuses a copy", async () => {
  const chunks = served({}).backup().copy()[Symbol.asyncIterator]();

  await expect(chunks.next()).rejects.toMatchObject(REFUSED);
});

test("distinct with more than a filter is refused, since the method takes no more", async () => {
  const executor = hostedExecutor(oursWith({ documents: () => ({ distinct: async () => [1] }) }));
  const request = { type: "distinct", collection: "c", field: "f", query: { skip: 1 } } as const;

  await expect(async () => executor.execute(request, {})).rejects.toMatchObject(REFUSED);
});

test("a token is refused where a program's find might ignore it", async () => {
  const executor = hostedExecutor(
    oursWith({ documents: () => ({ find: () => ({ count: () => 1 }) }) }),
  );
  const request = { type: "count", collection: "c", query: { after: "" } } as const;

  await expect(async () => executor.execute(request, {})).rejects.toMatchObject(REFUSED);
});

test("a request without a route does not bypass replaced collections", async () => {
  const executor = hostedExecutor(oursWith({ documents: () => ({}) }));
  const request = { type: "added later", collection: "c" } as unknown as DataRequest;

  await expect(async () => executor.execute(request, {})).rejects.toMatchObject(REFUSED);
});

test.each(KINDS)("%s may have a method of its own named execute", async (_, make) => {
  const hosted = make({
    execute: bypass,
    getRaw: () => ({ value: encodeDocument(7), version: 1 }),
  });

  expect(await served(hosted).kv.get("a")).toBe(7);
});

test.each(KINDS)("%s inserts up to 512 documents through its collections", async (_, make) => {
  const documents = (): object => ({ insert: async () => "one", insertMany: async () => ["many"] });
  const collection = served(make({ documents, insertRaw: async () => ["raw"] })).collection("c");
  const insert = (length: number): Promise<string[]> =>
    collection.insertMany(Array.from({ length }, () => ({})));

  expect(await Promise.all([1, 512, 513].map(insert))).toEqual([["one"], ["many"], ["raw"]]);
});

test("an insert does not bypass replaced collections", async () => {
  const hosted = oursWith({ documents: () => ({ insert: async () => "one" }) });

  expect(await served(hosted).collection("c").insert({})).toBe("one");
});
