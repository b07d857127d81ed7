import {
  type AnyDocument,
  Decimal128,
  Double,
  MinKey,
  ObjectId,
  type ReadNotes,
  RegularExpression,
  Timestamp,
  UUID,
  entriesOf,
  toJson,
  withSortedNames,
} from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { FEATURES_AFTER, FEATURES_BEFORE, featureOf } from "../src/geojson.ts";
import { BYTE_ORDER_MARK, CsvWriter, columnsOf } from "../src/write-csv.ts";
import { exportedJson } from "../src/write-json.ts";
import { MemoryCollection } from "./memory-collection.ts";

const RUNS = { seed: 1, numRuns: repeats(150) };

const hex = (length: number): fc.Arbitrary<string> =>
  fc.string({
    unit: fc.constantFrom(..."0123456789abcdef".split("")),
    minLength: length,
    maxLength: length,
  });
const objectId = hex(24).map((digits) => new ObjectId(digits));
const date = fc.date({
  min: new Date("0001-01-01"),
  max: new Date("9999-01-01"),
  noInvalidDate: true,
});
/** Strings that look like other values, like formulas, or like the syntax of CSV. */
const string = fc.oneof(
  fc.constantFrom(
    "7",
    "007",
    "1.50",
    "-5",
    "+49",
    "true",
    "[1]",
    "[x]",
    "",
    " ",
    "=A1",
    "'=1",
    "NaN",
  ),
  fc.constantFrom("2026-01-31T00:00:00.000Z", "65a000000000000000000001", '="1"', "1,5"),
  fc.string({ unit: fc.constantFrom("a", "é", "1", '"', ",", ";", "\t", "\n", "\r", " ") }),
);
const VALUES: readonly fc.Arbitrary<unknown>[] = [
  string,
  fc.integer(),
  fc.double(),
  fc.oneof(
    fc.integer(),
    fc.maxSafeInteger(),
    fc.integer().map((n) => new Double(n)),
  ),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.integer().map((n) => new Decimal128(`${n}.50`)),
  fc.boolean(),
  date,
  objectId,
  fc.array(fc.oneof(string, fc.integer(), date, fc.record({ a: fc.boolean() })), { maxLength: 3 }),
  fc.constantFrom(
    {},
    new MinKey(),
    new Timestamp({ t: 1, i: 2 }),
    new RegularExpression("^a", "i"),
  ),
  fc.uint8Array({ maxLength: 4 }),
  fc.record({ city: string, at: date }),
];
const IDS: readonly fc.Arbitrary<unknown>[] = [
  string.filter(
    (text) => text.trim() !== "" && !/^(?:7|-5|1+|true|\[1\]|2026.*|65a.*)$/.test(text),
  ),
  fc.integer(),
  fc.bigInt({ min: 2n ** 53n, max: 2n ** 63n - 1n }),
  objectId,
  date,
  hex(32).map((digits) => new UUID(digits)),
];

/** Most fields have one type, as in real collections. Some have any, or are `null`. */
const fieldOfSomeType = fc.constantFrom(...VALUES, fc.oneof(fc.constant(null), ...VALUES));
const name = fc.constantFrom("a", "b", "c", "unit price", "=n", "x.y", "l[0]", "5");
const collections = fc
  .tuple(
    fc.constantFrom(...IDS, fc.oneof(...IDS)),
    fc.uniqueArray(fc.tuple(name, fieldOfSomeType), { selector: ([each]) => each, maxLength: 4 }),
  )
  .chain(([_id, fields]) =>
    fc.array(
      fc.record(
        { _id, ...Object.fromEntries(fields) },
        { requiredKeys: ["_id"], noNullPrototype: true },
      ),
      { minLength: 1, maxLength: 5 },
    ),
  )
  .map((documents) => new MemoryCollection(documents).documents);

/** Equal texts mean equal values and types. CSV has one order of fields for all documents. */
function canonical(documents: readonly unknown[]): string[] {
  return documents.map((each) => toJson(withSortedNames(each as AnyDocument), "canonical"));
}

async function exportCsv(documents: readonly object[], isForSpreadsheet: boolean) {
  const columns = await columnsOf(
    (async function* () {
      yield* documents;
    })(),
  );
  const writer = new CsvWriter(columns, false, () => undefined, isForSpreadsheet);
  const lines = [writer.header(), ...documents.map((document) => writer.record(document)), ""];
  const text = (isForSpreadsheet ? BYTE_ORDER_MARK : "") + lines.join("\r\n");
  return { text, limits: writer.limits() ?? "" };
}

