/** Keys and values beside the documents, in the same transactions and the same past. */
import { type Key, type KeyPart, compareKeys } from "@kvs/codec/internal";
import { pick } from "@kvs/env/internal";
import { type KeyEntry, type KeyOperation } from "@kvs/protocol";
import { drawSome } from "../../documents/workloads/collections.ts";
import {
  type Draw,
  type Feature,
  type Place,
  type Setup,
  type Write,
  readKind,
} from "../feature.ts";
import { judgeTexts, judgeValue, pageOf } from "../judges.ts";
import type { KeyRow } from "../state.ts";
import { present, textOf } from "../values.ts";

const KEYS: readonly Key[] = [
  null,
  false,
  -1,
  0,
  7,
  "",
  "a",
  "ab",
  "b",
  ["a"],
  ["a", 1],
  ["b", null],
];

/** The first subject of an embedded database has its keys at the top, and the others under a prefix. */
function prefixOf({ number, isEmbedded }: Setup): KeyPart[] | undefined {
  return number === 0 && isEmbedded ? undefined : ["model", number];
}

function storedKey(setup: Setup, key: Key): Key {
  const prefix = prefixOf(setup);
  // Keys do not nest, so a number tells a list from a single part. Lists sort last either way.
  return prefix === undefined ? key : ([...prefix, Number(Array.isArray(key)), key].flat() as Key);
}

function withoutPrefix([, , isList, ...parts]: KeyPart[]): Key {
  return isList === 1 ? parts : parts[0]!;
}

interface Range {
  readonly from?: Key | undefined;
  readonly reverse?: boolean;
  readonly limit?: number | undefined;
}

/** The keys of a subject, without their prefix. */
export async function scanKeys(
  { setup, kv, options }: Omit<Place, "collection">,
  { from, reverse, limit }: Range,
): Promise<KeyEntry<unknown>[]> {
  if (!setup.features.includes(keys)) return [];
  const prefix = prefixOf(setup);
  const gte = from === undefined ? undefined : storedKey(setup, from);
  const entries = await kv
    .scan(present({ prefix, gte, reverse, limit: prefix && limit, ...options }) as object)
    .toArray();
  if (prefix !== undefined)
    return entries.map((entry) => ({ ...entry, key: withoutPrefix(entry.key as KeyPart[]) }));
  return pageOf(
    entries.filter(({ key }) => KEYS.some((each) => compareKeys(each, key) === 0)),
    { limit },
  );
}

function drawRow({ random }: Draw, key: Key = pick(random, KEYS)): KeyRow {
  const number = random.below(1000);
  return {
    key,
    value: pick(random, [number, `${number}`, { number }, [number], "x".repeat(number * 12)]),
    version: NaN,
  };
}

/** `put` and `delete`, with and without a version. Within a transaction, its own writes have no version yet. */
function writeKey(draw: Draw, isPut: boolean, isInTransaction: boolean): Write {
  const { random, state } = draw;
  const row = drawRow(draw);
  const { key, value } = row;
  const version = state.keys.get(textOf(key))?.version ?? 0;
  const ifVersion =
    Number.isNaN(version) || random.chance(0.5)
      ? undefined
      : pick(random, [0, version, version + 1]);
  const options = present({ ifVersion }) as object;
  return {
    request: [key, isPut ? value : undefined, options],
    apply(draft) {
      if (ifVersion !== undefined && ifVersion !== version) draft.refusals.add("VERSION_MISMATCH");
      draft.setKey(key, isPut ? row : undefined);
      return isPut || version !== 0;
    },
    async call({ kv, setup }) {
      if (!isPut) return kv.delete(storedKey(setup, key), options);
      const answer = await kv.put(storedKey(setup, key), value, options);
      if (!isInTransaction) row.version = answer.version;
      return true;
    },
  };
}

function batch(draw: Draw, isInTransaction: boolean): Write {
  const parts = drawSome(draw.random, 6, () => ({
    row: drawRow(draw),
    isPut: draw.random.chance(0.7),
  }));
  return {
    request: parts.map(({ row, isPut }) => [row.key, isPut ? row.value : "deleted"]),
    apply(draft) {
      for (const { row, isPut } of parts) draft.setKey(row.key, isPut ? row : undefined);
    },
    async call({ kv, setup }) {
      const operations = parts.map(({ row: { key, value }, isPut }): KeyOperation =>
        isPut
          ? { type: "put", key: storedKey(setup, key), value }
          : { type: "delete", key: storedKey(setup, key) },
      );
      const { version } = await kv.batch(operations);
      if (!isInTransaction) for (const { row } of parts) row.version = version;
    },
  };
}

/** The text of an entry, with its version only if the model knows that of the row. */
function textOfEntry({ value, version }: Omit<KeyRow, "key">, row: KeyRow | undefined): string {
  return textOf([value, Number.isNaN(row?.version) ? "any version" : version]);
}

const scan = readKind<Required<Range>, KeyEntry<unknown>[]>({
  name: "scan of keys",
  weight: 2,
  respects: {
    from: ({ random }) => (random.chance(0.6) ? undefined : pick(random, KEYS)),
    reverse: ({ random }) => random.chance(0.5),
    limit: ({ random }) => pick(random, [undefined, undefined, 1, 3]),
  },
  ask: scanKeys,
  judge(found, { from, reverse, limit }, { state }) {
    const rows = [...state.keys.values()].filter(
      ({ key }) => from === undefined || compareKeys(key, from) >= 0,
    );
    const wanted = pageOf(
      rows.toSorted((one, other) => (reverse ? -1 : 1) * compareKeys(one.key, other.key)),
      { limit },
    );
    const spell = (entry: KeyRow): string =>
      `${textOf(entry.key)} ${textOfEntry(entry, state.keys.get(textOf(entry.key)))}`;
    return judgeTexts(found.map(spell), wanted.map(spell));
  },
});

const get = readKind<
  { key: Key; hasVersion: boolean },
  { value: unknown; version?: number } | undefined
>({
  name: "get of a key",
  weight: 1,
  respects: {
    key: ({ random }) => pick(random, KEYS),
    hasVersion: ({ random }) => random.chance(0.5),
  },
  async ask({ kv, setup, options }, { key, hasVersion }) {
    if (hasVersion) return kv.getEntry(storedKey(setup, key), options);
    const value = await kv.get(storedKey(setup, key), options);
    return value === undefined ? undefined : { value };
  },
  judge(found, { key }, { state }) {
    const row = state.keys.get(textOf(key));
    return judgeValue(
      found && textOfEntry({ version: row?.version ?? 0, ...found }, row),
      row && textOfEntry(row, row),
    );
  },
});

export const keys: Feature = {
  name: "keys",
  writes: [
    {
      name: "put of a key",
      weight: 5,
      draw: (draw, isInTransaction) => writeKey(draw, true, isInTransaction),
    },
    {
      name: "delete of a key",
      weight: 2,
      draw: (draw, isInTransaction) => writeKey(draw, false, isInTransaction),
    },
    { name: "batch of keys", weight: 3, draw: batch },
  ],
  reads: [scan, get],
};
