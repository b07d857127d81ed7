import { encodeDocument, encodeKey } from "@kvs/codec";
import { noTestHooks, shortcutsOf } from "@kvs/env/internal";
import { describe, expect, test, vi } from "vitest";
import { documentRow } from "../../src/rows/document-input.ts";
import { type RowAccess } from "../../src/rows/row-access.ts";
import { FIRST_SPACE, keyOfRow, rowKey } from "../../src/rows/rows.ts";
import { IndexChanges } from "../../src/indexes/index-changes.ts";
import { compileIndex } from "../../src/indexes/index-definition.ts";
import { namesOf } from "../../src/indexes/indexed-members.ts";
import { IndexKeys, type KeyedEntry } from "../../src/indexes/index-keys.ts";
import { multikeyFlag } from "../../src/indexes/index-rows.ts";
import { PLAIN_ROWS } from "../rows/fixture.ts";

const shortcuts = shortcutsOf({ hooks: noTestHooks });

test("a flag that was only proposed when it was read is written again, whatever is published meanwhile", async () => {
  const index = compileIndex({ key: [["tags", 1]], name: "i" }, FIRST_SPACE + 1, "ready");
  const rows = {
    publishedTs: 1,
    shortcuts,
    sortSpace: {},
    budget: { wait: () => undefined },
    readForWrite: () => {
      void Promise.resolve().then(() => (rows.publishedTs = 3));
      return { value: new Uint8Array(0), version: 2 };
    },
  };
  const changes = new IndexChanges(rows as unknown as RowAccess, [index], namesOf([index]));
  const key = rowKey(FIRST_SPACE, encodeKey("a"));
  const data = encodeDocument({ tags: [1, 2] });
  const value = documentRow(1, "a", data, PLAIN_ROWS);

  await changes.find([{ type: "put", key, value, before: undefined }]);

  expect(changes.keys).toContainEqual(multikeyFlag(index, 0));
});

/** The rows that change when an index gives these entries for a document before and after its update. */
async function changesBetween(
  before: Iterable<KeyedEntry>,
  after: Iterable<KeyedEntry>,
): Promise<string[]> {
  const ordered = compileIndex({ key: [["a", 1]], name: "i" }, FIRST_SPACE + 1, "ready");
  const index = { ...ordered, writeFields: undefined };
  const rows = {
    shortcuts,
    sortSpace: {},
    budget: { wait: () => undefined },
  } as unknown as RowAccess;
  const changes = new IndexChanges(rows, [index], namesOf([index]));
  const key = rowKey(FIRST_SPACE, encodeKey("a"));
  const [old, value] = [1, 2].map((a) => documentRow(a, "a", encodeDocument({ a }), PLAIN_ROWS));
  using entries = vi.spyOn(IndexKeys.prototype, "entries");
  entries.mockReturnValueOnce(before).mockReturnValueOnce(after);

  await changes.find([{ type: "put", key, value: value!, before: old }]);

  return (await changes.mutations()).map((row) => {
    const entryKey = keyOfRow(row.key).join();
    return row.type === "put" ? `put ${entryKey}: ${row.value.join()}` : `delete ${entryKey}`;
  });
}

function entry(key: number, ...value: number[]): KeyedEntry {
  return {
    key: rowKey(FIRST_SPACE + 1, Uint8Array.of(key)),
    value: Uint8Array.from(value),
    values: [],
  };
}

describe.each<[string, (...entries: KeyedEntry[]) => Iterable<KeyedEntry>]>([
  ["an array", (...entries) => entries],
  ["an iterator", (...entries) => entries.values()],
])("of entries that come as %s", (_, listOf) => {
  test("one whose value changes behind its first byte is written again", async () => {
    const before = (): Iterable<KeyedEntry> => listOf(entry(1, 0, 5));

    expect(await changesBetween(before(), listOf(entry(1, 0, 6)))).toEqual(["put 1: 0,6"]);
    expect(await changesBetween(before(), listOf(entry(1, 0, 5, 0)))).toEqual(["put 1: 0,5,0"]);
    expect(await changesBetween(before(), listOf(entry(1, 0, 5)))).toEqual([]);
  });

  test("one without a value is written", async () => {
    expect(await changesBetween(listOf(), listOf(entry(1)))).toEqual(["put 1: "]);
  });

  test("all are written and removed", async () => {
    const [before, after] = [listOf(entry(1, 0), entry(2, 0)), listOf(entry(1, 0), entry(3, 0))];

    expect(await changesBetween(before, after)).toEqual(["delete 2", "put 3: 0"]);
  });
});
