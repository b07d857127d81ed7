import { type DocumentValue } from "@kvs/codec";
import { TurnBudget } from "@kvs/env";
import { type Figure, WorkLimit, readShape } from "@kvs/geo";
import { afterEach, expect, test, vi } from "vitest";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../fixture.ts";
import { codeOf, idsOf, near, point } from "./fixture.ts";

const VERTICES = 10_000;
const AT_CENTER = { $geoIntersects: { $geometry: point(0, 0) } };

afterEach(() => void vi.restoreAllMocks());

/** A circle around [0, 0]. Two of its edges cross if it is not valid. */
function border(radius = 1, isValid = true): DocumentValue {
  const ring = Array.from({ length: VERTICES }, (_, at) => {
    const angle = (2 * Math.PI * at) / VERTICES;
    return [radius * Math.cos(angle), radius * Math.sin(angle)];
  });
  if (!isValid) [ring[100], ring[5000]] = [ring[5000]!, ring[100]!];
  return { type: "Polygon", coordinates: [[...ring, ring[0]!]] };
}

/** The steps of geometry that a call takes, and the most that it takes without offering others a turn. */
async function stepsOf(call: () => Promise<unknown>): Promise<{ all: number; longest: number }> {
  const steps = { all: 0, longest: 0 };
  let unpaused = 0;
  const { take } = WorkLimit.prototype; // oxlint-disable-line typescript/unbound-method -- it is called with its object
  vi.spyOn(WorkLimit.prototype, "take").mockImplementation(function (this: WorkLimit, count) {
    take.call(this, count);
    steps.all += count;
    steps.longest = Math.max(steps.longest, (unpaused += count));
  });
  vi.spyOn(TurnBudget.prototype, "wait").mockImplementation(() => void (unpaused = 0));
  await call();
  vi.restoreAllMocks();
  return steps;
}

test("a border that an index has validated is not validated for a query", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ area: "2dsphere" });
    await things.insert({ _id: "round", area: border() });

    for (const hint of [{ area: "2dsphere" }, { $natural: 1 }]) {
      const { all } = await stepsOf(async () => {
        expect(await idsOf(things, { area: AT_CENTER }, { hint })).toEqual(["round"]);
      });

      expect(all).toBeLessThan(VERTICES);
    }
  }));

test("an indexed border is read for the first question only", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ "land.area": "2dsphere" });
    await things.insert({ _id: "round", land: { area: border() } });
    const figure = Object.getPrototypeOf(readShape(border(), true)) as Figure;
    const prepare = vi.spyOn(figure, "prepare");

    for (const visits of [1, 2, 3]) {
      await things.updateOne({ _id: "round" }, { $set: { visits } });
      expect(await things.count({ "land.area": AT_CENTER, visits })).toBe(1);
    }

    expect(prepare).toHaveBeenCalledTimes(1);
    await things.insert({ _id: "listed", land: [{ area: point(9, 9) }, { area: border(2) }] });
    expect(await things.count({ "land.area": AT_CENTER })).toBe(2);
  }));

test("kept borders answer as those without an index, beside other conditions, a sort and a transaction", () =>
  withThings(newStorage(), async ({ database, things }) => {
    const areas = [border(1), border(2), border(3), point(1.5, 0), border(4)];
    await things.createIndex({ area: "2dsphere" });
    await things.insertMany(areas.map((area, n) => ({ _id: `${n}`, n, area, plain: area })));
    const beside = { $geoIntersects: { $geometry: point(1.5, 0) } };
    const options = { sort: { n: -1 }, hint: { $natural: 1 } };

    for (const path of ["plain", "area", "area"]) {
      const cases = [
        [{ [path]: beside }, "4321"],
        [{ [path]: beside, n: { $lt: 4 }, [`${path}.type`]: "Polygon" }, "21"],
        [{ n: { $gt: 1 }, [path]: beside }, "432"],
        [{ [path]: beside, $expr: { $eq: [{ $divide: [4, "$n"] }, 1] } }, "4"],
        [{ [path]: { $geoWithin: { $centerSphere: [[0, 0], 0.04] } } }, "310"],
        [{ $or: [{ [path]: beside, n: 1 }, { n: 0 }] }, "10"],
      ] as const;
      for (const [filter, ids] of cases)
        expect((await idsOf(things, filter, options)).join(""), JSON.stringify(filter)).toBe(ids);
    }
    await database.transaction(async (tx) => {
      await tx.collection("things").updateOne({ _id: "1" }, { $set: { area: border(1.4) } });
      expect(await tx.collection("things").count({ area: beside })).toBe(3);
      expect(await things.count({ area: beside })).toBe(4);
    });
    expect(await things.count({ area: beside })).toBe(3);
  }));

test("an invalid border does not match where no index has seen it", () =>
  withThings(newStorage(), async ({ things }) => {
    const [valid, area] = [border(), border(1, false)];
    await things.createIndex({ valid: "2dsphere" });
    await things.createIndex({ area: "2dsphere" }, { partialFilterExpression: { isOpen: true } });
    await things.insert({ _id: "crossed", valid, area, list: [{ valid: area }] });
    const replaced = [{ $set: { valid: "$area" } }, { $match: { valid: AT_CENTER } }];

    expect(await things.count({ valid: AT_CENTER })).toBe(1);
    expect(await things.count({ valid: AT_CENTER, area: AT_CENTER })).toBe(0);
    expect(await things.count({ list: { $elemMatch: { valid: AT_CENTER } } })).toBe(0);
    expect(await things.aggregate(replaced).toArray()).toEqual([]);
    expect(await codeOf(things.insert({ valid: area }))).toBe(16_755);
  }));

test("an invalid border in a filter is an error, also where no document is tested", () =>
  withThings(newStorage(), async ({ things }) => {
    const filter = { area: { $geoWithin: { $geometry: border(1, false) } } };

    await expect(things.count(filter)).rejects.toThrow(/filter.area.* cross/);
    await expect(things.deleteMany(filter)).rejects.toThrow(/filter.area.* cross/);
    const stages = [{ $limit: 1 }, { $match: filter }];
    await expect(things.aggregate(stages).toArray()).rejects.toThrow(/area.* cross/);
  }));

test("a tailable cursor refuses an invalid border before the first document comes", () =>
  withThings(newStorage(), async ({ database, things, environment }) => {
    await database.createCollection("things", { capped: true, size: 1e6 });
    const filter = { area: { $geoWithin: { $geometry: border(1, false) } } };
    const signal = { aborted: false };
    environment.clock.schedule(1000, () => (signal.aborted = true));

    const first = things.find({ filter }).tail({ signal }).next();

    await expect(first).rejects.toThrow(/filter.area.* cross/);
  }));

test("borders are stored, validated, compared and removed with pauses", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ area: "2dsphere" });
    const within = { $geoWithin: { $geometry: border(1.001) } };
    const calls = {
      insert: () => things.insert({ _id: "round", area: border(), plain: border() }),
      unindexed: async () => expect(await things.count({ plain: AT_CENTER })).toBe(1),
      within: async () => expect(await things.count({ area: within })).toBe(1),
      delete: () => things.deleteMany({ area: near(2, 0) }),
    };

    for (const [name, call] of Object.entries(calls)) {
      const { all, longest } = await stepsOf(call);

      expect(all, name).toBeGreaterThan(5 * VERTICES);
      expect(longest, name).toBeLessThan(3 * VERTICES);
    }
    expect(await things.count({})).toBe(0);
  }));
