/** What the rows of the suites `documents` and `mongodb` do. Each checks its results, the same way for every database. */
import { assert } from "@kvs/env/internal";
import { untilIdle } from "../cpu.ts";
import { runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { type RunContext } from "../suite.ts";
import { type DocumentStore, type Field, type Places } from "./document-stores.ts";
import { type Place, ZONES, placeAt } from "./places.ts";

/** Loads what it needs, and returns what takes one sample. */
export type Workload = (
  store: DocumentStore,
  places: readonly Place[],
) => Promise<(context: RunContext) => Promise<Sample>>;

const CALLERS = 64;
const IMPORT_BATCH = 1000;
const RANGE_LIMIT = 100;
const BY_NUMBER: readonly Field[] = ["number"];
const BY_NAME: readonly Field[] = ["name"];
const BY_ZONE: readonly Field[] = ["zone", "lat"];
/** Steps over the places in an order that looks random and comes to each of them: a large prime. */
const STRIDE = 7_368_787;

/** Numbers below `count`. A sample goes on where the last one ended, so it does not find its documents cached by that one. */
function scattered(count: number): () => number {
  let number = 0;
  return () => (number = (number + STRIDE) % count);
}

async function importInto(collection: Places, places: readonly Place[]): Promise<void> {
  for (let from = 0; from < places.length; from += IMPORT_BATCH) {
    await collection.insertMany(places.slice(from, from + IMPORT_BATCH));
  }
}

async function loaded(
  store: DocumentStore,
  places: readonly Place[],
  index?: readonly Field[],
): Promise<Places> {
  const collection = store.create();
  await importInto(collection, places);
  if (index !== undefined) await collection.createIndex(index);
  return collection;
}

/** Documents a second, of work that handles `documents` each time. */
async function perDocument(
  store: DocumentStore,
  { documents, times = 1 }: { readonly documents: number; readonly times?: number },
  work: () => Promise<unknown>,
): Promise<Sample> {
  const { value, cpuMicrosPerOp, mainPercent } = await runCallers(1, times, work, store.pid);
  const rate = { value: value * documents, cpuMicrosPerOp: cpuMicrosPerOp! / documents };
  return mainPercent === undefined ? rate : { ...rate, mainPercent };
}

export const gets: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  const next = scattered(places.length);
  const get = async (): Promise<void> => {
    const { _id, number } = places[next()]!;
    assert((await collection.get(_id))?.number === number, "get finds the place of its id");
  };
  return (context) => runCallers(CALLERS, context.operations(30_000), get, store.pid);
};

export const equalities: Workload = async (store, places) =>
  equalitiesOn(store, await loaded(store, places, BY_NUMBER), places.length);

function equalitiesOn(
  store: DocumentStore,
  collection: Places,
  count: number,
): (context: RunContext) => Promise<Sample> {
  const next = scattered(count);
  const find = async (): Promise<void> => {
    const number = next();
    const found = await collection.equalTo("number", number);
    assert(found.length === 1 && found[0]!.number === number, "one place has the number");
  };
  return (context) => runCallers(CALLERS, context.operations(20_000), find, store.pid);
}

export const inserts: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  let count = places.length;
  return async (context) => {
    const insert = (): Promise<unknown> => collection.insert(placeAt(places, count++));
    const sample = await runCallers(CALLERS, context.operations(10_000), insert, store.pid);
    assert((await collection.count()) === count, "every insert is there");
    return sample;
  };
};

export const updates: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  const next = scattered(places.length);
  const update = async (): Promise<void> => {
    assert((await collection.visit(places[next()]!._id)) === 1, "an update modifies one place");
  };
  return (context) => runCallers(CALLERS, context.operations(10_000), update, store.pid);
};

export const scans: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  const { name } = places.at(-1)!;
  const expected = places.filter((place) => place.name === name).length;
  const scan = async (): Promise<void> => {
    assert(
      (await collection.equalTo("name", name)).length === expected,
      "a scan finds the places of a name",
    );
  };
  return (context) =>
    perDocument(store, { documents: places.length, times: context.operations(8) }, scan);
};

export const readsOfAll: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  const read = async (): Promise<void> => {
    assert((await collection.all()).length === places.length, "every place arrives");
  };
  return () => perDocument(store, { documents: places.length }, read);
};

export const imports: Workload = async (store, places) => () => importSample(store, places, []);

