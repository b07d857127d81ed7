import { createNodeEnvironment } from "@kvs/node";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import {
  type Headers,
  PASSWORD,
  ROOT,
  WITH_ROOT,
  type World,
  basic,
  openEvents,
  outcomeOf,
  startWorld,
} from "./world.ts";

let world: World;
let aheadMs = 0;

const me = (who: Headers): Promise<string> => world.ask("GET /me", undefined, who).then(outcomeOf);
const bearer = (text: string): Headers => ({ authorization: `Bearer ${text}` });

async function logIn(name: string): Promise<Headers> {
  return bearer((await world.ask("POST /login", undefined, basic(name))).body.token);
}

async function addUser(name: string): Promise<void> {
  await world.ask(`PUT /users/${name}`, { password: PASSWORD, roles: ["write@shop"] }, ROOT);
}

beforeAll(async () => {
  const real = createNodeEnvironment().clock;
  const clock = new Proxy(real, {
    get: (_, name) =>
      name === "wallMs" ? () => real.wallMs() + aheadMs : Reflect.get(real, name)?.bind(real),
  });
  world = await startWorld({ ...WITH_ROOT, audit: { directory: "audit" } }, { clock });
  await vi.waitFor(async () => expect(await me(ROOT)).toBe("200"), 60_000);
});
afterAll(() => world.close());

test("a token has the rights of its user, and only a password earns one", async () => {
  await addUser("ann");
  const { body } = await world.ask("PUT /apiKeys/k", { roles: ["admin"] }, ROOT);

  const token = await logIn("ann");

  expect((await world.ask("GET /me", undefined, token)).body).toEqual({
    type: "user",
    name: "ann",
    roles: ["write@shop"],
  });
  const outcomes = [
    await world.ask("GET /users", undefined, token),
    await world.ask("POST /login", undefined, token),
    await world.ask("POST /login", undefined, bearer(body.key)),
    await world.ask("POST /logout", undefined, ROOT),
    await world.ask("POST /login", undefined, basic("ann", "wrong")),
    await world.ask("POST /login"),
  ].map(outcomeOf);
  expect(outcomes).toEqual([
    ...Array(4).fill("403 FORBIDDEN"),
    ...Array(2).fill("401 UNAUTHENTICATED"),
  ]);
});

test("a logout ends its own token, not an earlier one of the same user and address", async () => {
  await addUser("ben");
  const earlier = await logIn("ben");
  const later = await logIn("ben");
  await me(earlier);

  await world.ask("POST /logout", undefined, later);

  expect([await me(earlier), await me(later)]).toEqual(["200", "401 UNAUTHENTICATED"]);
});

test("a token stays refused after its user is disabled and enabled again", async () => {
  await addUser("dan");
  const token = await logIn("dan");

  for (const isDisabled of [true, false]) await world.ask("PATCH /users/dan", { isDisabled }, ROOT);

  expect([await me(token), await me(await logIn("dan"))]).toEqual(["401 UNAUTHENTICATED", "200"]);
});

test("a token with the claims of another is refused", async () => {
  const [own, other] = await Promise.all(
    ["ann", "root"].map(async (name) =>
      (await world.ask("POST /login", undefined, basic(name))).body.token.split("."),
    ),
  );

  expect(await me(bearer([other[0], ...own.slice(1)].join(".")))).toBe("401 UNAUTHENTICATED");
  expect(await me(bearer("kvt_"))).toBe("401 UNAUTHENTICATED");
});

test("a logout ends one token and its streams, and is recorded", async () => {
  await addUser("bob");
  const [ended, kept] = await Promise.all([logIn("bob"), logIn("bob")]);
  const events = await openEvents(`${world.url}/databases/shop/changes`, ended);

  await world.ask("POST /logout", undefined, ended);

  expect([await me(ended), await me(kept)]).toEqual(["401 UNAUTHENTICATED", "200"]);
  expect((await events.next()).value).toMatchObject({
    event: "failure",
    data: { error: { code: "UNAUTHENTICATED" } },
  });
  await expect
    .poll(async () => (await world.ask("GET /audit?user=bob&action=logout", undefined, ROOT)).body)
    .toMatchObject({
      isOn: true,
      records: [{ category: "login", method: "token", outcome: "ok" }],
    });
});

test.for([
  ["insert", "POST /documents", { email: "a" }],
  ["replacement", "PUT /documents/1", { email: "a" }],
  ["update", "POST /updateOne", { filter: { _id: "1" }, update: { $set: { email: "a" } } }],
] as const)(
  "a waiting %s does not name the document that it collides with after a logout",
  async ([name, line, body]) => {
    const people = `/databases/shop/collections/${name}`;
    await addUser(name);
    const token = await logIn(name);
    await world.ask(`POST ${people}/documents`, { _id: "1" }, ROOT);
    await world.ask(`POST ${people}/indexes`, { key: { email: 1 }, unique: true }, ROOT);
    const { transaction } = (await world.ask("POST /databases/shop/transactions", {}, ROOT)).body;
    await world.ask(
      `POST ${people}/documents?transaction=${transaction}`,
      { _id: "secret", email: "a" },
      ROOT,
    );
    const waiting = world.ask(line.replace(" ", ` ${people}`), body, token);
    await expect.poll(() => world.server.metrics()).toMatch(/^kvs_lock_waits 1$/m);

    await world.ask("POST /logout", undefined, token);
    await world.ask(`POST /databases/shop/transactions/${transaction}/commit`, undefined, ROOT);

    expect(JSON.stringify((await waiting).body)).not.toContain("secret");
    expect(outcomeOf(await waiting)).toBe("401 UNAUTHENTICATED");
  },
);

