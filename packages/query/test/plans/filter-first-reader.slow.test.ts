/** Compares scans of a collection with insertion order with a list of its documents, with and without their shortcuts. */
import { type Random, createRandom } from "@kvs/env";
import {
  type Collection,
  type FindQuery,
  type HostedDatabase,
  type Page,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { openDatabase } from "../../src/index.ts";
import { ROOMY_CACHE, newStorage } from "../fixture.ts";

const SHORTCUTS = ["unordered-scan", "sort-by-position", "filter-first"];
const COUNT = 3000;

interface Thing {
  readonly _id: string | number;
  /** Its index in the order of insertion. */
  readonly n: number;
  readonly kind: number;
  readonly text: string;
}

interface Fixture {
  readonly database: HostedDatabase;
  readonly things: Collection<Thing, string | number>;
  /** The documents in insertion order. */
  readonly all: readonly Thing[];
  /** Checks the result of a call, and the shortcut that it takes unless all are off. */
  readonly check: (call: Promise<unknown>, expected: unknown, shortcut?: string) => Promise<void>;
}

/** Ids have no relation to the order. Some documents are longer than a page. */
function thingsOf(random: Random): Thing[] {
  return Array.from({ length: COUNT }, (_, n) => {
    const id = (n * 7919) % COUNT;
    const text = "x".repeat(random.chance(0.01) ? 20_000 : 20);
    return { _id: random.chance(0.5) ? id : `id ${id}`, n, kind: random.below(10), text };
  });
}

function numbersOf(things: readonly { readonly n?: unknown }[]): unknown[] {
  return things.map(({ n }) => n);
}

function find(things: Fixture["things"], query: FindQuery): Promise<unknown[]> {
  return things
    .find(query as never)
    .toArray()
    .then(numbersOf);
}

const VARIANTS: [string, string[]][] = [
  ["with shortcuts", []],
  ["without shortcuts", SHORTCUTS],
];

describe.each(VARIANTS.slice(0, fixtureSize(1, 2)))("%s", (_, shortcutsOff: string[]) => {
  function withThings(
    body: (fixture: Fixture) => Promise<void>,
    sequenceOf = (n: number): number => n + 1,
  ): Promise<void> {
    const taken = new Set<string>();
    const hooks = { probe: (state: string) => void taken.add(state) };
    return new InstantWorld(newStorage(), { answers: "in-turn", hooks }).run(
      async (environment) => {
        const database = await openDatabase(environment, "data", { ...ROOMY_CACHE, shortcutsOff });
        await database.createCollection("things", { insertionOrder: true });
        const documents = thingsOf(createRandom(1));
        const sequences = documents.map(({ n }) => sequenceOf(n));
        await hostedExecutor(database).execute(
          { type: "insert", collection: "things", documents, sequences },
          {},
        );
        const check: Fixture["check"] = async (call, expected, shortcut) => {
          expect(await call).toEqual(expected);
          const used = SHORTCUTS.filter((name) => taken.has(`shortcut.${name}`));
          expect(used).toEqual(shortcut === undefined || shortcutsOff.length > 0 ? [] : [shortcut]);
          taken.clear();
        };
        await body({ database, things: database.collection("things"), all: documents, check });
      },
    );
  }

  test.each([
    ["consecutive", (n: number) => n + 1],
    ["far apart, so that they share marks", (n: number) => 1 + n * 2 ** 16 + 2 ** 40],
  ])(
    "a filter finds its matches in insertion order if their positions are %s",
    (_name, sequenceOf) =>
      withThings(async ({ things, all, check }) => {
        const filter = { kind: 3 };
        const matches = numbersOf(all.filter(({ kind }) => kind === 3));

        await check(find(things, { filter }), matches, "filter-first");
        await check(
          find(things, { filter, sort: { $natural: -1 } }),
          matches.toReversed(),
          "filter-first",
        );
        await check(
          find(things, { filter, skip: 200, limit: 50 }),
          matches.slice(200, 250),
          "filter-first",
        );
        await check(find(things, { filter: { n: 2500 }, limit: 1 }), [2500], "filter-first");
        await check(find(things, { filter: { n: -1 } }), [], "filter-first");
        const rare = [0, 700, 701, 765, 830, 2000, 2999];
        const isRare = { n: { $in: rare } };
        await check(find(things, { filter: isRare }), rare, "filter-first");
        await check(
          find(things, { filter: isRare, sort: { $natural: -1 } }),
          rare.toReversed(),
          "filter-first",
        );
        await check(
          find(things, { filter: { _id: { $mod: [1, 0] }, kind: 3 }, hint: { $natural: 1 } }),
          numbersOf(all.filter(({ _id, kind }) => typeof _id === "number" && kind === 3)),
          "filter-first",
        );
      }, sequenceOf),
  );

  test("a small limit and a filter that most documents match do not scan by _id", () =>
    withThings(async ({ things, all, check }) => {
      const matches = numbersOf(all.filter(({ kind }) => kind === 3));

      await check(find(things, { filter: { kind: 3 }, limit: 20 }), matches.slice(0, 20));
      await check(
        find(things, { filter: { kind: { $ne: 3 } } }),
        numbersOf(all.filter(({ kind }) => kind !== 3)),
      );
    }));

  test("explain counts each document of a scan once, and no keys", () =>
    withThings(async ({ things }) => {
      const explained = await things.find({ filter: { kind: 3 } }).explain();

      expect(explained).toMatchObject({ keysExamined: 0, documentsExamined: COUNT });
    }));

  test("pages of a filter continue in insertion order", () =>
    withThings(async ({ things, all, check }) => {
      const readPages = async (): Promise<unknown[]> => {
        const found: unknown[] = [];
        for (let after: string | undefined = ""; after !== undefined;) {
          const page: Page<Thing> = await things
            .find({ filter: { kind: 3 }, limit: 120, after })
            .page();
          found.push(...numbersOf(page.documents));
          after = page.next;
        }
        return found;
      };

      await check(readPages(), numbersOf(all.filter(({ kind }) => kind === 3)), "filter-first");
    }));

  test("a transaction finds its own inserts last, and sees its own updates and deletes", () =>
    withThings(async ({ database, all, check }) => {
      const transaction = await database.begin();
      const own: Fixture["things"] = transaction.collection("things");
      const matches = all.filter(({ kind }) => kind === 3);
      const joining = all.findLast(({ kind }) => kind !== 3)!;

      await own.insert({ _id: -1, n: COUNT, kind: 3, text: "" });
      await own.delete(matches[200]!._id);
      await own.updateOne({ _id: matches[201]!._id }, { $set: { kind: 4 } });
      await own.updateOne({ _id: joining._id }, { $set: { kind: 3 } });

      const expected = [...matches.toSpliced(200, 2), joining].toSorted(
        (left, right) => left.n - right.n,
      );
      await check(
        find(own, { filter: { kind: 3 } }),
        [...numbersOf(expected), COUNT],
        "filter-first",
      );
    }));

  test("a serializable transaction conflicts with a write that makes a skipped document match", () =>
    withThings(async ({ database, things, all }) => {
      const transaction = await database.begin();
      const own: Fixture["things"] = transaction.collection("things");
      await own.find({ filter: { kind: 3 } }).toArray();
      await transaction.put("seen", true);

      await things.updateOne(
        { _id: all.findLast(({ kind }) => kind !== 3)!._id },
        { $set: { kind: 3 } },
      );

      await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
    }));

  test("a sort breaks ties by insertion order", () =>
    withThings(async ({ things, all, check }) => {
      const sort = { kind: -1 } as const;
      const sorted = (list: readonly Thing[]): unknown[] =>
        numbersOf(list.toSorted((left, right) => right.kind - left.kind));

      await check(find(things, { sort }), sorted(all), "sort-by-position");
      await check(
        find(things, { sort, skip: 3, limit: 9 }),
        sorted(all).slice(3, 12),
        "sort-by-position",
      );
      await check(
        find(things, { sort, hint: { $natural: -1 }, limit: 9 }),
        sorted(all.toReversed()).slice(0, 9),
        "sort-by-position",
      );
      await check(
        find(things, { filter: { n: { $gte: 1000 } }, sort, limit: 9 }),
        sorted(all.slice(1000)).slice(0, 9),
        "sort-by-position",
      );
    }));

  test("documents that share a position come in _id order", () =>
    withThings(
      async ({ things, all, check }) => {
        const keyOf = ({ _id }: Thing): string =>
          typeof _id === "number" ? String(_id).padStart(4, "0") : _id;
        const ordered = all.toSorted(
          (left, right) =>
            Math.floor(left.n / 100) - Math.floor(right.n / 100) ||
            (keyOf(left) < keyOf(right) ? -1 : 1),
        );
        const matches = numbersOf(ordered.filter(({ kind }) => kind === 0));

        await check(find(things, { filter: { kind: 0 } }), matches, "filter-first");
        await check(
          find(things, { filter: { kind: 0 }, sort: { $natural: -1 } }),
          matches.toReversed(),
          "filter-first",
        );
        await check(
          find(things, { sort: { kind: 1 }, limit: 25 }),
          matches.slice(0, 25),
          "sort-by-position",
        );
      },
      (n) => 1 + Math.floor(n / 100),
    ));

  test("a pipeline scans in _id order only if no stage depends on the order", () =>
    withThings(async ({ things, all, check }) => {
      const run = (...stages: object[]): Promise<unknown> => things.aggregate(stages).toArray();
      const group = (accumulator: object): object => ({
        $group: { _id: null, result: accumulator },
      });
      const resultOf = (result: unknown): object[] => [{ _id: null, result }];
      const matches = numbersOf(all.filter(({ kind }) => kind === 3));
      const $match = { kind: 3 };
      const last = group({ $last: "$n" });
      const max = group({ $max: "$n" });

      await check(
        run({ $set: { n: { $add: ["$n", 1] } } }, max),
        resultOf(COUNT),
        "unordered-scan",
      );
      await check(
        run({ $facet: { max: [max] } }),
        [{ max: resultOf(COUNT - 1) }],
        "unordered-scan",
      );
      await check(run({ $facet: { max: [max], last: [last] } }), [
        { max: resultOf(COUNT - 1), last: resultOf(COUNT - 1) },
      ]);
      await check(run({ $limit: 10 }, max), resultOf(9));
      await check(run({ $unwind: "$n" }, { $limit: 10 }, max), resultOf(9));
      await check(run({ $match }, group({ $push: "$n" })), resultOf(matches), "filter-first");
      await check(
        run({
          $bucket: { groupBy: "$kind", boundaries: [0, 10], output: { result: { $last: "$n" } } },
        }),
        [{ _id: 0, result: COUNT - 1 }],
      );
      await check(
        run(
          { $set: { twice: { $add: ["$kind", "$kind"] } } },
          { $match: { twice: 6 } },
          { $project: { _id: 0, n: 1 } },
        ),
        matches.map((n) => ({ n })),
        "filter-first",
      );
    }));

  test("under a collation, a group has the key of its first document", () =>
    withThings(async ({ things, check }) => {
      await things.insertMany([
        { _id: -1, n: COUNT, kind: -1, text: "a" },
        { _id: -2, n: COUNT + 1, kind: -1, text: "A" },
      ]);

      const stages = [{ $group: { _id: "$text" } }, { $sort: { _id: 1 } }, { $limit: 1 }];
      const options = { collation: { locale: "en", strength: 2 } } as const;
      await check(things.aggregate(stages, options).toArray(), [{ _id: "a" }]);
    }));
});
