/** The numbers of errors are those that MongoDB 8.3 gives. */
import { readFileSync } from "node:fs";
import { readValueKey } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { FIRST_ENTRY } from "../../../src/indexes/index-rows.ts";
import { SPACE_BYTES, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../fixture.ts";
import { codeOf, idsOf, near, point } from "./fixture.ts";

test("invalid definitions are refused", () =>
  withThings(newStorage(), async ({ things }) => {
    for (const [key, options, code] of [
      [{ a: "2d" }, { bits: 33 }, 72],
      [{ a: "2d" }, { min: 5, max: 5 }, 72],
      [{ a: "2d" }, { min: "x" }, 14],
      [{ a: "2d" }, { collation: { locale: "en" } }, 67],
      [{ b: 1, a: "2d" }, {}, 16_801],
      [{ a: "2d", b: "2d" }, {}, 16_800],
      [{ a: "2d", b: "2dsphere" }, {}, 67],
      [{ a: "2dsphere", b: "text" }, {}, 67],
    ] as const) {
      expect(await codeOf(things.createIndex(key, options as never))).toBe(code);
    }
  }));

test("each kind refuses the values that it cannot hold", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ sphere: "2dsphere" });
    await things.createIndex({ plane: "2d" });
    for (const [value, ...codes] of [
      [null, "ok", "ok"],
      [[], "ok", "ok"],
      [{ x: 1, y: 2 }, "ok", "ok"],
      [[1, 2, 3], "ok", "ok"],
      ["x", 16_755, "ok"],
      [[1], 16_755, 13_068],
      [[1, "b"], 16_755, 13_026],
      [[200, 1], 16_755, 13_027],
      [[1, 100], 16_755, "ok"],
      [
        [
          [1, 2],
          [3, 4],
        ],
        16_755,
        "ok",
      ],
      [point(1, 2), "ok", 16_804],
    ]) {
      const sphere = await codeOf(things.insert({ sphere: value }));
      expect([value, sphere, await codeOf(things.insert({ plane: value }))]).toEqual([
        value,
        ...codes,
      ]);
    }
  }));

test("entries have the values that the page of the format shows", () =>
  withThings(newStorage(), async ({ things, store }) => {
    const page = readFileSync(
      new URL("../../../../../docs/formats/geo-index.md", import.meta.url),
      "utf8",
    );
    await things.insert({ sphere: [0, 0], plane: [-180, -180] });
    await things.createIndex({ sphere: "2dsphere" });
    await things.createIndex({ plane: "2d" });

    for (const { space } of (await catalogOf(store)).indexes) {
      const [entry] = await collect(store.scan(rowRange(space, FIRST_ENTRY, undefined)));
      const cell = readValueKey(entry!.key, SPACE_BYTES + 1, false);
      const x = readValueKey(entry!.key, cell.end, false);
      const y = readValueKey(entry!.key, x.end, false);
      expect(page).toContain(`\`[${[cell, x, y].map(({ value }) => Number(value)).join(", ")}]\``);
    }
  }));

test("among many points, queries read little more than their results", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ at: "2dsphere" });
    await things.insertMany(
      Array.from({ length: 1600 }, (_, n) => ({
        at: point((n % 40) / 10, Math.floor(n / 40) / 10),
      })),
    );
    const circle = { $geoWithin: { $centerSphere: [[2, 2], 0.002] } };

    const nearest = await things.find({ filter: { at: near(2.01, 2.02) }, limit: 10 }).explain();
    const within = await things.find({ filter: { at: circle } }).explain();

    expect(nearest).toMatchObject({ documentsReturned: 10, documentsExamined: 10 });
    expect(nearest.keysExamined).toBeLessThan(400);
    expect(within).toMatchObject({ documentsReturned: 5, plan: { type: "index" } });
    expect(within.documentsExamined).toBeLessThan(30);
  }));

test("a search finds all of many documents in one spot, and those behind a key that was cut", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ tag: 1, at: "2dsphere" });
    const tag = "t".repeat(760);
    await things.insertMany(Array.from({ length: 300 }, () => ({ tag: "spot", at: [3, 3] })));
    await things.insertMany([2, 3, 1].map((x) => ({ _id: x, tag, at: [x, 0] })));

    expect(new Set(await idsOf(things, { tag: "spot", at: near(0, 0) })).size).toBe(300);
    expect(await idsOf(things, { tag, at: near(0, 0) })).toEqual([1, 2, 3]);
    expect(await codeOf(idsOf(things, { at: near(0, 0) }))).toBe(291);
  }));

