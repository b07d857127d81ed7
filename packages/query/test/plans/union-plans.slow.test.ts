import { type DocumentObject } from "@kvs/codec";
import { MemoryBudget, type Random, createRandom, pick } from "@kvs/env/internal";
import { type Collection, type FindQuery, type HostedDatabase } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { type DatabaseEngine } from "../../src/engine/database-engine.ts";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { summaryOf } from "../../src/plans/describe-plan.ts";
import { Planner } from "../../src/plans/planner.ts";
import { Reader } from "../engine/live/reader.ts";
import { ROOMY_CACHE, newStorage } from "../fixture.ts";

type Things = Collection<DocumentObject>;

interface World {
  readonly things: Things;
  readonly database: HostedDatabase;
  readonly engine: DatabaseEngine;
}

const IGNORING_CASE = { locale: "en", strength: 2 };

function withWorld(
  body: (world: World) => Promise<void>,
  sortMemory = new MemoryBudget(1 << 26),
): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const environment = Object.assign(given, { sortMemory });
    const { engine } = await openEngine(environment, {
      path: "data",
      ...ROOMY_CACHE,
      historyMs: 60_000,
    });
    const database = engine.database("app");
    await body({ things: database.collection("things"), database, engine });
  });
}

async function idsOf(things: Pick<Things, "find">, query: FindQuery): Promise<unknown[]> {
  return (await things.find(query).toArray()).map(({ _id }) => _id);
}

function codeOf(committing: Promise<unknown>): Promise<string> {
  return committing.then(
    () => "committed",
    ({ code }: { code: string }) => code,
  );
}

/** Agenda's query for the next job: one that is due, or one whose worker has not come back. */
const POLL = {
  filter: {
    name: "mail",
    disabled: { $ne: true },
    $or: [
      { lockedAt: null, nextRunAt: { $lte: new Date(1000) } },
      { lockedAt: { $lte: new Date(500) } },
    ],
  },
  sort: { nextRunAt: 1, priority: -1 },
  limit: 1,
} as const;

function job(_id: string, nextRunMs?: number, lockedMs?: number): DocumentObject {
  const [nextRunAt, lockedAt] = [nextRunMs, lockedMs].map((ms) => (ms ? new Date(ms) : null));
  return { _id, name: "mail", priority: 0, nextRunAt: nextRunAt!, lockedAt: lockedAt! };
}

async function addFinishedJobs(jobs: Things, count: number): Promise<void> {
  await jobs.createIndex(
    { name: 1, nextRunAt: 1, priority: -1, lockedAt: 1, disabled: 1 },
    { name: "next" },
  );
  await jobs.insertMany(Array.from({ length: count }, (_, n) => job(`finished${n}`)));
}

test("a poll of a job queue seeks past the finished jobs, with or without a sort and a limit", () =>
  withWorld(async ({ things: jobs }) => {
    await addFinishedJobs(jobs, 6000);
    await jobs.insertMany([job("due", 900), job("abandoned", 800, 400), job("running", 700, 600)]);
    const { filter, sort } = POLL;
    const backwards = { filter, sort: { nextRunAt: -1, priority: 1 } } as const;

    for (const [query, ids] of [
      [POLL, ["abandoned"]],
      [{ filter, sort }, ["abandoned", "due"]],
      [backwards, ["due", "abandoned"]],
      [{ filter }, ["due", "abandoned"]],
    ] as const) {
      const { keysExamined, documentsExamined } = await jobs.find(query).explain();

      expect([await idsOf(jobs, query), documentsExamined]).toEqual([ids, ids.length]);
      expect(keysExamined).toBeLessThan(40);
    }
  }));

test("a branch without matches is read only as far as the limit needs", () =>
  withWorld(async ({ things: jobs }) => {
    await addFinishedJobs(jobs, 20);
    await jobs.insertMany(Array.from({ length: 500 }, (_, n) => job(`j${n}`, 1 + n)));

    expect((await jobs.find(POLL).explain()).keysExamined).toBeLessThan(40);
  }));

test("a poll is planned without estimates up to a limit of 128, and has the same plan beyond it", () =>
  withWorld(async ({ things: jobs }) => {
    await addFinishedJobs(jobs, 2000);
    const few = { ...POLL, limit: 128 };
    const more = { ...POLL, limit: 129 };
    using estimate = vi.spyOn(Planner.prototype, "estimate");

    await idsOf(jobs, few);
    const countForFew = estimate.mock.calls.length;
    await idsOf(jobs, more);

    expect([countForFew, estimate.mock.calls.length]).toEqual([0, 2]);
    const plans = await Promise.all([few, more].map((query) => jobs.find(query).explain()));
    expect(summaryOf(plans[0]!.plan)).toBe(summaryOf(plans[1]!.plan));
  }));

