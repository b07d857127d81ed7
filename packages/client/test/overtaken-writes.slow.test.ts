/** A write that has ended without effect is not made behind later writes when its client sends it again. */
import { type Environment, isKvsError } from "@kvs/env";
import { describe, expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";
import {
  NODES,
  type ReplicasOptions,
  type ReplicatedWorld,
  withReplicas,
} from "./replicated-world.ts";

const KNOBS = { buggify: false, link: { delayMinMs: 5, delayMeanMs: 0 } };
/** Long enough for a write to be committed, and too short for the client to give up its connection. */
const EXECUTED_MS = 150;
/** A write waits this long for a lock, and is then refused for the moment. */
const LOCK_TIMEOUT_MS = 5000;

type Call = (db: ConnectedDatabase) => Promise<unknown>;
type Loss = (world: ReplicatedWorld) => Promise<unknown>;

/** The first call changes nothing, but would if it came second. */
const PAIRS: Readonly<Record<string, readonly [first: Call, second: Call]>> = {
  "the delete of an absent key": [(db) => db.kv.delete("new"), (db) => db.kv.put("new", 1)],
  "a put of another version": [
    (db) => db.kv.put("old", 2, { ifVersion: 0 }),
    (db) => db.kv.delete("old"),
  ],
  "the insert of an id that is taken": [
    (db) => db.collection("people").insert({ _id: "ada", name: "Twin" }),
    (db) => db.collection("people").delete("ada"),
  ],
  "the insert of a unique value that is taken": [
    (db) => db.collection("people").insert({ _id: "twin", name: "Ada" }),
    (db) => db.collection("people").delete("ada"),
  ],
  "the update of an absent id": [
    (db) => db.collection("people").updateOne({ _id: "bob" }, { $set: { isLate: true } }),
    (db) => db.collection("people").insert({ _id: "bob", name: "Bob" }),
  ],
  "a list that deletes an absent id": [
    (db) => db.collection("people").bulkWrite([{ deleteOne: { filter: { _id: "bob" } } }]),
    (db) => db.collection("people").insert({ _id: "bob", name: "Bob" }),
  ],
  "an update whose filter matches nothing": [
    (db) => db.collection("people").updateOne({ name: "Bob" }, { $set: { isLate: true } }),
    (db) => db.collection("people").insert({ _id: "bob", name: "Bob" }),
  ],
  "a delete in a collection that does not exist": [
    (db) => db.collection("pets").deleteMany({}),
    (db) => db.collection("pets").insert({ _id: "rex" }),
  ],
};

const LOSSES: Readonly<Record<string, Loss>> = {
  "the connection breaks": async ({ simulation, leader }) =>
    simulation.network.resetConnections("client", await leader()),
  "the leader is killed": async (world) => {
    const name = await world.leader();
    world.simulation.network.resetConnections("client", name);
    world.kill(name);
  },
  "all nodes restart": async ({ simulation, kill, restart }) => {
    for (const name of NODES) {
      simulation.network.resetConnections("client", name);
      kill(name);
    }
    await Promise.all(NODES.map(restart));
  },
};

describe.each(Object.entries(LOSSES))("if %s before the answers arrive", (loss, lose) => {
  // The losses take turns with the pairs. The deep run tries every combination.
  const turn = Object.keys(LOSSES).indexOf(loss);
  const pairs = Object.entries(PAIRS).filter((_, at) => (at + turn) % fixtureSize(3, 1) === 0);

  test.each(pairs)("%s does not undo the write behind it", (__, [first, second]) =>
    withPeople(async (db, world) => {
      await using twin = await connectWith(world.environment, "kvs://n1,n2,n3/twin");
      await fill(twin);
      await outcomeOf(first(twin));
      await second(twin);

      const outcomes = await withoutAnswers(world, lose, () => [first(db), second(db)]);

      expect(outcomes).toEqual(["WRITE_OVERTAKEN unknown", "ok"]);
      expect(await contentsOf(db)).toEqual(await contentsOf(twin));
    }),
  );

  test("a ruled write does not undo the write behind it", () =>
    withPeople(async (db, world) => {
      const [ada, calls] = [await ruled(db), PAIRS["the update of an absent id"]!];

      const outcomes = await withoutAnswers(world, lose, () => calls.map((call) => call(ada)));

      expect(outcomes).toEqual(["WRITE_OVERTAKEN unknown", "ok"]);
    }));

  test("ruled writes take effect once, and are answered as the first time", () =>
    withPeople(async (db, world) => {
      const people = (await ruled(db)).collection("people");
      let found: unknown;

      const outcomes = await withoutAnswers(world, lose, () => [
        people.insert({ name: "Eve", n: 0 }),
        people.findOneAndUpdate({ name: "Eve" }, { $inc: { n: 1 } }).then((eve) => (found = eve)),
        people.updateMany({}, { $inc: { n: 1 } }),
      ]);

      expect([...outcomes, found]).toMatchObject(["ok", "ok", "ok", { n: 0 }]);
      expect(await people.find({ sort: "name" }).toArray()).toMatchObject([{ n: 1 }, { n: 2 }]);
    }));

  test("a write that would still change nothing gets its answer", () =>
    withPeople(async (db, world) => {
      const outcomes = await withoutAnswers(world, lose, () => [
        db.kv.delete("absent"),
        db.kv.put("old", 2, { ifVersion: 0 }),
        db.kv.put("new", 1),
      ]);

      expect(outcomes).toEqual(["ok", "VERSION_MISMATCH none", "ok"]);
    }));

  test("a list of inserts keeps its place, and is answered as the first time", () =>
    withPeople(async (db, world) => {
      const people = db.collection("people");
      const bob = { _id: "bob", name: "Bob" };
      let ids: unknown;

      const outcomes = await withoutAnswers(world, lose, () => [
        people.insertMany([bob, { name: "Eve" }], { ordered: true }).then((made) => (ids = made)),
        people.insert({ _id: "bob", name: "Twin" }),
      ]);

      expect(outcomes).toEqual(["ok", "DUPLICATE_ID none"]);
      const eves = await people.find({ filter: { name: "Eve" } }).toArray();
      expect(ids).toEqual(["bob", ...eves.map(({ _id }) => _id)]);
      expect(await people.get("bob")).toEqual(bob);
    }));

  test("a list of inserts of which one fails makes the others once", () =>
    withPeople(async (db, world) => {
      const people = db.collection("people");
      const operations = [{ _id: "ada" }, { name: "Eve" }].map((document) => ({
        insertOne: { document },
      }));

      const [outcome] = await withoutAnswers(world, lose, () => [
        people.bulkWrite(operations, { ordered: false }),
        db.kv.put("new", 1),
      ]);

      expect(outcome).toMatch(/^BULK_WRITE_FAILED/);
      expect(await people.count({ name: "Eve" })).toBe(1);
    }));

  test("a write that still waited for its lock is made", () =>
    withPeople(async (db, world) => {
      const holder = await db.begin();
      await holder.getForUpdate("old");

      const outcomes = await withoutAnswers(world, lose, () => [
        db.kv.delete("old"),
        db.kv.put("new", 1),
      ]);

      expect(outcomes).toEqual(["ok", "ok"]);
      expect(await db.kv.get("old")).toBeUndefined();
    }));
});

describe("a write that has waited too long for a lock", () => {
  /** The second call begins a second after the first, and the lock comes free when only the first has been refused. */
  async function afterTimeout(world: ReplicatedWorld, first: Call, second: Call): Promise<unknown> {
    await using db = await world.connect({ timeoutMs: 60_000 });
    const holder = await db.begin();
    await holder.getForUpdate("new");
    const refused = outcomeOf(first(db));
    await world.sleep(1000);
    const later = outcomeOf(second(db));
    await world.sleep(LOCK_TIMEOUT_MS - 500);
    await holder.rollback();
    return [await refused, await later, await db.kv.get("new")];
  }

  const put: Call = (db) => db.kv.put("new", 1);

  test.each<[string, Call, unknown]>([
    ["comes before a later put of its key", (db) => db.kv.put("new", 2), 2],
    ["comes before a later delete of its key", (db) => db.kv.delete("new"), undefined],
  ])("%s", (_, second, value) =>
    withPeople(async (__, world) => {
      expect(await afterTimeout(world, put, second)).toEqual(["ok", "ok", value]);
    }),
  );

  test("keeps its place among sixteen, behind the commit of the lock's holder", () =>
    withPeople(async (db, world) => {
      const holder = await db.begin();
      await holder.put("new", -1);
      const puts = Array.from({ length: 16 }, (_, n) => db.kv.put("new", n));

      await world.sleep(LOCK_TIMEOUT_MS + 1000);
      await holder.commit();

      const versions = (await Promise.all(puts)).map(({ version }) => version);
      expect(versions).toEqual(versions.toSorted((left, right) => left - right));
      expect(await db.kv.get("new")).toBe(15);
    }));

  test.each([{ sub: "ada" }, { sub: "ada", exp: 2 }])(
    "comes before a later ruled write of %j",
    (claims) =>
      withPeople(async (db, world) => {
        const callers = [await ruled(db), db.as(claims)];
        const holder = await db.begin();
        await holder.collection("people").delete("ada");
        const writes = callers.map((each, n) =>
          world
            .sleep(n * 2000)
            .then(() =>
              each.collection("people").updateOne({ _id: "ada" }, { $push: { order: n } }),
            ),
        );

        await world.sleep(LOCK_TIMEOUT_MS + 1000);
        await holder.rollback();
        await Promise.all(writes);

        expect(await db.collection("people").get("ada")).toMatchObject({ order: [0, 1] });
      }),
  );

  test("is tried again beside later writes of other keys", () =>
    withPeople(async (_, world) => {
      const other: Call = (db) =>
        world.sleep(LOCK_TIMEOUT_MS - 800).then(() => db.kv.put("old", 2));

      expect(await afterTimeout(world, put, other)).toEqual(["ok", "ok", 1]);
    }));
});

describe("a write whose first copy times out while its retry waits", () => {
  /** The server stops the first copy after 3,600 ms, and the retry after 4,000 ms. */
  const TIMEOUT_MS = 4000;

  /** A node that notices the loss of a connection cancels the first copy before it times out. */
  function missCloses(_name: string, environment: Environment): { environment: Environment } {
    const { network } = environment;
    const listen = network.listen.bind(network);
    network.listen = (options) =>
      listen({
        ...options,
        connection(connection) {
          const start = connection.start.bind(connection);
          if (connection.remote.host === "client")
            connection.start = (handlers) => start({ ...handlers, closed: () => undefined });
          options.connection(connection);
        },
      });
    return { environment };
  }

  /** The second call begins a second after the first. The locks are released after 3,700 ms. */
  async function afterFirstCopy(
    world: ReplicatedWorld,
    first: Call,
    second: Call,
  ): Promise<string[]> {
    await using db = await world.connect({ timeoutMs: TIMEOUT_MS });
    await db.kv.put("new", 0); // opens the session
    const leader = await world.leader();
    const { environment } = world.simulation.addHost("other");
    await using other = await connectWith(environment, "kvs://n1,n2,n3/app");
    const holder = await other.begin();
    await holder.getForUpdate("old");
    await holder.collection("people").delete("ada");
    const released = world.sleep(3700).then(() => holder.rollback());
    const stopped = outcomeOf(first(db));
    await world.sleep(1000);
    const later = outcomeOf(second(db));
    await world.sleep(EXECUTED_MS);
    world.simulation.network.resetConnections("client", leader);
    await released;
    return [await stopped, await later];
  }

  const put: Call = (db) => db.kv.put("old", 2);
  const putOther: Call = (db) => db.kv.put("new", 1);
  const update =
    (filter: { _id: string } | { name: string }): Call =>
    (db) =>
      db.collection("people").updateOne(filter, { $set: { isLate: true } });

  test.each<[string, Call]>([
    ["a key", put],
    ["an id", update({ _id: "ada" })],
  ])("is executed after a later write of another key, if it names %s", (_, first) =>
    withPeople(async (__, world) => {
      expect(await afterFirstCopy(world, first, putOther)).toEqual(["ok", "ok"]);
    }, missCloses),
  );

  test("does not undo a later write of its key", () =>
    withPeople(async (db, world) => {
      const outcomes = await afterFirstCopy(world, put, (each) => each.kv.put("old", 3));

      expect(outcomes).toEqual(["WRITE_OVERTAKEN unknown", "ok"]);
      expect(await db.kv.get("old")).toBe(3);
    }, missCloses));

  test("keeps its place before a later write of its key, if the node cancels the first copies", () =>
    withPeople(async (db, world) => {
      const outcomes = await afterFirstCopy(world, put, (each) => each.kv.put("old", 3));

      expect(outcomes).toEqual(["ok", "ok"]);
      expect(await db.kv.get("old")).toBe(3);
    }));

  test("is not executed after any later write, if it has a filter", () =>
    withPeople(async (_, world) => {
      const outcomes = await afterFirstCopy(world, update({ name: "Ada" }), putOther);

      expect(outcomes).toEqual(["WRITE_OVERTAKEN unknown", "ok"]);
    }, missCloses));
});

test("the victim of a deadlock comes before a later write of its key", () =>
  withPeople(async (db, world) => {
    const holder = await db.begin();
    await holder.getForUpdate("b");
    const first = db.kv.batch(["a", "b"].map((key) => ({ type: "put", key, value: 1 })));
    const second = db.kv.put("a", 2);
    await world.sleep(EXECUTED_MS);

    await holder.getForUpdate("a");
    await holder.rollback();
    await Promise.all([first, second]);

    expect([await db.kv.get("a"), await db.kv.get("b")]).toEqual([2, 1]);
  }));

test("workers of one client that compete for jobs each get one", () =>
  withPeople(async (db, world) => {
    const jobs = db.collection<{ _id: number; worker: number | null; steps?: number }>("jobs");
    await jobs.insertMany(Array.from({ length: 16 }, (_, _id) => ({ _id, worker: null })));
    // The first looks of the workers all find job 0, which later writes change while they look again.
    const taking = Array.from({ length: 16 }, (_, worker) =>
      jobs.updateOne({ worker: null }, { $set: { worker } }),
    );
    const state = { isDone: false };
    const taken = Promise.all(taking).finally(() => (state.isDone = true));
    const steps: Promise<unknown>[] = [];

    while (!state.isDone) {
      await world.sleep(1);
      steps.push(jobs.updateOne({ _id: 0 }, { $inc: { steps: 1 } }));
    }
    await Promise.all(steps);

    expect((await taken).map(({ modifiedCount }) => modifiedCount)).toEqual(taking.map(() => 1));
  }));

function withPeople(
  body: (db: ConnectedDatabase, world: ReplicatedWorld) => Promise<void>,
  nodeOf?: ReplicasOptions["nodeOf"],
): Promise<void> {
  return withReplicas({ knobs: KNOBS, ...(nodeOf && { nodeOf }) }, async (world) => {
    await world.leader();
    await using db = await world.connect({ timeoutMs: 60_000 });
    await fill(db);
    await body(db, world);
  });
}

/** The database for a ruled caller who may use all people. */
async function ruled(db: ConnectedDatabase): Promise<ConnectedDatabase> {
  await db.collection("people").setRules({ read: {}, write: {} });
  return db.as({ sub: "ada" }) as ConnectedDatabase;
}

type Data = Pick<ConnectedDatabase, "kv" | "collection">;

async function fill(db: Data): Promise<void> {
  await db.kv.put("old", 1);
  await db.collection("people").createIndex({ name: 1 }, { unique: true });
  await db.collection("people").insert({ _id: "ada", name: "Ada" });
}

function contentsOf(db: Data): Promise<unknown[]> {
  const documents = ["people", "pets"].map((name) => db.collection(name).find().toArray());
  return Promise.all([db.kv.get("old"), db.kv.get("new"), ...documents]);
}

/** Makes calls that the leader executes, and whose answers are lost. */
async function withoutAnswers(
  world: ReplicatedWorld,
  lose: Loss,
  call: () => Promise<unknown>[],
): Promise<string[]> {
  const cut = world.simulation.network.cut(await world.leader(), "client");
  const outcomes = Promise.all(call().map(outcomeOf));
  await world.sleep(EXECUTED_MS);
  await lose(world);
  cut.heal();
  return outcomes;
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => (isKvsError(error) ? `${error.code} ${error.outcome}` : String(error)),
  );
}
