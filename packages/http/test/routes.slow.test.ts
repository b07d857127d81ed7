/** Each answer is also checked against the OpenAPI document, by `ask`. */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { createHttpGateway } from "../src/index.ts";
import { ROUTES } from "../src/routes/routes.ts";
import type { Schema } from "../src/schema.ts";
import {
  type Answer,
  type World,
  expectToFit,
  openEvents,
  outcomeOf,
  startWorld,
} from "./world.ts";

let world: World;
const ask: World["ask"] = (...given) => world.ask(...given);
const outcome: (...given: Parameters<World["ask"]>) => Promise<string> = (...given) =>
  ask(...given).then(outcomeOf);
const read = async (line: string, body?: unknown): Promise<Answer["body"]> =>
  (await ask(line, body)).body;

beforeAll(async () => void (world = await startWorld()));
afterAll(() => world.close());

describe("keys", () => {
  const KEYS = "/databases/keys/keys";

  test("a value keeps its types, in relaxed or canonical form, and its version is the ETag", async () => {
    const text = '{"2":5.0,"1":9007199254740993,"at":{"$date":"2026-01-31T12:00:00.000Z"}}';

    const put = await ask(`PUT ${KEYS}/a/b%20c`, text);
    const got = await ask(`GET ${KEYS}/a%2Fb%20c`);

    expect([got.text.trim(), got.headers["etag"]]).toEqual([text, `"${put.body.version}"`]);
    expect((await read(`GET ${KEYS}/a/b%20c?format=canonical`))["2"]).toEqual({
      $numberDouble: "5.0",
    });
    expect(await ask(`HEAD ${KEYS}/a/b%20c`)).toMatchObject({ status: 200, text: "" });
  });

  test("a write with a condition happens only at that version", async () => {
    const { headers } = await ask(`PUT ${KEYS}/c`, 1, { "if-none-match": "*" });
    const etag = { "if-match": headers["etag"] as string };

    expect(await outcome(`PUT ${KEYS}/c`, 2, { "if-none-match": "*" })).toBe(
      "412 VERSION_MISMATCH",
    );
    expect(await outcome(`PUT ${KEYS}/c`, 3, etag)).toBe("200");
    expect(await outcome(`DELETE ${KEYS}/c`, undefined, etag)).toBe("412 VERSION_MISMATCH");
    expect(await outcome(`PUT ${KEYS}/c`, 4, { "if-match": "three" })).toBe("400 HTTP_BAD_REQUEST");
    expect(await outcome(`POST ${KEYS}`, [], etag)).toBe("400 HTTP_BAD_REQUEST");
    expect([await outcome(`DELETE ${KEYS}/c`), await outcome(`DELETE ${KEYS}/c`)]).toEqual([
      "204",
      "404 HTTP_NOT_FOUND",
    ]);
  });

  test("POST increments a key, once for each idempotency key", async () => {
    const once = { "idempotency-key": "increment-once" };

    const first = await ask(`POST ${KEYS}/hits`, { increment: 5 }, once);
    const repeated = await ask(`POST ${KEYS}/hits`, { increment: 5 }, once);

    expect([first.body, repeated.body]).toEqual([{ value: 5 }, { value: 5 }]);
    expect(await read(`POST ${KEYS}/hits`, { increment: -7 })).toEqual({ value: -2 });
    expect(await outcome(`POST ${KEYS}/hits`, { dark: true })).toBe("400 HTTP_BAD_REQUEST");
    await ask(`PUT ${KEYS}/hits`, [1]);
    expect(await outcome(`POST ${KEYS}/hits`, { increment: 1 })).toBe("400 UPDATE_WRONG_TYPE");
  });

  test("an expiry is shown in a header, kept by keepTtl, and changed by PATCH", async () => {
    const expiry = async () => (await ask(`GET ${KEYS}/e`)).headers["kvs-expires-at-ms"];
    expect(await outcome(`PATCH ${KEYS}/e`, { ttlMs: 1 })).toBe("404 HTTP_NOT_FOUND");
    await ask(`POST ${KEYS}/e`, { increment: 1, ttlMs: 600_000 });
    const first = await expiry();
    const etag = { "if-match": (await ask(`GET ${KEYS}/e`)).headers["etag"] as string };

    expect(await outcome(`PUT ${KEYS}/e?keepTtl`, 2, etag)).toBe("200");
    expect(await expiry()).toBe(first);
    expect(await outcome(`PUT ${KEYS}/e?keepTtl`, 3, etag)).toBe("412 VERSION_MISMATCH");
    expect(await outcome(`PATCH ${KEYS}/e`, { ttlMs: 1 }, etag)).toBe("412 VERSION_MISMATCH");
    expect(await outcome(`POST ${KEYS}`, [{ type: "check", key: "e", ifVersion: 0 }])).toBe(
      "412 VERSION_MISMATCH",
    );
    expect(await outcome(`PATCH ${KEYS}/e`, { ttlMs: 6_000_000 })).toBe("204");
    expect(Number(await expiry())).toBeGreaterThan(Number(first));
    expect(await outcome(`PATCH ${KEYS}/e`, { ttlMs: null })).toBe("204");
    expect([await expiry(), await read(`GET ${KEYS}/e`)]).toEqual([undefined, 2]);
  });

  test("a range comes in pages, and each cursor works once", async () => {
    await ask(
      `POST ${KEYS}`,
      [1, 2, 3, 4, 5].map((at) => ({ type: "put", key: ["n", at], value: at })),
    );

    const first = await read(`GET ${KEYS}?type=json&prefix=%5B%22n%22%5D&reverse&pageSize=2`);
    const second = await read(`POST /cursors/${first.cursor}`);

    expect([...first.items, ...second.items].map(({ key }) => key[1])).toEqual([5, 4, 3, 2]);
    expect(await outcome(`POST /cursors/${first.cursor}`)).toBe("410 CURSOR_EXPIRED");
    expect(await outcome(`DELETE /cursors/${second.cursor}`)).toBe("204");
    expect(await read(`GET ${KEYS}/%5B%22n%22,3%5D?type=json`)).toBe(3);
  });
});

