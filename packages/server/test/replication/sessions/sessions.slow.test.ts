import { decodeDocument, encodeDocument, encodeKey } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type HostedDatabase, type NumberedWrite, hostedExecutor } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { fixedSeeds } from "../../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, withNodes } from "../cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];

/** One client's writes, each of which may be made again. */
class Caller {
  readonly #session: number;
  #last = 0;
  floor = 1;

  constructor(session: number) {
    this.#session = session;
  }

  static async at(database: HostedDatabase): Promise<Caller> {
    return new Caller(await database.replica!.openSession());
  }

  next(): NumberedWrite {
    const sequence = ++this.#last;
    return { session: this.#session, sequence, floor: this.floor, isRepeated: false };
  }
}

function again(write: NumberedWrite): NumberedWrite {
  return { ...write, isRepeated: true };
}

/** Puts under "a". */
function put(
  database: HostedDatabase,
  value: number,
  write: NumberedWrite,
  ifVersion?: number,
): Promise<number> {
  const options = { ifVersion, ttlMs: undefined, write };
  return database.putRaw(encodeKey("a"), encodeDocument(value), options);
}

async function codeOf(promise: Promise<unknown>): Promise<string> {
  try {
    return `answered ${JSON.stringify(await promise)}`;
  } catch (error) {
    return isKvsError(error) ? `${error.code} ${error.outcome}` : String(error);
  }
}

async function transfer({ node, leader }: ClusterWorld, from: string): Promise<string> {
  const to = await node(from).transferLeadership(undefined);
  expect(await leader(from)).toBe(to);
  return to;
}

test("a write that is asked for again is answered again, and executed once", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const caller = await Caller.at(database);
    const write = caller.next();
    const version = await put(database, 1, write);
    await put(database, 2, caller.next());

    expect(await put(database, 1, again(write))).toBe(version);
    expect(await database.kv.get("a")).toBe(2);
    expect(await database.replica!.outcomeOf(again(write))).toBe(version);
  });
});

/** What a write answers when another node leads. */
async function repeatElsewhere(): Promise<string> {
  let found = "";
  await withNodes({}, async (world) => {
    const first = await world.leader();
    const database = await world.app(first);
    const caller = await Caller.at(database);
    const write = caller.next();
    const version = await put(database, 1, write);
    await put(database, 2, caller.next());
    const there = await world.app(await transfer(world, first));
    const isSame = (await put(there, 1, again(write))) === version;
    found = `${isSame ? "the same" : "another"} version, ${JSON.stringify(await there.kv.get("a"))}`;
  });
  return found;
}

test("the next leader knows which writes were done", async () => {
  expect(await repeatElsewhere()).toBe("the same version, 2");
});

/** How often documents without ids are inserted, for which no lock could stand in the way. */
async function insertTwice(): Promise<number> {
  let count = 0;
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    await database.collection("c").insert({ _id: "first" });
    const write = (await Caller.at(database)).next();
    const insert = (number: NumberedWrite): Promise<string> =>
      codeOf(database.documents("c", number).insert({}));
    await Promise.all([insert(write), insert(again(write)), insert(again(write))]);
    count = (await database.collection("c").count()) - 1;
  });
  return count;
}

test("a write that is asked for again while it is under way is waited for", async () => {
  expect(await insertTwice()).toBe(1);
});

/** Writes until all nodes have cut the beginning off their logs. */
async function fillLog({ sleep }: ClusterWorld, database: HostedDatabase): Promise<void> {
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < 150; at++) await database.kv.put(`key ${at}`, at);
    await sleep(1500); // the store's own log is on the disk: the cluster's may be cut
  }
}

/** A node that was away gets a snapshot, and leads: what it says of a write that was done before. */
async function repeatAtNewcomer(): Promise<string> {
  let found = "";
  const raft = { snapshotEntries: 50, keptEntries: 10 };
  await withNodes({ raft }, async (world) => {
    const { app, crash, leader, node, restart, until } = world;
    const first = await leader();
    const away = NAMES.find((name) => name !== first)!;
    const other = NAMES.find((name) => name !== first && name !== away)!;
    const database = await app(first);
    const caller = await Caller.at(database);
    crash(away);
    const write = caller.next();
    const version = await put(database, 1, write);
    await fillLog(world, database);
    await restart(away);
    await until(() => node(away).raft.appliedIndex >= node(first).raft.appliedIndex);
    expect(node(away).statePath).not.toBe("data"); // it was sent a snapshot
    crash(other); // so that nobody else can take over
    await node(first).transferLeadership(away);
    await leader(first);
    const answer = await codeOf(put(await app(away), 1, again(write)));
    found = answer === `answered ${version}` ? "the same version" : answer;
  });
  return found;
}

