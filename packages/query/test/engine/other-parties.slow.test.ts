/** What an operation on a collection or a database means for everybody else: those concerned, and bystanders. */
import { isKvsError, sleep } from "@kvs/env";
import { type ChangeFeed, type Database } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import { type Opened, withThings } from "../indexes/fixture.ts";
import { collect, newStorage } from "../fixture.ts";

/** A collection, as "database/name". Names that begin alike, or are equal in another database, must not be confused. */
const PLACES = ["shop/a", "shop/b", "shop/ab", "shop2/a", "shop2/b"] as const;
type Place = (typeof PLACES)[number] | "shop/new";
/** Long enough for dropped rows to be freed. */
const FREEING_MS = 5000;

interface Operation {
  readonly name: string;
  readonly act: (shop: Database) => Promise<unknown>;
  /** Whose documents each collection that is concerned has afterwards; `undefined` if it is gone. */
  readonly becomes: Partial<Record<Place, Place | undefined>>;
  /** What the feeds of collections are told, and that of the database "shop". All others are told nothing. */
  readonly told: Partial<Record<Place | "shop" | "shop2", readonly string[]>>;
}

const REPLACED = ["delete b0", "delete b1", "insert a0", "insert a1"];

const OPERATIONS: readonly Operation[] = [
  {
    name: "a rename",
    act: (shop) => shop.renameCollection("a", "new"),
    becomes: { "shop/a": undefined, "shop/new": "shop/a" },
    told: { "shop/a": ["rename a new"], "shop/new": ["rename a new"], shop: ["rename a new"] },
  },
  {
    name: "a rename over another collection",
    act: (shop) => shop.renameCollection("a", "b", { dropTarget: true }),
    becomes: { "shop/a": undefined, "shop/b": "shop/a" },
    told: { "shop/a": ["rename a b"], "shop/b": ["rename a b"], shop: ["rename a b"] },
  },
  {
    name: "a drop",
    act: (shop) => shop.collection("a").drop(),
    becomes: { "shop/a": undefined },
    told: { "shop/a": ["drop a"], shop: ["drop a"] },
  },
  {
    name: "$out",
    act: (shop) =>
      shop
        .collection("a")
        .aggregate([{ $out: "b" }])
        .toArray(),
    becomes: { "shop/b": "shop/a" },
    told: { "shop/b": REPLACED, shop: REPLACED },
  },
  {
    name: "dropDatabase",
    act: (shop) => shop.dropDatabase(),
    becomes: { "shop/a": undefined, "shop/b": undefined, "shop/ab": undefined },
    told: {
      "shop/a": ["drop a"],
      "shop/b": ["drop b"],
      "shop/ab": ["drop ab"],
      shop: ["delete key", "drop a", "drop ab", "drop b", "dropDatabase"],
    },
  },
];

