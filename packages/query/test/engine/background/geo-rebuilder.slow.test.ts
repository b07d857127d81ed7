import { encodeDocument } from "@kvs/codec";
import { type TraceFields, createRandom, sleep } from "@kvs/env";
import { Encoded, type ExecutorDatabase, aggregateRequest } from "@kvs/protocol/internal";
import { InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, catalogOf } from "../../indexes/fixture.ts";
import { idsOf, near, point } from "../../indexes/geo/fixture.ts";
import { FIX, createOutdatedIndex, placesOf, statesOf } from "../../indexes/geo/outdated-index.ts";

const INVALID = { ...FIX, coordinates: [400, 400] };
const REBUILDING = ["outdated ready", "building"];
const FAILURE = { database: "tenant", collection: "things", index: "at" };

interface Program extends Omit<Opened, "log"> {
  readonly warnings: readonly (TraceFields | undefined)[];
  /** Waits until the stored indexes have these states. */
  readonly untilStates: (...states: string[]) => Promise<void>;
}

/** Runs a body in virtual time, with builds of five documents a step, and then cuts the power. */
async function withProgram(
  storage: SimStorage,
  body: (program: Program) => Promise<void>,
  { seed = 1, readOnly = false } = {},
): Promise<void> {
  const warnings: (TraceFields | undefined)[] = [];
  const world = new InstantWorld(storage, {
    random: createRandom(seed),
    answers: "in-turn",
    disk: {
      onCall: ({ operation }) =>
        operation === "writeDurableAt" ? { type: "delay", micros: 2000 } : undefined,
    },
    hooks: { buggify: (site) => site === "query.short-slices" },
    trace: {
      isEnabled: (level) => level === "warn",
      event: (level, component, _, fields) => {
        if (level === "warn" && component === "query.index") warnings.push(fields);
      },
    },
    limitMs: 10_000_000,
    turnsMax: 500_000,
  });
  await world.run(async (environment) => {
    const sizes = { memoryBytes: 256 << 10, segmentBytes: 256 << 10 };
    const { engine, store } = await openEngine(environment, { path: "data", readOnly, ...sizes });
    const database = engine.database("tenant");
    const untilStates = async (...states: string[]): Promise<void> => {
      while ((await statesOf(store)).join() !== states.join()) await sleep(environment.clock, 2);
    };
    const things: Things = database.collection("things");
    await body({ things, database, engine, store, environment, warnings, untilStates });
  });
  storage.processDied(world.environment.disk);
  storage.crash();
}

/** Fills a collection that has an outdated index. @returns Lets the rebuild begin. */
async function fill(program: Program, options: object = {}): Promise<() => Promise<void>> {
  const upgrade = await createOutdatedIndex(program, undefined, options);
  const others = Array.from({ length: 200 }, (_, n) => ({ _id: n + 2, at: point(n / 10, -30) }));
  await program.things.insertMany([{ _id: 1, at: FIX }, ...others]);
  return upgrade;
}

async function beginRebuild(program: Program): Promise<void> {
  const upgrade = await fill(program);
  await upgrade();
  await program.untilStates(...REBUILDING);
}

/** Runs an `$out` that exceeds one commit, and so fills a new collection that takes over the name. */
async function replaceByOut({ database }: Program): Promise<void> {
  const { executor } = database as unknown as ExecutorDatabase;
  const pipeline = [{ $set: { padding: "x".repeat(30_000) } }, { $out: "things" }];
  const request = aggregateRequest("things", { pipeline });
  await executor.execute(
    { ...request, type: "aggregateInto", into: "things", atomicity: "document" },
    {},
  );
}

async function expectRebuilt({ things, store, engine, untilStates }: Program): Promise<void> {
  await untilStates("ready");
  const { plan } = await things.find({ filter: { at: near(11, 48) } }).explain();
  expect(plan).toMatchObject({ reads: [{ index: "at" }], sortsDocuments: false });
  expect(await placesOf(things)).toEqual(["coordinates"]);
  expect(await checkIndexes(store)).toEqual([]);
  expect(engine.rebuildStatus()).toEqual({ outdatedCount: 0, failures: [] });
}

