import { type KeyProvider, KvsError, sleep } from "@kvs/env";
import { type FolderRequest, openEngine } from "@kvs/query/engine/internal";
import { expect, test } from "vitest";
import { greetOwner } from "../src/local-connection.ts";
import { readNote } from "../src/owner-note.ts";
import { SharedFolder } from "../src/shared-folder.ts";
import { Machine, REQUEST, STORE, databaseOf } from "./machine.ts";

function providerOf(key: number): KeyProvider {
  return {
    name: "test",
    wrap: async (bytes) => ({
      masterKeyName: `key-${key}`,
      bytes: bytes.map((byte) => byte ^ key),
    }),
    async unwrap({ masterKeyName, bytes }) {
      if (masterKeyName === `key-${key}`) return bytes.map((byte) => byte ^ key);
      throw new KvsError("KEY_UNKNOWN_MASTER", "no such key", { outcome: "none" });
    },
  };
}

test("writes whose answers die with the owner are answered by the next one, and happen once", async () => {
  const machine = new Machine();
  const [owner, joined] = [await machine.open(machine.a), await machine.open(machine.b)];
  const counters = joined.collection<{ _id: string; total: number }>("counters");
  await machine.until(counters.insert({ _id: "c", total: 0 }));
  const tx = await machine.until(joined.begin());
  await machine.until(tx.put("committed", 1));

  let isAnswered = false;
  const answers = Promise.all([
    counters.updateOne({ _id: "c" }, { $inc: { total: 1 } }),
    joined.kv.put("new", 1, { ifVersion: 0 }),
    tx.commit(),
  ]).finally(() => (isAnswered = true));
  machine.simulation.network.cut("a", "b");
  await machine.until(sleep(machine.a.environment.clock, 500));
  expect([await machine.until(owner.kv.get("committed")), isAnswered]).toEqual([1, false]);
  machine.a.kill();
  machine.simulation.network.resetConnections("a", "b");
  machine.simulation.network.heal();

  expect(await machine.until(answers)).toMatchObject([{ modifiedCount: 1 }, {}, {}]);
  expect(await machine.until(counters.get("c"))).toMatchObject({ total: 1 });
});

test("writes that changed nothing are not made by the next owner behind later ones", async () => {
  const machine = new Machine();
  const [owner, joined] = [await machine.open(machine.a), await machine.open(machine.b)];
  const people = joined.collection("people");
  await machine.until(Promise.all([joined.kv.put("old", 1), people.insert({ name: "Ada" })]));

  const answers = Promise.allSettled([
    joined.kv.delete("cart"),
    joined.kv.delete("absent"),
    joined.kv.put("cart", 1),
    people.updateOne({ name: "Bob" }, { $set: { name: "Late" } }),
    people.insert({ name: "Bob" }),
  ]);
  machine.simulation.network.cut("a", "b");
  await machine.until(sleep(machine.a.environment.clock, 500));
  expect(await machine.until(owner.kv.get("cart"))).toBe(1);
  machine.a.kill();
  machine.simulation.network.resetConnections("a", "b");
  machine.simulation.network.heal();

  expect(await machine.until(answers)).toMatchObject([
    { reason: { code: "WRITE_OVERTAKEN", outcome: "unknown" } },
    { value: false },
    { status: "fulfilled" },
    { reason: { code: "WRITE_OVERTAKEN" } },
    { status: "fulfilled" },
  ]);
  expect(await machine.until(joined.kv.get("cart"))).toBe(1);
});

test("a process with another backup or key is refused, and one with the key joins", async () => {
  const machine = new Machine();
  const store = (key: number): FolderRequest["store"] => ({
    ...STORE,
    encryption: { provider: providerOf(key) },
  });
  const owner = await machine.open(machine.a, { store: store(1) });
  await machine.until(owner.kv.put("key", "secret"));
  const backup = { url: "backups", plan: () => expect.unreachable() };

  await expect(machine.open(machine.b)).rejects.toMatchObject({ code: "TXN_KEYS_REQUIRED" });
  await expect(machine.open(machine.b, { store: store(2) })).rejects.toMatchObject({
    code: "KEY_UNKNOWN_MASTER",
  });
  await expect(machine.open(machine.b, { store: store(1), backup })).rejects.toThrow(
    'a different value of "backupTo"',
  );
  const { environment } = machine.b;
  const note = (await machine.until(readNote(environment.disk, "data")))!;
  const withoutKey = environment.network.connectLocal!(note.address).then((stream) =>
    greetOwner(environment, stream, async () => note.secret),
  );
  await expect(machine.until(withoutKey)).rejects.toMatchObject({ code: "NET_REFUSED" });

  const joined = await machine.open(machine.b, { store: store(1) });
  expect(await machine.until(joined.kv.get("key"))).toBe("secret");
});

test("a folder that is open without sharing is refused with that reason", async () => {
  const machine = new Machine();
  await machine.until(openEngine(machine.a.environment, STORE));

  await expect(machine.open(machine.b)).rejects.toThrow(/DISK_LOCKED.*did not open it as shared/);
});