describe("pages by token", () => {
  const POSTS = "/databases/paging/collections/posts";

  beforeAll(async () => {
    for (const id of ["a", "b", "c"])
      await ask(`PUT ${POSTS}/documents/${id}`, { pad: "x".repeat(600_000) });
  });

  test("a page ends after about a megabyte, and its token works more than once", async () => {
    const first = await read(`GET ${POSTS}/documents?after=`);
    const last = { items: [{ _id: "c" }], cursor: null, next: null };

    expect(first.items).toMatchObject([{ _id: "a" }, { _id: "b" }]);
    expect(await read(`GET ${POSTS}/documents?after=${first.next}`)).toMatchObject(last);
    expect(await read(`POST ${POSTS}/find`, { after: first.next, projection: { _id: 1 } })).toEqual(
      last,
    );
  });

  test("limit is the size of a page, and a wrong token or a pageSize is refused", async () => {
    expect((await read(`GET ${POSTS}/documents?limit=1&after`)).items).toHaveLength(1);
    expect(await outcome(`GET ${POSTS}/documents?after=null`)).toBe("400 BAD_OPTION");
    expect(await outcome(`GET ${POSTS}/documents?after=&pageSize=1`)).toBe("400 HTTP_BAD_REQUEST");
  });
});

describe("documents", () => {
  const PEOPLE = "/databases/documents/collections/people";

  test.for(['"a/b c\\r\\nSet-Cookie: <b>"', '".."', "7", '{"$oid":"65a000000000000000000001"}'])(
    "the Location of the id %s leads to its document",
    async (id) => {
      const { headers } = await ask(`POST ${PEOPLE}/documents`, `{"_id":${id}}`);

      expect(headers["location"]).toMatch(/^[\w/%?=.-]+$/);
      expect((await ask(`GET ${(headers["location"] as string).slice(3)}`)).text.trim()).toBe(
        `{"_id":${id}}`,
      );
      expect(await outcome(`POST ${PEOPLE}/documents`, `{"_id":${id}}`)).toBe("409 DUPLICATE_ID");
    },
  );

  test.for(["canonical", "relaxed"])(
    "objects that look like type wrappers are read and put back unchanged in the %s form",
    async (format) => {
      const order = { $literal: { $oid: "60a000000000000000000001" } };
      const hook = { order, days: [{ $literal: { $date: "May" } }], stage: { $literal: 5 } };
      const at = `${PEOPLE}/documents/${format}`;
      await ask(`PUT ${at}`, hook);

      await ask(`PUT ${at}`, (await ask(`GET ${at}?format=${format}`)).text);
      await ask(`PATCH ${at}`, { $set: { copy: order } });

      const pipeline = [
        { $match: { _id: format, order: { $eq: order } } },
        { $project: { _id: 0, order: { $objectToArray: "$copy" } } },
      ];
      expect(await read(`GET ${at}`)).toEqual({ _id: format, ...hook, copy: order });
      expect((await read(`POST ${PEOPLE}/aggregate`, { pipeline })).items).toEqual([
        { order: [{ k: "$oid", v: "60a000000000000000000001" }] },
      ]);
    },
  );

  test("in an expression, $literal around a type wrapper is the operator", async () => {
    const seven = { $literal: { $numberInt: "7" } };
    const filter = { _id: "seven", $expr: { $eq: ["$n", seven] } };
    await ask(`PUT ${PEOPLE}/documents/seven`, {});

    await ask(`PATCH ${PEOPLE}/documents/seven`, [{ $set: { n: seven } }]);

    const projection = { _id: 0, m: seven };
    const pipeline = [{ $match: filter }, { $project: projection }];
    expect((await read(`POST ${PEOPLE}/find`, { filter, projection })).items).toEqual([{ m: 7 }]);
    expect((await read(`POST ${PEOPLE}/aggregate`, { pipeline })).items).toEqual([{ m: 7 }]);
  });

  test("PUT, PATCH and DELETE go by the ETag, and answer with the next one", async () => {
    const at = `${PEOPLE}/documents/ada`;
    const match = ({ headers }: Answer) => ({ "if-match": headers["etag"] as string });
    expect(await outcome(`PUT ${at}`, {}, { "if-match": "*" })).toBe("412 VERSION_MISMATCH");

    const made = await ask(`PUT ${at}`, { born: 1814 }, { "if-none-match": "*" });
    const same = await ask(`PUT ${at}`, { born: 1814 }, match(made));
    const patched = await ask(`PATCH ${at}`, { $inc: { born: 1 } }, match(same));

    expect(await ask(`GET ${at}`)).toMatchObject({
      body: { _id: "ada", born: 1815 },
      headers: { etag: patched.headers["etag"] },
    });
    expect(await outcome(`PUT ${at}`, { $set: { born: 1 } })).toBe("400 QUERY_UNSUPPORTED");
    expect(
      await outcome(`PATCH ${PEOPLE}/documents/%7B%22$gt%22:%22%22%7D?type=json`, {
        $set: { a: 1 },
      }),
    ).toMatch(/^40[04]/);
    expect(await outcome(`DELETE ${at}`, undefined, match(made))).toBe("412 VERSION_MISMATCH");
    expect(await outcome(`DELETE ${at}`, undefined, match(patched))).toBe("204");
    expect(await outcome(`PATCH ${at}`, { $inc: { born: 1 } })).toBe("404 HTTP_NOT_FOUND");
  });

  test("queries and pipelines find what was inserted", async () => {
    const at = "/databases/documents/collections/numbers";
    await ask(
      `POST ${at}/documents`,
      [1, 2, 3, 4].map((n) => ({ _id: n, odd: n % 2 })),
    );
    const pipeline = [{ $group: { _id: "$odd", sum: { $sum: "$_id" } } }, { $sort: { _id: 1 } }];
    const filter = { odd: 1 };

    expect(
      await read(`POST ${at}/find`, { filter, sort: { _id: -1 }, projection: { odd: 0 } }),
    ).toEqual({ items: [{ _id: 3 }, { _id: 1 }], cursor: null });
    expect((await read(`GET ${at}/documents?filter=%7B%22odd%22:0%7D&skip=1`)).items).toEqual([
      { _id: 4, odd: 0 },
    ]);
    expect(await read(`POST ${at}/count?format=canonical`, { filter })).toEqual({ count: 2 });
    expect((await read(`POST ${at}/distinct`, { field: "odd" })).items).toEqual([0, 1]);
    expect(await read(`POST ${at}/explain`, { filter })).toMatchObject({ documentsReturned: 2 });
    expect((await read(`POST ${at}/aggregate`, { pipeline })).items).toEqual([
      { _id: 0, sum: 6 },
      { _id: 1, sum: 4 },
    ]);
    expect(await read(`POST ${at}/aggregate/explain`, { pipeline })).toMatchObject({
      documentsReturned: 2,
    });
    await ask(`POST ${at}/aggregate`, { pipeline: [...pipeline, { $out: "sums" }] });
    expect(await read("POST /databases/documents/collections/sums/count")).toEqual({ count: 2 });
  });

  test("a search takes its words from the URL or the body, and a text is completed", async () => {
    const at = "/databases/documents/collections/books";
    expect(await outcome(`GET ${at}/search?q=whale`)).toBe("400 INDEX_NOT_FOUND");
    await ask(`POST ${at}/indexes`, { key: { title: "search" } });
    await ask(`POST ${at}/documents`, [
      { _id: 1, title: "white whale", year: 1851 },
      { _id: 2, title: "white wine", year: 2011 },
    ]);
    const body = { text: "white", filter: { year: 2011 }, projection: { year: 1 } };

    const url = `${at}/search?q=white+whale&total&highlight&facets=year&fields=title`;
    const found = await read(`GET ${url}&format=canonical`);

    expect(found).toMatchObject({
      hits: [{ document: { _id: { $numberInt: "1" } }, highlights: [{ path: "title" }] }],
      total: 1,
      facets: { year: [{ value: { $numberInt: "1851" }, count: 1 }] },
    });
    expect(await read(`POST ${at}/search`, body)).toEqual({
      hits: [{ document: { _id: 2, year: 2011 }, score: expect.any(Number), highlights: [] }],
      facets: {},
    });
    expect(await read(`GET ${at}/search/completions?q=white+wi`)).toEqual({
      completions: [{ text: "white wine", count: 1 }],
    });
    expect(await outcome(`POST ${at}/search`, {})).toBe("400 BAD_OPTION");
  });

  test("writes by a filter answer as the library does", async () => {
    const at = "/databases/documents/collections/stock";
    const [filter, update] = [{ _id: 1 }, { $inc: { n: 1 } }];

    expect(await read(`POST ${at}/updateOne`, { filter, update, upsert: true })).toMatchObject({
      upsertedId: 1,
    });
    expect(
      await read(`POST ${at}/updateMany`, { filter: {}, update, atomic: false }),
    ).toMatchObject({ modifiedCount: 1 });
    expect(
      await read(`POST ${at}/findOneAndUpdate`, { filter, update, returnDocument: "after" }),
    ).toEqual({ document: { _id: 1, n: 3 } });
    expect(await read(`POST ${at}/replaceOne`, { filter, replacement: { n: 7 } })).toMatchObject({
      matchedCount: 1,
    });
    expect(await read(`POST ${at}/findOneAndReplace`, { filter, replacement: {} })).toEqual({
      document: { _id: 1, n: 7 },
    });
    const operations = [2, 2, 3].map((_id) => ({ insertOne: { document: { _id } } }));
    expect(await ask(`POST ${at}/bulkWrite`, { operations, ordered: false })).toMatchObject({
      status: 409,
      body: {
        result: { insertedIds: { 0: 2, 2: 3 } },
        writeErrors: [{ index: 1, code: "DUPLICATE_ID" }],
      },
    });
    expect(
      await read(`POST ${at}/bulkWrite`, { operations: [{ updateOne: { filter, update } }] }),
    ).toMatchObject({ modifiedCount: 1 });
    expect(await read(`POST ${at}/findOneAndDelete`, { filter: { _id: 9 } })).toEqual({
      document: null,
    });
    expect(await read(`POST ${at}/deleteOne`, { filter })).toEqual({ deletedCount: 1 });
    expect(await outcome(`POST ${at}/deleteMany`, {})).toBe("400 HTTP_BAD_REQUEST");
    expect(await read(`POST ${at}/deleteMany`, { filter: {} })).toEqual({ deletedCount: 2 });
  });
});

