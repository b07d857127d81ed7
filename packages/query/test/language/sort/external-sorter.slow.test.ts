import { type DocumentObject, decodeDocument, encodeDocument } from "@kvs/codec";
import { type Environment, MemoryBudget, TurnBudget, createRandom } from "@kvs/env";
import { type DiskContext, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { ExternalSorter } from "../../../src/language/sort/external-sorter.ts";
import { compareDocuments, sortKeyOf } from "../../../src/language/sort/sort-key.ts";
import { parseSort } from "../../../src/language/sort/sort-spec.ts";
import { metaOf, withMeta } from "../../../src/language/document-meta.ts";

interface Sorting {
  readonly sort?: object;
  readonly skip?: number;
  readonly limit?: number;
  readonly hasDisk?: boolean;
}

/** Sorts in a store's directory with memory for hardly anything. */
async function sorted(
  documents: readonly DocumentObject[],
  { sort = { a: 1 }, skip = 0, limit = Infinity, hasDisk = true }: Sorting,
  disk: Partial<DiskContext> = {},
): Promise<{ ids: number[]; names: string[]; usedBytes: number; files: number }> {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }), { disk });
  return world.run(async (environment: Environment) => {
    const store = await Store.open(environment, { path: "data", memoryBytes: 1 << 20 });
    const memory = new MemoryBudget(2 << 20);
    let files = 0;
    const temporaryFile = async () => {
      files++;
      return store.temporaryFile();
    };
    const spec = parseSort(sort);
    const sorter = new ExternalSorter({
      sort: spec,
      skip,
      limit,
      space: { memory, temporaryFile: hasDisk ? temporaryFile : undefined },
      turns: new TurnBudget(environment.clock),
    });
    const ids: number[] = [];
    try {
      for (const [id, document] of documents.entries()) {
        const stored = withMeta(
          { id: String(id), data: encodeDocument(document) },
          id % 2 === 0 ? { textScore: scoreOf(id) } : undefined,
        );
        await sorter.add(stored, sorter.readKey(stored) ? undefined : sortKeyOf(document, spec));
      }
      for await (const batch of sorter.sorted()) {
        for (const document of batch) {
          const { id, data } = document;
          expect(metaOf(document)?.textScore).toBe(
            Number(id) % 2 === 0 ? scoreOf(Number(id)) : undefined,
          );
          expect(decodeDocument(data)).toEqual(documents[Number(id)]);
          ids.push(Number(id));
        }
      }
    } finally {
      await sorter.close();
      expect(memory.usedBytes).toBe(0);
      expect(
        (await environment.disk.list("data")).filter((name) => name.startsWith("temp")),
      ).toEqual([]);
    }
    const names = await environment.disk.list("data");
    return { ids, names, usedBytes: memory.usedBytes, files };
  });
}

/** Gives fractions, small integers, and integers that are encoded as doubles. */
function scoreOf(id: number): number {
  return id % 3 === 0 ? id * 2 ** 50 : id / 4;
}

/** The positions of the documents after a stable sort by the comparator. */
function orderOf(documents: readonly DocumentObject[], sort: object): number[] {
  const spec = parseSort(sort);
  return [...documents.keys()].toSorted((left, right) =>
    compareDocuments(documents[left]!, documents[right]!, spec),
  );
}

/** Documents of 8 KB and more with every kind of value to sort by, many of them equal. */
function documentsOf(count: number): DocumentObject[] {
  const random = createRandom(7);
  const values = [1, 2.5, -3, "x", "é", null, true, [], [3, 1], { b: 1 }, 2n ** 60n, new Date(5)];
  return Array.from({ length: count }, (_, at) => ({
    a: values[random.below(values.length)]!,
    b: random.below(5),
    text: String(at).padEnd(8000 + random.below(3000), "x"),
  }));
}

test("what has no room in memory is sorted on the disk, and comes out as from memory", async () => {
  const documents = documentsOf(450);
  for (const sort of [{ a: 1 }, { a: -1, b: 1 }]) {
    const order = orderOf(documents, sort);
    for (const [skip, limit] of [
      [0, Infinity],
      [200, 50],
      [0, 300],
      [449, 5],
      [450, 5],
    ] as const) {
      const { ids, files } = await sorted(documents, { sort, skip, limit });
      expect(ids).toEqual(order.slice(skip, skip + limit));
      expect(files).toBeGreaterThan(0);
    }
  }
});

test("a sort with a limit keeps the earliest of equal documents, in whatever order they come", async () => {
  const documents = Array.from({ length: 1500 }, (_, at) => ({
    a: Math.floor(at / 40),
    b: (at * 7) % 11,
    text: "x".repeat(at % 100 === 0 ? 70_000 : 100),
  }));

  for (const sort of [{ a: 1 }, { a: -1 }, { b: -1 }]) {
    for (const limit of [1, 50, 700]) {
      const { ids, files } = await sorted(documents, { sort, limit });
      expect(ids).toEqual(orderOf(documents, sort).slice(0, limit));
      expect(files).toBe(0);
    }
  }
});