test("a live query and the past outlive a killed owner", async () => {
  const machine = new Machine();
  const store = { ...STORE, historyMs: 3_600_000 };
  await machine.open(machine.a, { store });
  const joined = await machine.open(machine.b, { store });
  const { version } = await machine.until(joined.kv.put("key", "old"));
  await machine.until(joined.kv.put("key", "new"));
  const results = joined.collection("people").find().live()[Symbol.asyncIterator]();
  await machine.until(results.next());
  const next = results.next();
  await machine.until(sleep(machine.a.environment.clock, 100));

  machine.a.kill();
  await machine.until(joined.collection("people").insert({ name: "Ada" }));

  expect((await machine.until(next)).value).toMatchObject({ documents: [{ name: "Ada" }] });
  expect(await machine.until(joined.at(version).kv.get("key"))).toBe("old");
});

test.for(["killed", "closed"])("a group of live queries outlives a %s owner", async (how) => {
  const machine = new Machine();
  const [owner, joined] = [await machine.open(machine.a), await machine.open(machine.b)];
  const group = joined.live({ a: joined.collection("a").find(), b: joined.collection("b").find() });
  await machine.until(group.next());
  const next = group.next();
  await machine.until(sleep(machine.a.environment.clock, 100));

  if (how === "killed") machine.a.kill();
  else await machine.until(owner.close());
  await machine.until(group.caughtUp());
  await machine.until(
    joined.transaction((tx) =>
      Promise.all(["a", "b"].map((name) => tx.collection(name).insert({ name }))),
    ),
  );

  expect((await machine.until(next)).value).toMatchObject({
    a: { documents: [{ name: "a" }] },
    b: { documents: [{ name: "b" }] },
  });
});

/** A backup that uploads nothing. */
const IDLE_BACKUP: ReturnType<NonNullable<FolderRequest["backup"]>["plan"]> = {
  holdBytes: 1 << 20,
  check: () => Promise.resolve(),
  start: async () => ({
    status: () => ({ state: "ok" }) as never,
    flush: () => Promise.resolve(),
    take: () => expect.unreachable(),
    settle: () => Promise.resolve(true),
    close: () => Promise.resolve(),
  }),
};

test("an owner that leaves serves the others while it waits for a failing backup target", async () => {
  const machine = new Machine();
  const { clock } = machine.a.environment;
  const failing: typeof IDLE_BACKUP = {
    ...IDLE_BACKUP,
    start: async (store, stop) => ({
      ...(await IDLE_BACKUP.start(store, stop)),
      settle: (timeoutMs) => sleep(clock, timeoutMs).then(() => false),
      close: (timeoutMs = 10_000) => sleep(clock, timeoutMs),
    }),
  };
  const owner = await machine.open(machine.a, { backup: { url: "away", plan: () => failing } });
  const joined = await machine.open(machine.b, {
    backup: { url: "away", plan: () => IDLE_BACKUP },
  });

  const [closing, endMs] = [owner.close(), machine.nowMs + 11_000];
  let longestMs = 0;
  for (let startMs = machine.nowMs; startMs < endMs; startMs = machine.nowMs) {
    await machine.until(joined.kv.put("key", startMs));
    longestMs = Math.max(longestMs, machine.nowMs - startMs);
    await machine.until(sleep(machine.b.environment.clock, 200));
  }
  await machine.until(closing);

  expect(longestMs).toBeLessThan(1500);
});

/** The options that all processes must agree on, each with values that are close to each other. */
const COMMON_OPTIONS: Readonly<Record<string, readonly Partial<FolderRequest>[]>> = {
  history: [0, 1, 3_600_000, 3_600_001].map((historyMs) => ({ store: { ...STORE, historyMs } })),
  backupTo: [
    {},
    ...["s3://backups/shop", "s3://backups/shop2", "s3://backups/Shop"].map((url) => ({
      backup: { url, plan: () => IDLE_BACKUP },
    })),
  ],
};

test.each(Object.entries(COMMON_OPTIONS))(
  "a process joins only with the owner's %s, also after a takeover, until all have stopped",
  async (name, values) => {
    const machine = new Machine();

    for (const own of values) {
      const expectOthersRefused = async (): Promise<void> => {
        for (const other of values.filter((each) => each !== own))
          await expect(machine.open(machine.c, other)).rejects.toThrow(
            `a different value of "${name}"`,
          );
      };
      const [owner, joined] = [
        await machine.open(machine.a, own),
        await machine.open(machine.b, own),
      ];
      await expectOthersRefused();

      await machine.until(owner.close());
      await machine.until(joined.kv.put("key", 1));

      await expectOthersRefused();
      await machine.until(joined.close());
    }
  },
);

