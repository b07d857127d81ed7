import {
  type DocumentObject,
  type DocumentValue,
  Double,
  encodeDocument,
  encodeValueKey,
  isDocument,
  toHex,
} from "@kvs/codec/internal";
import { noTestHooks, shortcutsOf } from "@kvs/env/internal";
import { type IndexDefinition } from "@kvs/protocol";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { COMPARED_MEMBERS_MAX } from "../../src/indexes/document-difference.ts";
import { IndexChanges, flagKeys } from "../../src/indexes/index-changes.ts";
import { compileIndex } from "../../src/indexes/index-definition.ts";
import { DOCUMENT_ENTRIES_MAX, IndexKeys, PAUSE } from "../../src/indexes/index-keys.ts";
import type { Index } from "../../src/indexes/index-kind.ts";
import { indexedMembers, namesOf } from "../../src/indexes/indexed-members.ts";
import { documentRow } from "../../src/rows/document-input.ts";
import { type RowAccess } from "../../src/rows/row-access.ts";
import { keyOfRow, rowKey, storedDocument } from "../../src/rows/rows.ts";
import { PLAIN_ROWS } from "../rows/fixture.ts";

const shortcuts = shortcutsOf({ hooks: noTestHooks });

/** The rows of an index in hexadecimal, entries and flags apart. */
interface Rows {
  readonly entries: Map<string, string>;
  readonly flags: Set<string>;
}

/** One document in one index. */
class Indexed {
  pauses = 0;
  readonly #index: Index;
  readonly #id: DocumentValue;
  readonly #key: Uint8Array;

  constructor(definition: IndexDefinition, id: DocumentValue = "id") {
    this.#index = compileIndex({ ...definition, name: "i" }, 17, "ready");
    this.#id = id;
    this.#key = rowKey(16, encodeValueKey(id));
  }

