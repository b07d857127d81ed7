/** The buffers of a batch are reused, so a reply that is still being sent must keep its own. */
import { BufferPool } from "@kvs/env/internal";
import { type Document } from "bson";
import { MongoClient } from "mongodb";
import { afterEach, expect, test, vi } from "vitest";
import { RawClient, until } from "./raw-client.ts";
import { startGateway } from "./world.ts";

const COUNT = 1500;

function documentsOf(letter: string): Document[] {
  return Array.from({ length: COUNT }, (_, _id) => ({ _id, text: letter.repeat(8000) }));
}

afterEach(() => void vi.restoreAllMocks());

test("a batch arrives unchanged while its reader stalls, and others read, compress or hang up", async () => {
  await using world = await startGateway();
  await using driver = new MongoClient(world.uri);
  await using compressing = new MongoClient(world.uri, { compressors: ["zlib"] });
  for (const name of ["a", "b"])
    await driver.db("shop").collection(name).insertMany(documentsOf(name));
  const stalled = await RawClient.at(world);
  const leaving = await RawClient.at(world);
  const take = vi.spyOn(BufferPool.prototype, "take");
  const takenPieces = (): Uint8Array[] =>
    take.mock.results
      .map(({ value }) => value as Uint8Array)
      .filter(({ length }) => length >= 1 << 20);
  const find = { find: "a", batchSize: COUNT, $db: "shop" };

  stalled.socket.pause();
  leaving.socket.pause();
  const answer = stalled.ask(find);
  void leaving.ask(find);
  await until(() => takenPieces().length >= 24);
  leaving.socket.destroy();
  const others: Document[][] = [];
  for (const client of [driver, compressing, driver])
    others.push(await client.db("shop").collection("b").find().toArray());
  stalled.socket.resume();

  const isOf = (letter: string, found: Document[]): boolean =>
    JSON.stringify(found) === JSON.stringify(documentsOf(letter));
  expect(isOf("a", (await answer)["cursor"].firstBatch)).toBe(true);
  expect(others.map((found) => isOf("b", found))).toEqual([true, true, true]);
  expect(takenPieces().length - new Set(takenPieces()).size).toBeGreaterThanOrEqual(20);
});
