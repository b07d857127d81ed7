import { expect, test, vi } from "vitest";
import { DocumentWindow } from "../src/pages/data/document-window.ts";
import { type PlacedRow, RowSelection } from "../src/pages/data/row-selection.ts";

const NONE = new RowSelection(["_id"]);

/** A window that has loaded its first rows. The id of each document is its position plus `shift.by`. */
async function windowOver(shift = { by: 0 }): Promise<DocumentWindow> {
  const find = async (skip: number, limit: number) => ({
    documents: Array.from({ length: Math.min(limit, 70) }, (_, at) => ({
      _id: skip + at + shift.by,
    })),
    hasMore: limit > 70,
  });
  const documents = new DocumentWindow({ find, count: async () => 5000 }, () => undefined);
  documents.refresh();
  await vi.waitFor(() => expect(documents.total).toBe(5000), { interval: 1 });
  return documents;
}

function placed(index: number): PlacedRow {
  return { index, row: { value: { _id: index }, isCut: false } };
}

test("a range has the rows that were never loaded, in either direction, and is cleared the same way", async () => {
  const documents = await windowOver();

  const selection = await NONE.withRange(documents, placed(499), placed(0));
  const rest = await selection.withRange(documents, placed(1), placed(499));

  expect(selection.rows.map(({ value }) => value)).toEqual(
    Array.from({ length: 500 }, (_, _id) => ({ _id })),
  );
  expect(rest.rows).toHaveLength(1);
});

test("a range is refused, and not cut, if it is too long or its rows have moved", async () => {
  const shift = { by: 0 };
  const documents = await windowOver(shift);
  const full = await NONE.withRange(documents, placed(0), placed(999));

  await expect(NONE.withRange(documents, placed(0), placed(1000))).rejects.toThrow("at most 1,000");
  expect(() => full.with([placed(2000).row], true)).toThrow("at most 1,000");
  shift.by = 1;
  await expect(NONE.withRange(documents, placed(0), placed(499))).rejects.toThrow(
    "inserted or deleted",
  );
});