test.each([
  ["jsonl", undefined],
  ["json", undefined],
  ["jsonl", "canonical"],
  ["json", "relaxed"],
] as const)(
  "an export to %s (%s) comes back equal, or has reported a loss",
  async (format, form) => {
    const property = fc.property(collections, async (documents) => {
      const notes: ReadNotes = { losses: [] };
      const lines = documents.map((document) => exportedJson(document, form, notes));
      const text = format === "json" ? `[\n${lines.join(",\n")}\n]\n` : lines.join("\n");
      const copy = new MemoryCollection();

      await copy.importFile(`a.${format}`, text);

      if (form !== "relaxed") expect(notes.losses).toEqual([]);
      if (notes.losses.length === 0)
        expect(canonical(copy.documents)).toEqual(canonical(documents));
    });
    await fc.assert(property, RUNS);
  },
);

test("features come back equal from GeoJSON, and the export reports other documents", async () => {
  const property = fc.property(collections, async (documents) => {
    const features = new MemoryCollection(
      documents.map((properties, _id) => ({ _id, type: "Feature", geometry: null, properties })),
    ).documents;
    const losses: string[] = [];
    const write = (each: object): string =>
      exportedJson(featureOf(each, (loss) => losses.push(loss)));
    const copy = new MemoryCollection();

    await copy.importFile(
      "a.geojson",
      FEATURES_BEFORE + features.map(write).join(",\n") + FEATURES_AFTER,
    );

    expect({ losses, features: canonical(copy.documents) }).toEqual({
      losses: [],
      features: canonical(features),
    });
    for (const document of documents) write(document);
    expect(losses).toHaveLength(documents.length);
  });
  await fc.assert(property, RUNS);
});

test.each([false, true])(
  "a new collection gets each field back from CSV, unless the export has named it (for spreadsheets: %s)",
  async (isForSpreadsheet) => {
    let comparedCount = 0;
    const property = fc.property(collections, async (documents) => {
      const { text, limits } = await exportCsv(documents, isForSpreadsheet);
      const isNamed = (field: string): boolean =>
        limits.includes(`  "${field}"`) || limits.includes(`  "${field}.`);
      // Other ids change the order, and a name that is misread becomes another field.
      if (isNamed("_id") || limits.includes("has a name")) return;
      const unnamed = (document: object): object =>
        new Map(entriesOf(document as AnyDocument).filter(([field]) => !isNamed(field)));
      const copy = new MemoryCollection();

      await copy.importFile("a.csv", text);

      expect(canonical(copy.documents.map(unnamed))).toEqual(canonical(documents.map(unnamed)));
      comparedCount += documents.flatMap((each) => entriesOf(unnamed(each) as AnyDocument)).length;
    });
    await fc.assert(property, RUNS);
    expect(comparedCount).toBeGreaterThan(RUNS.numRuns);
  },
);

test.each([false, true])(
  "an edited CSV export changes only the edited field of its collection (for spreadsheets: %s)",
  async (isForSpreadsheet) => {
    const property = fc.property(collections, async (generated) => {
      const withNote = (note: string): object[] =>
        generated.map((each) => new Map([...entriesOf(each as AnyDocument), ["note", note]]));
      const collection = new MemoryCollection(withNote("draft"));
      const { text } = await exportCsv(collection.documents, isForSpreadsheet);

      const repeated = await collection.importFile("a.csv", text);
      const edited = await collection.importFile("a.csv", text.replaceAll("draft", "final"), {
        onExisting: "replace",
      });

      expect(repeated).toMatchObject({ inserted: 0, existing: generated.length, bad: 0 });
      expect(edited).toMatchObject({ inserted: 0, replaced: generated.length, bad: 0 });
      expect(canonical(collection.documents)).toEqual(canonical(withNote("final")));
    });
    await fc.assert(property, RUNS);
  },
);

test("the options that a CSV export names restore its types in a new collection", async () => {
  const documents = [
    { _id: "1", zip: "80331", price: new Decimal128("19.90"), count: 5n, ratio: NaN },
  ];
  const { text, limits } = await exportCsv(documents, false);
  const types = new Map(
    [...limits.matchAll(/--type (\w+)=(\w+)/g)].map(([, column, type]) => [column!, type as never]),
  );
  const copy = new MemoryCollection();

  await copy.importFile("a.csv", text, { types });

  expect(canonical(copy.documents)).toEqual(canonical(documents));
});
