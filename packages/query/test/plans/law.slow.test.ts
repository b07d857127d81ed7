import { inspect } from "node:util";
import {
  type DocumentObject,
  type DocumentValue,
  encodeDocument,
  encodeValueKey,
  toExact,
} from "@kvs/codec/internal";
import { type Random, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { type Collection, type FindQuery, type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { collate, parseCollation } from "../../src/language/collation/collation.ts";
import { compileFilter } from "../../src/language/filter/compile-filter.ts";
import { parseFilter } from "../../src/language/filter/parse-filter.ts";
import { sortKeyOf } from "../../src/language/sort/sort-key.ts";
import { parseSort } from "../../src/language/sort/sort-spec.ts";
import { newStorage, withDatabase } from "../fixture.ts";
import { Generated } from "./generated.ts";

const SEEDS = repeats(3);
const FIRST_SEED = Number(process.env["TEST_FIRST_SEED"] ?? 1);
const DOCUMENTS = 40;
const QUERIES = 25;
const EXACT = { exact: true } as const;

type Things = Collection<DocumentObject>;

/** One collection with indexes, and one without that has the same documents. */
class Twins {
  readonly #generated: Generated;
  readonly #random: Random;
  readonly #indexes: { name: string | undefined; paths: string[] }[] = [
    { name: "_id_", paths: ["_id"] },
  ];
  readonly #kinds: Set<string>;
  readonly #hasWildcards: boolean;
  #made = 0;

  constructor(seed: number, kinds: Set<string>, hasWildcards: boolean) {
    this.#hasWildcards = hasWildcards;
    this.#random = createRandom(seed);
    this.#generated = new Generated(this.#random, hasWildcards);
    this.#kinds = kinds;
  }

  async addIndexes(things: Things): Promise<void> {
    for (let tries = 0; tries < 4; tries++) {
      const { fields, options } = this.#generated.index();
      const name = await things.createIndex(fields, options).catch(unless(/^INDEX_/u));
      if (name === undefined) continue;
      // Under a hint, such an index leaves documents out.
      const isWhole = options.sparse !== true && options.partialFilter === undefined;
      this.#indexes.push({ name: isWhole ? name : undefined, paths: fields.map(([path]) => path) });
    }
  }

  /** Two wildcard indexes beside an ordered one. Queries ask about other paths of theirs each time. */
  async addWildcardIndexes(things: Things): Promise<void> {
    await things.createIndex("b");
    for (const name of ["first", "second"]) {
      const { fields, options, paths } = this.#generated.wildcardIndex();
      const made = await things.createIndex(fields, { ...options, name }).catch(unless(/^INDEX_/u));
      this.#indexes.push({ name: made, paths });
      for (let more = 0; more < 4; more++)
        this.#indexes.push({ name: made, paths: this.#generated.wildcardIndex().paths });
    }
  }

  /** Inserts, and replaces or deletes a few. What an index refuses goes into neither. */
  async write(source: Pick<HostedDatabase, "collection">, count: number): Promise<void> {
    const [things, plain] = [
      source.collection<DocumentObject>("things"),
      source.collection<DocumentObject>("plain"),
    ];
    for (const { _id } of await plain
      .find({ limit: 4, skip: this.#random.below(DOCUMENTS) })
      .toArray()) {
      const { _id: _, ...replacement } = this.#generated.document(0);
      const isDeleted = this.#random.chance(0.5);
      const change = (target: Things): Promise<unknown> =>
        isDeleted ? target.deleteOne({ _id }) : target.replaceOne({ _id }, replacement);
      if (await change(things).catch(unless(/^INDEX_BAD_DOCUMENT/u))) await change(plain);
    }
    const documents = Array.from({ length: count }, () => this.#generated.document(this.#made++));
    const ids = await Promise.all(
      documents.map((each) => things.insert(each).catch(unless(/^INDEX_BAD_DOCUMENT/u))),
    );
    await plain.insertMany(documents.filter((_, at) => ids[at] !== undefined));
  }

  async compare(source: Pick<HostedDatabase, "collection">, where: string): Promise<void> {
    const [things, plain] = [
      source.collection<DocumentObject>("things"),
      source.collection<DocumentObject>("plain"),
    ];
    const all = await plain.find({}, EXACT).toArray();
    for (let round = 0; round < QUERIES; round++) {
      const { name, paths } = pick(this.#random, this.#indexes);
      const query = {
        ...this.#generated.query(paths),
        ...(this.#random.chance(0.4) && name !== undefined && { hint: name }),
      };
      try {
        await this.#compareOne({ things, plain, all }, query, pick(this.#random, paths));
      } catch (cause) {
        if (isKvsError(cause) && cause.code.startsWith("QUERY_SORT_PARALLEL")) continue;
        // A wildcard index refuses the hint if it cannot answer the query.
        if (this.#hasWildcards && isKvsError(cause, "QUERY_BAD_HINT") && name !== "_id_") continue;
        const facts = {
          query,
          indexes: await things.indexes(),
          plan: (await things.find(query).explain()).plan,
        };
        throw new Error(
          `${where}: ${inspect(facts, { depth: 9, breakLength: 160, maxStringLength: 12 })}`,
          { cause },
        );
      }
    }
  }

  async #compareOne(
    { things, plain, all }: { things: Things; plain: Things; all: DocumentObject[] },
    query: FindQuery,
    path: string,
  ): Promise<void> {
    const { hint: _, skip = 0, limit = Infinity, projection, ...uncut } = query;
    const matching = all.filter(
      compileFilter(parseFilter(query.filter), parseCollation(query.collation)),
    );
    const scanned = await plain.find({ ...uncut, hint: { $natural: 1 } }, EXACT).toArray();
    const expected = scanned.slice(skip, skip + limit);
    expect(sorted(scanned)).toEqual(sorted(matching));

    const { projection: _projection, ...whole } = query;
    const found = await things.find(whole, EXACT).toArray();
    expect(found.map((each) => sortKey(each, query))).toEqual(
      expected.map((each) => sortKey(each, query)),
    );
    const ids = new Set(found.map(({ _id }) => keyOf(_id)));
    expect(sorted(found)).toEqual(sorted(matching.filter(({ _id }) => ids.has(keyOf(_id!)))));
    expect(await things.find(query).count()).toBe(expected.length);
    if (projection !== undefined && limit === Infinity) {
      const projected = await plain.find({ ...uncut, projection }, EXACT).toArray();
      expect(sorted(await things.find(query, EXACT).toArray())).toEqual(sorted(projected));
    }
    const values = async (target: Things): Promise<string[]> =>
      (await target.distinct(path, query.filter)).map(keyOf);
    if (this.#random.chance(0.3)) expect(await values(things)).toEqual(await values(plain));

    const { plan } = await things.find(query).explain();
    if (this.#hasWildcards && !plan.reads.some(({ bounds }) => "$_path" in bounds)) return;
    this.#kinds.add(plan.type);
    if (plan.isCovered) this.#kinds.add("covered");
    if (plan.type === "index" && query.sort !== undefined && !plan.sortsDocuments)
      this.#kinds.add("sorted");
  }
}

function unless(codes: RegExp): (error: unknown) => undefined {
  return (error) => {
    if (!isKvsError(error) || !codes.test(error.code)) throw error;
  };
}

function keyOf(value: DocumentValue): string {
  return Buffer.from(encodeValueKey(toExact(value))).toString("latin1");
}

/** With the types of numbers. */
function sorted(documents: readonly DocumentObject[]): string[] {
  return documents.map((each) => Buffer.from(encodeDocument(each)).toString("hex")).toSorted();
}

/** Documents with equal keys may come in any order. */
function sortKey(document: DocumentObject, query: FindQuery): string {
  const collation = parseCollation(query.collation);
  const collated =
    collation === undefined ? document : (collate(document, collation) as DocumentObject);
  return sortKeyOf(collated, parseSort(query.sort ?? {}))
    .map((value) => (value === undefined ? "" : keyOf(value)))
    .join();
}

/** @returns The kinds of plans that the queries had. */
async function compareSeeds(count: number, hasWildcards: boolean): Promise<string[]> {
  const kinds = new Set<string>();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + count; seed++) {
    await withDatabase(newStorage(), async (database) => {
      const twins = new Twins(seed, kinds, hasWildcards);
      const things = database.collection<DocumentObject>("things");
      await twins.write(database, DOCUMENTS / 2);
      await (hasWildcards ? twins.addWildcardIndexes(things) : twins.addIndexes(things));
      await twins.write(database, DOCUMENTS / 2);
      await twins.compare(database, `seed ${seed}`);

      const isolation = (["serializable", "snapshot", "read-committed"] as const)[seed % 3]!;
      const transaction = await database.begin({ isolation });
      await twins.write(transaction, 6);
      await twins.compare(transaction, `seed ${seed}, ${isolation}`);
      await transaction.rollback();
      expect((await database.stats()).openCursors).toBe(0);
    });
  }
  return [...kinds].toSorted();
}

test("with any index or hint a query gives what a scan gives, also in transactions that have written", async () => {
  const kinds = await compareSeeds(SEEDS, false);

  expect(kinds).toEqual(["covered", "id", "index", "scan", "sorted", "union"]);
}, 0);

test("through wildcard indexes a query gives what a scan gives", async () => {
  const kinds = await compareSeeds(2 * SEEDS, true);

  expect(kinds).toEqual(["covered", "index", "sorted", "union"]);
}, 0);
