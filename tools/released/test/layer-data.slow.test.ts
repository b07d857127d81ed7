import { encodeUtf8 } from "@kvs/codec/internal";
import { openStore } from "@kvs/txn/node";
import { openWal } from "@kvs/wal/node";
import { describe, expect, onTestFinished, test } from "vitest";
import { CommandList, openLeader, readRecords, readTrees } from "../src/make-layer-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { temporaryFixture } from "./temporary-fixture.ts";

describe.each(RELEASES.filter(({ format }) => format >= 22))("in a folder of $name", ({ name }) => {
  test("openWal recovers every record, and appends after them", async () => {
    const { path, readManifest } = temporaryFixture(`${name}/wal`);
    const records = readManifest() as unknown[];

    const wal = await openWal(path);
    const lsn = wal.append(9, encodeUtf8("new"));
    await wal.sync();
    await wal.close();

    const reopened = await openWal(path);
    onTestFinished(() => reopened.close());
    expect(records).toHaveLength(6);
    expect(await readRecords(reopened)).toEqual([...records, { kind: 9, lsn, payload: "new" }]);
  });

  test("openStore recovers every entry with its version, and commits a transaction", async () => {
    const { path, readManifest } = temporaryFixture(`${name}/store`);
    const entries = readManifest() as unknown[];

    const store = await openStore(path);
    const transaction = store.transactions.begin("serializable");
    await transaction.put(encodeUtf8("new"), (await transaction.get(encodeUtf8("key 1")))!);
    await transaction.commit();
    const added = { key: "new", value: "after the checkpoint", version: store.publishedTs };
    await store.close();

    const reopened = await openStore(path);
    onTestFinished(() => reopened.close());
    expect(entries).toHaveLength(300);
    expect(await readTrees(reopened)).toEqual([...entries, added]);
    expect(await reopened.check()).toEqual([]);
  });

  test("openReplica restores the snapshot, applies the later entries, and commits more", async () => {
    const { path } = temporaryFixture(`${name}/replica`);
    const recovered = new CommandList();
    const restarted = new CommandList();

    await using replica = await openLeader(path, recovered);
    await replica.node.submit(encodeUtf8("f"));
    await replica.close();
    await using _reopened = await openLeader(path, restarted);

    expect(recovered).toEqual({ restored: ["a", "b", "c"], applied: ["d", "e", "f"] });
    expect([...restarted.restored, ...restarted.applied]).toEqual(["a", "b", "c", "d", "e", "f"]);
  });
});
