import { generateKeyPairSync, sign } from "node:crypto";
import { type JwtOptions, type ServerOptions } from "@kvs/server";
import { expect, test } from "vitest";
import {
  type Headers,
  ROOT,
  WITH_ROOT,
  type World,
  openEvents,
  outcomeOf,
  startWorld,
} from "./world.ts";

const TASKS = "/databases/app/collections/tasks";
const KEYS = {
  EdDSA: generateKeyPairSync("ed25519"),
  RS256: generateKeyPairSync("rsa", { modulusLength: 2048 }),
};
const exp = Math.floor(Date.now() / 1000) + 3600;
const RED = { aud: "kvs", roles: ["ruled@app"], org: "red" };
const AS_RED = `as=${encodeURIComponent('{"org":"red"}')}`;

function bearer(claims: object, alg: keyof typeof KEYS = "EdDSA"): Headers {
  const signed = [
    { alg, kid: alg },
    { iss: "issuer", sub: "ada", exp, ...claims },
  ]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = sign(
    alg === "RS256" ? "sha256" : null,
    Buffer.from(signed),
    KEYS[alg].privateKey,
  );
  return { authorization: `Bearer ${signed}.${signature.toString("base64url")}` };
}

/** The organization "red" has three tasks, "blue" has one, and one is Ada's own. */
async function startTasks(
  options: Partial<JwtOptions> = {},
  server: Partial<ServerOptions> = {},
): Promise<World> {
  const published = Object.entries(KEYS).map(([kid, { publicKey }]) =>
    Object.assign(publicKey.export({ format: "jwk" }), { kid, alg: kid }),
  );
  const keys = () => Promise.resolve(JSON.stringify({ keys: published }));
  const jwt = { issuer: "issuer", audience: "kvs", keys, ...options };
  const world = await startWorld({
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
    ...server,
    login: { ...WITH_ROOT.login, jwt },
  });
  await expect.poll(() => world.node.accounts.hasAccounts, { timeout: 60_000 }).toBe(true);
  const tasks = (await world.node.open("app")).collection("tasks");
  await tasks.insertMany(["a", "b", "c"].map((_id) => ({ _id, org: "red" })));
  await tasks.insertMany([
    { _id: "d", org: "blue" },
    { _id: "e", owner: "ada" },
  ]);
  const own = { $or: [{ org: "$$user.org" }, { owner: "$$user.sub" }] };
  await tasks.setRules({ read: own, write: own, past: true });
  return world;
}

async function countOf({ ask }: World, headers: Headers, query = ""): Promise<unknown> {
  const answer = await ask(`POST ${TASKS}/count?${query}`, {}, headers);
  return answer.body.count ?? outcomeOf(answer);
}

test("two JWTs that differ in one claim share no view, cursor, transaction or kept answer", async () => {
  await using world = await startTasks();
  const { ask } = world;
  const [red, blue] = [bearer(RED), bearer({ ...RED, org: "blue" })];
  const renewed = bearer({ ...RED, exp: exp + 1 });
  const { cursor } = (await ask(`POST ${TASKS}/find`, { pageSize: 1 }, red)).body;
  const { transaction } = (await ask("POST /databases/app/transactions", {}, red)).body;
  const patch = (headers: Headers) =>
    ask(`PATCH ${TASKS}/documents/a`, { $inc: { n: 1 } }, { ...headers, "idempotency-key": "k" });
  const first = await patch(red);

  expect([await countOf(world, red), await countOf(world, blue)]).toEqual([4, 2]);
  expect((await ask(`POST /cursors/${cursor}`, undefined, blue)).body.error.code).toBe(
    "CURSOR_EXPIRED",
  );
  expect(await countOf(world, blue, `transaction=${transaction}`)).toMatch("TXN_ENDED");
  expect(outcomeOf(await patch(blue))).toBe("403 FORBIDDEN");
  expect((await ask(`POST /cursors/${cursor}`, undefined, renewed)).status).toBe(200);
  expect(await countOf(world, renewed, `transaction=${transaction}`)).toBe(4);
  expect(await patch(renewed)).toMatchObject({ status: 200, text: first.text });
});

test("a hidden document is answered as a missing one, also under a condition", async () => {
  await using world = await startTasks();

  for (const condition of [
    {},
    { "if-match": "*" },
    { "if-match": '"1"' },
    { "if-none-match": "*" },
  ]) {
    for (const [method, body] of [["GET"], ["DELETE"], ["PATCH", { $set: { n: 1 } }]] as const) {
      const answerFor = async (id: string): Promise<unknown> => {
        const answer = await world.ask(`${method} ${TASKS}/documents/${id}`, body, {
          ...bearer(RED),
          ...condition,
        });
        return [method, condition, outcomeOf(answer), answer.headers["etag"]];
      };
      expect(await answerFor("d")).toEqual(await answerFor("z"));
    }
  }
});

