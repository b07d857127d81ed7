import assert from "node:assert/strict";
import { type ConformanceCase } from "../conformance-case.ts";

export const VERIFY_CASES: readonly ConformanceCase[] = [
  {
    name: "a verification beside a writer reads every copy, and finds nothing wrong",
    async run(database) {
      const things = database.collection<{ n: number }>("things");
      await things.createIndex({ n: 1 });
      await things.insertMany(Array.from({ length: 50 }, (_, n) => ({ n })));
      await database.checkpoint();
      const seenIds = new Set<string>();

      const [report] = await Promise.all([
        database.verify({ onProgress: ({ id }) => void seenIds.add(id) }),
        things.updateMany({}, { $inc: { n: 100 } }),
      ]);

      assert.equal(report.verdict, "ok", JSON.stringify(report));
      assert.deepEqual([[...seenIds], report.indexFindings], [[report.id], []]);
      assert.ok(report.copies.some(({ pagesRead }) => pagesRead > 0));
      for (const { state, rowsRead, isQuarantined } of report.copies) {
        assert.deepEqual([state, isQuarantined], ["agrees", false]);
        assert.ok(rowsRead >= 100, "each document and each entry of the index is read");
      }
    },
  },
];