describe("transactions", () => {
  const BANK = "/databases/bank";
  const begin = async (options?: object): Promise<string> =>
    (await read(`POST ${BANK}/transactions`, options)).transaction;

  test("steps are seen by others after the commit, except those after a savepoint", async () => {
    const id = await begin();
    await ask(`PUT ${BANK}/keys/a?transaction=${id}`, 1);
    const savepoint = await read(`POST ${BANK}/transactions/${id}/savepoint`);
    await ask(`POST ${BANK}/collections/log/documents?transaction=${id}`, {});
    expect(
      (await read(`GET ${BANK}/collections/log/documents?transaction=${id}`)).items,
    ).toHaveLength(1);
    await ask(`POST ${BANK}/transactions/${id}/rollbackTo`, savepoint);
    expect(await read(`GET ${BANK}/keys/a?transaction=${id}&forUpdate`)).toBe(1);
    expect(await outcome(`GET ${BANK}/keys/a`)).toBe("404 HTTP_NOT_FOUND");
    expect(await outcome(`PUT /databases/other/keys/a?transaction=${id}`, 1)).toBe("410 TXN_ENDED");

    const { version } = await read(`POST ${BANK}/transactions/${id}/commit`);

    expect((await ask(`GET ${BANK}/keys/a`)).headers["etag"]).toBe(`"${version}"`);
    expect(await read(`POST ${BANK}/collections/log/count`)).toEqual({ count: 0 });
  });

  test("a conflict is 409 and retryable, and a rollback leaves nothing", async () => {
    const [lost, dropped] = [await begin({ isolation: "snapshot" }), await begin()];
    await ask(`GET ${BANK}/keys/b?transaction=${lost}`);
    await ask(`PUT ${BANK}/keys/b`, 1);
    await ask(`PUT ${BANK}/keys/c?transaction=${dropped}`, 1);

    const refused = await ask(`PUT ${BANK}/keys/b?transaction=${lost}`, 2);
    await ask(`POST ${BANK}/transactions/${dropped}/rollback`);

    expect(refused).toMatchObject({
      status: 409,
      body: { error: { code: "TXN_CONFLICT", retryable: true, outcome: "none" } },
    });
    expect(await outcome(`GET ${BANK}/keys/c`)).toBe("404 HTTP_NOT_FOUND");
  });

  test("a prepared transaction is listed and decided", async () => {
    const id = await begin();
    await ask(`PUT ${BANK}/keys/p?transaction=${id}`, 1);
    await ask(`POST ${BANK}/transactions/${id}/prepare`, { globalId: "g" });

    expect(await read("GET /prepared")).toMatchObject([{ globalId: "g" }]);
    await ask("POST /prepared/g", { decision: "commit" });
    expect(await read(`GET ${BANK}/keys/p`)).toBe(1);
  });
});

