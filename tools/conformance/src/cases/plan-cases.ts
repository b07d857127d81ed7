import assert from "node:assert/strict";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const DOCUMENTS = Array.from({ length: 30 }, (_, n) => ({ _id: `d${n}`, n, group: n % 3 }));

export const PLAN_CASES: readonly ConformanceCase[] = [
  {
    name: "explain tells the index that filters and sorts, and a hint chooses another way",
    async run(database) {
      const things = database.collection<(typeof DOCUMENTS)[number]>("things");
      await things.insertMany(DOCUMENTS);
      await things.createIndex({ group: 1, n: -1 });
      const query = {
        filter: { group: 1 },
        sort: { n: 1 },
        limit: 2,
        maxTimeMS: 600_000,
        comment: { by: "me" },
      } as const;

      const { plan, rejectedPlans, keysExamined, documentsReturned } = await things
        .find(query)
        .explain();
      const scanned = await things.find(query).hint({ $natural: 1 }).explain();

      assert.deepEqual(plan.reads, [
        { index: "group_1_n_-1", bounds: { group: "1 value", n: "all" }, isReverse: true },
      ]);
      assert.deepEqual([plan.sortsDocuments, keysExamined, documentsReturned], [false, 2, 2]);
      assert.deepEqual(
        rejectedPlans.map(({ type }) => type),
        ["scan"],
      );
      assert.deepEqual([scanned.plan.type, scanned.documentsExamined], ["scan", 30]);
      for (const hint of ["group_1_n_-1", { group: 1, n: -1 }, { _id: 1 }] as const) {
        assert.deepEqual(await things.find({ ...query, hint }).toArray(), [
          DOCUMENTS[1],
          DOCUMENTS[4],
        ]);
      }
      await expectError("QUERY_BAD_HINT", () => things.find().hint("none").toArray());
      await expectError("BAD_OPTION", () => things.find().maxTimeMS(-1).count());
    },
  },
];
