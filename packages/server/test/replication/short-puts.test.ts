import { encodeDocument, encodeKey } from "@kvs/codec";
import { type HostedDatabase, hostedExecutor } from "@kvs/protocol/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { StoreMachine } from "../../src/replication/store-machine.ts";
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

/** Keeps every node from applying commands until the returned function is called. */
function holdApplying(): () => void {
  const gate = Promise.withResolvers<void>();
  const spy = vi.spyOn(StoreMachine.prototype, "apply");
  spy.mockImplementation(async function (this: StoreMachine, batch, point) {
    await gate.promise;
    return this.apply(batch, point);
  });
  onTestFinished(() => spy.mockRestore());
  return () => {
    spy.mockRestore();
    gate.resolve();
  };
}

/** Whether a promise settles within 10 virtual milliseconds. */
function settlesSoon({ sleep }: ClusterWorld, promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => true), sleep(10).then(() => false)]);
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

const READS: Readonly<Record<string, (database: HostedDatabase) => Promise<unknown>>> = {
  get: ({ kv }) => kv.get("a"),
  scan: async ({ kv }) => (await kv.scan()[Symbol.asyncIterator]().next()).value.value,
  transaction: (database) => database.transaction((tx) => tx.get("a")),
  "local get": async ({ replica }) => {
    const relaxed = replica!.relaxed({ maxStalenessMs: Infinity, minVersion: replica!.version });
    return (await relaxed.getRaw(encodeKey("a"))) && 1;
  },
};

test.each([[["n1"]], [["n1", "n2", "n3"]]])(
  "a put is answered before it is applied, and every read on %j waits for it",
  async (names) => {
    await withNodes({ names }, async (world) => {
      const { database, put } = await writerAt(world);
      const release = holdApplying();

      const version = await put("a", 1);
      const reads = Object.values(READS).map((read) => read(database));
      await world.sleep(10);
      expect(world.node(leaderName(world, names)).store.publishedTs).toBeLessThan(version);
      expect((await database.stats()).version).toBe(version);
      release();

      expect(await Promise.all(reads)).toEqual(reads.map(() => 1));
    });
  },
);

function leaderName({ node }: ClusterWorld, names: readonly string[]): string {
  return names.find((name) => node(name).isLeading)!;
}

test("a put that was answered and never applied survives a power failure", async () => {
  await withNodes(ALONE, async (world) => {
    const { put } = await writerAt(world);
    holdApplying();
    const version = await put("a", 1);

    world.crash("n1");
    vi.restoreAllMocks();
    await world.restart("n1");

    expect(await (await world.app("n1")).kv.getEntry("a")).toEqual({ value: 1, version });
  });
});

test("dropping a database removes a key whose put is answered and not applied", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const release = holdApplying();
    await put("a", 1);

    const dropped = hostedExecutor(database).execute({ type: "dropDatabase" }, {});
    await world.sleep(10);
    release();
    await dropped;

    expect(await database.kv.get("a")).toBeUndefined();
  });
});

test("no put is answered before it is applied while a transaction is open", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const release = holdApplying();

    const written = put("a", 1);
    await using transaction = await database.begin({ isolation: "read-committed" });

    expect(await settlesSoon(world, written)).toBe(false);
    release();
    await written;
    expect(await transaction.get("a")).toBe(1);
  });
});

test("a transaction sees a put that was answered while it waited to begin", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const { raft } = world.node("n1");
    const releaseFirst = holdApplying();
    await put("a", 1);
    const confirmed = Promise.withResolvers<number>();
    vi.spyOn(raft, "readIndex").mockReturnValueOnce(confirmed.promise);
    const beginning = database.begin();
    releaseFirst();
    await raft.readIndex();
    const release = holdApplying();
    await put("a", 2);

    confirmed.resolve(0);
    const read = beginning.then((tx) => tx.get("a").finally(() => tx.rollback()));
    await world.sleep(10);
    release();

    expect(await read).toBe(2);
  });
});

test("a put behind a write that is not applied is not answered, or reads would wait for both", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const release = holdApplying();

    const batch = database.kv.batch([{ type: "put", key: "b", value: 1 }]);
    const written = put("a", 1);

    expect(await settlesSoon(world, written)).toBe(false);
    expect(await database.kv.get("first")).toBe(0);
    release();
    await Promise.all([batch, written]);
  });
});

test("writers do not outrun a store that is slow, and after that reads do not wait for it", async () => {
  await withNodes(ALONE, async (world) => {
    const { database, put } = await writerAt(world);
    const release = holdApplying();
    let answered = 0;
    const puts = Array.from({ length: 1100 }, (_, at) => put("a", at).then(() => answered++));
    await world.sleep(100);
    expect(answered).toBe(1024);
    release();
    await Promise.all(puts);

    const releaseAgain = holdApplying();
    const written = put("a", -1);

    expect(await settlesSoon(world, written)).toBe(false);
    expect(await database.kv.get("a")).toBe(1099);
    releaseAgain();
    await written;
  });
});