describe("changes", () => {
  const NEWS = "/databases/news";

  test("each commit is an event, and Last-Event-ID goes on after it", async () => {
    const { token } = await read(`POST ${NEWS}/changes`);
    await ask(`PUT ${NEWS}/keys/k`, '"a\\n\\nevent: forged"');
    const events = await openEvents(`${world.url}${NEWS}/changes?from=${token}`);
    await ask(`POST ${NEWS}/collections/c/documents`, [{ _id: 1 }, { _id: 2 }]);

    const [first, second] = [(await events.next()).value!, (await events.next()).value!];
    const again = await openEvents(`${world.url}${NEWS}/changes?from=${token}`, {
      "last-event-id": first.id!,
    });

    expect(first.data.changes).toEqual([{ type: "put", key: "k", value: "a\n\nevent: forged" }]);
    expect(second.data.changes).toMatchObject([
      { type: "insert", collection: "c", id: 1 },
      { id: 2 },
    ]);
    expect((await again.next()).value).toEqual(second);
    expectToFit("/components/schemas/Commit", second.data);
    await Promise.all([events.return(undefined), again.return(undefined)]);
  });

  test("a large commit comes in parts, and a reader who reconnects between them gets each change once", async () => {
    let { token } = await read(`POST ${NEWS}/collections/large/changes`);
    const url = `${world.url}${NEWS}/collections/large/changes?filter={"_id":{"$gte":100}}`;
    await ask(
      `POST ${NEWS}/collections/large/documents`,
      Array.from({ length: 1300 }, (_, _id) => ({ _id })),
    );

    const parts: { id: number }[][] = [];
    for (let isPartial = true; isPartial;) {
      const events = await openEvents(url, { "last-event-id": token });
      const { id, data } = (await events.next()).value!;
      await events.return(undefined);
      parts.push(data.changes);
      [token, isPartial] = [id, data.isPartial === true];
    }

    expect(parts.length).toBeGreaterThan(1);
    expect(parts.flat().map(({ id }) => id)).toEqual(
      Array.from({ length: 1200 }, (_, at) => at + 100),
    );
  });

  test("a malformed token is refused before the stream begins, and retention can be set", async () => {
    await ask("PUT /changeRetention", { mode: "on" });

    expect(await outcome(`GET ${NEWS}/changes?from=x%0Adata:1`)).toBe("400 BAD_OPTION");
    expect(await read("GET /changeRetention")).toMatchObject({ mode: "on", isOn: true });
  });
});