test("the parameter as narrows queries, writes, transactions and streams, and is refused to a ruled caller", async () => {
  await using world = await startTasks();
  const { ask, url } = world;
  await ask("PUT /changeRetention", { mode: "on" }, ROOT);
  const { transaction } = (await ask(`POST /databases/app/transactions?${AS_RED}`, {}, ROOT)).body;
  const changes = await openEvents(`${url}${TASKS}/changes?${AS_RED}`, ROOT);

  expect(await countOf(world, ROOT, AS_RED)).toBe(3);
  expect(await countOf(world, ROOT, `transaction=${transaction}`)).toBe(3);
  expect(await countOf(world, ROOT, `transaction=${transaction}&${AS_RED}`)).toBe("400 BAD_OPTION");
  expect(await countOf(world, bearer(RED), AS_RED)).toBe("403 FORBIDDEN");
  for (const wrong of ["", "null", "ada", "[]"])
    expect(await countOf(world, ROOT, `as=${wrong}`)).toMatch(/^400/);
  for (const headers of [ROOT, { ...ROOT, "idempotency-key": "k" }])
    expect(
      (await ask(`PATCH ${TASKS}/documents/a?${AS_RED}`, { $set: { org: "blue" } }, headers))
        .status,
    ).toBe(403);
  for (const id of ["d", "a"])
    await ask(`PATCH ${TASKS}/documents/${id}`, { $set: { n: 1 } }, ROOT);
  expect(JSON.stringify((await changes.next()).value)).toContain('"red"');
  await changes.return(undefined);
});

test.each([
  ["better-auth", "EdDSA", "app", { aud: "app", id: "ada", emailVerified: false, image: null }],
  [
    "Auth0",
    "RS256",
    "app",
    { aud: ["app", "userinfo"], scope: "openid", "https://app.example/plan": 1 },
  ],
  [
    "Clerk",
    "RS256",
    undefined,
    { azp: "app", fva: [0, -1], o: { id: "org_1", rol: "admin" }, v: 2 },
  ],
] as const)(
  "with ruledDatabase, a token in the shape of %s is ruled there, whatever roles say",
  async (_issuer, alg, audience, claims) => {
    await using world = await startTasks({ audience, ruledDatabase: "app" });
    const stored = await world.ask("PUT /roles/ruled", { grants: [{ access: "admin" }] }, ROOT);
    const ada = bearer({ ...claims, roles: ["admin"] }, alg);

    expect(stored.status).toBeLessThan(300);
    expect(await countOf(world, ada)).toBe(1);
    expect((await world.ask("GET /databases/other/keys/k", undefined, ada)).status).toBe(403);
    expect((await world.ask("GET /users", undefined, ada)).status).toBe(403);
    expect(await countOf(world, bearer({ ...claims, aud: "other" }, alg))).toBe(
      "401 UNAUTHENTICATED",
    );
  },
);

test("a JWT that asks another database than the ruled one is told which to name", async () => {
  await using world = await startTasks({ ruledDatabase: "app" });

  for (const name of ["default", "other"]) {
    const { body } = await world.ask(`GET /databases/${name}/keys/k`, undefined, bearer(RED));
    expect(body.error.message).toContain('use the database "app" in the URL');
  }
});

test("ruled JWTs have one share together, and other JWTs have their own", async () => {
  await using world = await startTasks({}, { limits: { connectionsMax: 8 } });
  const begin = async (claims: object): Promise<number> =>
    (await world.ask("POST /databases/app/transactions", { timeoutMs: 600_000 }, bearer(claims)))
      .status;

  const statuses = [];
  for (const sub of "abcde") statuses.push(await begin({ ...RED, sub }));

  expect(statuses).toEqual([201, 201, 201, 201, 429]);
  expect(await begin({ ...RED, roles: ["write"] })).toBe(201);
});

test.each([undefined, "app"])(
  "a ruled JWT is suspended with its tenant, whose usage it cannot see (ruledDatabase: %s)",
  async (ruledDatabase) => {
    await using world = await startTasks({ ruledDatabase });
    await world.ask("PUT /tenants/app", { adopt: true }, ROOT);
    expect(await countOf(world, bearer(RED))).toBe(4);
    expect(outcomeOf(await world.ask("GET /me/tenant", undefined, bearer(RED)))).toMatch(
      "TENANT_UNKNOWN",
    );

    await world.ask("PUT /tenants/app/state", { state: "suspended" }, ROOT);

    expect(await countOf(world, bearer(RED))).toMatch("TENANT_SUSPENDED");
  },
);