  /** The reference: all rows, derived from the whole document. Undefined if the index refuses the document. */
  derived(document: DocumentObject): Rows | undefined {
    const members = indexedMembers(storedDocument(this.#key, this.#row(document)), "all");
    const flags = { arrays: 0, isCut: false };
    const entries = new Map<string, string>();
    try {
      for (const entry of new IndexKeys().entries(this.#index, members, keyOfRow(this.#key), flags))
        if (entry !== PAUSE) entries.set(toHex(entry.key), toHex(entry.value));
    } catch (error) {
      expect(error).toMatchObject({ code: "INDEX_BAD_DOCUMENT" });
      return undefined;
    }
    return { entries, flags: new Set(flagKeys(this.#index, flags).map((key) => toHex(key))) };
  }

  /** The rows that an update writes, with null for those that it deletes. */
  async update(before: DocumentObject, after: DocumentObject): Promise<Map<string, string | null>> {
    const rows = {
      shortcuts,
      sortSpace: {},
      budget: { wait: () => void this.pauses++ },
      readForWrite: () => undefined,
    } as unknown as RowAccess;
    const changes = new IndexChanges(rows, [this.#index], namesOf([this.#index]));
    await changes.find([
      { type: "put", key: this.#key, value: this.#row(after), before: this.#row(before) },
    ]);
    const mutations = await changes.mutations();
    return new Map(
      mutations.map((row) => [toHex(row.key), row.type === "put" ? toHex(row.value) : null]),
    );
  }

  #row(document: DocumentObject): Uint8Array {
    return documentRow(1, this.#id, encodeDocument(document), PLAIN_ROWS);
  }
}

const PAD = "p".repeat(60);
/** Several of them have the same key, but other bytes. */
const scalar = fc.constantFrom<DocumentValue>(
  1,
  new Double(1),
  1n,
  2,
  3,
  null,
  `a${PAD}`,
  `A${PAD}`,
  `b${PAD}`,
  "x".repeat(800),
  `${"x".repeat(799)}y`,
);
const inner = fc.oneof(scalar, fc.array(scalar, { maxLength: 3 }));
const element = fc.oneof(inner, fc.record({ b: inner, c: scalar }, { requiredKeys: [] }));
const array = fc.array(element, { minLength: 3, maxLength: 8 });
const member = fc.oneof(array, array, fc.record({ b: array, c: element, d: scalar }));
const document = fc.record({ a: member, s: scalar, t: fc.oneof(scalar, scalar, array) });

/** A change at the place that some numbers choose. */
const edit = fc.record({
  route: fc.array(fc.constantFrom(0, 0, 0, 0, 1, 2, 5), { minLength: 1, maxLength: 3 }),
  action: fc.constantFrom("set", "insert", "remove", "reverse"),
  value: element,
});
type Edit = typeof edit extends fc.Arbitrary<infer T> ? T : never;

function edited(target: DocumentValue, change: Edit): DocumentValue {
  const [step, ...route] = change.route;
  if (step === undefined || !(Array.isArray(target) || isDocument(target))) return change.value;
  let entries = Object.entries(target as DocumentObject) as [string, DocumentValue][];
  const at = step % Math.max(1, entries.length);
  if (entries.length === 0 || (route.length === 0 && change.action === "insert"))
    entries.splice(at, 0, ["new", change.value]);
  else if (route.length > 0 || change.action === "set")
    entries[at]![1] = edited(entries[at]![1], { ...change, route });
  else entries = change.action === "remove" ? entries.toSpliced(at, 1) : entries.toReversed();
  return Array.isArray(target) ? entries.map(([, value]) => value) : Object.fromEntries(entries);
}

const KEYS = [
  "a",
  "a.b",
  "a.c",
  "a.b a.c",
  "a a.b",
  "s a",
  "a.b t",
  "a.1",
  "a _id",
  "$**",
  "a.$**",
  "s a.$**",
];
const definition = fc
  .record(
    {
      key: fc.constantFrom(...KEYS).map((paths) => paths.split(" ").map((path) => [path, 1])),
      unique: fc.boolean(),
      sparse: fc.boolean(),
      collation: fc.constant({ locale: "en", strength: 2 }),
      partialFilter: fc.constantFrom({ s: { $gte: 1 } }, { a: 1 }, { "a.b": 2 }),
    },
    { requiredKeys: ["key"] },
  )
  .map((options) => options as unknown as IndexDefinition);

test("the mutations of an update turn all entries of the old document into those of the new", async () => {
  const edits = fc.array(edit, { minLength: 1, maxLength: 3 });
  const ids = fc.constantFrom<DocumentValue>("id", 7);

  await fc.assert(
    fc.property(definition, document, edits, ids, async (options, before, changes, id) => {
      const indexed = new Indexed(options, id);
      const after = changes.reduce<DocumentValue>(edited, before) as DocumentObject;
      const old = indexed.derived(before);
      const fresh = indexed.derived(after);
      if (old === undefined) return;

      const updating = indexed.update(before, after);

      if (fresh === undefined) {
        await expect(updating).rejects.toThrow("INDEX_BAD_DOCUMENT");
        return;
      }
      for (const [key, value] of await updating) {
        if (fresh.flags.has(key)) old.flags.add(key);
        else if (value === null) old.entries.delete(key);
        else old.entries.set(key, value);
      }
      expect(old.entries).toEqual(fresh.entries);
      expect([...fresh.flags].filter((flag) => !old.flags.has(flag))).toEqual([]);
    }),
    { numRuns: repeats(fixtureSize(400, 1200)) },
  );
});

function numbers(length: number, from = 0): number[] {
  return Array.from({ length }, (_, at) => from + at);
}

async function countDerived(
  path: string,
  before: DocumentObject,
  after: DocumentObject,
): Promise<number> {
  using entry = vi.spyOn(IndexKeys.prototype, "entry");
  await new Indexed({ key: [[path, 1]] }).update(before, after);
  return entry.mock.calls.length;
}

const items = numbers(500).map((sku) => ({ sku, count: 1 }));

test.each<[string, string, DocumentObject, DocumentObject, number]>([
  ["an appended element", "a", { a: numbers(500) }, { a: numbers(501) }, 3],
  ["another field", "a", { a: numbers(500), n: 1 }, { a: numbers(500), n: 2 }, 0],
  ["a nested array", "o.a", { o: { a: numbers(500), n: 1 } }, { o: { a: numbers(501), n: 2 } }, 3],
  ["a field of one element", "a.sku", { a: items }, { a: items.with(9, { sku: 9, count: 2 }) }, 4],
  ["a field beside an array", "$**", { a: items, n: 1 }, { a: items, n: 2 }, 2],
  ["an array that is cut at its start", "a", { a: numbers(500) }, { a: numbers(500, 1) }, 504],
])("an update of %s derives few entries", async (...[, path, before, after, count]) => {
  expect(await countDerived(path, before, after)).toBe(count);
});

test("a wildcard index keeps the entry of an object that gains a member", async () => {
  const indexed = new Indexed({ key: [["$**", 1]] });

  const rows = await indexed.update({ o: { a: PAD.repeat(3) } }, { o: { a: PAD.repeat(3), b: 1 } });

  expect([...rows.values()].map((value) => value !== null)).toEqual([true]);
});

test("an object is narrowed up to the limit of its members, and derived whole beyond it", async () => {
  const counts: number[] = [];
  for (const length of [COMPARED_MEMBERS_MAX, COMPARED_MEMBERS_MAX + 1]) {
    const o = Object.fromEntries(numbers(length).map((at) => [`n${at}`, at]));
    counts.push(await countDerived("$**", { o }, { o: { ...o, n5: -1 } }));
  }

  expect(counts).toEqual([6, 2 * (COMPARED_MEMBERS_MAX + 2)]);
});

test("an appended element is refused if the document then has too many entries", async () => {
  const indexed = new Indexed({ key: [["a.b", 1]] });
  const half = { b: numbers(DOCUMENT_ENTRIES_MAX / 2) };
  const before = { a: [{ b: 1 }, half, { b: half.b.slice(2) }] };

  const atLimit = await indexed.update(before, { a: [...before.a, { b: -1 }] });
  const beyond = indexed.update(before, { a: [...before.a, { b: [-1, -2] }] });

  expect(atLimit.size).toBe(2); // the entry, and the flag for arrays
  await expect(beyond).rejects.toThrow("INDEX_BAD_DOCUMENT");
});

test("comparing long arrays pauses", async () => {
  const indexed = new Indexed({ key: [["a", 1]] });

  await indexed.update({ a: numbers(20_000) }, { a: numbers(20_000, 1) });

  expect(indexed.pauses).toBeGreaterThan(40);
});
