import { expect, test } from "vitest";
import { ROOT, WITH_ROOT, type World, outcomeOf, startWorld } from "./world.ts";

const SHOP = "/databases/shop";
const MAIL = `${SHOP}/queues/mail`;
const STORED = `${SHOP}/collections/_kvs.queue.mail`;

function reader({ ask }: World) {
  return async (...given: Parameters<World["ask"]>) => (await ask(...given)).body;
}

test("jobs are added, listed with their exact data, retried and purged", async () => {
  await using world = await startWorld();
  const read = reader(world);
  const job = { key: "a", delayMs: 86_400_000, data: { n: { $numberLong: "5" } } };

  expect(await read(`POST ${MAIL}/jobs`, job)).toEqual({ added: true });
  expect(await read(`POST ${MAIL}/jobs`, job)).toEqual({ added: false });

  expect(await read(`GET ${SHOP}/queues`)).toMatchObject([{ name: "mail", ready: 0, delayed: 1 }]);
  expect(await read(`GET ${MAIL}/jobs?state=delayed&format=canonical`)).toMatchObject({
    items: [
      {
        key: "a",
        data: job.data,
        attempt: 0,
        runAt: { $date: { $numberLong: expect.any(String) } },
      },
    ],
    isCut: false,
  });
  expect(await read(`POST ${MAIL}/purge`)).toEqual({ purged: 0 });
  expect(await read(`POST ${MAIL}/retry`, { key: "a" })).toEqual({ retried: 1 });
  expect(await read(`GET ${MAIL}`)).toMatchObject({ ready: 1, delayed: 0 });
  expect(await read(`POST ${MAIL}/purge`, { state: "ready" })).toEqual({ purged: 1 });
  for (const line of ["GET @", "GET @/jobs", "POST @/retry", "POST @/purge"])
    expect(outcomeOf(await world.ask(line.replace("@", `${MAIL}s`)))).toBe("404 HTTP_NOT_FOUND");
});

test("a job is added and listed with its start time and its limits", async () => {
  await using world = await startWorld();
  const read = reader(world);
  const job = {
    data: 1,
    runAt: { $date: "2999-01-01T00:00:00.000Z" },
    attempts: 2,
    timeoutMs: 500,
  };

  await read(`POST ${MAIL}/jobs`, job);

  expect(await read(`GET ${MAIL}/jobs?state=delayed`)).toMatchObject({ items: [job] });
});

test("a job is added once under an idempotency key, and only if its transaction commits", async () => {
  await using world = await startWorld();
  const read = reader(world);

  for (const data of ["once", "once"])
    await read(`POST ${MAIL}/jobs`, { data }, { "idempotency-key": "k" });
  for (const data of ["rollback", "commit"]) {
    const { transaction } = await read(`POST ${SHOP}/transactions`);
    await read(`POST ${MAIL}/jobs?transaction=${transaction}`, { data });
    await read(`POST ${SHOP}/transactions/${transaction}/${data}`);
  }

  const { items } = await read(`GET ${MAIL}/jobs?state=ready`);
  expect(items).toMatchObject([{ data: "once" }, { data: "commit" }]);
});

test("a list of long jobs ends early, and says so", async () => {
  await using world = await startWorld();
  for (let count = 0; count < 7; count++)
    await world.ask(`POST ${MAIL}/jobs`, { data: "x".repeat(1_000_000) });

  const { items, isCut } = await reader(world)(`GET ${MAIL}/jobs?state=ready`);

  expect([items.length, isCut]).toEqual([5, true]);
});

test("documents that were edited by hand do not keep the server from counting", async () => {
  await using world = await startWorld();
  await world.ask(`POST ${MAIL}/jobs`, { data: 1, delayMs: 86_400_000 });
  const job = { _kvs: "job", attempt: 0, addedAt: 0, data: 0 };

  for (const document of [
    { ...job, runAt: [{ $date: "2000-01-01T00:00:00Z" }] },
    { _id: 1, _kvs: "worker", ttlMs: 1, claims: [null, { job: [1] }] },
  ]) {
    expect((await world.ask(`POST ${STORED}/documents`, document)).status).toBe(201);
    expect(await reader(world)(`GET ${MAIL}`)).toMatchObject({ delayed: 1, running: 0 });
    expect((await world.ask(`GET ${MAIL}/jobs?state=ready`)).status).toBe(200);
  }
});

test("an account that may only add jobs and list queues sees no job, and changes none", async () => {
  await using world = await startWorld(WITH_ROOT);
  const read = reader(world);
  const grants = [
    { access: "write", operations: ["insert"], database: "shop" },
    { access: "read", operations: ["stats"], database: "shop" },
  ];
  expect(outcomeOf(await world.ask("PUT /roles/adder", { grants }, ROOT))).toBe("204");
  const { key } = await read("PUT /apiKeys/adder", { roles: ["adder"] }, ROOT);
  const adder = { authorization: `Bearer ${key}` };

  expect(await read(`POST ${MAIL}/jobs`, { data: 1 }, adder)).toEqual({ added: true });

  expect(await read(`GET ${SHOP}/queues`, undefined, adder)).toEqual([{ name: "mail" }]);
  for (const line of [
    `GET ${MAIL}`,
    `GET ${MAIL}/jobs`,
    `POST ${MAIL}/retry`,
    `POST ${MAIL}/purge`,
  ])
    expect(outcomeOf(await world.ask(line, undefined, adder))).toBe("403 FORBIDDEN");
});

test.each(["none", "keys"] as const)(
  "the default audit rules record changes of jobs, with the data %s",
  async (data) => {
    await using world = await startWorld({ audit: { directory: "audit", data } });
    const read = reader(world);
    for (const key of ["a", "b", "c"])
      await read(`POST ${MAIL}/jobs`, { key, delayMs: 86_400_000, data: 1 });

    await read(`POST ${MAIL}/retry`, { key: "a" });
    await read(`POST ${MAIL}/purge`, { key: "b" });
    await read(`DELETE ${STORED}/documents/c`);
    await read(`POST ${SHOP}/collections/other/deleteMany`, { filter: {} });

    const { records } = await read("GET /audit?database=shop&category=admin");
    const ifKeys = (keys: object): object | undefined => (data === "keys" ? keys : undefined);
    expect(
      records
        .toReversed()
        .map((each: Record<string, unknown>) => [each["collection"], each["jobs"], each["data"]]),
    ).toEqual([
      ["_kvs.queue.mail", "retry", ifKeys({ ids: ["a"] })],
      ["_kvs.queue.mail", "purge", ifKeys({ ids: ["b"] })],
      ["_kvs.queue.mail", undefined, ifKeys({ id: "c" })],
    ]);
  },
);
