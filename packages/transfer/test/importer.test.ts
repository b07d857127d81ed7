import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import {
  type ExistingPolicy,
  type ImportTarget,
  Importer,
  TakenId,
  type Tally,
} from "../src/importer.ts";
import { type SourceRecord } from "../src/source-record.ts";

/** Stores documents, and may fail after a batch, whether it stored it or not. */
class FailingCollection implements ImportTarget {
  readonly options = {};
  /** Finds no rows of an earlier import; earlier-rows.test.ts covers those. */
  readonly find = (): Promise<object[]> => Promise.resolve([]);
  readonly replaceOne = (): Promise<never> =>
    Promise.reject(new Error("only points of a time series are replaced by a filter"));
  readonly documents = new Map<string, object>();
  readonly #fails: (call: number) => "before" | "after" | "late" | undefined;
  #calls = 0;
  /** Documents of a request that was given up, and arrives with the next one. */
  #late: readonly object[] = [];

  constructor(fails: (call: number) => "before" | "after" | "late" | undefined) {
    this.#fails = fails;
  }

  async insertMany(documents: readonly object[]): Promise<string[]> {
    await Promise.resolve();
    const failure = this.#fails(this.#calls++);
    const unknown = new KvsError("CONNECTION_LOST", "it broke", { outcome: "unknown" });
    for (const each of this.#late) this.documents.set((each as { _id: string })._id, each);
    this.#late = failure === "late" ? documents : [];
    if (failure === "before" || failure === "late") throw unknown;
    const ids = documents.map((document) => (document as { readonly _id: string })._id);
    if (ids.some((id) => this.documents.has(id))) {
      throw new KvsError("DUPLICATE_ID", "it is there", { outcome: "none" });
    }
    for (const [at, id] of ids.entries()) this.documents.set(id, documents[at]!);
    if (failure === "after") throw unknown;
    return ids;
  }

  async put(id: string, replacement: object): Promise<boolean> {
    await Promise.resolve();
    this.documents.set(id, replacement);
    return true;
  }

  async has(id: string): Promise<boolean> {
    return (await this.get(id)) !== undefined;
  }

  async get(id: string): Promise<never> {
    await Promise.resolve();
    return this.documents.get(id) as never;
  }
}

async function* asRecords(
  documents: readonly object[],
): AsyncGenerator<SourceRecord, void, undefined> {
  await Promise.resolve();
  for (const [at, document] of documents.entries()) {
    yield { number: at + 1, line: at + 1, size: 10, document, problem: undefined };
  }
}

async function importInto(
  collection: FailingCollection,
  documents: readonly object[],
  onExisting: ExistingPolicy = "same",
): Promise<Tally> {
  const importer = importerOf(collection, onExisting);
  await importer.run(asRecords(documents));
  return importer.tally;
}

function importerOf(collection: ImportTarget, onExisting: ExistingPolicy): Importer {
  return new Importer({
    collection,
    name: "f",
    onExisting,
    ids: "as-stored",
    stopsOnError: false,
    onProblem: () => undefined,
    onLoss: () => undefined,
    onStored: () => undefined,
  });
}

function numbered(count: number, member = "n"): object[] {
  return Array.from({ length: count }, (_, n) => ({ [member]: n }));
}

function sound(): FailingCollection {
  return new FailingCollection(() => undefined);
}

test.each(["same", "new"] as const)(
  "a batch of which nobody knows whether it was stored is stored once (%s)",
  async (policy) => {
    const collection = new FailingCollection((call) => {
      if (call % 5 === 1) return "after";
      if (call % 5 === 3) return "before";
      return call % 5 === 4 ? "late" : undefined;
    });
    const tally = await importInto(collection, numbered(2000), policy);

    expect(collection.documents.size).toBe(2000);
    expect(tally.inserted + tally.existing).toBe(2000);
  },
);

test("an import of which nothing is ever known is given up", async () => {
  const importing = importInto(new FailingCollection(() => "before"), numbered(2000));

  await expect(importing).rejects.toMatchObject({ code: "CONNECTION_LOST" });
});

test("an import that was cut short is gone on with: each record is there once", async () => {
  const collection = sound();
  await importInto(collection, numbered(700));

  expect(await importInto(collection, numbered(2000))).toMatchObject({
    inserted: 1300,
    existing: 700,
  });
  expect([...collection.documents.values()]).toEqual(
    numbered(2000).map((document, at) => ({
      ...document,
      _id: `f:${String(at + 1).padStart(9, "0")}`,
    })),
  );
});

test("a stopped import stores the records that it has read before", async () => {
  const collection = sound();
  const importer = importerOf(collection, "new");
  async function* pipe(): AsyncGenerator<SourceRecord> {
    yield* asRecords(numbered(3));
    importer.stop();
    yield* asRecords([{ _id: "late" }]);
  }

  await importer.run(pipe());

  expect(collection.documents.size).toBe(3);
});

test("another file of the same name is refused before any of its records is stored", async () => {
  const collection = sound();
  await importInto(collection, numbered(3));

  const second = importInto(collection, numbered(5000, "m"));

  await expect(second).rejects.toThrow(TakenId);
  await expect(second).rejects.toThrow(
    "record 1, line 1: a different document already has the id f:000000001",
  );
  expect(collection.documents.size).toBe(3);
});

test("records of a pipe are new ones, also if an equal one is there, unless they bring their ids", async () => {
  const collection = sound();
  await importInto(collection, [{ a: 1 }, { _id: "x" }], "new");

  await expect(importInto(collection, [{ a: 1 }], "new")).rejects.toThrow("an identical document");
  expect(await importInto(collection, [{ _id: "x" }], "new")).toMatchObject({ existing: 1 });
});

test("a corrected file takes the place of what is there, or leaves it", async () => {
  const [first, corrected] = [
    [{ a: 1 }, { a: 2 }],
    [{ a: 1 }, { a: 3 }, { a: 4 }],
  ];
  const collection = sound();
  await importInto(collection, first);
  const before = [...collection.documents.values()];

  expect(await importInto(collection, corrected, "skip")).toMatchObject({
    inserted: 1,
    existing: 2,
  });
  expect([...collection.documents.values()].slice(0, 2)).toEqual(before);
  expect(await importInto(collection, corrected, "replace")).toMatchObject({
    existing: 2,
    replaced: 1,
  });
  expect([...collection.documents.values()]).toMatchObject(corrected);
});

test("a file that names an id twice is refused; with replace the last one holds", async () => {
  const twice = [{ _id: "x", a: 1 }, ...numbered(600), { _id: "x", a: 2 }];

  await expect(importInto(sound(), twice)).rejects.toThrow(
    "a different document already has the id x",
  );
  const collection = sound();
  await importInto(collection, twice, "replace");
  expect(collection.documents.get("x")).toMatchObject({ a: 2 });
});

test("a role that may only write is told that its points cannot be compared", async () => {
  const collection = Object.assign(sound(), {
    options: { timeseries: { timeField: "at" } },
    find: () => Promise.reject(new KvsError("FORBIDDEN", "no read", { outcome: "none" })),
  });
  const [plain, skipping] = [importerOf(collection, "same"), importerOf(collection, "skip")];

  await plain.run(asRecords([{ _id: "a", at: new Date(0) }]));
  const skipped = skipping.run(asRecords([{ _id: "b", at: new Date(0) }]));

  await expect(skipped).rejects.toThrow("cannot skip existing points");
  expect([...collection.documents.keys()]).toEqual(["a"]);
  expect(plain.hints()).toEqual([expect.stringContaining("would store its points twice")]);
});

test("a batch whose answer is lost does not evict its own end from a capped collection", async () => {
  const collection = Object.assign(
    new FailingCollection((call) => (call === 0 ? "after" : undefined)),
    {
      options: { capped: true, size: 100_000, max: 3 },
      find: () => Promise.resolve([]),
      aggregate: () => Promise.resolve([{ count: collection.documents.size, bytes: 100 }]),
    },
  );
  const { documents } = collection;
  const insertMany = collection.insertMany.bind(collection);
  collection.insertMany = (batch) =>
    insertMany(batch).finally(() => {
      for (const id of [...documents.keys()].slice(0, -3)) documents.delete(id);
    });

  await importInto(collection, numbered(10));

  expect([...documents.values()]).toMatchObject([{ n: 7 }, { n: 8 }, { n: 9 }]);
});
