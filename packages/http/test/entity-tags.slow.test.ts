import { afterAll, beforeAll, expect, test } from "vitest";
import { type Headers, type World, outcomeOf, startWorld } from "./world.ts";

const REFUSED = "412 VERSION_MISMATCH";
const SET = { $set: { paid: true } };

let world: World;
const ask: World["ask"] = (...given) => world.ask(...given);
const outcome = (...given: Parameters<World["ask"]>): Promise<string> =>
  ask(...given).then(outcomeOf);
const tagOf = async (...given: Parameters<World["ask"]>): Promise<string> =>
  (await ask(...given)).headers["etag"] as string;
const match = (tags: string): Headers => ({ "if-match": tags });
const noneMatch = (tags: string): Headers => ({ "if-none-match": tags });

beforeAll(async () => void (world = await startWorld()));
afterAll(() => world.close());

async function expectAllRefused(at: string, tag: string): Promise<void> {
  const before = (await ask(`GET ${at}`)).text;
  for (const isKeyed of [false, true]) {
    for (const [method, body] of [["PUT", {}], ["PATCH", SET], ["DELETE"]] as const) {
      const own = isKeyed ? { "idempotency-key": method + at } : {};
      expect(await outcome(`${method} ${at}`, body, { ...match(tag), ...own })).toBe(REFUSED);
    }
  }
  expect(await outcome(`GET ${at}`, undefined, match(tag))).toBe(REFUSED);
  expect(await ask(`GET ${at}`, undefined, noneMatch(tag))).toMatchObject({ text: before });
}

test.for(["/collections/seats/documents/a", "/collections/seats", ""])(
  "the tag of a document is not that of an equal one which follows DELETE of the database's '%s'",
  async (part) => {
    const database = `/databases/again${part.length}`;
    const seats = `${database}/collections/seats/documents`;
    const tag = await tagOf(`POST ${seats}`, { _id: "a" });
    expect(await tagOf(`GET ${seats}/a`)).toBe(tag);

    await ask(`DELETE ${database}${part}`);
    const next = await tagOf(`POST ${seats}`, { _id: "a" });

    expect(await tagOf(`GET ${seats}/a`)).toBe(next);
    await expectAllRefused(`${seats}/a`, tag);
    expect(await outcome(`PUT ${seats}/a`, {}, match('"1"'))).toBe(REFUSED);
    expect(await outcome(`PUT ${seats}/a`, {}, match(next))).toBe("204");
  },
);

test("the tag of a document is not that of another one of its commit", async () => {
  const seats = "/databases/commit/collections/seats/documents";

  await ask(`POST ${seats}`, [{ _id: "a" }, { _id: "b" }]);

  await expectAllRefused(`${seats}/b`, await tagOf(`GET ${seats}/a`));
});

test.for([
  ["plain", {}, false],
  ["keyed", {}, true],
  ["collated", { collation: { locale: "en", strength: 2 } }, false],
  ["capped", { capped: true, size: 1000 }, false],
] as const)(
  "a %s write answers with the tag that a read gives",
  async ([name, options, isKeyed]) => {
    const collection = `/databases/next/collections/${name}`;
    const at = `${collection}/documents/a`;
    await ask(`PUT ${collection}`, options);
    let count = 0;
    const write = async (line: string, body: object, condition: Headers): Promise<string> => {
      const headers = { ...condition, ...(isKeyed && { "idempotency-key": `next ${count++}` }) };
      const tag = await tagOf(line, body, headers);
      expect(await tagOf(`GET ${at}`)).toBe(tag);
      if (isKeyed) expect(await tagOf(line, body, headers)).toBe(tag);
      return tag;
    };

    const inserted = await write(`POST ${collection}/documents`, { _id: "a" }, {});
    const put = await write(`PUT ${at}`, { n: 1 }, match(inserted));
    const patched = await write(`PATCH ${at}`, SET, match(put));
    const unchanged = await write(`PATCH ${at}`, SET, match(patched));

    expect(new Set([inserted, put, patched]).size).toBe(3);
    expect(unchanged).toBe(patched);
  },
);