test.each([
  { name: "few runs", count: 450, keyBytes: 0, passes: 1 },
  { name: "more runs than it can merge at once", count: 1200, keyBytes: 0, passes: 2 },
  { name: "keys that are longer than its reads", count: 18, keyBytes: 100_000, passes: 2 },
])("a sort with $name reads its data $passes times", async ({ count, keyBytes, passes }) => {
  const documents = documentsOf(count).map((each) => ({ ...each, c: "c".repeat(keyBytes) }));
  const sort = { c: 1, a: -1 };
  const dataBytes = documents.reduce(
    (sum, each) => sum + encodeDocument(each).length + keyBytes,
    0,
  );
  let readBytes = 0;
  const onCall: DiskContext["onCall"] = ({ operation, path, bytes }) => {
    if (operation === "readAt" && path.includes("temporary")) readBytes += bytes!;
    return undefined;
  };

  const { ids, files } = await sorted(documents, { sort }, { onCall });

  expect(ids).toEqual(orderOf(documents, sort));
  expect(files).toBe(passes);
  expect(readBytes / dataBytes).toBeLessThan(1.1 * passes);
});

test("a sort that fits does without a file, and one without a disk is refused with advice", async () => {
  const documents = documentsOf(300);

  expect((await sorted(documents.slice(0, 80), {})).files).toBe(0);
  expect((await sorted(documents, { limit: 10 })).files).toBe(0);
  await expect(sorted(documents, { hasDisk: false })).rejects.toMatchObject({
    code: "QUERY_SORT_TOO_LARGE",
    message: expect.stringMatching(/set a limit, use a narrower filter, or sort by _id/),
  });
});

test("a document with too much to sort by is refused as such", async () => {
  const document = { a: { b: { c: { d: { e: "x".repeat(14 << 20) } } } } };
  const sort = { a: 1, "a.b": 1, "a.b.c": 1, "a.b.c.d": 1, "a.b.c.d.e": 1 }; // five times in its key

  await expect(sorted([document], { sort })).rejects.toMatchObject({
    code: "QUERY_SORT_TOO_LARGE",
    message: expect.stringMatching(
      /sort fields of one document exceed .* sort by fewer or shorter fields/,
    ),
  });
});

test("a disk that fails while a sort writes or reads gives its error, and nothing is left", async () => {
  const documents = documentsOf(400);
  for (const operation of ["open", "writeAt", "readAt"]) {
    const isTemporary = (path: string): boolean => path.includes("temporary");
    const failing = sorted(
      documents,
      {},
      {
        onCall: ({ operation: called, path }) =>
          called === operation && isTemporary(path)
            ? { type: "error", code: operation === "writeAt" ? "DISK_FULL" : "DISK_IO" }
            : undefined,
      },
    );
    await expect(failing).rejects.toMatchObject({
      code: operation === "writeAt" ? "DISK_FULL" : "DISK_IO",
    });
  }
});

test("sorts leave memory to others, however many there are", async () => {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  await world.run(async (environment) => {
    const store = await Store.open(environment, { path: "data", memoryBytes: 1 << 20 });
    const memory = new MemoryBudget(16 << 20);
    const space = { memory, temporaryFile: () => store.temporaryFile() };
    const turns = new TurnBudget(environment.clock);
    const sort = parseSort({ a: 1 });
    const data = encodeDocument({ text: "x".repeat(64 << 10) });

    const sorters = [1, 2, 3].map(
      () => new ExternalSorter({ sort, skip: 0, limit: Infinity, space, turns }),
    );
    for (const sorter of sorters) {
      for (let id = 0; id < 120; id++) {
        await sorter.add({ id: String(id), data }, [id]);
        expect(memory.usedBytes).toBeLessThanOrEqual(12 << 20);
      }
    }

    for (const sorter of sorters) await sorter.close();
    expect(memory.usedBytes).toBe(0);
  });
});

test("a walk that is left after its last documents holds nothing, in memory or on the disk", async () => {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  await world.run(async (environment) => {
    const store = await Store.open(environment, { path: "data", memoryBytes: 1 << 20 });
    const data = encodeDocument({ text: "x".repeat(20_000) });
    for (const count of [3, 100]) {
      const memory = new MemoryBudget(2 << 20);
      const space = { memory, temporaryFile: () => store.temporaryFile() };
      const turns = new TurnBudget(environment.clock);
      const sort = parseSort({ a: 1 });
      const sorter = new ExternalSorter({ sort, skip: count - 2, limit: Infinity, space, turns });
      for (let id = 0; id < count; id++) await sorter.add({ id: String(id), data }, [id]);

      const { value } = await sorter.sorted().next();

      expect(value).toHaveLength(2);
      expect(memory.usedBytes).toBe(0);
    }
  });
});

test("a few large keys are sorted with pauses", async () => {
  let pauses = 0;
  const space = { memory: new MemoryBudget(1 << 30), temporaryFile: undefined };
  const turns = { wait: () => void pauses++ };
  const sorter = new ExternalSorter({
    sort: parseSort({ a: 1 }),
    skip: 0,
    limit: Infinity,
    space,
    turns,
  });
  const [data, padding] = [encodeDocument({}), "x".repeat(300_000)];
  for (const id of "31750642") await sorter.add({ id, data }, [[id, padding]]);

  const batches = sorter.sorted();
  const first = (await batches.next()).value!;
  const pausesToSort = pauses;
  const documents = [...first];
  for await (const batch of batches) documents.push(...batch);

  expect(documents.map(({ id }) => id).join("")).toBe("01234567");
  expect(pausesToSort).toBeGreaterThan(4);
});