test("an account over its rate can still log out", async () => {
  const account = { password: PASSWORD, roles: ["read"] };
  await world.ask("PUT /users/spent", account, ROOT);
  const token = await logIn("spent");
  await world.ask("PATCH /users/spent", { limits: { bytesPerSecond: 1 } }, ROOT);
  await world.ask("GET /openapi", undefined, token);
  expect(await me(token)).toBe("429 RATE_LIMITED");

  expect(outcomeOf(await world.ask("POST /logout", undefined, token))).toBe("204");

  expect(await me(token)).toBe("401 UNAUTHENTICATED");
});

test("a clock that was wrong once does not prolong later tokens", async () => {
  const yearMs = 365 * 86_400_000;
  aheadMs += yearMs;
  await logIn("root");
  aheadMs -= yearMs;

  const { body } = await world.ask("POST /login", undefined, ROOT);

  expect(body.expiresAtMs - aheadMs - Date.now()).toBeLessThan(9 * 3_600_000);
});

test("many logouts bring no token back", async () => {
  await addUser("eve");
  const first = await logIn("eve");
  await world.ask("POST /logout", undefined, first);

  for (let count = 0; count < 101; count++)
    await world.ask("POST /logout", undefined, await logIn("eve"));

  expect([await me(first), await me(await logIn("eve"))]).toEqual(["401 UNAUTHENTICATED", "200"]);
});

test("the audit log needs its right, and records who was refused", async () => {
  const refusal = await world.ask("GET /audit", undefined, basic("ann"));

  expect(refusal.body.error.message).toContain("auditRecords");
  await expect
    .poll(
      async () =>
        (await world.ask("GET /audit?failed=true&action=auditRecords", undefined, ROOT)).body
          .records,
    )
    .toMatchObject([{ user: "ann", outcome: "FORBIDDEN" }]);
});

test("a token expires after eight hours", async () => {
  const token = await logIn("root");

  aheadMs += 7 * 3_600_000;
  expect(await me(token)).toBe("200");
  aheadMs += 3_660_000;
  expect(await me(token)).toBe("401 UNAUTHENTICATED");
});

test("%3A stands for a colon in a user's name, unless a user has that very name", async () => {
  const nameOf = async (given: string): Promise<string> =>
    (await world.ask("GET /me", undefined, basic(given))).body.name;
  await addUser("a:b");
  await addUser("c%253Ad");

  expect([await nameOf("a%3Ab"), await nameOf("c%3Ad")]).toEqual(["a:b", "c%3Ad"]);
});

test("the token of a suspended tenant can be logged out", async () => {
  await world.ask("PUT /tenants/paused", { password: PASSWORD }, ROOT);
  const token = await logIn("paused");
  await world.ask("PUT /tenants/paused/state", { state: "suspended" }, ROOT);
  expect(await me(token)).toBe("403 TENANT_SUSPENDED");

  const { status } = await world.ask("POST /logout", undefined, token);

  await world.ask("PUT /tenants/paused/state", { state: "active" }, ROOT);
  expect([status, await me(token)]).toEqual([204, "401 UNAUTHENTICATED"]);
});

test("the audit log is searched by a tenant's database, and without the views of lists", async () => {
  const actionsOf = async (query: string): Promise<string[]> =>
    (await world.ask(`GET /audit?category=admin&${query}`, undefined, ROOT)).body.records.map(
      ({ action }: { action: string }) => action,
    );
  await world.ask("PUT /tenants/acme", {}, ROOT);
  await world.ask("GET /tenants/acme", undefined, ROOT);
  await world.ask("DELETE /tenants/acme", undefined, ROOT);

  expect(await actionsOf("database=acme")).toEqual(["changeTenant", "tenants", "changeTenant"]);
  expect(await actionsOf("database=acme&skipViews=true")).toEqual(["changeTenant", "changeTenant"]);
});

test("skipViews leaves out the uses of a token, and keeps the login with a password", async () => {
  await addUser("viewer");
  await me(await logIn("viewer"));
  const methodsOf = async (query: string): Promise<string[]> =>
    (await world.ask(`GET /audit?user=viewer&${query}`, undefined, ROOT)).body.records.map(
      ({ method }: { method: string }) => method,
    );

  await expect.poll(() => methodsOf("category=login")).toEqual(["token", "password"]);
  expect(await methodsOf("skipViews=true")).toEqual(["password"]);
});