test("a capped collection is followed, and a reader goes on after its last event", async () => {
  const at = "/databases/kinds/collections/log";
  await ask(`PUT ${at}`, { capped: true, size: 100_000, max: 9 });
  await ask(`PATCH ${at}`, { max: 3 });
  await ask(`POST ${at}/documents`, [
    { _id: "z", n: 1 },
    { _id: "m", n: 0 },
    { _id: "a", n: 2 },
  ]);
  const url = `${world.url}${at}/tail?filter={"n":{"$gt":0}}`;
  const events = await openEvents(url);

  const first = (await events.next()).value!;
  await ask(`POST ${at}/documents`, '{"_id":"k","n":{"$numberLong":"3"}}');
  const second = (await events.next()).value!;
  const resumed = await openEvents(`${url}&format=canonical`, { "last-event-id": first.id! });

  expect(first.data.documents).toEqual([
    { _id: "z", n: 1 },
    { _id: "a", n: 2 },
  ]);
  expect(second.data.documents).toMatchObject([{ _id: "k" }]);
  expect((await resumed.next()).value!.data.documents).toEqual([
    { _id: "k", n: { $numberLong: "3" } },
  ]);
  expectToFit("/components/schemas/TailEvent", first.data);
  const ofOtherCommit = { "last-event-id": first.id!.replace(/:\d+$/, ":7") };
  expect(await outcome(`GET ${at}/tail`, undefined, ofOtherCommit)).toBe("410 HISTORY_LOST");
  await Promise.all([events, resumed].map((stream) => stream.return(undefined)));
  expect((await read(`GET ${at}`)).options).toMatchObject({ capped: true, size: 100_000, max: 3 });
  expect(await outcome("PUT /databases/kinds/collections/inbox", { insertionOrder: true })).toBe(
    "201",
  );
  expect(await outcome("GET /databases/kinds/collections/inbox/tail")).toBe("400 BAD_OPTION");
  await ask("DELETE /databases/kinds");
});

test("a time series is created, takes points, and changes its retention", async () => {
  const at = "/databases/kinds/collections/heat";
  const timeseries = { timeField: "at", metaField: "room", granularity: "minutes" };
  const point = { _id: 1, at: { $date: "2026-03-01T10:00:00Z" }, room: "hall" };
  await ask(`PUT ${at}`, { timeseries, expireAfterSeconds: 4e9 });
  await ask(`POST ${at}/documents`, [point, point]);

  expect((await read(`GET ${at}`)).options).toMatchObject({ timeseries });
  expect(await read(`POST ${at}/count`, { filter: { room: "hall" } })).toEqual({ count: 2 });
  await ask(`PATCH ${at}`, '{"expireAfterSeconds":{"$numberLong":"2000000000"}}');
  expect((await read(`GET ${at}`)).options.expireAfterSeconds).toBe(2e9);
  await ask(`PATCH ${at}`, { expireAfterSeconds: "off", timeseries: { granularity: "hours" } });
  expect((await read(`GET ${at}`)).options).not.toHaveProperty("expireAfterSeconds");
  expect(await outcome(`PATCH ${at}`, { expireAfterSeconds: "soon" })).toBe("400 BAD_OPTION");
  expect(await outcome(`PUT ${at}2`, { timeseries: {} })).toBe("400 HTTP_BAD_REQUEST");
  await ask("DELETE /databases/kinds");
});

test("a live query gives its result, and then the differences of each commit", async () => {
  const at = "/databases/game/collections/scores";
  await ask(`POST ${at}/documents`, '[{"_id":1,"n":{"$numberLong":"5"}},{"_id":2,"n":3}]');
  const query = 'sort={"n":-1}&limit=2&projection={"_id":0}&format=canonical&consistency=local';
  const events = await openEvents(`${world.url}${at}/live?${query}`);

  const first = (await events.next()).value!;
  await ask(`POST ${at}/documents`, { _id: 3, n: 1 });
  await ask(`POST ${at}/documents`, { _id: 4, n: 4 });
  const second = (await events.next()).value!;
  const anew = await openEvents(`${world.url}${at}/live?${query}`, {
    "last-event-id": "1:unknown",
  });
  const resumed = await openEvents(`${world.url}${at}/live?${query}`, {
    "last-event-id": second.id!,
  });
  await ask(`DELETE ${at}/documents/1?type=json`);

  const [five, three, four] = [{ $numberLong: "5" }, { $numberInt: "3" }, { $numberInt: "4" }].map(
    (n) => ({ n }),
  );
  expect(first.data.documents).toEqual([five, three]);
  expect(second.data.changes).toHaveLength(2);
  expect(second.data.changes).toContainEqual({ type: "entered", index: 1, document: four });
  expect((await anew.next()).value!.data.documents).toEqual([five, four]);
  expect((await resumed.next()).value!.data).toEqual((await events.next()).value!.data);
  for (const { data } of [first, second]) expectToFit("/components/schemas/LiveEvent", data);
  await Promise.all([events, anew, resumed].map((stream) => stream.return(undefined)));
  expect(await outcome(`GET ${at}/live?filter={"$nope":1}`)).toBe("400 QUERY_UNKNOWN_OPERATOR");
});