test("sessions travel with the snapshot of the state", async () => {
  expect(await repeatAtNewcomer()).toBe("the same version");
});

test("after a power cut of all nodes they know what was done before their logs were cut", async () => {
  const raft = { snapshotEntries: 50, keptEntries: 10 };
  for (const seed of fixedSeeds(1)) {
    await withNodes({ raft, seed }, async (world) => {
      const { app, leader, crash, restart, node } = world;
      const database = await app(await leader());
      const caller = await Caller.at(database);
      const write = caller.next();
      const version = await put(database, 1, write);
      await fillLog(world, database);
      for (let at = 0; at < 17 * seed; at++) await database.kv.put(`key ${at}`, at);
      for (const name of NAMES) crash(name);
      await Promise.all(NAMES.map((name) => restart(name)));
      const second = await leader();

      expect(node(second).raft.core.state.log.baseIndex).toBeGreaterThan(10);
      expect(await put(await app(second), 2, again(write))).toBe(version);
    });
  }
});

/** A copy that was on its way for long arrives when its write was answered and forgotten. */
async function arriveLate(): Promise<number> {
  let found = 0;
  await withNodes({}, async (world) => {
    const first = await world.leader();
    const database = await world.app(first);
    const caller = await Caller.at(database);
    const write = caller.next();
    await put(database, 1, write);
    for (let at = 2; at <= 300; at++) {
      caller.floor = at;
      await put(database, at, caller.next());
    }
    const there = await world.app(await transfer(world, first));
    await codeOf(put(there, 1, write));
    found = (await there.kv.get<number>("a"))!;
  });
  return found;
}

test("what was answered is not executed when a late copy of it arrives", async () => {
  expect(await arriveLate()).toBe(300);
});

test("a repeated write that is said to have had no effect never has one", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const caller = await Caller.at(database);
    await database.kv.put("a", 1);
    const write = caller.next();
    expect(await codeOf(put(database, 2, again(write), 0))).toBe("VERSION_MISMATCH none");
    await database.kv.delete("a");

    expect(await codeOf(put(database, 2, write, 0))).toBe("WRITE_OVERTAKEN none");
    expect(await codeOf(put(database, 2, again(write), 0))).toBe("WRITE_OVERTAKEN unknown");
    expect(await database.kv.get("a")).toBeUndefined();
  });
});

test("a repeated delete that found nothing is not made by a late copy", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, leader }) => {
    const database = await app(await leader());
    const write = (await Caller.at(database)).next();
    expect(await database.documents("c", again(write)).delete("1")).toBe(false);
    await database.collection("c").insert({ _id: "1" });

    expect(await codeOf(database.documents("c", write).delete("1"))).toBe("WRITE_OVERTAKEN none");
    expect(await database.collection("c").count()).toBe(1);
  });
});

test("a repeated write that is refused for the moment can be repeated once more", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, leader }) => {
    const database = await app(await leader());
    const write = again((await Caller.at(database)).next());
    await database.kv.put("a", 1);
    const holder = await database.begin();
    await holder.getForUpdate("a");
    expect(await codeOf(put(database, 2, write))).toBe("TXN_LOCK_TIMEOUT none");
    await holder.commit();

    await put(database, 2, write);

    expect(await database.kv.get("a")).toBe(2);
  });
});

test("a repeated write whose first copy never arrived keeps its place before the next", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, leader }) => {
    const database = await app(await leader());
    const caller = await Caller.at(database);

    await Promise.all([put(database, 1, again(caller.next())), put(database, 2, caller.next())]);

    expect(await database.kv.get("a")).toBe(2);
  });
});

test("a commit is told afterwards, or will never be", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const { replica } = database;
    const caller = await Caller.at(database);
    const [done, late] = [caller.next(), caller.next()];
    const first = await database.begin();
    await first.put("a", 1);
    const { version } = await first.commit(done);
    const second = await database.begin();
    await second.put("a", 2);

    expect(await replica!.outcomeOf(again(done))).toBe(version);
    expect(await replica!.outcomeOf(again(late))).toBe(0);
    expect(await codeOf(second.commit(late))).toBe("SERVER_WRITE_KNOWN none");
    expect(await database.kv.get("a")).toBe(1);
  });
});