test.each(["count", "find"])("a %s that computes without end is stopped", async (route) => {
  await using world = await startTasks({}, { ruledLimits: { queryMs: 1 } });
  const tasks = (await world.node.open("app")).collection("tasks");
  await tasks.insertMany(Array.from({ length: 3000 }, () => ({ org: "red", n: 50_000 })));
  const sum = { input: { $range: [0, "$n"] }, initialValue: 0, in: { $add: ["$$value", 1] } };
  const filter = { n: { $gt: 0 }, $expr: { $lt: [{ $reduce: sum }, 0] } };

  const { text } = await world.ask(`POST ${TASKS}/${route}`, { filter }, bearer(RED));

  expect(text).toContain("limits.ruled.query_time");
});

test("ordinary grants on a collection decide first, also for a write with an idempotency key", async () => {
  await using world = await startTasks();
  const patchHidden = async (role: string, key: string): Promise<number> => {
    const headers = { ...bearer({ ...RED, roles: ["ruled@app", role] }), "idempotency-key": key };
    return (await world.ask(`PATCH ${TASKS}/documents/d`, { $inc: { n: 1 } }, headers)).status;
  };
  for (const [role, access, collection] of [
    ["writer", "admin", "tasks"],
    ["reader", "read", "tasks"],
    ["other", "admin", "notes"],
  ])
    await world.ask(
      `PUT /roles/${role}`,
      { grants: [{ access, database: "app", collection }] },
      ROOT,
    );

  expect(await patchHidden("writer", "a")).toBe(200);
  expect(await patchHidden("reader", "b")).toBe(404);
  expect(await patchHidden("other", "c")).toBe(404);
});

test("a live stream resumes behind its last event, also with a renewed JWT", async () => {
  await using world = await startTasks();
  const db = await world.node.open("app");
  const firstEvent = async (headers: Headers) => {
    const events = await openEvents(`${world.url}${TASKS}/live?sort={"_id":1}`, headers);
    return (await events.next().finally(() => events.return(undefined))).value!;
  };
  let event = await firstEvent(bearer(RED));

  for (const [at, claims] of [RED, RED, { ...RED, exp: exp + 1 }].entries()) {
    await db.collection("tasks").delete("abc"[at]!);
    await db.collection("tasks").insert({ org: "blue" });
    event = await firstEvent({ ...bearer(claims), "last-event-id": event.id! });

    expect([at, event.data.changes]).toEqual([at, [{ type: "left", index: 0 }]]);
  }
});

test("a grant of one operation decides a write with an idempotency key", async () => {
  await using world = await startTasks();
  const grant = { access: "write", database: "app", collection: "tasks", operations: ["remove"] };
  await world.ask("PUT /roles/remover", { grants: [grant] }, ROOT);
  const headers = {
    ...bearer({ ...RED, roles: ["ruled@app", "remover"] }),
    "idempotency-key": "k",
  };

  await world.ask(`DELETE ${TASKS}/documents/d`, undefined, headers);

  expect(await countOf(world, ROOT)).toBe(4);
});

test.each([
  ["Clerk", { fva: [7, -1] }, { fva: [8, -1] }],
  ["Entra", { aio: "a", rh: "a", uti: "a" }, { aio: "b", rh: "b", uti: "b" }],
  ["OpenID Connect", { at_hash: "a", c_hash: "a", nonce: "a" }, { at_hash: "b" }],
  ["an issuer that reorders claims", { a: 1, b: 2 }, { b: 2, a: 1 }],
])("a cursor and a kept answer outlast a renewal by %s", async (_issuer, before, after) => {
  await using world = await startTasks();
  const { ask } = world;
  const [old, renewed] = [bearer({ ...RED, ...before }), bearer({ ...RED, ...after })];
  const patch = (headers: Headers) =>
    ask(`PATCH ${TASKS}/documents/a`, { $inc: { n: 1 } }, { ...headers, "idempotency-key": "k" });

  const { cursor } = (await ask(`POST ${TASKS}/find`, { pageSize: 1 }, old)).body;
  const { text } = await patch(old);

  expect((await ask(`POST /cursors/${cursor}`, undefined, renewed)).status).toBe(200);
  expect(await patch(renewed)).toMatchObject({ status: 200, text });
});