test("a process that omits history joins, and keeps the window when it takes over", async () => {
  const machine = new Machine();
  const keeping = { store: { ...STORE, historyMs: 3_600_000 } };
  const owner = await machine.open(machine.a, keeping);
  const script = await machine.open(machine.b);
  const { version } = await machine.until(owner.kv.put("key", "old"));
  await machine.until(owner.close());
  await machine.until(script.kv.put("key", "new"));

  const again = await machine.open(machine.c, keeping);

  expect(await machine.until(again.at(version).kv.get("key"))).toBe("old");
});

test("the note of another folder leads nowhere", async () => {
  const machine = new Machine();
  await machine.open(machine.a);

  await expect(machine.open(machine.b, { identify: () => "copy" })).rejects.toMatchObject({
    code: "DISK_LOCKED",
  });
});

test("calls fail while the owner is stopped, and work when it continues", async () => {
  const machine = new Machine();
  await machine.open(machine.a);
  const joined = await machine.open(machine.b);

  machine.a.pause(100_000);
  await expect(machine.until(joined.kv.get("key"))).rejects.toThrow(/DISK_LOCKED.*stopped/);
  machine.a.wake();

  await machine.until(joined.kv.put("key", 1));
});

test("a write that is under way when the owner is stopped has an unknown outcome, and a later one has none", async () => {
  const machine = new Machine();
  await machine.open(machine.a);
  const joined = await machine.open(machine.b);
  await machine.until(joined.kv.put("key", 1));

  machine.a.pause(500_000);

  const lost = { code: "CONNECTION_LOST", outcome: "unknown" };
  await expect(machine.until(joined.kv.put("key", 2))).rejects.toMatchObject(lost);
  const locked = { code: "DISK_LOCKED", outcome: "none" };
  await expect(machine.until(joined.kv.put("key", 3))).rejects.toMatchObject(locked);
});

test("an owner whose disk fails leaves the folder to another process", async () => {
  const machine = new Machine();
  const failures: unknown[] = [];
  const owner = await machine.open(machine.a, {
    store: { ...STORE, onFailure: (error) => failures.push(error) },
  });
  const joined = await machine.open(machine.b);
  const counters = joined.collection<{ _id: string; total: number }>("counters");
  await machine.until(counters.insert({ _id: "c", total: 0 }));

  machine.onDiskCall = ({ operation }, process) =>
    process === "a" && operation === "writeDurableAt"
      ? { type: "error", code: "DISK_SYNC_FAILED" }
      : undefined;
  await machine.until(counters.updateOne({ _id: "c" }, { $inc: { total: 1 } }));

  expect(await machine.until(counters.get("c"))).toMatchObject({ total: 1 });
  expect(failures).toHaveLength(1);
  await expect(owner.kv.get("key")).rejects.toMatchObject({ code: "TXN_POISONED" });
});

test("a feed and a long result go on when the owner closes, and a visitor never takes over", async () => {
  const machine = new Machine();
  const visit = (): Promise<SharedFolder | undefined> =>
    machine.until(SharedFolder.visit(machine.c.environment, REQUEST));
  expect(await visit()).toBeUndefined();
  const [owner, joined] = [await machine.open(machine.a), await machine.open(machine.b)];
  const visitor = await machine.until(databaseOf(machine.c.environment, (await visit())!));
  await machine.until(
    owner.collection("many").insertMany(Array.from({ length: 2500 }, () => ({}))),
  );
  const feed = joined.watch({ from: await machine.until(joined.watch().token()) });
  const commit = feed[Symbol.asyncIterator]().next();
  const cursor = joined.collection("many").find()[Symbol.asyncIterator]();
  await machine.until(cursor.next());

  const beforeMs = machine.nowMs;
  await machine.until(owner.close().then(() => visitor.kv.put("key", 1)));

  expect(machine.nowMs - beforeMs).toBeLessThan(1000);
  expect((await machine.until(commit)).value).toMatchObject({ changes: [{ key: "key" }] });
  let count = 1;
  while ((await machine.until(cursor.next())).done !== true) count++;
  expect(count).toBe(2500);
  await machine.until(joined.close());
  await expect(machine.until(visitor.kv.get("key"))).rejects.toMatchObject({ code: "DISK_LOCKED" });
});

test("every process can verify the folder, and the next owner begins a run again that died with the owner", async () => {
  const machine = new Machine();
  const [owner, joined] = [await machine.open(machine.a), await machine.open(machine.b)];
  const sound = { verdict: "ok", copies: [{ kind: "folder", state: "agrees" }] };
  for (const each of [owner, joined])
    expect(await machine.until(each.verify())).toMatchObject(sound);

  const started = Promise.withResolvers<{ readonly id: string }>();
  const verifying = joined.verify({ onProgress: started.resolve });
  const { id } = await machine.until(
    started.promise.finally(() => machine.simulation.network.cut("a", "b")),
  );
  machine.a.kill();
  machine.simulation.network.resetConnections("a", "b");
  machine.simulation.network.heal();

  const report = await machine.until(verifying);
  expect(report).toMatchObject(sound);
  expect(report.id).not.toBe(id);
});