test("collections, indexes and schemas are made, listed and removed", async () => {
  const [db, at] = ["/databases/catalog", "/databases/catalog/collections/a"];
  const schema = { type: "object", required: ["email"] };

  expect([await outcome(`PUT ${at}`), await outcome(`PUT ${at}`)]).toEqual(["201", "204"]);
  await ask(`POST ${at}/documents`, { _id: 1 });
  await ask(`PATCH ${at}`, { validator: { n: { $ne: 0 } } });
  expect(await read(`GET ${at}`)).toMatchObject({ options: { validator: { n: { $ne: 0 } } } });
  expect(await read(`POST ${at}/indexes`, '{"key":{"2":1,"1":-1},"unique":true}')).toEqual({
    name: "2_1_1_-1",
    state: "ready",
  });
  expect(await outcome(`POST ${at}/documents`, {})).toBe("409 DUPLICATE_KEY");
  expect(await read(`GET ${at}/indexes`)).toHaveLength(2);
  await ask(`DELETE ${at}/indexes/2_1_1_-1`);
  expect(await read(`PUT ${at}/schema`, { schema })).toMatchObject({ violations: [{ id: 1 }] });
  expect(await read(`GET ${at}/schema`)).toMatchObject({ schema });
  expect(await read(`POST ${at}/schema/check`)).toMatchObject({ invalidCount: 1 });
  expect(await outcome(`POST ${at}/documents`, {})).toBe("422 SCHEMA_VIOLATION");
  await ask(`DELETE ${at}/schema`);
  await ask(`POST ${at}/rename`, { to: "b" });
  expect(await read(`GET ${db}/collections`)).toMatchObject([{ name: "b" }]);
  expect(await read(`GET ${db}`)).toMatchObject({ collections: ["b"] });
  const { count: documentCount } = (await read(`POST ${db}/collections/b/count`)) as {
    count: number;
  };
  const sizes = { documentCount, indexBytes: { _id_: expect.any(Number) as number } };
  expect(await read(`GET ${db}/collections?sizes=estimated`)).toMatchObject([{ sizes }]);
  expect(await read(`GET ${db}/collections/b?sizes=counted`)).toMatchObject({ sizes });
  expect(await read("GET /databases")).toContain("catalog");
  expect(await outcome(`DELETE ${db}/`)).toBe("404 HTTP_NOT_FOUND");
  expect(await outcome(`DELETE ${db}/collections/b/documents/`)).toBe("404 HTTP_NOT_FOUND");
  await ask(`DELETE ${db}/collections/b`);
  await ask(`PUT ${db}/keys/k`, 1);
  await ask(`DELETE ${db}`);
  expect(await read("GET /databases")).not.toContain("catalog");
});

test("the node answers about its cluster and its files", async () => {
  expect(await read("GET /cluster")).toMatchObject({ leaderName: "n1", members: [{ name: "n1" }] });
  expect(await outcome("POST /cluster/joinTokens", { name: "n2" })).toBe("201");
  expect([await outcome("POST /checkpoint"), await outcome("POST /compact")]).toEqual([
    "204",
    "200",
  ]);
  expect(world.server.metrics()).toContain(
    'kvs_http_command_duration_seconds_count{command="getCluster"} 1',
  );
});

test("a verification is started and polled, and a single server refuses a repair", async () => {
  const { status, body } = await ask("POST /cluster/verify");

  expect(status).toBe(202);
  await expect
    .poll(() => read("GET /cluster/verify"), { timeout: 60_000 })
    .toMatchObject({ last: { id: body.id, verdict: "ok", copies: [{ name: "n1" }] } });
  expect(await outcome("POST /cluster/verify", { runId: body.id })).toBe("200");
  expect(await outcome("POST /cluster/members/n1/repair")).toBe("400 BAD_OPTION");
});

test.for([
  ["GET /nothing", undefined, 404, "openapi.json lists the routes"],
  ["PUT /databases", undefined, 405, "supports GET"],
  ["GET /databases/a.b/keys/k", undefined, 400, "invalid database name"],
  ["GET /databases/a/keys/%E9", undefined, 400, "UTF-8"],
  ["GET /databases/a/keys/x/%2e%2e/y", undefined, 400, 'must not be "." or ".."'],
  ["GET /databases/a/keys?limt=1", undefined, 400, "did you mean limit?"],
  ["GET /databases/a/keys?limit=1&limit=2", undefined, 400, "given more than once"],
  ["GET /databases/a/keys?__proto__=1", undefined, 400, "unknown query parameter"],
  ["PUT /databases/a/keys/k", undefined, 400, "requires a JSON body"],
  ["PUT /databases/a/keys/k", "a=1", 400, "not valid JSON"],
  ["PUT /databases/a/keys/k", '{"a":1,"a":2}', 400, "twice"],
  ["PUT /databases/a/keys/k", '{"$oid":"z"}', 400, "in the body"],
  ["PUT /databases/a/keys/k", "[".repeat(100_000), 400, "not valid JSON"],
  ["PUT /databases/a/keys/k", `"${"x".repeat(4 << 20)}"`, 413, "split it"],
  ["POST /databases/a/collections/c/find", '{"name":"Ada"}', 400, 'unknown field "name"'],
] as const)("%s is refused with its cause (case %#)", async ([line, body, status, words]) => {
  expect(await ask(line, body)).toMatchObject({
    status,
    body: { error: { message: expect.stringContaining(words), outcome: "none" } },
  });
});