test("sixteen workers take each job once, in the order of the sort", () =>
  withWorld(async ({ things: jobs }) => {
    await addFinishedJobs(jobs, 200);
    const waiting = Array.from({ length: 48 }, (_, n) => job(`j${n}`, 1 + n, n % 3 ? 0 : 400));
    await jobs.insertMany(waiting);
    const work = async (): Promise<number[]> => {
      const times: number[] = [];
      for (;;) {
        const lock = { $set: { lockedAt: new Date(1000) } };
        const taken = await jobs.findOneAndUpdate(POLL.filter, lock, { sort: POLL.sort });
        if (taken === undefined) return times;
        times.push(Number(taken["nextRunAt"]));
      }
    };

    const taken = await Promise.all(Array.from({ length: 16 }, work));

    const ascending = (times: number[]): number[] => times.toSorted((a, b) => a - b);
    expect(ascending(taken.flat())).toEqual(waiting.map((_, n) => 1 + n));
    expect(taken).toEqual(taken.map(ascending));
  }));

test.each([
  ["is due earlier", job("new", 10), "TXN_CONFLICT"],
  ["was abandoned earlier", job("new", 10, 400), "TXN_CONFLICT"],
  ["was abandoned, and lies where the seek has ended", job("new", 0, 400), "TXN_CONFLICT"],
  ["is finished, and lies where the seek has passed", job("new"), "committed"],
  ["is due far behind the limit", job("new", 999), "committed"],
])("a serializable poll and a new job that %s", (_case, added, outcome) =>
  withWorld(async ({ things: jobs, database }) => {
    await addFinishedJobs(jobs, 200);
    await jobs.insertMany(Array.from({ length: 100 }, (_, n) => job(`j${n}`, 100 + n)));
    const transaction = await database.begin({ isolation: "serializable" });
    expect(await idsOf(transaction.collection("things"), POLL)).toEqual(["j0"]);
    await transaction.collection("notes").insert({});

    await jobs.insert(added);

    expect(await codeOf(transaction.commit())).toBe(outcome);
  }),
);

const PAGE = {
  filter: { $or: [{ owner: "ada" }, { sharedWith: "ada" }] },
  sort: { at: -1 },
  limit: 5,
} as const;

/** Ada owns every second issue, and every third is shared with her. */
async function addIssues(issues: Things, count: number, options = {}): Promise<void> {
  await issues.createIndex({ owner: 1, at: -1 }, { name: "own", ...options });
  await issues.createIndex({ sharedWith: 1, at: -1 }, { name: "shared", ...options });
  await issues.insertMany(
    Array.from({ length: count }, (_, at) => ({
      _id: at,
      at,
      owner: at % 2 === 0 ? "ada" : "bob",
      sharedWith: at % 3 === 0 ? ["ada", "eve"] : [],
    })),
  );
}

test("a page of own and shared documents examines only that page", () =>
  withWorld(async ({ things: issues }) => {
    await addIssues(issues, 600, { collation: IGNORING_CASE });
    const page = { ...PAGE, collation: IGNORING_CASE };
    const nested = { $or: [{ $or: [{ owner: "ADA" }, { sharedWith: "Ada" }] }, { owner: "eve" }] };
    const earlier = { $or: [{ at: { $lt: 301 } }, { at: 301, _id: { $lt: 301 } }] };

    for (const [query, ids] of [
      [page, [598, 597, 596, 594, 592]],
      [{ ...page, sort: { at: 1 } }, [0, 2, 3, 4, 6]],
      [{ ...page, skip: 200 }, [298, 297, 296, 294, 292]],
      [{ ...page, filter: nested }, [598, 597, 596, 594, 592]],
      [{ ...page, filter: { $and: [earlier, PAGE.filter] } }, [300, 298, 297, 296, 294]],
    ] as const) {
      const { plan, documentsExamined } = await issues.find(query).explain();

      expect(await idsOf(issues, query)).toEqual(ids);
      expect(summaryOf(plan)).toMatch(/^union own shared, merge(?:, filter)?$/u);
      expect(documentsExamined).toBeLessThan(10);
    }
  }));

test("pipelines, writes, cursors and reads of the past take the merged order", () =>
  withWorld(async ({ things: issues, database }) => {
    await addIssues(issues, 600);
    const { filter, sort } = PAGE;
    const pipeline = [{ $match: filter }, { $sort: sort }, { $limit: 2 }];
    const { version } = await database.kv.put("moment", 1);
    const all = await idsOf(issues, { filter, sort, hint: { $natural: 1 } });
    const read: unknown[] = [];

    for await (const { _id } of issues.find({ filter, sort }))
      if (read.push(_id) === 1) await issues.updateMany({ at: { $lt: 9 } }, { $inc: { at: 700 } });
    const deleted = await issues.findOneAndDelete(filter, { sort });

    expect([read, deleted?._id]).toEqual([all, 8]);
    expect(await issues.aggregate(pipeline).toArray()).toMatchObject([{ _id: 6 }, { _id: 4 }]);
    expect((await issues.aggregate(pipeline).explain()).query?.documentsExamined).toBe(2);
    expect(await idsOf(database.at(version).collection("things"), PAGE)).toEqual(all.slice(0, 5));
  }));