test("an outdated index is kept until the store has format 25, and is then rebuilt", () =>
  withProgram(newStorage(), async (program) => {
    const upgrade = await fill(program);
    await sleep(program.environment.clock, 60_000);
    expect(await statesOf(program.store)).toEqual(["outdated ready"]);
    expect(program.engine.rebuildStatus()).toEqual({ outdatedCount: 1, failures: [] });

    await upgrade();

    await expectRebuilt(program);
  }));

test("during a rebuild, users see one ready index, and $near finds what they write", () =>
  withProgram(newStorage(), async (program) => {
    const { things, store } = program;
    await beginRebuild(program);

    await things.createIndex({ at: "2dsphere" }, { name: "at" });
    const listed = await things.indexes();
    await things.insert({ _id: 0, at: { ...FIX, coordinates: [11, 49] } });
    const nearest = await idsOf(things, { at: near(11, 50) }, { limit: 2 });

    expect(await statesOf(store)).toEqual(REBUILDING);
    expect(listed).toMatchObject([{ name: "_id_" }, { name: "at", state: "ready" }]);
    expect(nearest).toEqual([0, 1]);
    await expectRebuilt(program);
  }));

test.each([1, 2, 3].slice(0, fixtureSize(1, 3)))(
  "a rebuild ends although the power fails again and again, seed %i",
  async (seed) => {
    const storage = newStorage(seed);
    const random = createRandom(seed);
    await withProgram(storage, async (program) => (await fill(program))(), { seed });
    const seen = new Set<string>();

    for (let run = 0; !seen.has("ready"); run++) {
      const body = async ({ things, store, environment }: Program): Promise<void> => {
        seen.add((await statesOf(store)).join());
        expect(await idsOf(things, { at: near(11, 48) }, { limit: 1 })).toEqual([1]);
        void things
          .update(2 + random.below(200), { at: { ...FIX, ...point(run % 90, 0) } })
          .catch(() => undefined);
        await sleep(environment.clock, random.below(16));
      };
      await withProgram(storage, body, { seed });
      expect(run).toBeLessThan(200);
    }

    expect(seen).toContain(REBUILDING.join());
    await withProgram(storage, expectRebuilt);
  },
);

test("a read-only program keeps an outdated index, and gets the right results", async () => {
  const storage = newStorage();
  await withProgram(storage, async (program) => {
    await fill(program).then((upgrade) => upgrade());
    await program.engine.close();
    await program.store.close();
  });

  const body = async ({ things, store, environment }: Program): Promise<void> => {
    await sleep(environment.clock, 60_000);
    expect(await statesOf(store)).toContain("outdated ready");
    expect(await idsOf(things, { at: near(11, 48, { $maxDistance: 1 }) })).toEqual([1]);
    expect(await idsOf(things, { at: near(5, 12, { $maxDistance: 1 }) })).toEqual([]);
  };
  await withProgram(storage, body, { readOnly: true });
});

test("dropIndex during a rebuild leaves no index", () =>
  withProgram(newStorage(), async (program) => {
    await beginRebuild(program);

    await program.things.dropIndex("at");

    await sleep(program.environment.clock, 60_000);
    expect(await statesOf(program.store)).toEqual([]);
    expect(program.engine.rebuildStatus().outdatedCount).toBe(0);
  }));

test("an index that is hidden during its rebuild stays hidden", () =>
  withProgram(newStorage(), async (program) => {
    await beginRebuild(program);

    await program.database.changeCollection("things", { index: { name: "at", hidden: true } });

    expect(await statesOf(program.store)).toEqual(REBUILDING);
    await program.untilStates("ready");
    expect(await program.things.indexes()).toMatchObject([{}, { name: "at", hidden: true }]);
  }));

