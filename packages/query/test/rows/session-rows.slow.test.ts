import { Double, SHORT_DOCUMENT_BYTES, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { sleep } from "@kvs/env";
import {
  type DatabaseExecutor,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type RequestContext,
  type TransactionExecutor,
} from "@kvs/protocol";
import { expect, test } from "vitest";
import { SPACE_ANSWER_OWNERS, SPACE_SESSIONS, rowRange } from "../../src/rows/rows.ts";
import { type Opened, withThings } from "../indexes/fixture.ts";
import { collect, newStorage } from "../fixture.ts";

function numbered(number: number, session = "s"): RequestContext {
  return { retryable: { session: encodeUtf8(session), number } };
}

function executorOf({ engine }: Opened): DatabaseExecutor {
  return engine.database("default").executor;
}

function requestOf(operations: Modification[], returns?: "after"): ModifyRequest {
  return { type: "modify", collection: "things", operations, onError: "undo", returns };
}

async function write(
  opened: Opened,
  number: number,
  request: ModifyRequest,
): Promise<ModifyAnswer> {
  return executorOf(opened).execute(request, numbered(number));
}

function increment(filter: object, upsert = false): Modification {
  const content = encodeDocument({ change: { $inc: { n: 1 } } });
  return { type: "update", query: { filter }, content, upsert };
}

function insert(document: object): Modification {
  return { type: "insert", content: encodeDocument(document as never) };
}

async function beginInsert(opened: Opened, _id: number): Promise<TransactionExecutor> {
  const transaction = await executorOf(opened).begin({});
  await transaction.execute(requestOf([insert({ _id })]), {});
  return transaction;
}

function rowsOf({ store }: Opened): Promise<{ readonly version: number }[]> {
  return collect(store.scan(rowRange(SPACE_SESSIONS, undefined, undefined)));
}

test.each<[string, ModifyRequest]>([
  ["an insert", requestOf([insert({ n: 7 })])],
  [
    "a long list of inserts",
    requestOf([1, 2].map(() => insert({ long: "x".repeat(SHORT_DOCUMENT_BYTES) }))),
  ],
  ["an update by id", requestOf([increment({ _id: 1 })], "after")],
  ["an update by a filter", requestOf([increment({ n: 0 })])],
  ["an upsert by a filter", requestOf([increment({ n: 5 }, true)])],
  ["an upsert by id", requestOf([increment({ _id: new Double(9) }, true)])],
  ["a delete", requestOf([{ type: "delete", query: { filter: {} } }])],
  [
    "a list that fails in part",
    { ...requestOf([insert({}), insert({ _id: 1 })]), onError: "stop" },
  ],
])(
  "%s takes effect once, in one batch with its row: side by side, and after a crash",
  async (_name, request) => {
    const storage = newStorage();
    const first = await withThings(storage, async (opened) => {
      await opened.things.insertMany([1, 2].map((_id) => ({ _id, n: 0 })));
      const before = await opened.things.find({}).toArray();
      const answer = await write(opened, 1, request);
      const after = await opened.things.find({}).toArray();
      expect(after).not.toEqual(before);
      expect((await rowsOf(opened)).map((row) => row.version)).toEqual([opened.store.publishedTs]);
      return { answer, after };
    });

    await withThings(storage, async (opened) => {
      expect(await write(opened, 1, request)).toEqual(first.answer);
      expect(await opened.things.find({}).toArray()).toEqual(first.after);
      const copies = await Promise.all([1, 2, 3].map(() => write(opened, 2, request)));
      expect(copies).toEqual([copies[0], copies[0], copies[0]]);
    });
  },
);

test("a late copy of a write that found nothing, or failed, has no effect either", () =>
  withThings(newStorage(), async (opened) => {
    const { things } = opened;
    const [update, duplicate] = [
      requestOf([increment({ _id: 1 })]),
      requestOf([insert({ _id: 1 })]),
    ];

    expect(await write(opened, 1, update)).toEqual({ matched: 0 });
    await things.insert({ _id: 1, n: 0 });
    expect(await write(opened, 1, update)).toEqual({ matched: 0 });
    const error: unknown = await write(opened, 2, duplicate).catch((caught: unknown) => caught);
    await things.deleteMany({ n: 0 });

    expect(error).toMatchObject({ code: "DUPLICATE_ID" });
    await expect(write(opened, 2, duplicate)).rejects.toEqual(error);
    expect(await things.count({})).toBe(0);
  }));

test("a lower number is refused, and other sessions count for themselves", () =>
  withThings(newStorage(), async (opened) => {
    const request = requestOf([insert({})]);
    await write(opened, 5, request);

    await expect(write(opened, 4, request)).rejects.toMatchObject({ details: { mongoCode: 225 } });
    await executorOf(opened).execute(request, numbered(4, "t"));

    expect(await opened.things.count({})).toBe(2);
  }));

test.each([8 << 20, 100])("an answer of %i bytes and more is given again whole", (length) =>
  withThings(newStorage(), async (opened) => {
    await opened.things.insert({ _id: 1, long: new Uint8Array(length) });
    const request = requestOf([increment({ _id: 1 })], "after");

    const [first, again] = [await write(opened, 1, request), await write(opened, 1, request)];

    expect(Buffer.compare(again.document!, first.document!)).toBe(0);
  }),
);

test("the database tells whether a transaction was committed, and one that was not never will be", () =>
  withThings(newStorage(), async (opened) => {
    const commit = { type: "commit" } as const;
    const version = await (await beginInsert(opened, 1)).execute(commit, numbered(1));
    const late = await beginInsert(opened, 2);

    expect(await executorOf(opened).execute(commit, numbered(1))).toBe(version);
    expect(await executorOf(opened).execute(commit, numbered(2))).toBe(0);
    await expect(late.execute(commit, numbered(2))).rejects.toMatchObject({
      code: "WRITE_SUPERSEDED",
    });

    expect([late.isOpen, await opened.things.count({})]).toEqual([false, 1]);
    await expect(write(opened, 2, requestOf([insert({})]))).rejects.toMatchObject({
      details: { mongoCode: 217 },
    });
    await expect(executorOf(opened).execute(commit, {})).rejects.toMatchObject({
      code: "PROTOCOL_BAD_REQUEST",
    });
  }));

test("a row stays for 30 minutes after its last write, and a new engine removes it", async () => {
  const storage = newStorage();
  await withThings(storage, (opened) => write(opened, 1, requestOf([insert({})])));

  await withThings(storage, async (opened) => {
    await sleep(opened.environment.clock, 29 * 60_000);
    expect(await rowsOf(opened)).toHaveLength(1);
    await sleep(opened.environment.clock, 7 * 60_000);
    expect(await rowsOf(opened)).toEqual([]);
  });
});

test("a session's answer counts for its owner for as long as it is kept, and leaves no mark behind", () =>
  withThings(newStorage(), async (opened) => {
    const { things, engine, store, environment } = opened;
    await things.insert({ _id: 0, text: "x".repeat(10_000) });
    const request = requestOf([increment({ _id: 0 })], "after");
    const keptBytes = (owner: string): Promise<number> => engine.storageBytes("empty", owner);

    for (const number of [1, 2, 3]) {
      await executorOf(opened).execute(request, { ...numbered(number), answerOwner: "a" });
      await sleep(environment.clock, 20 * 60_000);
      expect([Math.floor((await keptBytes("a")) / 1000), await keptBytes("ab")]).toEqual([10, 0]);
    }
    await sleep(environment.clock, 21 * 60_000);

    expect(await keptBytes("a")).toBe(0);
    expect(await collect(store.scan(rowRange(SPACE_ANSWER_OWNERS, undefined, undefined)))).toEqual(
      [],
    );
  }));