test.each([1, -1] as const)(
  "a live query places ties of merged branches as a fresh one does, without running again: %i",
  (direction) =>
    withWorld(async ({ things: issues, database, engine }) => {
      await addIssues(issues, 100);
      const query = { ...PAGE, sort: { at: direction } };
      const reader = new Reader(database, query, "things");
      await reader.poll();

      for (const _id of [203, 201, 204, 202]) {
        const access = _id % 2 === 0 ? { owner: "ada" } : { sharedWith: ["ada"] };
        await issues.insert({ _id, at: -1000 * direction, ...access });
        await reader.catchUp();
        expect(reader.ids).toEqual(await idsOf(issues, query));
      }

      expect(engine.liveFigures().reruns).toBe(0);
    }),
);

test("a merged union that cannot remember more ids sorts the rest", () => {
  const memory = new MemoryBudget(150_000);
  return withWorld(async ({ things: issues }) => {
    await addIssues(issues, 2000);
    const query = { ...PAGE, skip: 1300, limit: 20 };

    const { plan, keysExamined, documentsExamined } = await issues.find(query).explain();

    expect([plan.isMerged, keysExamined > 1000, documentsExamined]).toEqual([true, true, 2000]);
    const matching = Array.from({ length: 2000 }, (_, n) => 1999 - n).filter(
      (at) => at % 2 === 0 || at % 3 === 0,
    );
    expect(await idsOf(issues, query)).toEqual(matching.slice(1300, 1320));
    expect(memory.usedBytes).toBe(0);
  }, memory);
});

const VALUES = [null, 1, 2, "a", "b"];

/** Few values, so that ties and the gaps in bounds are long. Only `b` has arrays. */
function drawDocument(random: Random, _id: number): DocumentObject {
  const value = (): (typeof VALUES)[number] => pick(random, VALUES);
  const b = random.chance(0.5) ? [value(), value()] : value();
  return { _id, a: value(), b, t: value(), ...(random.chance(0.9) && { at: value() }) };
}

function drawQuery(random: Random): FindQuery {
  const value = (): unknown => pick(random, VALUES);
  const any = (): unknown =>
    pick(random, [value(), { $in: [value(), value()] }, { $gte: value() }, { $ne: value() }]);
  const branch = (): object => ({
    [pick(random, ["a", "b"])]: random.chance(0.7) ? value() : { $in: [value(), value()] },
    ...(random.chance(0.3) && { at: any() }),
    ...(random.chance(0.5) && { t: any() }),
  });
  const direction = (): 1 | -1 => pick(random, [1, -1] as const);
  return {
    filter: pick(random, [
      { $or: [branch(), branch()] },
      { $or: [branch(), branch(), branch()], t: any() },
      { a: value(), $or: [{ at: any(), t: value() }, { t: any() }] },
      { a: { $gte: value() }, t: any() },
    ]),
    sort: { at: direction(), ...pick(random, [{}, {}, { t: direction() }, { _id: direction() }]) },
    ...(random.chance(0.7) && { limit: 1 + random.below(60), skip: random.below(4) }),
    ...(random.chance(0.2) && { projection: { at: 1, t: 1 } }),
  };
}

test.each(seeds(2))("merged branches and seeks give what a scan gives, seed %i", (seed) =>
  withWorld(async ({ things, database }) => {
    const random = createRandom(seed);
    const order = (): 1 | -1 => pick(random, [1, -1] as const);
    await things.createIndex({ a: order(), at: order(), t: order() });
    await things.createIndex({ b: order(), at: order(), ...(seed % 2 === 0 && { t: order() }) });
    await things.insertMany(Array.from({ length: 1200 }, (_, n) => drawDocument(random, n)));
    const transaction = await database.begin();
    const own: Things = transaction.collection("things");
    await own.insertMany(Array.from({ length: 30 }, (_, n) => drawDocument(random, -1 - n)));
    await own.deleteMany({ _id: { $lt: 30, $gte: 0 } });
    let mergedCount = 0;

    for (let round = 0; round < fixtureSize(16, 40); round++) {
      const [source, query] = [round % 4 === 0 ? own : things, drawQuery(random)];
      const scan = { ...query, hint: { $natural: 1 } } as const;
      const keysOf = (documents: DocumentObject[]): unknown[] =>
        documents.map((each) => Object.keys(query.sort!).map((path) => each[path] ?? null));
      const found = await source.find(query).toArray();
      const ids = [...new Set(found.map(({ _id }) => _id))];

      expect([query, keysOf(found)]).toEqual([query, keysOf(await source.find(scan).toArray())]);
      const filter = { $and: [{ _id: { $in: ids } }, query.filter!] };
      expect(await source.find({ filter, hint: "_id_" }).count()).toBe(found.length);
      if ((await source.find(query).explain()).plan.isMerged === true) mergedCount++;
    }

    expect(mergedCount).toBeGreaterThan(0);
  }),
);
