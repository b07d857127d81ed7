import { type DocumentObject, encodeDocument, encodeKey } from "@kvs/codec";
import { TurnBudget, createRandom, noTestHooks, shortcutsOf } from "@kvs/env/internal";
import {
  type AnswerTo,
  type Cursor,
  type DataRequest,
  type Executor,
  ExecutorCollection,
  type FindQuery,
} from "@kvs/protocol/internal";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { CollectionView, type DocumentSource } from "../../src/plans/collection-view.ts";
import { QUERIES } from "../../src/execution/queries.ts";
import { type RowView } from "../../src/rows/row-access.ts";
import { FIRST_SPACE, rowKey } from "../../src/rows/rows.ts";
import { Catalogs } from "../../src/indexes/catalog.ts";
import { type StoredDocument } from "../../src/language/sort/sorted-runs.ts";
import { collect, sortSpace } from "../fixture.ts";

interface Source {
  readonly cursor: (query: FindQuery) => Cursor<DocumentObject>;
  readonly walked: () => number;
  readonly isReleased: () => boolean;
}

/** Documents with `_id` and `n` from 0 on, some at a time. */
function source(count: number, chunk = 7): Source {
  const documents = Array.from({ length: count }, (_, n) => ({ _id: `id-${n}`, n }));
  let walked = 0;
  let isReleased = false;
  const stored = documents.map(({ _id: id, n }) => ({ id, data: encodeDocument({ n }) }));
  async function* scan(): AsyncGenerator<unknown, void, undefined> {
    try {
      for (let from = 0; from < count; from += chunk) {
        walked += chunk;
        const some = stored.slice(from, from + chunk);
        const key = (at: number): Uint8Array => rowKey(FIRST_SPACE, encodeKey(some[at]!.id));
        yield {
          count: some.length,
          key,
          value: (at: number) => Uint8Array.of(0, 1, ...some[at]!.data),
        };
      }
    } finally {
      isReleased = true;
    }
  }
  const { clock } = new InstantWorld(new SimStorage({ random: createRandom(1) })).environment;
  const read = (): undefined => undefined;
  const shortcuts = shortcutsOf({ hooks: noTestHooks });
  const rows = {
    shortcuts,
    scan,
    read,
    readFirst: read,
    readAhead: read,
    close: read,
  } as unknown as RowView;
  const open = async (): Promise<CollectionView> =>
    new CollectionView(FIRST_SPACE, rows, new Catalogs({ clock, sortSpace } as never));
  const byId = async (asked: unknown): Promise<StoredDocument | undefined> =>
    stored.find(({ id }) => id === asked);
  const names = {
    database: "test",
    collection: "things",
    slowQueries: undefined,
    shortcuts,
    expressionScope: () => ({ nowMs: 0 }),
  };
  const collection = new ExecutorCollection<DocumentObject>(
    executorOf({ ...names, byId, open, clock, turns: new TurnBudget(clock), sortSpace }),
    "things",
  );
  return {
    cursor: (query) => collection.find(query),
    walked: () => walked,
    isReleased: () => isReleased,
  };
}

/** Answers queries alone. */
function executorOf(documents: DocumentSource): Executor {
  const answer = (request: DataRequest): unknown => {
    if (!("query" in request) || request.type === "live") throw new Error(request.type);
    return QUERIES[request.type](request as never, documents, { decodes: true });
  };
  return { execute: <R extends DataRequest>(request: R) => answer(request) as AnswerTo<R> };
}

test("skip and limit cut at every place, also within a step of the walk", async () => {
  for (let skip = 0; skip < 25; skip++) {
    for (let limit = 0; limit < 25; limit++) {
      const { cursor } = source(20);
      const found = await cursor({ skip, limit }).toArray();
      const expected = Array.from({ length: 20 }, (_, n) => n).slice(skip, skip + (limit || 20));
      expect(found.map(({ n }) => n)).toEqual(expected);
      expect(await cursor({ skip, limit }).count()).toBe(expected.length);
      const sorted = await collect(cursor({ skip, limit, sort: { n: -1 } }));
      const reversed = Array.from({ length: 20 }, (_, n) => 19 - n).slice(
        skip,
        skip + (limit || 20),
      );
      expect(sorted.map(({ n }) => n)).toEqual(reversed);
    }
  }
});

test("a walk goes no further than it has to, and is let go", async () => {
  const limited = source(1000);
  await limited.cursor({ limit: 10 }).toArray();
  expect([limited.walked(), limited.isReleased()]).toEqual([14, true]);
  const first = source(1000);
  expect((await first.cursor({ filter: { n: { $gte: 3 } } }).first())!["n"]).toBe(3);
  expect([first.walked(), first.isReleased()]).toEqual([7, true]);
  const left = source(1000);
  for await (const { n } of left.cursor({})) if (n === 20) break;
  expect([left.walked(), left.isReleased()]).toEqual([21, true]);
  const few = source(1000);
  expect(await few.cursor({ limit: -2 }).toArray()).toHaveLength(2);
});

test("a filter with an _id asks for that document alone", async () => {
  const { cursor, walked } = source(100);
  expect(await cursor({ filter: { _id: "id-5" } }).toArray()).toEqual([{ _id: "id-5", n: 5 }]);
  expect(await cursor({ filter: { _id: "id-5", n: 6 } }).toArray()).toEqual([]);
  expect(await cursor({ filter: { _id: "none" } }).first()).toBeUndefined();
  expect(await cursor({ filter: { _id: "id-5" }, skip: 1 }).count()).toBe(0);
  expect(walked()).toBe(0);
  expect(await cursor({ filter: { n: 5 } }).count()).toBe(1);
  expect(walked()).toBeGreaterThan(0);
});

test("a cursor is used once, whatever the use", async () => {
  const { cursor } = source(3);
  const one = cursor({});
  expect(await one.count()).toBe(3);
  await expect(one.toArray()).rejects.toMatchObject({ code: "BAD_OPTION" });
  const other = cursor({});
  expect(await other.first()).toEqual({ _id: "id-0", n: 0 });
  await expect(other.count()).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test("nothing is walked for a query that is none", async () => {
  const { cursor, walked } = source(3);
  for (const query of [
    { skip: -1 },
    { limit: 0.5 },
    { filter: { $x: 1 } },
    { sort: { n: 3 as 1 } },
  ]) {
    await expect(cursor(query).toArray()).rejects.toMatchObject({ outcome: "none" });
    await expect(cursor(query).count()).rejects.toMatchObject({ outcome: "none" });
  }
  expect(walked()).toBe(0);
});
