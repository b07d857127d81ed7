import { ByteSlabs, encodeDocument, encodeKey } from "@kvs/codec";
import { expect, test } from "vitest";
import { type RowAccess } from "../../src/rows/row-access.ts";
import { FIRST_SPACE, encodeDocumentRow, rowKey } from "../../src/rows/rows.ts";
import { IndexChanges } from "../../src/indexes/index-changes.ts";
import { compileIndex, namesOf } from "../../src/indexes/index-definition.ts";
import { multikeyFlag } from "../../src/indexes/index-rows.ts";

test("a flag that was only proposed when it was read is written again, whatever is published meanwhile", async () => {
  const index = compileIndex({ key: [["tags", 1]], name: "i" }, FIRST_SPACE + 1, "ready");
  const rows = {
    publishedTs: 1,
    budget: { wait: () => undefined },
    readForWrite: () => {
      void Promise.resolve().then(() => (rows.publishedTs = 3));
      return { value: new Uint8Array(0), version: 2 };
    },
  };
  const changes = new IndexChanges(rows as unknown as RowAccess, [index], namesOf([index]));
  const key = rowKey(FIRST_SPACE, encodeKey("a"));
  const data = encodeDocument({ tags: [1, 2] });
  const value = encodeDocumentRow({ version: 1, data, hasId: false }, new ByteSlabs());

  await changes.find([{ type: "put", key, value, before: undefined }]);

  expect(changes.keys).toContainEqual(multikeyFlag(index, 0));
});