describe.each(OPERATIONS)("$name", ({ name, act, becomes, told }) => {
  test("is told to each feed that it concerns, and to no other", () =>
    withPlaces(2, async (world) => {
      const names = [...PLACES, "shop/new", "shop", "shop2"] as const;
      const feeds = names.map((each): ChangeFeed<object> =>
        each === "shop" || each === "shop2"
          ? world.databaseOf(each).watch()
          : world.at(each).watch(),
      );
      for (const feed of feeds) await feed.token();

      await act(world.databaseOf("shop"));
      await world.untilFreed();
      for (const place of [...PLACES, "shop/new"] as const)
        await world.at(place).insert({ _id: "end" });

      const seen = await Promise.all(feeds.map(untilEnd));
      expect(seen).toEqual(names.map((each) => told[each] ?? []));
    }));

  test("leaves the documents, indexes and keys of all others as they are", () =>
    withPlaces(2, async (world) => {
      await act(world.databaseOf("shop"));
      await world.untilFreed();

      for (const place of [...PLACES, "shop/new"] as const) {
        const isThere = place !== "shop/new";
        const source = place in becomes ? becomes[place] : isThere ? place : undefined;
        const documents = source === undefined ? [] : documentsOf(source, 2);
        const collection = world.at(place);
        expect(await collection.find().toArray(), place).toEqual(documents);
        if (source === undefined) continue;
        expect(await collection.find({ hint: { n: 1 } }).toArray(), place).toEqual(documents);
        await expect(collection.insert({ n: 0 }), place).rejects.toThrow("DUPLICATE_KEY");
      }
      const keys = ["shop", "shop2"].map((each) => world.databaseOf(each).kv.get("key"));
      expect(await Promise.all(keys)).toEqual([name === "dropDatabase" ? undefined : 1, 1]);
    }));

  test("lets open cursors and read-only transactions go on with the collections as they were", () =>
    // More documents than a cursor reads in one step.
    withPlaces(
      1100,
      async (world) => {
        const places = ["shop/a", "shop/b"] as const;
        const cursors = places.map((place) => world.at(place).find()[Symbol.asyncIterator]());
        for (const cursor of cursors) await cursor.next();
        await using reader = await world.databaseOf("shop").begin({ readOnly: true });
        await reader.get("key"); // its moment is that of its first read

        await act(world.databaseOf("shop"));
        await world.untilFreed();

        for (const [at, place] of places.entries()) {
          const documents = documentsOf(place, 1100).toSorted((x, y) => (x._id < y._id ? -1 : 1));
          const rest = await collect({ [Symbol.asyncIterator]: () => cursors[at]! });
          expect(rest).toEqual(documents.slice(1));
          expect(await reader.collection(nameOf(place)).count({ place })).toBe(1100);
        }
      },
      ["shop/a", "shop/b"],
    ));

  test("fails the transactions that have read what it changes, and no other", () =>
    withPlaces(2, async (world) => {
      const transactions = [];
      for (const place of PLACES) {
        const transaction = await world.databaseOf(place).begin("serializable");
        await transaction.collection(nameOf(place)).get(`${nameOf(place)}0`);
        transactions.push({ place, transaction });
      }

      await act(world.databaseOf("shop"));

      const outcomes = [];
      for (const { place, transaction } of transactions) {
        const written = transaction.collection(nameOf(place)).insert({ _id: "late" });
        outcomes.push(
          await written.then(() => transaction.commit()).then(() => "committed", codeOf),
        );
      }
      expect(outcomes).toEqual(
        PLACES.map((each) => (each in becomes ? "TXN_CONFLICT" : "committed")),
      );
      for (const place of [...PLACES, "shop/new"] as const) {
        const isCommitted = place !== "shop/new" && !(place in becomes);
        expect(await world.at(place).count({ _id: "late" }), place).toBe(Number(isCommitted));
      }
    }));
});

function worldOf({ engine, environment }: Opened) {
  const databaseOf = (place: string): Database => engine.database(place.split("/")[0]!);
  return {
    databaseOf,
    at: (place: Place) => databaseOf(place).collection<Record<string, unknown>>(nameOf(place)),
    untilFreed: () => sleep(environment.clock, FREEING_MS),
  };
}

/** Runs a body with `count` documents and a unique index in each place, and a key in each database. */
function withPlaces(
  count: number,
  body: (world: ReturnType<typeof worldOf>) => Promise<void>,
  places: readonly Place[] = PLACES,
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    const world = worldOf(opened);
    for (const place of places) {
      await world.at(place).createIndex({ n: 1 }, { unique: true });
      await world.at(place).insertMany(documentsOf(place, count));
      await world.databaseOf(place).kv.put("key", 1);
    }
    await body(world);
  });
}

function documentsOf(place: Place, count: number): { _id: string; n: number; place: Place }[] {
  return Array.from({ length: count }, (_, n) => ({ _id: `${nameOf(place)}${n}`, n, place }));
}

function nameOf(place: Place): string {
  return place.split("/")[1]!;
}

/** The changes before the insert of "end", sorted, since a commit tells its own in no promised order. */
async function untilEnd(feed: ChangeFeed<object>): Promise<string[]> {
  const seen: string[] = [];
  for await (const { changes } of feed) {
    for (const { type, id, key, collection, to } of changes as Record<string, string>[]) {
      if (id === "end") return seen.toSorted();
      seen.push([type, id ?? key ?? collection, to].join(" ").trim());
    }
  }
  throw new Error("the feed has ended");
}

function codeOf(error: unknown): string {
  return isKvsError(error) ? error.code : String(error);
}
