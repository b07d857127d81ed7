/** Tenants on a real server: the commands of their page, and what one sees of another over HTTP and MongoDB's port. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import {
  type TenantCredentials,
  type TenantDescription,
  hostedExecutor,
  transactionAcross,
} from "@kvs/protocol/internal";
import { ServerProcess } from "@kvs/server-app/testing";
import { type Document, MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const PAGE = join(import.meta.dirname, "../../../docs/operating/tenants.md");
const PATIENT = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };

const folder = mkdtempSync(join(tmpdir(), "kvsctl-tenants-"));
let server: ServerProcess;
let kvsctl: WarmKvsctl;
let adminKey: string;
/** The tenant whose name and data nobody else may see. */
let secret: MongoClient;

/** What a command prints, or its exit code and message. */
async function run(line: string, variables: object = { KVS_API_KEY: adminKey }): Promise<string> {
  const options = { cwd: folder, variables: { KVS_URL: server.url, ...variables } };
  const { exitCode, stdout, stderr } = await kvsctl.run(line.split(" "), options);
  return exitCode === 0 ? stdout.trim() : `${exitCode} ${stderr}`;
}

async function create(line: string): Promise<Required<TenantCredentials>> {
  return JSON.parse(await run(`tenant create ${line} --json`)) as Required<TenantCredentials>;
}

async function ask(
  key: string,
  line: string,
  body?: object,
): Promise<[status: number, text: string]> {
  const [method, path] = line.split(" ") as [string, string];
  const url = `http://${new URL(server.url).host}${path}`;
  const headers = { authorization: `Bearer ${key}` };
  const response = await fetch(url, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  });
  return [response.status, await response.text()];
}

async function described(name: string): Promise<TenantDescription> {
  return JSON.parse((await ask(adminKey, `GET /v1/tenants/${name}`))[1]) as TenantDescription;
}

beforeAll(async () => {
  kvsctl = new WarmKvsctl();
  server = await ServerProcess.start({
    dataDir: join(folder, "data"),
    flags: ["--mongodb-port", "0"],
  });
  await run("user create root --role admin", { KVS_NEW_PASSWORD: "first" });
  adminKey = await run("api-key create admin --role admin", {
    KVS_USER: "root",
    KVS_PASSWORD: "first",
  });
  secret = new MongoClient((await create("secret")).mongodbUrl);
  const orders = secret.db().collection("secretOrders");
  await orders.insertMany([{ note: "secret" }, { note: "secret" }]);
  await orders.find({ note: "secret" }, { batchSize: 1 }).next(); // its cursor stays among the operations
});

