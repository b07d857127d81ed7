import { encodeDocument, encodeKey } from "@kvs/codec";
import { type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const ALONE = { names: ["n1"] };

interface Writer {
  readonly database: HostedDatabase;
  /** Puts as a client does: with a number. */
  readonly put: (key: string, value: number, ifVersion?: number) => Promise<number>;
}

/** A session at the leader, whose database has a key already. */
async function writerAt({ app, leader }: ClusterWorld): Promise<Writer> {
  const database = await app(await leader());
  const session = await database.replica!.openSession();
  let sequence = 0;
  const put: Writer["put"] = (key, value, ifVersion) => {
    const write = { session, sequence: ++sequence, floor: 1, isRepeated: false };
    const options = { ifVersion, ttlMs: undefined, write };
    return database.putRaw(encodeKey(key), encodeDocument(value), options);
  };
  await put("first", 0);
  await put("first", 0, (await database.kv.getEntry("first"))!.version);
  return { database, put };
}

test("puts of one key at once take no lock, and a condition behind them sees the last", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);

    const versions = Promise.all([put("a", 1), put("a", 2), put("a", 3)]);
    expect(world.node("n1").transactionFigures().locks).toBe(0);
    const refused = await put("a", 4, 0).catch((error: unknown) => error);

    const found = (await versions)[2];
    expect(refused).toMatchObject({ code: "VERSION_MISMATCH", details: { found } });
    expect(await database.kv.getEntry("a")).toEqual({ value: 3, version: found });
  });
});

test("the change log has the value before each of several puts of one key", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const feed = database.watch();
    await feed.token();

    await Promise.all([put("a", 1), put("a", 2), put("a", 3)]);

    const changes = [];
    for await (const commit of feed) if (changes.push(...commit.changes) === 3) break;
    expect(changes).toMatchObject([{ value: 1 }, { previous: 1 }, { previous: 2 }]);
  });
});
