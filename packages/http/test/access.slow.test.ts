import { MemoryBudget, hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { readAudit } from "@kvs/server/internal";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import {
  type Headers,
  PASSWORD,
  ROOT,
  WITH_ROOT,
  type World,
  basic,
  outcomeOf,
  startWorld,
} from "./world.ts";

const SHOP = "/databases/shop";
const SECRET = Buffer.alloc(32, 7);
const APP = "https://app.example.com";

let world: World;
const outcome = (line: string, who: Headers, body?: unknown): Promise<string> =>
  world.ask(line, body, who).then(outcomeOf);
const derivations = vi.fn<ReturnType<typeof hashesOf>["pbkdf2Sha256"]>();

async function keyFor(name: string, account: object): Promise<Headers> {
  const { body } = await world.ask(`PUT /apiKeys/${name}`, account, ROOT);
  return { authorization: `Bearer ${body.key}` };
}

async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

function jwtFor(claims: object): Headers {
  const all = { iss: "me", aud: "kvs", sub: "sam", exp: Date.now() / 1000 + 3600, ...claims };
  const signed = [{ alg: "HS256" }, all]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return {
    authorization: `Bearer ${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`,
  };
}

beforeAll(async () => {
  const real = hashesOf(createNodeEnvironment());
  derivations.mockImplementation((...given) => real.pbkdf2Sha256(...given));
  const hashes = new Proxy(real, {
    get: (_, name) => (name === "pbkdf2Sha256" ? derivations : Reflect.get(real, name).bind(real)),
  });
  const keys = async () =>
    JSON.stringify({ keys: [{ kty: "oct", k: SECRET.toString("base64url") }] });
  const jwt = { issuer: "me", audience: "kvs", algorithms: ["HS256"], keys, clockToleranceMs: 0 };
  const audit = { directory: "audit", rules: "all" };
  world = await startWorld(
    { login: { ...WITH_ROOT.login, jwt }, audit, allowedOrigins: [APP] },
    { hashes },
  );
  await vi.waitFor(async () => expect(await outcome("GET /me", ROOT)).toBe("200"), 60_000);
  await world.ask(`POST ${SHOP}/collections/c/documents`, [{}, {}, {}], ROOT);
});
afterAll(() => world.close());

describe("logins", () => {
  test("without credentials even a wrong URL is 401, and a browser is not asked for a password", async () => {
    const program = await world.ask("GET /nothing");
    const browser = await world.ask("GET /me", undefined, {
      "accept-language": "en",
      "sec-fetch-mode": "cors",
    });

    expect([program.status, program.headers["www-authenticate"]]).toEqual([
      401,
      expect.stringContaining("Basic"),
    ]);
    expect([browser.status, browser.headers["www-authenticate"]]).toEqual([
      401,
      'Bearer realm="KVS"',
    ]);
  });

  test("a password is derived once, and ends with its change or with its user", async () => {
    await world.ask("PUT /users/ann", { password: PASSWORD, roles: ["read@shop"] }, ROOT);
    derivations.mockClear();

    const answers = await Promise.all(
      Array.from({ length: 16 }, () => world.ask("GET /me", undefined, basic("ann"))),
    );

    expect(derivations).toHaveBeenCalledTimes(1);
    expect(answers[15]!.body).toEqual({ type: "user", name: "ann", roles: ["read@shop"] });
    expect(
      await outcome("PUT /me/password", basic("ann"), {
        oldPassword: PASSWORD,
        newPassword: "another",
      }),
    ).toBe("204");
    expect(await outcome("GET /me", basic("ann"))).toBe("401 UNAUTHENTICATED");
    expect(await outcome("GET /me", basic("ann", "another"))).toBe("200");
    await world.ask("PATCH /users/ann", { isDisabled: true }, ROOT);
    expect(await outcome("GET /me", basic("ann", "another"))).toBe("401 UNAUTHENTICATED");
    expect((await world.ask("GET /users", undefined, ROOT)).body).toMatchObject([
      { name: "ann", isDisabled: true },
      { name: "root" },
    ]);
    expect(await outcome("DELETE /users/ann", ROOT)).toBe("204");
  });
});

describe("roles", () => {
  test("a role allows what it grants, and the audit log names who was refused", async () => {
    await world.ask(
      "PUT /roles/clerk",
      { grants: [{ access: "read", database: "shop", collection: "c" }] },
      ROOT,
    );
    const clerk = await keyFor("clerk", { roles: ["clerk"] });
    const refused = [
      `GET ${SHOP}/keys/k`,
      `DELETE ${SHOP}/collections/c`,
      `GET ${SHOP}/changes`,
      "GET /databases/other/keys",
      "GET /users",
      "PUT /apiKeys/mine",
    ];

    expect(await outcome(`GET ${SHOP}/collections/c/documents`, clerk)).toBe("200");
    for (const line of refused)
      expect([line, await outcome(line, clerk)]).toEqual([line, "403 FORBIDDEN"]);
    expect(
      await outcome(`POST ${SHOP}/collections/c/aggregate`, clerk, {
        pipeline: [{ $unionWith: "d" }],
      }),
    ).toBe("403 FORBIDDEN");
    expect(await outcome(`PUT ${SHOP}/keys/k`, { ...clerk, "idempotency-key": "a" }, 1)).toBe(
      "403 FORBIDDEN",
    );
    expect(await outcome("DELETE /roles/clerk", ROOT)).toBe("409 ACCOUNT_NEEDED");
    expect((await world.ask("GET /roles", undefined, ROOT)).body).toContainEqual(
      expect.objectContaining({ name: "clerk" }),
    );
    expect((await world.ask("GET /apiKeys", undefined, ROOT)).body).toMatchObject([
      { name: "clerk" },
    ]);
    await vi.waitFor(async () => {
      const lines = (await allOf(readAudit(world.environment, { directory: "audit" }))).map(
        (item) => JSON.stringify(item),
      );
      expect(
        lines.filter((line) =>
          ['"drop"', '"clerk"', "FORBIDDEN"].every((word) => line.includes(word)),
        ),
      ).toHaveLength(1);
    }, 20_000);
  });

  test("cursors and transactions exist only for their account, and for a JWT only with the same roles", async () => {
    const owner = jwtFor({ roles: ["readWrite"] });
    const { cursor } = (
      await world.ask(`GET ${SHOP}/collections/c/documents?pageSize=1`, undefined, owner)
    ).body;
    const { transaction } = (await world.ask(`POST ${SHOP}/transactions`, {}, owner)).body;

    for (const other of [
      ROOT,
      jwtFor({ roles: ["read"] }),
      jwtFor({ sub: "eve", roles: ["readWrite"] }),
    ]) {
      expect(await outcome(`POST /cursors/${cursor}`, other)).toBe("410 CURSOR_EXPIRED");
      expect(await outcome(`DELETE /cursors/${cursor}`, other)).toBe("410 CURSOR_EXPIRED");
      expect(await outcome(`PUT ${SHOP}/keys/k?transaction=${transaction}`, other, 1)).toBe(
        "410 TXN_ENDED",
      );
      expect(await outcome(`POST ${SHOP}/transactions/${transaction}/rollback`, other)).toBe(
        "410 TXN_ENDED",
      );
    }
    expect(await outcome(`POST /cursors/${cursor}`, jwtFor({ roles: ["readWrite"] }))).toBe("200");
    expect(await outcome(`POST ${SHOP}/transactions/${transaction}/commit`, owner)).toBe("200");
  });

  test("the kept answer of an idempotency key is not repeated after the right to read is revoked", async () => {
    await world.ask("PUT /roles/till", { grants: [{ access: "write", database: "shop" }] }, ROOT);
    const cashier = await keyFor("cashier", { roles: ["till", "read@shop"] });
    const keyed = { ...cashier, "idempotency-key": "1" };
    const update = { filter: {}, update: { $set: { isSeen: true } } };
    const ask = () => world.ask(`POST ${SHOP}/collections/c/findOneAndUpdate`, update, keyed);
    const insert = () =>
      outcome(`POST ${SHOP}/collections/e/documents`, { ...cashier, "idempotency-key": "2" }, {});
    const first = await ask();

    await world.ask("PATCH /apiKeys/cashier", { revoke: ["read@shop"] }, ROOT);

    expect((await ask()).body).toMatchObject({ error: { code: "FORBIDDEN", outcome: "unknown" } });
    expect([await insert(), await insert()]).toEqual(["201", "201"]);
    await world.ask("PATCH /apiKeys/cashier", { grant: ["read@shop"] }, ROOT);
    expect((await ask()).text).toBe(first.text);
  });

  test("an idempotency key of one account means nothing to another", async () => {
    const [first, second] = [
      jwtFor({ sub: "a", roles: ["admin"] }),
      jwtFor({ sub: "b", roles: ["admin"] }),
    ];
    const insert = async (who: Headers) =>
      (
        await world.ask(
          `POST ${SHOP}/collections/d/documents`,
          {},
          { ...who, "idempotency-key": "1" },
        )
      ).text;

    const answers = [await insert(first), await insert(second), await insert(first)];

    expect([answers[1] === answers[0], answers[2] === answers[0]]).toEqual([false, true]);
  });
});

describe("callers that differ in one respect", () => {
  const addUser = async (name: string): Promise<Headers> => {
    await world.ask(`PUT /users/${name}`, { password: PASSWORD, roles: ["readWrite"] }, ROOT);
    return basic(name);
  };
  const addKey = (name: string): Promise<Headers> => keyFor(name, { roles: ["readWrite"] });

  test("JWTs with the same expiry each run with their own subject and roles", async () => {
    const exp = Date.now() / 1000 + 3600;
    const callers = [
      { name: "kim", roles: ["admin"] },
      { name: "kim", roles: ["read"] },
      { name: "lee", roles: ["read"] },
    ];

    for (const { name, roles } of callers) {
      const { body } = await world.ask("GET /me", undefined, jwtFor({ sub: name, roles, exp }));
      expect(body).toEqual({ type: "jwt", name, roles });
    }
  });

  test("a cached password admits no other password or user, and its replacement works at once", async () => {
    const pat = await addUser("pat");
    await world.ask("PUT /users/quinn", { password: "another" }, ROOT);

    expect(await outcome("GET /me", pat)).toBe("200");
    expect(await outcome("GET /me", basic("pat", "another"))).toBe("401 UNAUTHENTICATED");
    expect(await outcome("GET /me", basic("quinn"))).toBe("401 UNAUTHENTICATED");
    expect(await outcome("PATCH /users/pat", ROOT, { password: "changed" })).toBe("204");
    expect(await outcome("GET /me", basic("pat", "changed"))).toBe("200");
  });

  test("an account follows the new grants of a redefined role", async () => {
    const define = (collection: string) =>
      world.ask(
        "PUT /roles/one",
        { grants: [{ access: "read", collection, database: "shop" }] },
        ROOT,
      );
    await define("c");
    const reader = await keyFor("reader", { roles: ["one"] });
    const reads = () =>
      Promise.all(
        ["c", "d"].map((name) => outcome(`GET ${SHOP}/collections/${name}/documents`, reader)),
      );
    expect(await reads()).toEqual(["200", "403 FORBIDDEN"]);

    await define("d");

    expect(await reads()).toEqual(["403 FORBIDDEN", "200"]);
  });

  test.each([
    ["users", addUser],
    ["apiKeys", addKey],
  ])(
    "a cursor or idempotency key does not pass to another or a recreated account in /%s",
    async (path, add) => {
      const insert = (who: Headers) =>
        world.ask(`POST ${SHOP}/collections/d/documents`, {}, { ...who, "idempotency-key": "1" });
      const first = await add("first");
      const second = await add("second");
      const page = await world.ask(
        `GET ${SHOP}/collections/c/documents?pageSize=1`,
        undefined,
        first,
      );
      const answers = [await insert(first), await insert(second)];

      expect(await outcome(`POST /cursors/${page.body.cursor}`, second)).toBe("410 CURSOR_EXPIRED");
      await world.ask(`DELETE /${path}/first`, undefined, ROOT);
      answers.push(await insert(await add("first")));

      expect(answers.map(outcomeOf)).toEqual(["201", "201", "201"]);
      expect(new Set(answers.map(({ text }) => text)).size).toBe(3);
    },
  );
});

test("only those who may learn the size of a collection get the sizes of its indexes", async () => {
  await world.ask("PUT /roles/dropBox", { grants: [{ access: "write" }] }, ROOT);
  await world.ask(`PUT ${SHOP}/collections/sized/documents/a`, { n: 1 }, ROOT);
  const usageFor = async (role: string): Promise<unknown> => {
    const key = await keyFor(`sizes-${role}`, { roles: [role] });
    return (await world.ask(`GET ${SHOP}/collections/sized/indexUsage`, undefined, key)).body
      .indexes;
  };

  const usage = { name: "_id_", count: expect.any(Number) };
  expect(await usageFor("read")).toEqual([{ ...usage, bytes: expect.any(Number) }]);
  expect(await usageFor("dropBox")).toEqual([usage]);
});

describe("limits", () => {
  test("an account over its rate gets 429 with the time to wait", async () => {
    const slow = await keyFor("slow", { roles: ["read"], limits: { bytesPerSecond: 1 } });
    await world.ask(`GET ${SHOP}/collections/c/documents`, undefined, slow);

    const refused = await world.ask("GET /me", undefined, slow);

    expect(refused).toMatchObject({
      status: 429,
      body: { error: { code: "RATE_LIMITED", retryable: true } },
    });
    expect(Number(refused.headers["retry-after"])).toBeGreaterThan(1);
  });

  test("a long answer counts as memory until it is read, and a body beyond the budget is refused", async () => {
    const memory = new MemoryBudget(8 << 20);
    await using own = await startWorld({}, { memory });
    await own.ask(`PUT ${SHOP}/keys/long`, `"${"x".repeat(1 << 20)}"`);
    const socket = connect(own.server.port, "127.0.0.1").pause();
    await once(socket, "connect");

    socket.write(`GET /v1${SHOP}/keys/long HTTP/1.1\r\nHost: h\r\n\r\n`.repeat(60));
    await vi.waitFor(() => expect(memory.usedBytes).toBeGreaterThan(4 << 20), 20_000);
    expect(memory.usedBytes).toBeLessThan(10 << 20);
    socket.resetAndDestroy();

    await vi.waitFor(() => expect(memory.usedBytes).toBe(0), 20_000);
    expect((await own.ask(`GET ${SHOP}/keys/long`)).body).toHaveLength(1 << 20);
    expect(outcomeOf(await own.ask(`PUT ${SHOP}/keys/long`, `"${"x".repeat(2 << 20)}"`))).toBe(
      "413 MEMORY_LIMIT",
    );
  });
});

describe("web pages", () => {
  const LANGUAGE = { "accept-language": "en" };
  const JSON_BODY = { "content-type": "application/json" };

  test.for([
    [
      "a form of another site",
      "POST",
      { origin: "https://evil.example", "content-type": "text/plain" },
    ],
    ["a sandboxed page", "POST", { origin: "null", ...JSON_BODY }],
    ["the preflight of another site", "OPTIONS", { origin: "https://evil.example" }],
    ["a form of an allowed site", "POST", { origin: APP, "content-type": "text/plain" }],
    [
      "a POST under a rebound name",
      "POST",
      { origin: "http://evil.example", host: "evil.example", ...JSON_BODY },
    ],
    [
      "a GET under a rebound name",
      "GET",
      { ...LANGUAGE, host: "evil.example", "x-requested-with": "x" },
    ],
    [
      "a link of another site",
      "GET",
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" },
    ],
    [
      "a script of another site",
      "GET",
      { "sec-fetch-site": "same-site", "sec-fetch-mode": "no-cors" },
    ],
    ["a GET that does not say which page asks", "GET", { ...LANGUAGE, host: "192.0.2.1:5000" }],
  ] as const)("%s is refused, even with credentials", async ([, method, headers]) => {
    const answer = await world.ask(
      `${method} ${SHOP}/collections/web/documents`,
      method === "POST" ? {} : undefined,
      { ...ROOT, ...headers },
    );

    expect(answer.status).toBe(403);
    expect(await outcome(`GET ${SHOP}/collections/web`, ROOT)).toBe("404 HTTP_NOT_FOUND");
  });

  test("an allowed page passes its preflight and reads answers, without the credentials that its browser remembers", async () => {
    const preflight = await world.ask(`OPTIONS ${SHOP}/keys/k`, undefined, { origin: APP });
    const answer = await world.ask(
      `POST ${SHOP}/collections/c/count`,
      {},
      { ...ROOT, ...JSON_BODY, origin: APP },
    );

    expect(preflight).toMatchObject({
      status: 204,
      headers: {
        "access-control-allow-origin": APP,
        "access-control-allow-headers": expect.stringContaining("Authorization"),
      },
    });
    expect(answer).toMatchObject({
      body: { count: 3 },
      headers: { "access-control-allow-origin": APP, "x-content-type-options": "nosniff" },
    });
    expect({ ...preflight.headers, ...answer.headers }).not.toHaveProperty(
      "access-control-allow-credentials",
    );
    expect(
      await outcome("GET /me", {
        ...ROOT,
        ...LANGUAGE,
        host: "192.0.2.1:5000",
        "x-requested-with": "x",
      }),
    ).toBe("200");
  });
});
