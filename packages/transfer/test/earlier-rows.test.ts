import { expect, test } from "vitest";
import { RowsInTheWay } from "../src/earlier-rows.ts";
import { MemoryCollection } from "./memory-collection.ts";

const fileOf = (names: string): string => `who\n${names.replaceAll(" ", "\n")}\n`;

async function imported(text: string, path = "a.csv"): Promise<MemoryCollection> {
  const collection = new MemoryCollection();
  await collection.importFile(path, text);
  return collection;
}

test.each(
  [
    [
      "Ann Cy Di",
      "rows have moved since the earlier import: the record in line 3 is stored as a.csv:000000003",
    ],
    ["Ann Eve Bo Cy Di", "the record in line 4 is stored as a.csv:000000002"],
    ["Ann Bo Cy Eve Di", "the record in line 6 is stored as a.csv:000000004"],
    ["Di Bo Cy Ann", "rows have moved"],
    ["Ann Bo Cy", "would be left over: no record of the file gets the id a.csv:000000004"],
    ["", "would be left over"],
  ].flatMap(([names, message]) =>
    (["replace", "skip"] as const).map((onExisting) => ({ names: names!, message, onExisting })),
  ),
)(
  "$onExisting refuses the rows $names after Ann Bo Cy Di, and writes nothing",
  async ({ names, message, onExisting }) => {
    const collection = await imported(fileOf("Ann Bo Cy Di"));
    const before = collection.documents;

    for (const isPipe of [false, true]) {
      const importing = collection.importFile("a.csv", fileOf(names), { onExisting, isPipe });
      await expect(importing).rejects.toThrow(RowsInTheWay);
      await expect(importing).rejects.toThrow(message);
    }

    expect(collection.documents).toEqual(before);
  },
);

test("replace takes corrected and appended rows, also if they equal other rows", async () => {
  const collection = await imported(fileOf("Ann Bo Cy"));

  const tally = await collection.importFile("a.csv", fileOf("Ann Ann Cy Cy"), {
    onExisting: "replace",
  });

  expect(tally).toMatchObject({ inserted: 1, existing: 2, replaced: 1 });
});

test("an import of a file with an inserted row stores none of its later batches", async () => {
  const names = Array.from({ length: 1024 }, (_, at) => `n${at}`);
  const collection = await imported(fileOf(names.join(" ")));

  const importing = collection.importFile(
    "a.csv",
    fileOf(names.toSpliced(900, 0, "new").join(" ")),
  );

  await expect(importing).rejects.toThrow("a different document already has the id");
  expect(collection.documents).toHaveLength(1024);
});

test.each([
  ["a later header", { headerLine: 3 }],
  ["ids of its own", { renames: new Map([["who", "_id"]]) }],
])("replace refuses the same file with %s", async (_what, wishes) => {
  const collection = await imported(fileOf("Ann Bo Cy Di"));

  const importing = collection.importFile("a.csv", fileOf("Ann Bo Cy Di"), {
    ...wishes,
    onExisting: "replace",
  });

  await expect(importing).rejects.toThrow("would be left over");
});

test("a new row in an export never takes the row id of another document", async () => {
  const collection = await imported(fileOf("Ann Bo"));
  const [ann, bo] = ["a.csv:000000001,Ann\n", "a.csv:000000002,Bo\n"];
  const replace = (rows: string) =>
    collection.importFile("a.csv", `_id,who\n${rows}`, { onExisting: "replace" });

  await expect(replace(`${ann},Eve\n${bo}`)).rejects.toThrow("line 3 has no _id");
  expect(await replace(bo)).toMatchObject({ existing: 1 });
  expect(await replace(`${bo}${ann},Eve\n`)).toMatchObject({ inserted: 1, existing: 2 });
});

test.each(["small (1).csv", "Copy of small.csv"])(
  "the rows of small.csv are refused in %s, unless the name is chosen",
  async (path) => {
    const collection = await imported(fileOf("Ann Bo"), "small.csv");
    const grown = fileOf("Ann Bo Cy");

    await expect(collection.importFile(path, grown)).rejects.toThrow(
      "already imported from small.csv",
    );
    expect(await collection.importFile(path, grown, { name: "small.csv" })).toMatchObject({
      inserted: 1,
    });
    expect(await collection.importFile(path, grown, { name: path })).toMatchObject({ inserted: 3 });
  },
);

test("an edited row hides a copy only if the name is not that of a copy", async () => {
  const collection = await imported(fileOf("Anne Bo Cy"));

  await expect(collection.importFile("a (1).csv", fileOf("Ann Bo Cy"))).rejects.toThrow(
    "from a.csv",
  );
  expect(await collection.importFile("b.csv", fileOf("Ann Bo Cy"))).toMatchObject({ inserted: 3 });
});

test("another file with the same first row is no copy", async () => {
  const collection = await imported(fileOf("Ann Bo"));

  expect(await collection.importFile("b.csv", fileOf("Ann Cy"))).toMatchObject({ inserted: 2 });
});

test.each(["replace", "skip"] as const)(
  "%s loses no row that was added to an export, in an empty collection",
  async (onExisting) => {
    const [ann, bo, eve] = ["a.csv:000000001,Ann\n", "a.csv:000000002,Bo\n", ",Eve\n"];
    const [inserted, appended] = [new MemoryCollection(), new MemoryCollection()];

    const refused = inserted.importFile("a.csv", `_id,who\n${ann}${eve}${bo}`, { onExisting });
    await expect(refused).rejects.toThrow("the record in line 3 has no _id");
    await appended.importFile("a.csv", `_id,who\n${ann}${bo}${eve}`, { onExisting });

    expect(appended.documents).toHaveLength(3);
  },
);