test("a 2d index finds many points at a pole, which is a whole edge of its square", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.createIndex({ at: "2d" });
    await things.insertMany(Array.from({ length: 40 }, () => ({ at: [0, 90] })));

    expect(await things.count({ at: { $nearSphere: [0, 90] } })).toBe(40);
  }));

test("$near orders reads and writes, and is refused where MongoDB refuses it", () =>
  withThings(newStorage(), async ({ things }) => {
    const at = near(0, 0);
    expect(await idsOf(things, { at })).toEqual([]);
    await things.insertMany([3, 1, 2].map((x, _id) => ({ _id, at: [x, 0] })));
    expect(await codeOf(idsOf(things, { at }))).toBe(291);
    await things.createIndex({ at: "2dsphere" });

    expect(await idsOf(things, { at }, { skip: 1, hint: { at: "2dsphere" } })).toEqual([2, 0]);
    expect(await idsOf(things, { at }, { sort: { _id: -1 } })).toEqual([2, 1, 0]);
    expect(await idsOf(things, { at: { $nearSphere: [0, 0], $maxDistance: 0.02 } })).toEqual([1]);
    expect(await things.count({ at: near(0, 0, { $minDistance: 150_000 }) })).toBe(2);
    for (const [filter, code] of [
      [{ at: { $near: [0, 0] } }, 291],
      [{ at: { $near: [0, 0], $maxDistance: -1 } }, 16_896],
      [{ at: { $near: [0, 0], $exists: true } }, 34_413],
      [{ at: { $nearSphere: [200, 0] } }, 2],
      [{ at: { $not: at } }, 2],
      [{ $or: [{ at }, { n: 1 }] }, 2],
      [{ at, other: at }, 2],
    ] as const) {
      expect([filter, await codeOf(idsOf(things, filter))]).toEqual([filter, code]);
    }

    const projection = { at: 0, spot: { $meta: "geoNearPoint" } } as never;
    const changed = await things.findOneAndUpdate({ at }, { $set: { n: 1 } }, { projection });
    await things.deleteOne({ at });

    expect(changed).toMatchObject({ _id: 1, spot: [1, 0] });
    expect(await idsOf(things, { at })).toEqual([2, 0]);
  }));

test("$geoNear writes its fields, takes the variables of a join, and stands first", () =>
  withThings(newStorage(), async ({ things }) => {
    const run = (...stages: object[]) => things.aggregate(stages).toArray();
    await things.insertMany([0, 3, 10].map((x) => ({ _id: x, at: [x, 0] })));
    expect(await codeOf(run({ $geoNear: { near: [0, 0] } }))).toBe(27);
    await things.createIndex({ at: "2d" });
    const fields = { distanceField: "d.e", includeLocs: "l", distanceMultiplier: 2 };
    const pipeline = [{ $geoNear: { near: "$$at" } }, { $skip: 1 }, { $limit: 1 }];

    const far = await run({ $geoNear: { near: [0, 4], ...fields } }, { $match: { "d.e": 10 } });
    const joined = await run(
      { $lookup: { from: "things", let: { at: "$at" }, pipeline, as: "next" } },
      { $project: { next: "$next._id" } },
    );

    expect(far).toEqual([{ _id: 3, at: [3, 0], d: { e: 10 }, l: [3, 0] }]);
    expect(joined.map(({ next }) => next)).toEqual([[3], [0], [3]]);
    expect(await codeOf(run({ $limit: 1 }, { $geoNear: { near: [0, 0] } }))).toBe(40_603);
    expect(await codeOf(run({ $match: { at: { $near: [0, 0] } } }))).toBe(5_626_500);
    expect(await codeOf(run({ $geoNear: { near: "$at" } }))).toBe(5_860_402);
    expect(await codeOf(run({ $geoNear: { near: [0, 0], num: 1 } }))).toBe(50_857);
  }));