test("the tag of a transaction's own write holds only within that transaction", async () => {
  const at = "/databases/steps/collections/seats/documents/a";
  const begin = async (): Promise<string> =>
    (await ask("POST /databases/steps/transactions")).body.transaction;
  const first = await begin();
  const tag = await tagOf(`PUT ${at}?transaction=${first}`, {}, noneMatch("*"));
  expect(await outcome(`PATCH ${at}?transaction=${first}`, SET, match(tag))).toBe("200");
  await ask(`POST /databases/steps/transactions/${first}/rollback`);

  const second = await begin();
  await ask(`PUT ${at}?transaction=${second}`, {});

  expect(await outcome(`PATCH ${at}?transaction=${second}`, SET, match(tag))).toBe(REFUSED);
  await ask(`POST /databases/steps/transactions/${second}/commit`);
  await expectAllRefused(at, tag);
});

test("a key that a transaction has put is there for its If-None-Match", async () => {
  const { transaction } = (await ask("POST /databases/own/transactions")).body;
  const put = `PUT /databases/own/keys/k?transaction=${transaction}`;

  expect(await outcome(put, 1, noneMatch("*"))).toBe("200");
  expect(await outcome(put, 2, noneMatch("*"))).toBe(REFUSED);
});

test.for(["keys/k", "collections/c/documents/a"])("%s takes lists of tags", async (name) => {
  const at = `/databases/lists/${name}`;
  const old = await tagOf(`PUT ${at}`, { n: 1 }, noneMatch('"a", "b"'));
  const tag = await tagOf(`PUT ${at}`, { n: 2 }, match(`"x,y" , ${old},`));

  for (const tags of [tag, `${old}, W/${tag}`, "*"]) {
    const { status, text, headers } = await ask(`GET ${at}`, undefined, noneMatch(tags));
    expect([status, text, headers["etag"]]).toEqual([304, "", tag]);
    expect(headers).not.toHaveProperty("content-length");
    expect(await outcome(`GET ${at}`, undefined, match(tags))).toBe("200");
    expect(await outcome(`PUT ${at}`, {}, noneMatch(tags))).toBe(REFUSED);
  }
  expect(await outcome(`GET ${at}`, undefined, noneMatch(`${old}, "a`))).toBe("200");
  expect(await outcome(`GET ${at}`, undefined, { ...match(old), ...noneMatch(tag) })).toBe(REFUSED);
  expect(await outcome(`PUT ${at}`, {}, match(`${old}, "other"`))).toBe(REFUSED);
  expect(await outcome(`PUT ${at}`, {}, match(`${tag} ${old}`))).toBe("400 HTTP_BAD_REQUEST");
  expect(
    await outcome(`DELETE ${at}`, undefined, { ...match(`${old}, ${tag}`), ...noneMatch(old) }),
  ).toBe("204");
  expect(await outcome(`PUT ${at}`, {}, match(`${old}, ${tag}`))).toBe(REFUSED);
  expect(await outcome(`GET ${at}`, undefined, match(tag))).toBe("404 HTTP_NOT_FOUND");
});

test("of sixteen writes with one tag, one happens", async () => {
  const at = "/databases/race/collections/seats/documents/a";
  const tag = await tagOf(`PUT ${at}`, {}, noneMatch("*"));

  const statuses = await Promise.all(
    Array.from({ length: 16 }, async (_, n) => {
      const [method, body] = n % 2 === 0 ? ["PUT", { n }] : ["PATCH", { $set: { n } }];
      return (await ask(`${method} ${at}`, body, match(`"other", ${tag}`))).status;
    }),
  );

  expect(statuses.filter((status) => status === 412)).toHaveLength(15);
});

test("the refusal of an outdated tag names both versions", async () => {
  const documents = "/databases/outdated/collections/c/documents";
  const [at, tag] = [`${documents}/a`, await tagOf(`POST ${documents}`, { _id: "a" })];
  await ask(`PATCH ${at}`, SET);

  const { body } = await ask(`PUT ${at}`, {}, match(tag));

  expect(body.error.details).toMatchObject({ expected: 1, found: 2 });
});