afterAll(async () => {
  await secret.close();
  await Promise.all([server.stop(), kvsctl.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

test("the commands of the page take a tenant from its creation to its end", async () => {
  const lines = readFileSync(PAGE, "utf8").match(
    /(?<=^kvsctl ).*\bacme\b.*$|(?<=^kvsctl )tenant list.*$/gm,
  )!;
  const printed = new Map<string, string>();

  for (const line of lines) {
    const text = await run(line);
    expect([line, text]).toEqual([line, expect.not.stringMatching(/^\d /)]);
    printed.set(line.split(" ", 2).join(" "), text);
    const url = /^url +(.*)$/m.exec(text)?.[1];
    if (url === undefined) continue;
    await using db = await connect(url, PATIENT);
    await db.kv.put("k", "x".repeat(2040));
  }

  expect(printed.get("tenant create")).toMatch(
    /^mongodb +mongodb:\/\/acme:\w{40}@127\.0\.0\.1:\d+\/acme\?directConnection=false$/m,
  );
  expect(printed.get("tenant show")).toMatch(
    /^storage +2 KB of 5 GB\nlimits +1000 requests per second, 100 connections, 64 MB for queries$/m,
  );
  expect(printed.get("tenant delete")).toBe("the tenant acme was deleted");
  expect(await run("tenant show acme")).toMatch(/^1 .*tenant "acme" does not exist/);
});

test("a wrong quota, and a drop that nobody confirms, are refused with what to do", async () => {
  expect(await run("tenant create a --storage lots")).toMatch(/It must be a size such as 500MB/);
  expect(await run("tenant set secret")).toMatch(/^1 .*nothing to change; pass --storage/);
  expect(await run("tenant delete secret")).toMatch(/^1 .*add --yes/);
});

test("no route of HTTP shows a tenant anything of another, and its requests are metered", async () => {
  expect((await ask(adminKey, "PUT /v1/tenants/web", { quotas: { connections: 50 } }))[0]).toBe(
    201,
  );
  const key = await run("api-key create web --tenant web --role admin");
  const { paths } = JSON.parse((await ask(key, "GET /v1/openapi.json"))[1]) as {
    paths: Record<string, object>;
  };
  const reads = Object.keys(paths).filter(
    (path) => "get" in paths[path]! && !/changes$|live$|openapi/.test(path),
  );

  const answered: string[] = [];
  for (const path of [...reads, "/metrics", "/cluster", "/health"]) {
    const filled = path.replaceAll(/\{\w+\}/g, "secret");
    const [status, text] = await ask(key, `GET ${filled}`);
    if (status === 200) answered.push(path);
    if (filled === path)
      expect([path, text]).toEqual([path, expect.not.stringMatching(/secret|root/)]);
  }
  const before = (await described("web")).usage;
  await ask(key, "PUT /v1/databases/web/keys/k", { text: "x".repeat(989) });
  const after = (await described("web")).usage;

  // Without TLS, everybody may ask `/cluster`.
  expect(answered.toSorted().join(" ")).toBe(
    "/cluster /health /v1/cluster /v1/connections /v1/databases /v1/me /v1/me/tenant /v1/operations",
  );
  expect([after.requests - before.requests, after.bytesIn - before.bytesIn]).toEqual([1, 1000]);
  expect((await ask(key, "PATCH /v1/tenants/web/quotas", { connections: 0 }))[0]).toBe(403);
  expect((await ask(adminKey, "PATCH /v1/tenants/web/quotas", { storageBytes: 100 }))[0]).toBe(204);
  expect((await ask(key, "PUT /v1/databases/web/keys/k", { a: 1 }))[0]).toBe(507);
  expect((await ask(adminKey, "PUT /v1/tenants/web/state", { state: "suspended" }))[0]).toBe(204);
  expect(await ask(key, "GET /v1/databases/web/keys/k")).toEqual([
    403,
    expect.stringContaining("TENANT_SUSPENDED"),
  ]);
  expect((await ask(adminKey, "POST /v1/tenants/web/password"))[1]).toContain("kvs://web:");
  expect(await ask(adminKey, "DELETE /v1/tenants/web")).toEqual([
    200,
    expect.stringContaining("true"),
  ]);
});

test("no command of MongoDB's port shows a tenant anything of another, and its quota and state hold there", async () => {
  await using client = new MongoClient((await create("driver --storage 10KB")).mongodbUrl);
  const [db, admin] = [client.db(), client.db("admin")];
  const answerTo = (command: Document, to = admin): Promise<string> =>
    to.command(command).then(JSON.stringify, (error: Error) => `refused: ${error.message}`);
  await db.collection("c").insertOne({ text: "x".repeat(20_000) });
  const { commands } = await admin.command({ listCommands: 1 });
  const names = Object.keys(commands as object).filter(
    (name) => !/^(?:logout|kill|drop|sasl|auth)/.test(name),
  );
  const stages = [
    { $currentOp: { allUsers: true, idleCursors: true } },
    { $currentOp: { idleCursors: true } },
    { $changeStream: { allChangesForCluster: true } },
  ];

  for (const command of [
    ...names.map((name) => ({ [name]: 1 })),
    ...stages.map((stage) => ({ aggregate: 1, pipeline: [stage], cursor: {} })),
  ]) {
    const answers = [await answerTo(command), await answerTo(command, db)].join();
    expect([command, answers]).toEqual([command, expect.not.stringMatching(/secret|root/)]);
  }

  expect((await admin.admin().listDatabases()).databases.map(({ name }) => name)).toEqual([
    "driver",
  ]);
  expect(await answerTo({ serverStatus: 1 })).toMatch(/^refused/);
  expect(await answerTo({ find: "secretOrders" }, client.db("secret"))).toMatch(
    /^refused: .*no permissions/,
  );
  expect((await described("driver")).usage.bytesIn).toBeGreaterThan(20_000);
  await expect(db.collection("c").insertOne({})).rejects.toThrow(/its quota is 10 KB; delete data/);
  expect((await db.collection("c").deleteMany({})).deletedCount).toBe(1);
  await run("tenant suspend driver");
  await vi.waitFor(
    () => expect(db.collection("c").findOne()).rejects.toThrow(/is suspended/),
    60_000,
  );
});

test("a driver's commands about another tenant are answered as those about a name that nobody has", async () => {
  await using client = new MongoClient((await create("curious")).mongodbUrl);
  await client.db().collection("c").insertOne({});
  const pipeline = (stage: Document): Document => ({
    aggregate: "c",
    pipeline: [stage],
    cursor: {},
  });
  const commandsAbout = (db: string): [database: string, command: Document][] => [
    ...["listCollections", "dbStats", "dropDatabase", "usersInfo"].map(
      (name): [string, Document] => [db, { [name]: 1 }],
    ),
    ...["count", "collStats", "listIndexes"].map((name): [string, Document] => [
      db,
      { [name]: "secretOrders" },
    ]),
    [db, { explain: { find: "secretOrders" } }],
    [db, { aggregate: 1, pipeline: [{ $changeStream: {} }], cursor: {} }],
    [
      "curious",
      pipeline({ $lookup: { from: { db, coll: "secretOrders" }, pipeline: [], as: "a" } }),
    ],
    ["curious", pipeline({ $out: { db, coll: "secretOrders" } })],
    ["curious", pipeline({ $merge: { into: { db, coll: "secretOrders" } } })],
    ["admin", { renameCollection: `${db}.secretOrders`, to: "curious.taken" }],
    ["admin", { listDatabases: 1, filter: { name: db }, authorizedDatabases: false }],
    [
      "admin",
      { bulkWrite: 1, ops: [{ delete: 0, filter: {} }], nsInfo: [{ ns: `${db}.secretOrders` }] },
    ],
    ["admin", { hello: 1, saslSupportedMechs: `${db}.${db}` }],
  ];
  const answerTo = ([database, command]: [string, Document]): Promise<string> =>
    client
      .db(database)
      .command(command)
      .then(
        (answer) => JSON.stringify(answer["databases"] ?? answer["saslSupportedMechs"] ?? answer),
        String,
      );
  const answersAbout = async (db: string): Promise<string[]> =>
    (await Promise.all(commandsAbout(db).map(answerTo))).map((text) =>
      text.replaceAll("secretOrders", "c").replaceAll(db, "other"),
    );
  const { cursor } = await secret
    .db()
    .command({ find: "secretOrders", batchSize: 1 }, { promoteLongs: false });
  const more = { getMore: cursor.id, collection: "secretOrders" };

  const answers = await answersAbout("secret");

  expect(answers).toEqual(await answersAbout("nobody"));
  for (const database of ["curious", "secret"]) {
    expect(await answerTo([database, more])).toMatch(/^MongoServerError/);
    await answerTo([database, { killCursors: "secretOrders", cursors: [cursor.id] }]);
  }
  await answerTo(["admin", { killAllSessions: [] }]);
  expect((await secret.db().command(more))["cursor"].nextBatch).toHaveLength(1);
  expect(await secret.db().collection("secretOrders").countDocuments()).toBe(2);
});

test("a tenant can neither dump its database nor take part in a transaction across databases", async () => {
  await using db = await connect((await create("lonely")).url, PATIENT);
  await using other = await connect((await create("apart")).url, PATIENT);
  const dump = async (): Promise<unknown> =>
    (await hostedExecutor(db as never).execute({ type: "dump", part: "catalog" }, {})).next(1, 1);

  const across = transactionAcross([db, other], (both) =>
    Promise.all(both.map((tx) => tx.put("k", 1))),
  );

  await expect(across).rejects.toThrow(/FORBIDDEN: a tenant's account cannot/);
  await expect(dump()).rejects.toThrow(/FORBIDDEN: a tenant's account cannot/);
  expect([await db.kv.get("k"), await other.kv.get("k")]).toEqual([undefined, undefined]);
});

/** 40 MB: the only document of a collection, 400 times. */
const COPIES = [{ $set: { n: { $range: [0, 400] } } }, { $unwind: "$n" }, { $unset: "_id" }];
const LONG = { text: "x".repeat(100_000) };

test("an $out is stopped at the quota, and leaves its target whole and the tenant able to write", async () => {
  await using client = new MongoClient((await create("out --storage 1MB")).mongodbUrl);
  const [seed, target] = [client.db().collection("seed"), client.db().collection("target")];
  await seed.insertOne({ ...LONG });
  await target.insertOne({ n: -1 });

  const refusal = seed.aggregate([...COPIES, { $out: "target" }]).toArray();

  await expect(refusal).rejects.toThrow(/stores [\d.]+ [KM]B, and its quota is 1 MB/);
  expect(await target.distinct("n")).toEqual([-1]);
  expect((await described("out")).storageBytes).toBeLessThan(110_000);
  await seed.aggregate([{ $out: "target" }]).toArray();
});

test.each(["merge", "update"])(
  "a driver's %s is stopped at the quota, and its deletes go on",
  async (name) => {
    await using client = new MongoClient((await create(`${name} --storage 1MB`)).mongodbUrl);
    const items = client.db().collection("items");
    await client
      .db()
      .collection("seed")
      .insertOne({ ...LONG });
    await items.insertMany(Array.from({ length: 400 }, (_, n) => ({ n })));

    const refusal =
      name === "update"
        ? items.updateMany({}, { $set: LONG })
        : client
            .db()
            .collection("seed")
            .aggregate([...COPIES, { $merge: "items" }])
            .toArray();

    await expect(refusal).rejects.toThrow(/its quota is 1 MB.* were already written/);
    expect((await described(name)).storageBytes).toBeLessThan(4 << 20);
    expect((await items.deleteMany({})).deletedCount).toBeGreaterThanOrEqual(400);
  },
);

test("the answers of idempotency keys and of a driver's sessions count towards the quota", async () => {
  await using client = new MongoClient((await create("answers --storage 1MB")).mongodbUrl);
  const key = await run("api-key create answers-key --tenant answers --role write");
  const carts = client.db().collection("carts");
  const update = { $inc: { visits: 1 } };
  const visit = async (at: number): Promise<number> => {
    const url = `http://${new URL(server.url).host}/v1/databases/answers/collections/carts/findOneAndUpdate`;
    const headers = { authorization: `Bearer ${key}`, "idempotency-key": `visit-${at}` };
    const response = await fetch(url, {
      method: "POST",
      headers,
      body: JSON.stringify({ filter: {}, update }),
    });
    await response.arrayBuffer();
    return response.status;
  };
  const storedCopies = async (): Promise<number> =>
    Math.round((await described("answers")).storageBytes / LONG.text.length);
  await carts.insertOne({ ...LONG });

  for (let left = 20; left > 0; left--) await carts.findOneAndUpdate({}, update);
  expect(await storedCopies()).toBe(2); // a session keeps only its last answer
  for (let at = 0; at < 9; at++) expect(await visit(at)).toBe(200);

  expect([await storedCopies(), await visit(9)]).toEqual([11, 507]);
});