async function importSample(
  store: DocumentStore,
  places: readonly Place[],
  indexes: readonly (readonly Field[])[],
): Promise<Sample> {
  const collection = store.create();
  for (const index of indexes) await collection.createIndex(index);
  const sample = await perDocument(store, { documents: places.length }, () =>
    importInto(collection, places),
  );
  assert(
    (await collection.count(0)) === Math.ceil(places.length / ZONES),
    "the imported places are found",
  );
  return sample;
}

/** The rate of an import with three indexes, as a fraction of that without. */
export const indexedImports: Workload = async (store, places) => async () => {
  const plain = await importSample(store, places, []);
  const indexed = await importSample(store, places, [BY_NUMBER, BY_NAME, BY_ZONE]);
  return { ...indexed, value: indexed.value / plain.value };
};

export const rangeSorts: Workload = async (store, places) => {
  const collection = await loaded(store, places, BY_ZONE);
  const latitudes = Array.from({ length: ZONES }, (_, zone) =>
    places
      .filter((place) => place.zone === zone)
      .map(({ lat }) => lat)
      .toSorted((a, b) => a - b),
  );
  const next = scattered(Math.max(1, latitudes.at(-1)!.length - RANGE_LIMIT));
  const find = async (index: number): Promise<void> => {
    const all = latitudes[index % ZONES]!;
    const from = all.indexOf(all[next()]!);
    const found = await collection.northOf(index % ZONES, all[from]!, RANGE_LIMIT);
    assert(
      found.length === RANGE_LIMIT && found.every(({ lat }, at) => lat === all[from + at]),
      "a range is complete and in order",
    );
  };
  return (context) => runCallers(1, context.operations(1000), find, store.pid);
};

export const counts: Workload = async (store, places) => {
  const collection = await loaded(store, places, BY_ZONE);
  const count = async (index: number): Promise<void> => {
    const zone = index % ZONES;
    assert(
      (await collection.count(zone)) === Math.ceil((places.length - zone) / ZONES),
      "a zone has its share of the places",
    );
  };
  return (context) => runCallers(1, context.operations(300), count, store.pid);
};

export const groups: Workload = async (store, places) => {
  const collection = await loaded(store, places);
  const expected = Map.groupBy(places, ({ country }) => country);
  const group = async (): Promise<void> => {
    const found = await collection.countries();
    assert(
      found.length === expected.size &&
        found.every(({ _id, count }) => count === expected.get(_id)?.length),
      "each country has the number of its places",
    );
  };
  return (context) =>
    perDocument(store, { documents: places.length, times: context.operations(8) }, group);
};

export const indexBuilds: Workload = buildsOf(BY_NAME, false);

/** Names repeat, so the number makes the keys unique. They are still in no order. */
export const uniqueIndexBuilds: Workload = buildsOf([...BY_NAME, ...BY_NUMBER], true);

function buildsOf(fields: readonly Field[], unique: boolean): Workload {
  return async (store, places) => {
    const collection = await loaded(store, places);
    const last = places.at(-1)!;
    return async () => {
      let name = "";
      const sample = await perDocument(
        store,
        { documents: places.length },
        async () => (name = await collection.createIndex(fields, unique)),
      );
      assert(
        (await collection.equalTo("name", last.name)).some(({ _id }) => _id === last._id),
        "the new index has the last place",
      );
      await collection.dropIndex(name);
      await untilIdle(store.pid); // freeing it would slow down the next sample, whichever database that is of
      return sample;
    };
  };
}

/** The time of an equality on ten times the documents, by that on one. Both are spread over their whole collection. */
export const tenTimes: Workload = async (store, places) => {
  const large = store.create();
  for (let copy = 0; copy < 10; copy++) {
    await importInto(
      large,
      places.map(({ number }) => placeAt(places, copy * places.length + number)),
    );
  }
  await large.createIndex(BY_NUMBER);
  const onLarge = equalitiesOn(store, large, 10 * places.length);
  const onSmall = await equalities(store, places);
  // Each collection pushes the other out of the cache, so each gets its turn twice and the second counts.
  const warmed = (sample: typeof onSmall, context: RunContext): Promise<Sample> =>
    sample(context).then(() => sample(context));
  return async (context) => {
    const small = await warmed(onSmall, context);
    const sample = await warmed(onLarge, context);
    return { ...sample, value: small.value / sample.value };
  };
};