test("a number or a date with more digits than are kept is rounded", async () => {
  await ask(
    "PUT /databases/a/keys/k",
    '[0.1234567890123456789,{"$date":"2026-01-31T12:00:00.123456+00:00"}]',
  );

  expect(await read("GET /databases/a/keys/k")).toEqual([
    0.12345678901234568,
    { $date: "2026-01-31T12:00:00.123Z" },
  ]);
});

test("no value of any member of any body makes the server fail", { timeout: 300_000 }, async () => {
  await using own = await startWorld();
  const odd = [
    '"\\ud800"',
    '""',
    "-1",
    "9007199254740991",
    "[null]",
    '{"1":{"$numberLong":"1"},"0":{"$minKey":1}}',
    '{"$date":0}',
  ];
  const plain = ({ type, enum: names, required = [], properties, minimum = 0 }: Schema): string => {
    if (properties !== undefined)
      return `{${required.map((name) => `"${name}":${plain(properties[name]!)}`).join()}}`;
    return (
      { string: `"${names?.[0] ?? "a"}"`, integer: `${minimum}`, array: "[]", boolean: "true" }[
        type as string
      ] ?? "{}"
    );
  };
  const fits = (text: string, { type }: Schema): boolean =>
    type === undefined ||
    [type]
      .flat()
      .includes(({ '"': "string", "[": "array", "{": "object" } as const)[text[0]!] ?? "integer");
  const variants = (schema: Schema): string[] => [
    ...odd.filter((text) => fits(text, schema)),
    ...(schema.items === undefined ? [] : variants(schema.items).map((text) => `[${text}]`)),
    ...Object.entries(schema.properties ?? {}).flatMap(([name, member]) => {
      const others = plain({
        ...schema,
        required: schema.required!.filter((each) => each !== name),
      });
      return variants(member).map(
        (text) => `{"${name}":${text}${others === "{}" ? "" : ","}${others.slice(1)}`,
      );
    }),
  ];
  const failed: string[] = [];
  let variantCount = 0;

  for (const { method, path, body } of ROUTES) {
    await own.ask("PUT /databases/a/collections/a/documents/a", { a: 1 });
    const line = `${method} ${path.replaceAll(/\{\w+\}/g, "a")}`;
    const texts = (body === undefined ? [] : variants(body)).filter(
      () => variantCount++ % fixtureSize(3, 1) === 0,
    );
    const answers = await Promise.all(texts.map((text) => own.ask(line, text)));
    failed.push(
      ...texts.filter((_, at) => answers[at]!.status === 500).map((text) => `${line} ${text}`),
    );
  }

  expect(failed).toEqual([]);
});

test("an open transaction is listed and killed, and the node says what its collections were asked", async () => {
  const orders = "/databases/watched/collections/orders";
  await ask(`PUT ${orders}/documents/a`, { n: 1 });
  const { transaction: id } = (await ask("POST /databases/watched/transactions")).body;
  const isOurs = ({ database }: { database?: string }): boolean => database === "watched";

  const [listed] = (await ask("GET /operations")).body.operations.filter(isOurs);
  const killed = await ask(`DELETE /operations/${listed.id}`);
  const later = await ask(`PUT ${orders}/documents/b?transaction=${id}`, { n: 2 });

  expect(listed).toMatchObject({ type: "transaction", protocol: "http", isActive: false });
  expect([killed.status, later.status, later.body.error.code]).toEqual([
    204,
    409,
    "OPERATION_KILLED",
  ]);
  expect((await ask(`DELETE /operations/${listed.id}`)).status).toBe(404);
  expect((await ask("DELETE /operations/one")).status).toBe(400);
  expect((await ask("GET /operations?node=n9")).status).toBe(404);
  expect((await ask("GET /connections?node=n1")).body.connections).toMatchObject([
    { protocol: "http" },
  ]);
  expect((await ask("GET /top")).body.collections.filter(isOurs)).toMatchObject([
    { collection: "orders" },
  ]);
  expect((await ask("GET /slowQueries")).body).toEqual({ queries: [] });
  expect((await ask(`GET ${orders}/indexUsage`)).body.indexes).toEqual([
    { name: "_id_", count: 0, bytes: expect.any(Number) },
  ]);
});

test("a slow query is listed with its index, and its example can be explained", async () => {
  const visits = "/databases/slow/collections/visits";
  const documents = Array.from({ length: 50 }, (_, n) => ({ n }));
  await ask(`POST ${visits}/documents`, documents);
  await ask("PUT /slowQueries/threshold", { thresholdMs: 0 });
  await ask(`POST ${visits}/find`, { filter: { n: 7 }, limit: 5 });
  await ask("PUT /slowQueries/threshold", {});

  const { queries } = (await ask("GET /slowQueries")).body;
  const example = await ask(`POST ${visits}/slowQueryExample`, { shape: queries[0].shape });

  expect(queries).toMatchObject([{ collection: "visits", suggestedIndex: { n: 1 } }]);
  expect(example.body).toEqual({ filter: { n: 7 }, limit: 5 });
  expect((await ask(`POST ${visits}/explain`, example.body)).body.suggestedIndex).toEqual({ n: 1 });
  expect((await ask(`POST ${visits}/slowQueryExample`, { shape: "other" })).status).toBe(404);
});

