import { type ServerOptions } from "@kvs/server";
import { expect, test } from "vitest";
import { WITH_ROOT, type World, outcomeOf, startWorld } from "./world.ts";

const POSTS = "/databases/app/collections/posts";

async function startPosts(options: Partial<ServerOptions> = {}): Promise<World> {
  const world = await startWorld({
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
    ...options,
    login: { ...WITH_ROOT.login, visitorDatabase: "app" },
  });
  await expect.poll(() => world.node.accounts.hasAccounts, { timeout: 60_000 }).toBe(true);
  const posts = (await world.node.open("app")).collection("posts");
  await posts.insertMany([
    { _id: "a", isPublic: true },
    { _id: "b", isPublic: true },
    { _id: "c" },
  ]);
  await posts.setRules({ read: { isPublic: true }, write: {} });
  return world;
}

test("a request without credentials reads public documents, and nothing else", async () => {
  await using world = await startPosts();
  const statusOf = async (...request: Parameters<World["ask"]>): Promise<number> =>
    (await world.ask(...request)).status;

  const page = await world.ask(`POST ${POSTS}/find`, { pageSize: 1 });

  expect(await statusOf(`POST /cursors/${page.body.cursor}`)).toBe(200);
  expect((await world.ask(`POST ${POSTS}/count`, {})).body).toEqual({ count: 2 });
  expect(await statusOf(`GET ${POSTS}/documents/c`)).toBe(404);
  expect(await statusOf(`POST ${POSTS}/documents`, {})).toBe(403);
  expect(await statusOf(`POST ${POSTS}/documents`, {}, { "idempotency-key": "k" })).toBe(403);
  expect(await statusOf(`DELETE ${POSTS}/documents/a`)).toBe(403);
  expect(await statusOf(`GET ${POSTS}/rules`)).toBe(403);
  for (const path of ["/me", "/cluster", "/databases/other/collections/posts/documents/a"])
    expect(await statusOf(`GET ${path}`)).toBe(401);
});

test.for(["Bearer not.a.jwt", "Bearer ", "Basic cm9vdDp3cm9uZw=="])(
  "the header Authorization %j does not fall back to a visitor",
  async (authorization) => {
    await using world = await startPosts();

    const answer = await world.ask(`GET ${POSTS}/documents/a`, undefined, { authorization });

    expect(answer.status).toBe(401);
  },
);

test("behind a trusted proxy, each client address or IPv6 network has its own limits", async () => {
  await using world = await startPosts({
    ruledLimits: { transactions: 1, lifetimeMs: 0 },
    networks: { proxies: ["127.0.0.1"] },
  });
  const clients = [
    "192.0.2.1",
    "192.0.2.1",
    "192.0.2.2",
    "2001:db8::1",
    "2001:db8::2",
    "2001:db8:0:1::1",
  ];

  const refused = [];
  for (const client of clients) {
    const headers = { "x-forwarded-for": client };
    const answer = await world.ask("POST /databases/app/transactions", {}, headers);
    if (answer.status >= 300) refused.push(`${client} ${outcomeOf(answer)}`);
  }

  expect(refused).toEqual([
    expect.stringMatching(/^192\.0\.2\.1 .*TOO_MANY_TRANSACTIONS/),
    expect.stringMatching(/^2001:db8::2 .*TOO_MANY_TRANSACTIONS/),
  ]);
});
