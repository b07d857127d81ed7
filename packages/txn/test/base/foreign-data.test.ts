import { type Environment } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { Store, restoreCopy } from "../../src/index.ts";
import { openWithTransactions } from "../../src/transactions/opened-store.ts";
import { SMALL, newStorage } from "../fixture.ts";

async function createFiles({ disk }: Environment, names: readonly string[]): Promise<void> {
  await disk.makeDirectory("store");
  for (const name of names) await (await disk.open(`store/${name}`, { create: true })).close();
}

test.each([
  ["LevelDB", ["CURRENT", "MANIFEST-000002"]],
  ["MongoDB", ["WiredTiger"]],
  ["PostgreSQL", ["PG_VERSION"]],
  ["MySQL", ["ibdata1"]],
  ["LMDB", ["data.mdb"]],
])("a store is neither created nor restored in a folder of %s", (name, files) =>
  new InstantWorld(newStorage()).run(async (environment) => {
    await createFiles(environment, files);
    await using original = await Store.open(environment, { ...SMALL, path: "original" });
    const refusal = { code: "DISK_EXISTS", message: expect.stringContaining(name) };

    await expect(Store.open(environment, SMALL)).rejects.toMatchObject(refusal);
    const restoring = restoreCopy(environment, original.hotCopy(), "store");
    await expect(restoring).rejects.toMatchObject(refusal);

    expect(await environment.disk.list("store")).toEqual(files);
  }),
);

test("a store is created beside unrelated files, and an existing one opens beside LevelDB's", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    await createFiles(environment, ["CURRENT", "app.sqlite"]);
    await (await Store.open(environment, SMALL)).close();
    await createFiles(environment, ["MANIFEST-000002"]);

    await using store = await Store.open(environment, SMALL);

    expect(await store.check()).toEqual([]);
  }));

test("openStore refuses a server's folder, whose store may lack acknowledged writes", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    await (await Store.open(environment, SMALL)).close();
    await createFiles(environment, ["node.json"]);

    const opening = openWithTransactions(environment, "store", {});

    await expect(opening).rejects.toThrow(/DISK_EXISTS: .* is a server's data directory/);
  }));