test("a killed transaction says why for a minute, and once", async () => {
  const gateway = createHttpGateway(world.environment);
  await using own = await startWorld({ httpGateway: () => gateway });
  const beginAndKill = async (): Promise<() => Promise<string>> => {
    const { transaction } = (await own.ask("POST /databases/a/transactions")).body;
    const { operations } = (await own.ask("GET /operations")).body;
    const { id } = operations.find(({ type }: { type: string }) => type === "transaction");
    await own.ask(`DELETE /operations/${id}`);
    return () => own.ask(`PUT /databases/a/keys/b?transaction=${transaction}`, 1).then(outcomeOf);
  };
  const [soon, late] = [await beginAndKill(), await beginAndKill()];
  const { clock } = world.environment;

  gateway.sweep(clock.monotonicMs());
  expect([await soon(), await soon()]).toEqual(["409 OPERATION_KILLED", "410 TXN_ENDED"]);
  gateway.sweep(clock.monotonicMs() + 61_000);
  expect(await late()).toBe("410 TXN_ENDED");
});

test("a node describes its health, its history and its lack of a backup", async () => {
  expect((await ask("GET /health")).body).toMatchObject({ status: "healthy", node_id: "n1" });
  expect((await ask("GET /history?after=nonsense")).body).toMatchObject({ intervalMs: 5000 });
  expect((await ask("GET /backups")).body).toEqual({ node: "n1", state: "off" });
  expect(JSON.stringify((await ask("POST /cluster/takeBackup")).body)).toContain(
    "continuous backup is not configured",
  );
});

test("a job passes through all routes of a queue", async () => {
  const queues = "/databases/jobs/queues";

  await ask(`POST ${queues}/a%2Fb/jobs`, { data: null, delayMs: 86_400_000 });

  expect(await read(`GET ${queues}`)).toEqual([await read(`GET ${queues}/a%2Fb`)]);
  expect(await read(`POST ${queues}/a%2Fb/retry`, { state: "delayed" })).toEqual({ retried: 1 });
  expect((await read(`GET ${queues}/a%2Fb/jobs?state=ready`)).items).toMatchObject([
    { data: null },
  ]);
  expect(await read(`POST ${queues}/a%2Fb/purge`, { state: "all" })).toEqual({ purged: 1 });
});

test("rules are set, read exactly, explained and removed", async () => {
  const tasks = "/databases/ruled/collections/tasks";
  const text = '{"read":{"owner":"$$user.sub"},"write":{"at":{"2":5.0,"1":9007199254740993}}}';
  await ask(`PUT ${tasks}/documents/a`, { owner: "ada" });

  const advice = await read(`PUT ${tasks}/rules`, text);

  expect(advice.suggestedIndexes).toEqual([{ collection: "tasks", key: { owner: 1 } }]);
  expect(await read(`GET ${tasks}/rules/advice`)).toEqual(advice);
  expect(await outcome(`PUT ${tasks}/rules`, { raed: {} })).toBe("400 BAD_OPTION");
  expect(await outcome(`PUT ${tasks}/rules`)).toBe("400 HTTP_BAD_REQUEST");
  expect((await ask(`GET ${tasks}/rules`)).text.trim()).toBe(text);
  expect((await read(`GET ${tasks}`)).rules.read).toEqual({ owner: "$$user.sub" });
  expect(
    await read(`POST ${tasks}/rules/explain`, { id: "a", claims: { sub: "bob" } }),
  ).toMatchObject({
    read: { isAllowed: false, reason: expect.stringContaining('{"owner":"$$user.sub"}') },
    variables: [{ name: "$$user.sub", value: "bob" }],
  });
  await read(`PUT ${tasks}/rules`, { read: {}, write: {}, delete: false });
  expect(await read(`POST ${tasks}/rules/explain`, { id: "a", claims: {} })).toMatchObject({
    update: { isAllowed: true },
    delete: { isAllowed: false },
  });
  expect(await outcome(`DELETE ${tasks}/rules`)).toBe("204");
  for (const method of ["GET", "DELETE"])
    expect(await outcome(`${method} ${tasks}/rules`)).toBe("404 HTTP_NOT_FOUND");
});

test("the tests above have used every route that needs no accounts and no other node", () => {
  const elsewhere =
    /(?:changes|live|tail)$|^\/(?:me|login|logout|audit|users|roles|apiKeys|tenants|cluster\/)/;

  expect(
    ROUTES.filter(({ name, path }) => !world.served.has(name) && !elsewhere.test(path)).map(
      ({ name }) => name,
    ),
  ).toEqual([]);
});

test("a server that closes ends its streams, and has released all that they held", async () => {
  const own = await startWorld();
  const events = await openEvents(`${own.url}/databases/a/changes`);
  await own.ask("POST /databases/a/transactions");
  await vi.waitFor(() => expect(own.server.metrics()).toContain("kvs_http_connections 1"), 20_000);
  const results = await openEvents(`${own.url}/databases/a/collections/c/live`);
  await results.next();

  await own.close();

  expect((await events.next()).done).toBe(true);
  expect((await results.next()).done).toBe(true);
});
