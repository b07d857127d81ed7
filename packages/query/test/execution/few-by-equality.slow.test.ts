import { type DocumentObject, Long, ObjectId } from "@kvs/codec";
import { type TraceFields, createRandom } from "@kvs/env";
import {
  type Collection,
  type FindQuery,
  type HostedDatabase,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { openDatabase } from "../../src/index.ts";
import { Planner } from "../../src/plans/planner.ts";
import { ROOMY_CACHE, newStorage } from "../fixture.ts";

const ID = new ObjectId("0123456789abcdef01234567");
const VALUES = [0, -0, 1, 1.5, -7, 2 ** 53, "", "a", "A", "a\0", "é", "x".repeat(250), true, ID];
const ROUNDS = fixtureSize(90, 300);

interface Fixture {
  readonly database: HostedDatabase;
  readonly things: Collection<DocumentObject>;
  /** The result of a query, and whether the planner was asked. */
  readonly run: (query: FindQuery) => Promise<{ found: DocumentObject[]; isPlanned: boolean }>;
  /** The latest line of the log of slow queries, which has every query. */
  readonly logged: () => TraceFields;
}

function withThings<T>(
  body: (fixture: Fixture) => Promise<T>,
  shortcutsOff: readonly string[] = [],
): Promise<T> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    let fields: TraceFields = {};
    const event = (_level: string, component: string, _message: string, told = {}): void => {
      if (component === "query.plan") fields = { ...told, timeMs: 0 };
    };
    const trace = { isEnabled: () => true, event };
    const database = await openDatabase(Object.assign(given, { slowQueryMs: 0, trace }), "data", {
      ...ROOMY_CACHE,
      shortcutsOff,
    });
    const things = database.collection<DocumentObject>("things");
    using choose = vi.spyOn(Planner.prototype, "choose");
    const run: Fixture["run"] = async (query) => {
      choose.mockClear();
      const found = await things.find(query).toArray();
      return { found, isPlanned: choose.mock.calls.length > 0 };
    };
    return await body({ database, things, run, logged: () => fields });
  });
}

interface Played {
  readonly outcomes: readonly unknown[];
  readonly plannedCount: number;
}

test.each([
  [{ "a.b": 1 }, {}],
  [{ "a.b": -1 }, {}],
  [{ "a.b": 1, n: -1 }, {}],
  [{ "a.b": 1, n: 1 }, { unique: true }],
] as const)(
  "an equality on %j %j gives and logs what the general way does",
  async (key, options) => {
    const play = async ({ things, run, logged }: Fixture): Promise<Played> => {
      const outcomes: unknown[] = [];
      const random = createRandom(7);
      const stored = [...VALUES, null, new Long(1n), { c: 1 }];
      const draw = () => ({ b: stored[random.below(stored.length)]! });
      await things.createIndex(key, options);
      await things.insertMany(Array.from({ length: 400 }, (_, n) => ({ _id: n, n, a: draw() })));
      let plannedCount = 0;
      for (let round = 0; round < ROUNDS; round++) {
        const _id = random.below(400);
        if (random.chance(0.1)) await things.deleteOne({ _id });
        else await things.updateOne({ _id }, { $set: { a: draw() } });
        const filter = { "a.b": VALUES[random.below(VALUES.length)] };
        const query = random.chance(0.5) ? { filter } : { filter, limit: 1 + random.below(40) };
        const { found, isPlanned } = await run(query);
        outcomes.push([found, logged()]);
        plannedCount += Number(isPlanned);
      }
      return { outcomes, plannedCount };
    };

    const on = await withThings(play);
    const off = await withThings(play, ["few-by-equality"]);

    expect(on.outcomes).toEqual(off.outcomes);
    expect(off.plannedCount).toBe(off.outcomes.length);
    expect(on.plannedCount).toBeGreaterThan(0); // two values have more than 32 matches
    expect(on.plannedCount).toBeLessThan(ROUNDS / 3);
  },
);

test("a unique index is read directly, until it meets an array or is dropped", () =>
  withThings(async ({ things, run }) => {
    const query = { filter: { n: 1 } };
    const twice = async () => [(await run(query)).isPlanned, await run(query)];
    const found = [{ _id: "a", n: 1 }];
    await things.insertMany(found);
    const name = await things.createIndex({ n: 1 }, { unique: true });
    expect(await twice()).toEqual([true, { found, isPlanned: false }]);

    await things.dropIndex(name);
    expect(await twice()).toEqual([true, { found, isPlanned: true }]);

    await things.createIndex({ n: 1, m: 1 });
    expect(await twice()).toEqual([true, { found, isPlanned: false }]);
    const list = { _id: "b", n: 1, m: [1, 2] };
    await things.insert(list);
    expect(await run(query)).toEqual({ found: [...found, list], isPlanned: true });
  }));

test("a collection's collation applies although an index without one has served the path", () =>
  withThings(async ({ database, things, run }) => {
    await database.createCollection("things", { collation: { locale: "en", strength: 2 } });
    await things.createIndex({ n: 1 }, { collation: { locale: "simple" } });
    await things.insertMany([{ n: "a" }, { n: "A" }]);
    const simple = { filter: { n: "a" }, collation: { locale: "simple" } };
    expect((await run(simple)).found).toHaveLength(1);

    expect((await run({ filter: { n: "a" } })).found).toHaveLength(2);
  }));

test("long documents come in several steps, all as of the first, and count as one read of the index", () =>
  withThings(async ({ database, things, run }) => {
    const text = "x".repeat(700_000);
    await things.createIndex({ n: 1 });
    await things.insertMany(Array.from({ length: 6 }, (_, _id) => ({ _id, n: 1, text })));
    await run({ filter: { n: 0 } });
    const seen = [];

    for await (const { _id } of things.find({ filter: { n: 1 } })) {
      seen.push(_id);
      await things.deleteMany({});
    }

    expect(seen).toEqual([0, 1, 2, 3, 4, 5]);
    const request = { type: "indexUsage", collection: "things" } as const;
    const { indexes } = await hostedExecutor(database).execute(request, {});
    expect(indexes[1]).toMatchObject({ name: "n_1", count: 2 });
  }));