test("a write that is given up is not made by a copy that arrives meanwhile", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const { replica } = database;
    const caller = await Caller.at(database);
    const [first, second] = [caller.next(), caller.next()];
    await database.collection("c").insert({ _id: "first" });
    const insert = (number: NumberedWrite): Promise<string> =>
      codeOf(database.documents("c", number).insert({}));
    await Promise.all([insert(first), insert(again(first))]); // waits until all is decided
    const [outcome, answer] = await Promise.all([
      replica!.outcomeOf(again(second)),
      codeOf(put(database, 1, again(second))),
    ]);

    expect([outcome, answer]).toEqual([0, "WRITE_OVERTAKEN unknown"]);
    expect(await database.kv.get("a")).toBeUndefined();
  });
});

test("an unknown session has nothing executed", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const write = new Caller(12_345).next();

    expect(await codeOf(put(database, 1, write))).toBe("SESSION_EXPIRED none");
    expect(await codeOf(put(database, 1, again(write)))).toBe("SESSION_EXPIRED unknown");
    expect(await database.kv.get("a")).toBeUndefined();
  });
});

/** What reads of different freshness say on a node that is cut off from the others. */
async function readsOfMinority(): Promise<string[]> {
  const found: string[] = [];
  await withNodes({}, async ({ app, leader, simulation, sleep, until }) => {
    const first = await leader();
    const cut = NAMES.find((name) => name !== first)!;
    const [database, there] = [await app(first), await app(cut)];
    const before = await database.kv.put("a", 1);
    await until(() => there.replica!.version >= before.version);
    const read = async (maxStalenessMs: number, minVersion = 0): Promise<void> => {
      const reads = there.replica!.relaxed({ maxStalenessMs, minVersion });
      const entry = Promise.resolve(reads.getRaw(encodeKey("a")));
      found.push(await codeOf(entry.then((each) => decodeDocument(each!.value))));
    };
    await read(1000); // asks the leader
    const seen = there.replica!.version;
    simulation.network.partition([[cut], NAMES.filter((name) => name !== cut)]);
    const { version } = await database.kv.put("a", 2);
    await read(1000);
    await sleep(2000);
    await read(1000);
    await read(Infinity);
    await read(Infinity, seen);
    await read(Infinity, version);
    found.push(await codeOf(there.kv.get("a")));
    simulation.heal();
    await until(() => there.replica!.version >= version);
    await read(Infinity, version);
  });
  return found;
}

test("a node alone answers reads that allow data of such an age, and no others", async () => {
  expect(await readsOfMinority()).toEqual([
    "answered 1",
    "answered 1",
    "NOT_LEADER none",
    "answered 1",
    "answered 1",
    "NOT_LEADER none",
    "NOT_LEADER none",
    "answered 2",
  ]);
});

test("reads of one run of the event loop are confirmed together", async () => {
  await withNodes({}, async ({ app, leader, node }) => {
    const first = await leader();
    const database = await app(first);
    await database.kv.put("a", 1);
    const { state } = node(first).raft.core;
    const before = state.lastReadContext;
    await Promise.all(Array.from({ length: 100 }, () => database.kv.get("a")));

    expect(state.lastReadContext - before).toBe(1);
  });
});

test.each([
  { request: { type: "drop", collection: "c" }, isOfKeys: false },
  { request: { type: "dropDatabase" }, isOfKeys: false },
  { request: { type: "dropDatabase" }, isOfKeys: true },
] as const)(
  "a late copy of $request.type leaves what was written after its answer (keys: $isOfKeys)",
  async ({ request, isOfKeys }) => {
    await withNodes({ names: ["n1"] }, async ({ app, leader }) => {
      const database = await app(await leader());
      const [{ kv }, documents] = [database, database.collection("c")];
      const fill = (): Promise<unknown> => (isOfKeys ? kv.put("a", 1) : documents.insert({}));
      const drop = async (write: NumberedWrite): Promise<boolean> =>
        hostedExecutor(database).execute(request, { write });
      const write = (await Caller.at(database)).next();
      await fill();
      expect(await drop(again(write))).toBe(true);
      await fill();

      await codeOf(drop(write));

      expect(isOfKeys ? await kv.get("a") : await documents.count()).toBe(1);
      expect(await drop(again(write))).toBe(true);
    });
  },
);