test("a user's replacement of the index wins over the rebuild", () =>
  withProgram(newStorage(), async (program) => {
    await beginRebuild(program);
    const { executor } = program.database as unknown as ExecutorDatabase;
    const definition = new Encoded(encodeDocument({ key: [["n", 1]], name: "at" }));

    await executor.execute({ type: "replaceIndex", collection: "things", definition }, {});

    await sleep(program.environment.clock, 60_000);
    expect(await program.things.indexes()).toMatchObject([{}, { key: { n: 1 }, state: "ready" }]);
    expect((await catalogOf(program.store)).indexes).toHaveLength(1);
  }));

test("$out into a collection with an outdated index gives the new collection the right rule", () =>
  withProgram(newStorage(), async (program) => {
    const { things } = program;
    await fill(program);

    await replaceByOut(program);

    const { plan } = await things.find({ filter: { at: near(11, 48) } }).explain();
    expect(plan).toMatchObject({ reads: [{ index: "at" }], sortsDocuments: false });
  }));

test("$out succeeds during a rebuild of its target's index", () =>
  withProgram(newStorage(), async (program) => {
    await beginRebuild(program);

    await replaceByOut(program);

    expect(await program.things.indexes()).toHaveLength(2);
    expect(await placesOf(program.things)).toEqual(["coordinates"]);
  }));

test("a failed rebuild names the document, is retried ever more rarely, and succeeds after a correction", () =>
  withProgram(newStorage(), async (program) => {
    const { things, store, engine, environment, warnings } = program;
    const upgrade = await fill(program);
    await things.insert({ _id: "bad", at: INVALID });
    const { space } = (await catalogOf(store)).indexes[0]!;
    const failure = { ...FAILURE, code: "INDEX_BAD_DOCUMENT", document: '"bad"' };

    await upgrade();
    await sleep(environment.clock, 3_600_000);

    const { failures } = (await catalogOf(store)).entry;
    expect(failures).toHaveLength(1);
    // Each build takes the next space. Pauses of 10 to 320 s fill 630 s, and four of 600 s follow.
    expect(failures![0]!.space - space).toBe(11);
    expect(engine.rebuildStatus()).toEqual({ outdatedCount: 1, failures: [failure] });
    expect(warnings).toEqual([failure]);
    expect(await placesOf(things)).toEqual(["coordinates"]);

    await things.update("bad", { at: point(1, 1) });

    await sleep(environment.clock, 600_000);
    await expectRebuilt(program);
  }));

test("the next program retries a failed rebuild at once", async () => {
  const storage = newStorage();
  await withProgram(storage, async (program) => {
    const upgrade = await fill(program);
    await program.things.insert({ _id: "bad", at: INVALID });
    await upgrade();
    while (program.warnings.length === 0) await sleep(program.environment.clock, 10);
    await program.things.delete("bad");
  });

  await withProgram(storage, async (program) => {
    await sleep(program.environment.clock, 5000);

    expect(await statesOf(program.store)).toEqual(["ready"]);
  });
});

test.each(["update", "delete"] as const)(
  "%s succeeds on an invalid document that a rebuild has not reached yet",
  (call) =>
    withProgram(newStorage(), async (program) => {
      const { things } = program;
      const upgrade = await fill(program);
      await things.insert({ _id: "bad", at: INVALID });
      await upgrade();
      await program.untilStates(...REBUILDING);

      await (call === "update" ? things.update("bad", { at: point(1, 1) }) : things.delete("bad"));

      await expectRebuilt(program);
      expect(program.warnings).toEqual([]);
    }),
);

test("a unique index stays outdated while two documents share their true location", () =>
  withProgram(newStorage(), async (program) => {
    const upgrade = await fill(program, { unique: true });
    await program.things.insert({ _id: "twin", at: point(11, 48) });

    await upgrade();
    await sleep(program.environment.clock, 5000);

    expect(await statesOf(program.store)).toEqual(["outdated ready"]);
    expect(program.warnings).toEqual([{ ...FAILURE, code: "DUPLICATE_KEY", document: "1" }]);
  }));
